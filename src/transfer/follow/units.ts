/**
 * Cuts a stream of Redis commands into units: single commands, and transactions. A replica gets such
 * a stream from its master, and an append-only file holds one.
 */

import { dataTypeOfGroup } from '../../core/apply/data-types.ts';
import { storeCommand } from '../../core/apply/table.ts';
import { Arguments, COMMAND_WORDS_MAX } from '../../core/commands/arguments.ts';
import { hasLongKey } from '../../core/commands/long-keys.ts';
import { COMMAND, type Command, hasFlag } from '../../core/commands/row.ts';
import type { Mark } from '../../core/switch-over/marks.ts';
import { DATABASES, VALUE_BYTES_MAX } from '../../core/types.ts';
import { printable } from '../../terminal/quoting.ts';
import { WIDEST } from '../limits.ts';
import { asReplicaRuns } from '../replayed/spellings.ts';
import {
  type Change,
  controlOf,
  isMessage,
  isOfSlots,
  isRestore,
} from '../replayed/stream-words.ts';
import { whyInvalid } from '../search-indexes.ts';
import {
  isModuleCommand,
  removalOf,
  restoresModuleKey,
  withReadablePayload,
} from './module-data.ts';
import { asPublicSearchCommand, textsOf } from './search-commands.ts';

const [ARRAY, BULK, COMMENT, CR, LF, ZERO] = [0x2a, 0x24, 0x23, 0x0d, 0x0a, 0x30];
const DIGITS_MAX = 10;
const COMMENT_BYTES_MAX = 1024;
/** This limit bounds the importer's memory. It leaves room for the longest string. */
const UNIT_BYTES_MAX = 768 * 1024 * 1024;
const WORD_BYTES_SHOWN = 60;
const REFUSED = COMMAND.ADMIN | COMMAND.CATALOG;

export interface Unit {
  /** The unit's writes. A unit without any only moves the mark. */
  readonly changes: Change[];
  /** The position in the stream at which the unit ends. */
  readonly mark: Mark;
}

/** Returns units whose words stay valid while later ones are read. */
export const copiesOf = (units: Iterable<Unit>): Unit[] =>
  Array.from(units, ({ changes, mark }) => ({
    changes: changes.map((change) => ({ ...change, args: change.args.copy() })),
    mark,
  }));

/** The stream is damaged, or has a command that a cluster cannot carry out. */
export class StreamFault extends Error {
  readonly offset: number;

  constructor(message: string, offset: number) {
    super(message);
    this.offset = offset;
  }
}

/** The commands of one master do not tell what a move of slots has done to the keys. A new snapshot does. */
export class SlotsChanged extends StreamFault {}

/** The command is a module's, or brings a key of a module. A reader may be told to skip such commands. */
export class ModuleCommand extends StreamFault {}

/** It is told of each command of a module that a reader skips. */
export type OnSkipped = (args: Arguments) => void;

/** Returns a command's name and first argument, for a message. */
export const commandText = (args: Arguments): string =>
  [0, 1]
    .slice(0, args.count)
    .map((word) => printable(args.view(word).subarray(0, WORD_BYTES_SHOWN)))
    .join(' ');

const cannotRunText = (args: Arguments): string =>
  `a cluster cannot carry out the command ${commandText(args)}`;

export class UnitReader {
  /** The end of the last whole unit. */
  mark: Mark;
  readonly #args = new Arguments();
  /** The start of the next command, and its bytes so far. */
  #offset: number;
  #pieces: Uint8Array[] = [];
  #bytes = 0;
  /** Parsing the incomplete command again is pointless until this many of its bytes have arrived. */
  #bytesNeeded = 0;
  #database: number;
  /** The changes since MULTI, or null outside a transaction. */
  #queued: Change[] | null = null;
  /** What `#number` has read. */
  #value = 0;
  /** The rest of a large published message: the bytes of its current word, and the further words. */
  #bytesToSkip = 0;
  #wordsToSkip = 0;
  /** The bytes of such messages in the current unit. They take no memory. */
  #skippedBytes = 0;

