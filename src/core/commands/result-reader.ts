/**
 * Reads the store's result for one request, row by row. A transaction has one row for each of its
 * steps (docs/internals/protocol/transactions.md). Commands that were sent as words have RESP
 * replies instead.
 * Any other operation reads as a single row.
 */
import { assert } from '../../base/assert.ts';
import { getU32BE, getU64BE } from '../../base/bytes.ts';
import type { ResultLane } from '../results.ts';
import { TX_ROW_BYTES } from '../transaction.ts';
import { STATUS } from '../types.ts';

/** Hits, misses, and whether an observed key was touched. The replies follow. */
export const RESULT_HEAD_BYTES = 12;
/** The bits of the third number. HELD: the request is a pop whose elements the store holds. */
export const RESULT_FLAG = { TOUCHED: 1, HELD: 2 } as const;

export const isHeldResult = ({ status, values, valueAt }: ResultLane, row: number): boolean =>
  status[row] === STATUS.VALUE && (getU32BE(values, valueAt[row]! + 8) & RESULT_FLAG.HELD) !== 0;

const LF = 10;
const MINUS = 0x2d;
/** The first bytes of the RESP values that go on after their first line. */
const KIND = { BULK: 0x24, VERBATIM: 0x3d, ARRAY: 0x2a, SET: 0x7e, PUSH: 0x3e, MAP: 0x25 } as const;

export class Rows {
  /** The fields of the current row. */
  status = 0;
  revision = 0;
  source: Uint8Array = new Uint8Array(0);
  valueAt = 0;
  valueBytes = 0;
  /** The next row of a transaction, and the end of the rows that may be read. */
  at = 0;
  end = 0;
  #isSingleUnread = false;
  #lane: ResultLane | null = null;
  #row = 0;

  /** The revision of the whole request, if it has changed something. */
  get requestRevision(): number {
    const isFailed = this.#lane?.status[this.#row] === STATUS.CONDITION_FAILED;
    return isFailed ? 0 : (this.#lane?.revision[this.#row] ?? 0);
  }

  /** Starts before the first row. Until then, `status` is that of the whole request. */
  begin(lane: ResultLane, row: number, isTransaction: boolean): void {
    this.#lane = lane;
    this.#row = row;
    this.status = lane.status[row]!;
    this.source = lane.values;
    this.valueAt = lane.valueAt[row]! | 0;
    this.valueBytes = lane.valueBytes[row]! | 0;
    this.#isSingleUnread = !isTransaction;
    this.at = this.valueAt;
    this.end = isTransaction && this.status === STATUS.VALUE ? this.at + this.valueBytes : this.at;
  }

  /** Starts before the first reply of commands that were sent as words. */
  beginReplies(lane: ResultLane, row: number): void {
    this.begin(lane, row, true);
    if (this.status === STATUS.VALUE) this.at += RESULT_HEAD_BYTES;
  }

  /** Starts before the first of the rows that fill `source` up to `end`. */
  beginRows(source: Uint8Array, end: number): void {
    this.beginEmpty();
    this.source = source;
    this.at = 0;
    this.end = end;
  }

  /** Moves past the next RESP reply. It may have a million elements, so the loop calls nothing. */
  skipReply(): void {
    const { source } = this;
    let { at } = this;
    for (let left = 1; left > 0 && at < source.length; left--) {
      const kind = source[at++];
      const isNull = source[at] === MINUS;
      let count = 0;
      for (; at + 1 < source.length && source[at + 1] !== LF; at++) {
        count = (count * 10 + (source[at]! - 0x30)) & 0x7fff_ffff;
      }
      at += 2;
      if (isNull) continue;
      if (kind === KIND.BULK || kind === KIND.VERBATIM) at += count + 2;
      else if (kind === KIND.ARRAY || kind === KIND.SET || kind === KIND.PUSH) left += count;
      else if (kind === KIND.MAP) left += 2 * count;
    }
    this.at = at;
  }

  /** Moves past the next line of RESP, and returns its number. A negative one counts as -1. */
  nextInteger(): number {
    this.valueAt = this.at + 1;
    this.at = this.source.indexOf(LF, this.at) + 1;
    this.valueBytes = this.at - 2 - this.valueAt;
    return this.number();
  }

  /** Moves past the next reply, which is a bulk string or a null, and returns a view of its bytes. */
  nextBulk(): Uint8Array | null {
    const isBulk = this.source[this.at] === KIND.BULK;
    const length = this.nextInteger();
    if (!isBulk || length < 0) return null;
    this.at += length + 2;
    return this.source.subarray(this.at - length - 2, this.at - 2);
  }

  /** Starts a result without rows. */
  beginEmpty(): void {
    this.#lane = null;
    this.status = STATUS.VALUE;
    this.#isSingleUnread = false;
    this.end = this.at;
  }

  get hasMore(): boolean {
    return this.#isSingleUnread || this.at < this.end;
  }

  /** Moves to the next row and returns its status. */
  next(): number {
    if (this.#isSingleUnread) {
      this.#isSingleUnread = false;
      return this.status;
    }
    const { source, at } = this;
    assert(at < this.end, 'internal', 'a reply reads more rows than the store returned');
    this.status = source[at]!;
    this.revision = getU64BE(source, at + 4);
    this.valueAt = at + TX_ROW_BYTES;
    this.valueBytes = getU32BE(source, at + 12) | 0;
    this.at = this.valueAt + this.valueBytes;
    return this.status;
  }

  /** The row's value as a length or a time, which are at most 2^53 − 1. A `-1` stays -1. */
  number(): number {
    const { source, valueAt } = this;
    if (source[valueAt] === MINUS) return -1;
    let value = 0;
    for (let at = valueAt; at < valueAt + this.valueBytes; at++) {
      value = value * 10 + (source[at]! - 0x30);
    }
    return value;
  }
}

/** A reader that stands at offset `at` of encoded replies. By default that is the first reply of a result. */
export function repliesIn(bytes: Uint8Array, at = RESULT_HEAD_BYTES): Rows {
  const reader = new Rows();
  reader.beginRows(bytes, bytes.length);
  reader.at = at;
  return reader;
}
