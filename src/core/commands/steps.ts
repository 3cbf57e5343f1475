/**
 * The steps of a transaction (core/transaction.ts) into which a command is translated.
 *
 * `add` starts a step, and the other methods fill in its fields. The store runs the steps as they are.
 * Only WATCH and KEYS, which a node translates itself, have theirs encoded.
 *
 * 1. Steps refer to the command's words and copy nothing. A step's key is therefore the one that was
 *    prefetched, and the draft points into the words. They must not change until the request ends.
 * 2. `used` counts the bytes that the encoded steps would have, because limits and work depend on them.
 */
import { assert } from '../../base/assert.ts';
import { putU32BE } from '../../base/bytes.ts';
import { copyBytes } from '../../base/copy.ts';
import { clearList, grown } from '../../base/lists.ts';
import { TX_COMMAND_BYTES, TX_HEAD_BYTES } from '../transaction.ts';
import { clampedI64, type TxReader } from '../transaction-reader.ts';
import { KEY_BYTES_MAX } from '../types.ts';
import type { Arguments } from './arguments.ts';
import type { Span } from './collection.ts';

/** The fields of a step's row. A number has its upper and lower half, and a string its offset and length. */
const FIELD = {
  OPERATION: 0,
  CONDITION: 1,
  EXPIRY: 2,
  FLAGS: 3,
  NUMBER: 4,
  SECOND: 6,
  KEY: 8,
  VALUE: 10,
  EXPECTED: 12,
} as const;
const ROW = 14;
const ROWS_FIRST = 16;
const ROWS_KEPT_MAX = 16 * 1024;
const TWO_32 = 0x1_0000_0000;
const NONE = new Uint8Array(0);

/** A list of the keys and values that a table should prefetch. */
interface LookAhead {
  readonly isFull: boolean;
  begin(source: Uint8Array): void;
  add(keyAt: number, keyEnd: number, valueAt: number, valueEnd: number): void;
}

export class Steps {
  /** The size that the steps of all the request's commands would have if they were encoded. */
  used = TX_HEAD_BYTES;
  /** The steps of the running command, and how many of them `next` has read. */
  count = 0;
  taken = 0;
  #words: Uint8Array = NONE;
  /** The strings that are no words. A negative offset is the complement of a place in this list. */
  readonly #others: Uint8Array[] = [];
  #rows = new Int32Array(ROW * ROWS_FIRST);
  /** The row of the step that was added last. */
  #row = 0;