  /** Null: a command of a module is a fault. */
  readonly #onSkipped: OnSkipped | null;

  constructor(start: Mark, onSkipped: OnSkipped | null = null) {
    this.#onSkipped = onSkipped;
    this.mark = start;
    this.#offset = start.offset;
    this.#database = start.database;
  }

  get #isSkipping(): boolean {
    return this.#bytesToSkip > 0 || this.#wordsToSkip > 0;
  }

  /** The words of a unit are valid until the next one is read. Throws StreamFault. */
  *units(chunk: Uint8Array): Generator<Unit> {
    this.#pieces.push(chunk);
    this.#bytes += chunk.length;
    if (this.#bytes < this.#bytesNeeded) return;
    const whole = this.#pieces.length === 1 ? chunk : Buffer.concat(this.#pieces);
    // A view of a Buffer costs much more than one of a plain array.
    const source = new Uint8Array(whole.buffer, whole.byteOffset, whole.length);
    let at = 0;
    for (let end = this.#read(source, at); end > 0; end = this.#read(source, at)) {
      const changes = this.#isSkipping ? null : this.#take();
      this.#offset += end - at;
      at = end;
      if (changes === null) continue;
      this.#skippedBytes = 0;
      const { source: name, history } = this.mark;
      this.mark = { source: name, history, offset: this.#offset, database: this.#database };
      yield { changes, mark: this.mark };
    }
    this.#bytes = source.length - at;
    this.#pieces = this.#bytes === 0 ? [] : [source.subarray(at)];
  }

  /** Reads the words at `from`, and returns their end, or 0 if they are incomplete. */
  #read(source: Uint8Array, from: number): number {
    const args = this.#args;
    args.begin(source);
    this.#bytesNeeded = 0;
    if (this.#isSkipping) return this.#skipMessage(source, from);
    if (source[from] === COMMENT) return this.#skipComment(source, from);
    let at = this.#number(source, from, ARRAY);
    const words = this.#value;
    if (at === 0) return 0;
    if (words === 0) throw this.#fault('a command has no words');
    if (words > COMMAND_WORDS_MAX) throw this.#fault('a command has over a million words');
    while (args.count < words) {
      at = this.#number(source, at, BULK);
      if (at === 0) return 0;
      const bytes = this.#value;
      const end = at + bytes + 2;
      if (bytes > VALUE_BYTES_MAX && isMessage(args)) {
        this.#bytesToSkip = bytes + 2;
        this.#wordsToSkip = words - args.count - 1;
        return at;
      }
      if (bytes > WIDEST.string.bytes)
        throw this.#fault(`${commandText(args)} has a value over ${WIDEST.string.text}`);
      if (this.#offset + end - from - this.mark.offset - this.#skippedBytes > UNIT_BYTES_MAX) {
        throw this.#fault('a transaction has over 768 MiB');
      }
      if (end > source.length) {
        this.#bytesNeeded = end - from;
        return 0;
      }
      if (source[end - 2] !== CR || source[end - 1] !== LF) throw this.#damage();
      args.push(at, bytes);
      at = end;
    }
    return at;
  }

  /** Passes over what has arrived of one word, and returns its end, or 0 if nothing has arrived. */
  #skipMessage(source: Uint8Array, from: number): number {
    if (this.#bytesToSkip === 0) {
      const at = this.#number(source, from, BULK);
      if (at === 0) return 0;
      this.#bytesToSkip = this.#value + 2;
      this.#wordsToSkip--;
      return at;
    }
    const bytes = Math.min(this.#bytesToSkip, source.length - from);
    this.#bytesToSkip -= bytes;
    this.#skippedBytes += bytes;
    return bytes === 0 ? 0 : from + bytes;
  }

  /** Reads a line such as `$5`, and returns its end, or 0 if the line is incomplete. */
  #number(source: Uint8Array, from: number, first: number): number {
    if (from >= source.length) return 0;
    if (source[from] !== first) throw this.#damage();
    let value = 0;
    for (let at = from + 1; at + 1 < source.length; at++) {
      const digit = source[at]! - ZERO;
      if (digit >= 0 && digit <= 9 && at - from <= DIGITS_MAX) value = 10 * value + digit;
      else if (at > from + 1 && source[at] === CR && source[at + 1] === LF) {
        this.#value = value;
        return at + 2;
      } else throw this.#damage();
    }
    return 0;
  }

  /** An append-only file may have lines with timestamps. */
  #skipComment(source: Uint8Array, from: number): number {
    const end = source.indexOf(LF, from) + 1;
    if ((end || source.length) - from > COMMENT_BYTES_MAX) throw this.#damage();
    return end;
  }

  /** Returns the changes of the unit that the last command ends, or null while a transaction is open. */
  #take(): Change[] | null {
    let args = this.#args;
    const queued = this.#queued;
    let command = args.count === 0 ? null : storeCommand(args);
    if (command === null || command.group === 'search') {
      args = asPublicSearchCommand(args) ?? args;
      if (args !== this.#args) command = storeCommand(args);
    }
    const type = command && dataTypeOfGroup(command.group);
    const lookalike = type?.form === 'chunked' ? type.lookalike : undefined;
    if (lookalike) this.#skip(args, `${commandText(args)} is for ${lookalike.whyNotImported}`);
    else if (command !== null && restoresModuleKey({ command, args })) {
      this.#skip(args, `${commandText(args)} brings a key of a module`);
      const removal = removalOf(args, 1, this.#database);
      if (queued === null) return [removal];
      queued.push(removal);
    } else if (command !== null) {
      const isChange = hasFlag(command, COMMAND.WRITES) && !hasFlag(command, COMMAND.PUBLISHES);
      if (isChange && queued === null) return [this.#changeOf(args, command)];
      if (isChange) queued!.push(this.#changeOf(args.copy(), command));
    } else if (args.count > 0) {
      const control = controlOf(args);
      if (control === null && !isModuleCommand(args)) throw this.#unknown();
      if (control === null) this.#skip(args, cannotRunText(args));
      if (control === 'MULTI' && queued !== null) throw this.#fault('MULTI is out of place');
      if (control === 'SELECT') this.#database = (args.count === 2 ? args.integer(1) : null) ?? -1;
      else if (control === 'MULTI') this.#queued = [];
      else if (control === 'EXEC' && queued !== null) {
        // Redis 6.2 sometimes sends EXEC without MULTI, which its replicas pass over too.
        this.#queued = null;
        return queued;
      }
    }
    return this.#queued === null ? [] : null;
  }

  #skip(args: Arguments, fault: string): void {
    if (this.#onSkipped === null) throw new ModuleCommand(fault, this.#offset);
    this.#onSkipped(args);
  }

  #changeOf(args: Arguments, command: Command): Change {
    const database = this.#database;
    if (hasFlag(command, REFUSED)) throw this.#unknown();
    const invalid = command.name === 'ft.create' ? whyInvalid(textsOf(args)) : null;
    if (invalid !== null) throw this.#fault(`${commandText(args)} is refused: ${invalid}`);
    if (hasLongKey(command, args)) throw this.#fault(`${commandText(args)} has a key over 64 KiB`);
    if (database < 0 || database >= DATABASES) {
      throw this.#fault(`${commandText(args)} is in database ${database}, but the last here is 15`);
    }
    const runs = isRestore(command) ? withReadablePayload(args) : asReplicaRuns(args, command);
    if (typeof runs === 'string') throw this.#fault(`${commandText(args)} is refused: ${runs}`);
    return { args: runs, command, database };
  }

  #unknown(): StreamFault {
    if (isOfSlots(this.#args)) {
      const cause = `${commandText(this.#args)} has moved or emptied slots`;
      const remedy = 'Run BGREWRITEAOF in Redis once no slot is moving, and import the new files';
      return new SlotsChanged(`${cause}. ${remedy}`, this.#offset);
    }
    return this.#fault(cannotRunText(this.#args));
  }

  #damage(): StreamFault {
    return this.#fault("this is no command in Redis' protocol");
  }

  #fault(message: string): StreamFault {
    return new StreamFault(message.trim(), this.#offset);
  }
}
