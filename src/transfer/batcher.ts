/**
 * Gathers commands into batches, and sends each as one transaction. Importers, restores and uploads
 * of large keys all write through it, each with a sender of its own (ADR 0073).
 *
 * 1. A *unit* is one or more commands that must stay in one transaction. Units are numbered from 0.
 *    Units that a *seam* joins stay in one transaction too, unless that exceeds a limit.
 * 2. A few full batches may be in flight. A batch that is not full waits for them, and grows meanwhile.
 * 3. A retry may overtake an earlier batch. So either the sender refuses a batch that comes too early,
 *    or the caller marks the units that must wait for the ones before them.
 * 4. A batch that exceeds a limit of the cluster is halved, down to one unit. Seams are cut last.
 *    So the cluster decides how much work is too much, and a tool needs to know none of its limits.
 * 5. Nothing is sent after a failure, and every later wait throws it.
 * 6. A *long* command exceeds a frame. Its words are not copied, and its batch is the only one in flight, with
 *    no room behind it. So a tool holds about one such value for each group.
 */

import { assert } from '../base/assert.ts';
import { getU32BE, putU32BE } from '../base/bytes.ts';
import { EXIT } from '../base/exit.ts';
import { storeCommand } from '../core/apply/table.ts';
import { Arguments, latin1Bytes } from '../core/commands/arguments.ts';
import { PAIR_BYTES_MAX } from '../core/commands/pairs.ts';
import { COMMAND_BYTES, CommandList, LIST_HEAD_BYTES } from '../core/commands/payload.ts';
import { ListReader } from '../core/engine/transactions/payload-reader.ts';
import type { Words } from '../core/features/talk.ts';
import { RespReader, type RespReply, textOf } from '../core/protocol/resp/client.ts';
import { TX_BYTES_MAX } from '../core/transaction.ts';
import { VALUE_BYTES_MAX } from '../core/types.ts';
import { TransferFailure } from './failure.ts';

const BATCHES_AT_ONCE = 4;
const USUAL_LIMITS = { commands: 1000, words: Infinity, bytes: 256 * 1024 };
/** A batch is full at this much work (core/budget), if its writer can tell the work of its units. */
export const BATCH_WORK_MAX = 2 ** 27;
/** Where an encoded command has its number of words. */
const WORDS_AT = 4;

/** The rest of a request is for its head. */
const COMMAND_BYTES_MAX = TX_BYTES_MAX - 512 * 1024;

/** The words of a payload's long commands, by their places in it. The payload has only their first two words. */
export type LongCommands = ReadonlyMap<number, readonly Uint8Array[]>;

export function isLongCommand(bytes: ArrayLike<number>, count = bytes.length): boolean {
  for (let word = 0, sum = 0; word < count; word++) {
    sum += 4 + bytes[word]!;
    if (bytes[word]! > VALUE_BYTES_MAX || sum > COMMAND_BYTES_MAX) return true;
  }
  return false;
}

export const wordsIn = (args: Arguments): Uint8Array[] =>
  Array.from({ length: args.count }, (_, word) => args.view(word));

export const bytesOfWord = (word: Words[number]): Uint8Array =>
  word instanceof Uint8Array ? word : latin1Bytes(`${word}`);

export const argumentsOf = (words: Words): Arguments => Arguments.of(words.map(bytesOfWord));

/** The numbers of a batch's first unit, and of the one after its last. */
export interface Units {
  readonly from: number;
  readonly to: number;
}

/** Sends the batches to one group, and says what each request begins with. */
export interface BatchSender {
  /** The commands that come first in each request. */
  head(units: Units): readonly Words[];
  /** Returns `early` if the group has changed nothing, because it lacks earlier units. */
  send(payload: Uint8Array, units: Units, long: LongCommands): Promise<unknown>;
  /** The database of the head. By default it is 0. */
  readonly database?: number;
  /** The head is one command, and each unit only adds words to it. */
  readonly joinsWords?: true;
  /** A batch is full when it reaches one of these. */
  readonly limits?: typeof USUAL_LIMITS;
  /** How many full batches may be in flight. */
  readonly batchesAtOnce?: number;
}

