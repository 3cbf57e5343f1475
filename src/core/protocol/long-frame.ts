/**
 * Receives a native write that is too long to wait in the connection's buffer, field by field (ADR 0132).
 *
 * 1. A value above the limit of a record is staged if it is that of a PUT, of a SET step, or of SET in a CALL. The
 *    frame that is left has a stand-in for it, and is parsed like any other.
 * 2. Limits and the right to set the key are checked before the first piece. After a refusal the rest is skipped.
 */
import { getU32BE, putU32BE } from '../../base/bytes.ts';
import type { ErrorCode } from '../../base/errors.ts';
import { asciiBytes } from '../../base/text.ts';
import { storeCommandNamed } from '../apply/table.ts';
import { Arguments, latin1 } from '../commands/arguments.ts';
import { COMMAND_BYTES, CONDITION_BYTES } from '../commands/payload.ts';
import { PIECE_BYTES_MAX } from '../commands/pieces.ts';
import { REPLIES } from '../commands/replies.ts';
import { stringBytesMaxOf } from '../settings.ts';
import { TX, TX_COMMAND_BYTES, TX_FLAG } from '../transaction.ts';
import { encodeTransaction } from '../transaction-objects.ts';
import { DATABASES, KEY_BYTES_MAX, VALUE_BYTES_MAX } from '../types.ts';
import type { Frame } from './frame.ts';
import { appendGather, largeBytes, newGather } from './gather.ts';
import type { ProtocolOut } from './requests.ts';
import { stringLimitName } from './resp/long-command.ts';
import type { ArrivingFrame, ProtocolState } from './state.ts';
import { type Upload, Uploads } from './upload.ts';
import {
  FLAG,
  FRAME_HEADER_BYTES,
  KEPT_FRAME_BYTES_MAX,
  REQUEST,
  SESSION_PREFIX_BYTES,
} from './wire.ts';

const SET = storeCommandNamed('set');
const SET_NAME = asciiBytes('SET');
const OTHER_WORD = `only the value of a put or of SET may exceed ${VALUE_BYTES_MAX} bytes`;

interface Refusal {
  readonly code: ErrorCode;
  readonly detail?: string;
}

/** It yields the number of bytes that it needs next, or a refusal, which ends it. */
type Walk<Result = void> = Generator<number | Refusal, Result>;

export const mayBeLong = (command: number): boolean =>
  command === REQUEST.PUT || command === REQUEST.TRANSACTION || command === REQUEST.CALL;

export class LongFrame implements ArrivingFrame {
  upload: Upload | null = null;
  readonly #state: ProtocolState;
  readonly #out: ProtocolOut;
  readonly #header: Pick<Frame, 'command' | 'flags' | 'database' | 'seq'>;
  readonly #kept = newGather();
  readonly #walk = this.#payload();
  /** The bytes that are still to come of the payload, and of the current field. */
  #left: number;
  #wanted = 0;
  #isStaging = false;