  /** Forgets the steps of the previous command. */
  begin(words: Uint8Array): void {
    this.#words = words;
    this.count = 0;
    this.taken = 0;
    clearList(this.#others);
  }

  /** Forgets the previous request. `words` are those of the next one, if they are known. */
  clear(words: Uint8Array = NONE): void {
    if (this.#rows.length > ROW * ROWS_KEPT_MAX) this.#rows = new Int32Array(ROW * ROWS_FIRST);
    this.begin(words);
    this.used = TX_HEAD_BYTES;
  }

  /** Adds a step whose key is a word of `args`. */
  add(operation: number, args: Arguments, word: number): this {
    return this.#addRow(operation).#putWord(FIELD.KEY, args, word);
  }

  addWithKey(operation: number, key: Uint8Array = NONE): this {
    return this.#addRow(operation).#putOther(FIELD.KEY, key);
  }

  condition(condition: number): this {
    this.#rows[this.#row + FIELD.CONDITION] = condition;
    return this;
  }

  expiry(expiry: number, ms: number): this {
    this.#rows[this.#row + FIELD.EXPIRY] = expiry;
    return this.number(ms);
  }

  flags(flags: number): this {
    this.#rows[this.#row + FIELD.FLAGS] = flags;
    return this;
  }

  /** `number` must be exact, and fit 64 bits with or without a sign. */
  number(number: number): this {
    return this.#putI64(FIELD.NUMBER, number);
  }

  second(second: number): this {
    return this.#putI64(FIELD.SECOND, second);
  }

  value(args: Arguments, word: number): this {
    return this.#putWord(FIELD.VALUE, args, word);
  }

  valueBytes(value: Uint8Array): this {
    return this.#putOther(FIELD.VALUE, value);
  }

  /** `span` is a word, or all of another array. */
  valueSpan({ source, at, bytes }: Span): this {
    return source === this.#words
      ? this.#putString(FIELD.VALUE, at, bytes)
      : this.valueBytes(source);
  }

  expected(args: Arguments, word: number): this {
    assert(this.#rows[this.#row + FIELD.KEY]! >= 0, 'internal', 'the key of this step is no word');
    return this.#putWord(FIELD.EXPECTED, args, word);
  }

  /** Makes `step` stand at the next step. */
  next(step: TxReader): void {
    const rows = this.#rows;
    const row = ROW * this.taken++;
    const keyAt = rows[row + FIELD.KEY]!;
    const valueAt = rows[row + FIELD.VALUE]!;
    step.bytes = keyAt < 0 ? this.#others[~keyAt]! : this.#words;
    step.valueSource = valueAt < 0 ? this.#others[~valueAt]! : this.#words;
    step.operation = rows[row + FIELD.OPERATION]!;
    step.condition = rows[row + FIELD.CONDITION]!;
    step.expiry = rows[row + FIELD.EXPIRY]!;
    step.flags = rows[row + FIELD.FLAGS]!;
    step.numberHigh = rows[row + FIELD.NUMBER]!;
    step.numberLow = rows[row + FIELD.NUMBER + 1]!;
    step.number = clampedI64(step.numberHigh, step.numberLow);
    step.second = clampedI64(rows[row + FIELD.SECOND]!, rows[row + FIELD.SECOND + 1]!);
    step.keyAt = Math.max(0, keyAt);
    step.keyBytes = rows[row + FIELD.KEY + 1]!;
    step.valueAt = Math.max(0, valueAt);
    step.valueBytes = rows[row + FIELD.VALUE + 1]!;
    step.expectedAt = rows[row + FIELD.EXPECTED]!;
    step.expectedBytes = rows[row + FIELD.EXPECTED + 1]!;
  }

  /** Fills `ahead` with the next steps, and returns the bytes that they refer to. Null: some string is no word. */
  lookAhead(ahead: LookAhead): Uint8Array | null {
    if (this.#others.length > 0) return null;
    const rows = this.#rows;
    ahead.begin(this.#words);
    for (let row = ROW * this.taken; row < ROW * this.count && !ahead.isFull; row += ROW) {
      const keyAt = rows[row + FIELD.KEY]!;
      const valueAt = rows[row + FIELD.VALUE]!;
      const keyEnd = keyAt + rows[row + FIELD.KEY + 1]!;
      ahead.add(keyAt, keyEnd, valueAt, valueAt + rows[row + FIELD.VALUE + 1]!);
    }
    return this.#words;
  }

  get hasLongKey(): boolean {
    for (let row = 0; row < ROW * this.count; row += ROW)
      if (this.#rows[row + FIELD.KEY + 1]! > KEY_BYTES_MAX) return true;
    return false;
  }

  /** The payload of a transaction that has the steps of the request's only command, and no conditions. */
  encode(): Uint8Array {
    const rows = this.#rows;
    const bytes = new Uint8Array(this.used);
    putU32BE(bytes, 4, this.count);
    for (let row = 0, at = TX_HEAD_BYTES; row < ROW * this.count; row += ROW) {
      for (let field = 0; field < FIELD.NUMBER; field++) bytes[at++] = rows[row + field]!;
      for (let half = FIELD.NUMBER; half < FIELD.KEY; half++, at += 4)
        putU32BE(bytes, at, rows[row + half]! >>> 0);
      for (let field = FIELD.KEY; field < ROW; field += 2) {
        const from = rows[row + field]!;
        const length = rows[row + field + 1]!;
        const source = from < 0 ? this.#others[~from]! : this.#words;
        putU32BE(bytes, at, length);
        copyBytes(bytes, at + 4, source, Math.max(0, from), length);
        at += 4 + length;
      }
    }
    return bytes;
  }

  #addRow(operation: number): this {
    const row = ROW * this.count++;
    if (row === this.#rows.length) this.#rows = grown(this.#rows, new Int32Array(2 * row));
    const rows = this.#rows;
    rows[row + FIELD.OPERATION] = operation;
    for (let field = FIELD.CONDITION; field < ROW; field++) rows[row + field] = 0;
    this.#row = row;
    this.used += TX_COMMAND_BYTES;
    return this;
  }

  #putWord(field: number, { source, at, bytes }: Arguments, word: number): this {
    assert(source === this.#words, 'internal', 'a step has the words of another command');
    return this.#putString(field, at[word]!, bytes[word]!);
  }

  #putOther(field: number, string: Uint8Array): this {
    return this.#putString(field, -this.#others.push(string), string.length);
  }

  #putString(field: number, at: number, length: number): this {
    this.#rows[this.#row + field] = at;
    this.#rows[this.#row + field + 1] = length;
    this.used += length;
    return this;
  }

  #putI64(field: number, number: number): this {
    const high = Math.floor(number / TWO_32);
    this.#rows[this.#row + field] = high;
    this.#rows[this.#row + field + 1] = number - high * TWO_32;
    return this;
  }
}
