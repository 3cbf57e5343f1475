/**
 * Copies of members with scores, for results that are in no stored order. They lie outside the
 * JavaScript heap, count towards the request's limit, and are sorted in slices.
 */
import { copyBytes, equalRanges, LOOP_BLOCK_BYTES, skipEqualBlocks } from '../../../base/copy.ts';
import { KeyIndex, NO_ROW } from '../../../base/key-index.ts';
import { grown } from '../../../base/lists.ts';
import { WORK } from '../../budget/budget.ts';
import type { Job } from '../../budget/job.ts';
import type { Span } from '../collection.ts';
import type { KeySpace } from '../key-space.ts';

const ROWS_FIRST = 8;
/** What a row counts for the request's limit, in addition to its member. */
const ROW_BYTES = 64;
const COMPARE_WORK = 8 * WORK.STEP;

export function compareSpans(left: Span, right: Span): number {
  const common = Math.min(left.bytes, right.bytes);
  const isLong = common > LOOP_BLOCK_BYTES;
  const from = isLong ? skipEqualBlocks(left.source, left.at, right.source, right.at, common) : 0;
  for (let n = from; n < common; n++) {
    const order = left.source[left.at + n]! - right.source[right.at + n]!;
    if (order !== 0) return order;
  }
  return left.bytes - right.bytes;
}

export class Sorter {
  count = 0;
  /** The score of each row. Rows are numbered in the order in which they were added. */
  scores: Float64Array;
  /** After `sort`: the rows by score, and then by member. */
  order = new Int32Array(0);
  /** Where each row's member starts, and where the last one ends. */
  #starts: Int32Array;
  #bytes: Uint8Array;
  #index: KeyIndex | null = null;
  readonly #keys: KeySpace;

  /** It starts with room for so many rows and bytes. Each growth costs more than sorting a few rows. */
  constructor(keys: KeySpace, rows = ROWS_FIRST, bytes = 8 * ROWS_FIRST) {
    this.scores = new Float64Array(rows);
    this.#starts = new Int32Array(rows + 1);
    this.#bytes = new Uint8Array(bytes);
    this.#keys = keys;
  }

  memberOf(row: number): Span {
    const at = this.#starts[row]!;
    return { source: this.#bytes, at, bytes: this.#starts[row + 1]! - at };
  }

  add({ source, at, bytes }: Span, score: number): void {
    const used = this.#starts[this.count]!;
    this.#keys.charge(ROW_BYTES + bytes);
    if (this.count === this.scores.length) {
      this.scores = grown(this.scores, new Float64Array(2 * this.count));
      this.#starts = grown(this.#starts, new Int32Array(2 * this.count + 1));
    }
    if (used + bytes > this.#bytes.length) {
      this.#bytes = grown(this.#bytes.subarray(0, used), new Uint8Array(2 * used + bytes));
    }
    copyBytes(this.#bytes, used, source, at, bytes);
    this.scores[this.count++] = score;
    this.#starts[this.count] = used + bytes;
  }

  /** Returns the member's row if it has one. Otherwise adds it. Do not mix it with `add`. */
  addOnce(member: Span, score: number): number | null {
    this.#index ??= new KeyIndex();
    const index = this.#index;
    const hash = this.#keys.hashOf(member);
    for (let row = index.first(hash); row !== NO_ROW; row = index.next(row)) {
      const { source, at, bytes } = this.memberOf(row);
      if (bytes === member.bytes && equalRanges(source, at, member.source, member.at, bytes)) {
        return row;
      }
    }
    index.add(hash);
    this.add(member, score);
    return null;
  }

  /** A merge sort from the bottom up. */
  *sort(): Job {
    const { count } = this;
    let rows = new Int32Array(count);
    let merged = new Int32Array(count);
    for (let row = 0; row < count; row++) rows[row] = row;
    for (let width = 1; width < count; width *= 2) {
      for (let from = 0; from < count; from += 2 * width) {
        const middle = Math.min(from + width, count);
        const end = Math.min(middle + width, count);
        for (let left = from, right = middle, to = from; to < end; to++) {
          const isLeft =
            right === end || (left < middle && this.#compare(rows[left]!, rows[right]!) <= 0);
          merged[to] = rows[isLeft ? left++ : right++]!;
          this.#keys.spend(COMPARE_WORK);
          if (this.#keys.isDue) yield;
        }
      }
      [rows, merged] = [merged, rows];
    }
    this.order = rows;
  }

  #compare(left: number, right: number): number {
    const { scores } = this;
    if (scores[left] !== scores[right]) return scores[left]! < scores[right]! ? -1 : 1;
    const one = this.memberOf(left);
    const other = this.memberOf(right);
    this.#keys.spend(WORK.STEP * Math.min(one.bytes, other.bytes));
    return compareSpans(one, other);
  }
}