class Batch {
  readonly list = new CommandList();
  /** The bytes and the commands of `list` at the start of each unit, and at the end of the last. */
  readonly bytesAt = [LIST_HEAD_BYTES];
  readonly commandsAt = [0];
  /** The numbers of the units that a seam joins to the unit before. */
  readonly seams = new Set<number>();
  /** The long commands, by their numbers in `list`. */
  readonly long = new Map<number, Uint8Array[]>();
  readonly first: number;
  units = 0;
  words = 0;
  work = 0;
  /** Whether the batch's first unit must wait for the batches before it. */
  waits = false;

  constructor(first: number) {
    this.first = first;
  }

  endUnit(): void {
    this.bytesAt.push(this.list.used);
    this.commandsAt.push(this.list.commands);
    this.units++;
  }

  /** Returns the start of the unit nearest to the middle that has no seam, or null. */
  seamlessCut({ from, to }: Units): number | null {
    for (let left = Math.floor((from + to) / 2); left > from; left--) {
      const cut = [left, from + to - left].find((it) => !this.seams.has(it));
      if (cut !== undefined) return cut;
    }
    return null;
  }
}

export class Batcher {
  readonly #sender: BatchSender;
  #batch = new Batch(0);
  #inFlight = 0;
  #isSendingLong = false;
  /** This promise settles when all batches so far are applied or have failed. */
  #latest: Promise<unknown> = Promise.resolve();
  #failure: unknown = null;
  readonly #waiters: (() => void)[] = [];

  constructor(sender: BatchSender) {
    this.#sender = sender;
  }

