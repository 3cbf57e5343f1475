/**
 * Builds the payload of a transaction (core/transaction.ts) in a reused buffer.
 *
 * `add` starts a command, and the other methods fill in its fields. `value` comes before
 * `expected`, because the strings follow each other.
 */
import { putU32BE } from '../../base/bytes.ts';
import { Copier } from '../../base/copier.ts';
import { isWriting, TX_COMMAND_BYTES, TX_HEAD_BYTES } from '../transaction.ts';
import { KEY_BYTES_MAX } from '../types.ts';
import type { Arguments } from './arguments.ts';

const BYTES_FIRST = 256;
/** A larger buffer is freed by `clear`. */
const BYTES_KEPT_MAX = 1024 * 1024;
const NONE = new Uint8Array(0);
const TWO_32 = 0x1_0000_0000;
const KEY_LENGTH_AT = 20;

/** What a command's translation may do. In apply, the steps are not encoded (engine/transactions/word-steps.ts). */
export interface Steps {
  hasFlush: boolean;
  /** Announces a step on each word. */
  expect(args: Arguments): void;
  /** Adds a command whose key is a word of `args`. */
  add(operation: number, args: Arguments, word: number): this;
  addWithKey(operation: number, key?: Uint8Array): this;
  condition(condition: number): this;
  expiry(expiry: number, ms: number): this;
  flags(flags: number): this;
  /** `number` must be exact, and fit 64 bits with or without a sign. */
  number(number: number): this;
  second(second: number): this;
  value(args: Arguments, word: number): this;
  valueBytes(value: Uint8Array): this;
  /** Sets the value to a second key. */
  target(args: Arguments, word: number): this;
  expected(args: Arguments, word: number): this;
}

export class Payload implements Steps {
  bytes = new Uint8Array(BYTES_FIRST);
  used = TX_HEAD_BYTES;
  /** The number of conditions and commands. */
  count = 0;
  writes = false;
  hasLongKey = false;
  hasFlush = false;
  #commandAt = 0;
  #view = new DataView(this.bytes.buffer);
  readonly #copier = new Copier();

  clear(): void {
    if (this.bytes.length > BYTES_KEPT_MAX) this.#resize(BYTES_FIRST, 0);
    this.#copier.release();
    this.used = TX_HEAD_BYTES;
    this.count = 0;
    this.writes = false;
    this.hasLongKey = false;
    this.hasFlush = false;
  }

  /** Makes room for a step on each word, so that a long command allocates once. */
  expect(args: Arguments): void {
    const size = this.used + args.spanBytes + TX_COMMAND_BYTES * args.count;
    if (size > 2 * this.bytes.length) this.#resize(size, this.used);
  }

  add(operation: number, args: Arguments, word: number): this {
    return this.#add(operation, args.source, args.at[word]!, args.bytes[word]!);
  }

  addWithKey(operation: number, key: Uint8Array = NONE): this {
    return this.#add(operation, key, 0, key.length);
  }

  condition(condition: number): this {
    this.bytes[this.#commandAt + 1] = condition;
    return this;
  }

  expiry(expiry: number, ms: number): this {
    this.bytes[this.#commandAt + 2] = expiry;
    return this.number(ms);
  }

  flags(flags: number): this {
    this.bytes[this.#commandAt + 3] = flags;
    return this;
  }

  number(number: number): this {
    return this.#putI64(4, number);
  }

  second(second: number): this {
    return this.#putI64(12, second);
  }

  value(args: Arguments, word: number): this {
    return this.#putString(8, args.source, args.at[word]!, args.bytes[word]!);
  }

  valueBytes(value: Uint8Array): this {
    return this.#putString(8, value, 0, value.length);
  }

  target(args: Arguments, word: number): this {
    this.hasLongKey ||= args.bytes[word]! > KEY_BYTES_MAX;
    return this.value(args, word);
  }

  expected(args: Arguments, word: number): this {
    return this.#putString(4, args.source, args.at[word]!, args.bytes[word]!);
  }

  /** Writes the head. The first `conditions` of the added commands are the conditions. */
  finish(conditions: number): void {
    putU32BE(this.bytes, 0, conditions);
    putU32BE(this.bytes, 4, this.count - conditions);
  }

  #add(operation: number, key: Uint8Array, keyAt: number, keyBytes: number): this {
    const at = this.#reserve(TX_COMMAND_BYTES + keyBytes);
    const view = this.#view;
    view.setUint32(at, operation, true);
    for (let field = 4; field < KEY_LENGTH_AT; field += 4) view.setUint32(at + field, 0);
    view.setUint32(at + KEY_LENGTH_AT, keyBytes);
    this.#copier.copy(this.bytes, at + KEY_LENGTH_AT + 4, key, keyAt, keyBytes);
    view.setUint32(this.used - 8, 0);
    view.setUint32(this.used - 4, 0);
    this.#commandAt = at;
    this.count++;
    this.writes ||= isWriting(operation);
    this.hasLongKey ||= keyBytes > KEY_BYTES_MAX;
    return this;
  }

  /** Fills the empty string that starts `back` bytes before the end. Later strings stay empty. */
  #putString(back: number, source: Uint8Array, from: number, length: number): this {
    const at = this.#reserve(length) - back;
    this.#view.setUint32(at, length);
    this.#copier.copy(this.bytes, at + 4, source, from, length);
    if (back > 4) this.#view.setUint32(this.used - 4, 0);
    return this;
  }

  #putI64(field: number, number: number): this {
    const high = Math.floor(number / TWO_32);
    putU32BE(this.bytes, this.#commandAt + field, high);
    putU32BE(this.bytes, this.#commandAt + field + 4, number - high * TWO_32);
    return this;
  }

  #reserve(size: number): number {
    const at = this.used;
    this.used += size;
    if (this.used > this.bytes.length) this.#resize(Math.max(this.used, 2 * this.bytes.length), at);
    return at;
  }

  #resize(size: number, keptBytes: number): void {
    const bytes = new Uint8Array(size);
    bytes.set(this.bytes.subarray(0, keptBytes));
    this.bytes = bytes;
    this.#view = new DataView(bytes.buffer);
  }
}
