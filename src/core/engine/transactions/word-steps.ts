/**
 * The steps of the running command. They refer to its words, where `Payload` would copy them.
 *
 * 1. A step's key is therefore the one that was prefetched, and the draft points into the words. They
 *    must not change until the request ends.
 * 2. `used` counts the bytes that the encoded steps would have, because limits and work depend on them.
 */
import { assert } from '../../../base/assert.ts';
import { clearList, grown } from '../../../base/lists.ts';
import type { Arguments } from '../../commands/arguments.ts';
import type { Steps } from '../../commands/steps.ts';
import { TX_COMMAND_BYTES, TX_HEAD_BYTES } from '../../transaction.ts';
import { clampedI64, type TxReader } from '../../transaction-reader.ts';
import { prefetchKeys } from '../table/prefetch.ts';
import type { Table } from '../table/table.ts';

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

export class WordSteps implements Steps {
  /** Rule 2, for all commands of the request. */
  used = TX_HEAD_BYTES;
  /** The steps of the running command, and how many of them `next` has read. */
  count = 0;
  taken = 0;
  hasFlush = false;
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

  /** Call it after a request. */
  clear(): void {
    if (this.#rows.length > ROW * ROWS_KEPT_MAX) this.#rows = new Int32Array(ROW * ROWS_FIRST);
    this.begin(NONE);
    this.used = TX_HEAD_BYTES;
  }

  /** The rows grow as they are needed. */
  expect(): void {}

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

  target(args: Arguments, word: number): this {
    return this.value(args, word);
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

  /** Replaces the table's look-ahead with the keys and values of the next steps. */
  prefetch(table: Table): void {
    if (this.#others.length > 0) return;
    const rows = this.#rows;
    const { ahead } = table;
    ahead.begin(this.#words);
    for (let row = ROW * this.taken; row < ROW * this.count && !ahead.isFull; row += ROW) {
      const keyAt = rows[row + FIELD.KEY]!;
      const valueAt = rows[row + FIELD.VALUE]!;
      const keyEnd = keyAt + rows[row + FIELD.KEY + 1]!;
      ahead.add(keyAt, keyEnd, valueAt, valueAt + rows[row + FIELD.VALUE + 1]!);
    }
    prefetchKeys(table, this.#words, true);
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