  /** `out.frame` has the header. */
  constructor(state: ProtocolState, out: ProtocolOut) {
    const { source, at, command, flags, database, seq, payloadBytes } = out.frame;
    this.#state = state;
    this.#out = out;
    this.#header = { command, flags: flags | state.flags, database, seq };
    this.#left = payloadBytes;
    appendGather(this.#kept, source.subarray(at, at + FRAME_HEADER_BYTES));
  }

  get heldBytes(): number {
    return largeBytes(this.#kept) + (this.upload?.heldBytes ?? 0);
  }

  /** Consumes some of `bytes` from `at`, and returns the next offset. It gives `push` the frame that is left. */
  receive(bytes: Uint8Array, at: number, push: (frame: Uint8Array) => void): number {
    // It fills at most one piece, so that the credit is checked after each.
    const room = this.#isStaging ? this.upload!.room : this.#wanted;
    const part = bytes.subarray(at, at + Math.min(this.#wanted, room));
    if (this.#isStaging) this.upload!.add(this.#out, part);
    else appendGather(this.#kept, part);
    this.#wanted -= part.length;
    this.#left -= part.length;
    while (this.#wanted === 0 && this.#state.long === this) {
      const { done, value } = this.#walk.next();
      if (done === true && this.#left > 0) this.refuse({ code: 'MALFORMED' });
      else if (done === true) this.#finish(push);
      else if (typeof value !== 'number') this.refuse(value);
      else if (value > this.#left) this.refuse({ code: 'MALFORMED' });
      else if (!this.#isStaging && this.#kept.used + value > KEPT_FRAME_BYTES_MAX)
        this.refuse({ code: 'TRANSACTION_TOO_LARGE' });
      else this.#wanted = value;
    }
    return at + part.length;
  }

  refuse({ code, detail }: Refusal): void {
    const { frame, requests } = this.#out;
    requests.pushError(this.#state.connection, Object.assign(frame, this.#header), code);
    this.#end(detail);
  }

  #finish(push: (frame: Uint8Array) => void): void {
    const frame = this.#kept.bytes.subarray(0, this.#kept.used);
    putU32BE(frame, 8, frame.length - FRAME_HEADER_BYTES);
    const { requests } = this.#out;
    const row = requests.count;
    push(frame);
    // A PUT that has become a transaction gets the reply of a PUT.
    if (this.#header.command === REQUEST.PUT) requests.command[row] = REQUEST.PUT;
    if (requests.count > row) this.#end();
    else this.#state.long = null;
  }

  /** The last row answers the frame. */
  #end(detail?: string): void {
    const { requests } = this.#out;
    const own = requests.reply[requests.count - 1] ?? REPLIES;
    if (this.upload !== null || detail !== undefined) {
      const reply = this.upload === null ? () => {} : this.#state.uploads!.end(this.upload, own);
      requests.setReply(Object.assign(reply, { detail }));
    }
    this.#state.skipBytes = this.#left;
    this.#state.long = null;
  }

  *#payload(): Walk {
    const { command, flags, database } = this.#header;
    if ((flags & FLAG.SESSION) !== 0) yield SESSION_PREFIX_BYTES;
    if (command === REQUEST.TRANSACTION) return yield* this.#steps();
    if (command === REQUEST.CALL) return yield* this.#commands();
    const at = this.#kept.used;
    const key = yield* this.#string();
    const value = yield* this.#value(key, database);
    if (value === null) return;
    const step = { operation: TX.SET, flags: TX_FLAG.STAGED, key, value };
    const payload = encodeTransaction([step]);
    this.#kept.used = at;
    this.#kept.bytes[4] = REQUEST.TRANSACTION;
    appendGather(this.#kept, payload);
  }

  *#steps(): Walk {
    for (let left = (yield* this.#number()) + (yield* this.#number()); left > 0; left--) {
      const at = this.#kept.used;
      yield TX_COMMAND_BYTES - 12;
      const isSet = this.#kept.bytes[at] === TX.SET;
      if (isSet && this.#kept.bytes[at + 3] !== 0) yield { code: 'MALFORMED' };
      const key = yield* this.#string();
      if (!isSet) yield* this.#string();
      else if ((yield* this.#value(key, this.#header.database)) !== null)
        this.#kept.bytes[at + 3] = TX_FLAG.STAGED;
      yield* this.#string();
    }
  }

  *#commands(): Walk {
    const [conditions, commands] = [yield* this.#number(), yield* this.#number()];
    yield* this.#string();
    for (let left = conditions; left > 0; left--) {
      yield CONDITION_BYTES - 4;
      yield* this.#string();
    }
    for (let command = 0; command < commands; command++) {
      yield COMMAND_BYTES - 4;
      const database = this.#kept.bytes[this.#kept.used - 4]!;
      let words = yield* this.#number();
      if (database >= DATABASES || words === 0) yield { code: 'MALFORMED' };
      const name = yield* this.#string();
      if (words-- > 2 && name.length === 3 && latin1(name).toUpperCase() === 'SET') {
        yield* this.#value(yield* this.#string(), database, command);
        words -= 2;
      }
      for (; words > 0; words--) yield* this.#string();
    }
  }

  *#number(): Walk<number> {
    yield 4;
    return getU32BE(this.#kept.bytes, this.#kept.used - 4);
  }

  *#string(): Walk<Uint8Array> {
    const length = yield* this.#number();
    yield length > VALUE_BYTES_MAX ? { code: 'VALUE_TOO_LARGE', detail: OTHER_WORD } : length;
    return this.#kept.bytes.subarray(this.#kept.used - length, this.#kept.used);
  }

  /** Returns the stand-in of a staged value, or null. `command` is its command's place in a CALL. */
  *#value(
    key: Uint8Array,
    database: number,
    command: number | null = null,
  ): Walk<Uint8Array | null> {
    const bytes = yield* this.#number();
    if (bytes <= VALUE_BYTES_MAX) {
      yield bytes;
      return null;
    }
    const [state, out] = [this.#state, this.#out];
    const args = Arguments.of([SET_NAME, key, key]);
    const refusal = this.#refusalOf(args, database, bytes);
    if (refusal !== null) yield refusal;
    const stager = out.call.server.stager!;
    state.uploads ??= new Uploads(stager, state.connection);
    this.upload ??= state.uploads.begin(stager.groupOf(SET, args, true)!, false);
    const { upload } = this;
    upload.flags = this.#header.flags & FLAG.REDIRECT;
    const word = { command: command ?? 0, word: 2, bytes, isString: true };
    upload.beginWord(out, word, PIECE_BYTES_MAX);
    this.#isStaging = true;
    yield bytes;
    this.#isStaging = false;
    upload.flush(out);
    const standIn = command === null ? upload.stepValue() : asciiBytes(`(${bytes} bytes)`);
    putU32BE(this.#kept.bytes, this.#kept.used - 4, standIn.length);
    appendGather(this.#kept, standIn);
    return standIn;
  }

  /** Rule 2. */
  #refusalOf(set: Arguments, database: number, bytes: number): Refusal | null {
    const { named, server, accessControl } = this.#out.call;
    const settings = { named, featureLevel: server.offeredLevel() };
    const bytesMax = stringBytesMaxOf(settings);
    if (set.bytes[1]! > KEY_BYTES_MAX) return { code: 'KEY_TOO_LARGE' };
    const detail = `${stringLimitName(settings)} is ${bytesMax} bytes, and the value has ${bytes}`;
    if (bytes > bytesMax) return { code: 'VALUE_TOO_LARGE', detail };
    const refusal = accessControl.check(this.#state.login, SET, set, database);
    if (refusal !== null) return { code: refusal.code };
    const group = this.upload?.group ?? server.stager!.groupOf(SET, set, true)!;
    const limit = server.stager!.exceededLimit(group, bytes, { database, key: set.view(1) });
    return limit === null ? null : { code: 'QUOTA_EXCEEDED', detail: limit };
  }
}