  /** Whether the open batch is full. If it is, wait for `room` before the next unit. */
  get isFull(): boolean {
    const { list, units, words, work, long } = this.#batch;
    if (work >= BATCH_WORK_MAX || long.size > 0 || this.#isSendingLong) return true;
    const most = this.#sender.limits ?? USUAL_LIMITS;
    const commands = Math.max(list.commands, units);
    return commands >= most.commands || words >= most.words || list.used >= most.bytes;
  }

  get isIdle(): boolean {
    return this.#inFlight === 0 && this.#batch.units === 0;
  }

  /** Adds a command to the open unit. Nothing may be awaited until `endUnit`. */
  add(args: Arguments, database: number): void {
    const { list, long } = this.#batch;
    const words = isLongCommand(args.bytes, args.count) ? wordsIn(args) : null;
    if (words !== null) long.set(list.commands, words);
    list.add(words === null ? args : argumentsOf(words.slice(0, 2)), 0, database, false);
    this.#batch.words += args.count;
  }

  /** Ends the open unit, and joins the next one to it. Nothing may be awaited until `endUnit`. */
  seam(): void {
    const batch = this.#batch;
    batch.endUnit();
    batch.seams.add(batch.first + batch.units);
  }

  /** `work` is what the unit will cost the cluster, if the caller knows it. */
  endUnit(work = 0): void {
    this.#batch.endUnit();
    this.#batch.work += work;
    if (this.isFull) this.#dispatch();
  }

  /** Adds a unit of one command. With `isSequel`, it runs only after the unit before it. */
  write(words: Words, database: number, isSequel: boolean): void {
    this.#batch.waits ||= isSequel && this.#batch.units === 0;
    this.add(argumentsOf(words), database);
    this.endUnit();
  }

  /** Sends what has gathered. It throws if a batch has failed. */
  flush(): void {
    if (this.#failure !== null) throw this.#failure;
    this.#dispatch();
  }

  room(): Promise<void> {
    return this.#until(() => !this.isFull);
  }

  /** Waits until every unit is applied. */
  drain(): Promise<void> {
    return this.#until(() => this.isIdle);
  }

  async #until(isReached: () => boolean): Promise<void> {
    while (this.#failure === null && !isReached()) {
      this.#dispatch();
      assert(this.#inFlight > 0, 'internal', 'a writer waits although no batch is in flight');
      await new Promise<void>((resolve) => this.#waiters.push(resolve));
    }
    if (this.#failure !== null) throw this.#failure;
  }

  #dispatch(): void {
    const [batch, earlier] = [this.#batch, this.#latest];
    if (batch.units === 0 || this.#failure !== null) return;
    const { batchesAtOnce = BATCHES_AT_ONCE } = this.#sender;
    const waits = batch.waits || batch.long.size > 0 || this.#isSendingLong;
    if (this.#inFlight >= (this.isFull && !waits ? batchesAtOnce : 1)) return;
    this.#isSendingLong = batch.long.size > 0;
    const units = { from: batch.first, to: batch.first + batch.units };
    this.#batch = new Batch(units.to);
    this.#inFlight++;
    this.#latest = this.#send(batch, units, earlier)
      .catch((error) => {
        this.#failure ??= error;
      })
      .then(() => {
        this.#inFlight--;
        this.#isSendingLong = false;
        this.#dispatch();
        for (const wake of this.#waiters.splice(0)) wake();
        return earlier;
      });
  }

  async #send(batch: Batch, units: Units, earlier: Promise<unknown>): Promise<void> {
    assert(batch.list.used === batch.bytesAt.at(-1), 'internal', 'a batch ends within a unit');
    const { from, to } = units;
    const { payload, long } = this.#payloadOf(batch, units);
    const send = () => this.#sender.send(payload, units, long);
    try {
      if (payload.length <= PAIR_BYTES_MAX || batch.seamlessCut(units) === null) {
        if ((await send()) !== 'early') return;
        await earlier;
        if (this.#failure !== null || (await send()) !== 'early') return;
        throw new TransferFailure(EXIT.ERROR, 'a group has lost changes. Start again.');
      }
    } catch (error) {
      const isTooLarge = (error as { code?: string }).code === 'TRANSACTION_TOO_LARGE';
      if (!isTooLarge || to - from === 1) throw error;
    }
    const middle = batch.seamlessCut(units) ?? Math.floor((from + to) / 2);
    await this.#send(batch, { from, to: middle }, earlier);
    await this.#send(batch, { from: middle, to }, earlier);
  }

  #payloadOf({ list, bytesAt, commandsAt, first, long: all }: Batch, units: Units) {
    const [sender, from, to] = [this.#sender, units.from - first, units.to - first];
    const payload = new CommandList();
    for (const head of sender.head(units))
      payload.add(argumentsOf(head), 0, sender.database ?? 0, false);
    const commands = commandsAt[to]! - commandsAt[from]!;
    const long = new Map<number, Uint8Array[]>();
    for (const [at, words] of all) {
      const place = at - commandsAt[from]!;
      if (place >= 0 && place < commands) long.set(payload.commands + place, words);
    }
    if (sender.joinsWords) {
      assert(
        payload.commands === 1 && commands === to - from && long.size === 0,
        'internal',
        'only words can be joined',
      );
      let words = getU32BE(payload.bytes, LIST_HEAD_BYTES + WORDS_AT);
      for (let unit = from; unit < to; unit++) {
        const at = bytesAt[unit]! + COMMAND_BYTES;
        words += getU32BE(list.bytes, bytesAt[unit]! + WORDS_AT);
        payload.keep(list.bytes, at, bytesAt[unit + 1]! - at);
      }
      putU32BE(payload.bytes, LIST_HEAD_BYTES + WORDS_AT, words);
    } else {
      payload.keep(list.bytes, bytesAt[from]!, bytesAt[to]! - bytesAt[from]!);
      payload.commands += commands;
    }
    payload.finish();
    return { payload: payload.bytes.subarray(0, payload.used), long };
  }
}

export interface Refusal {
  readonly command: Arguments;
  readonly reply: RespReply;
  readonly text: string;
}

/** Returns the first command of a payload whose reply is an error, or null if all have succeeded. */
export function refusalIn(payload: Uint8Array, result: { value: Uint8Array }): Refusal | null {
  const replies = new RespReader().receive(result.value);
  const failed = replies.findIndex(({ kind }) => kind === '-');
  if (failed < 0) return null;
  const list = new ListReader(storeCommand);
  list.begin(payload, 0, payload.length);
  for (let command = 0; command <= failed; command++) list.nextCommand();
  return { command: list.args, reply: replies[failed]!, text: textOf(replies[failed]!)! };
}
