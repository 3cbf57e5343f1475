/**
 * Copies of members with scores, for results that are in no stored order. They lie outside the
 * JavaScript heap, count towards the request's limit, and are sorted in slices.
 */
import { BRIEF } from '../../../base/byte-pool.ts';
import { copyBytes, equalRanges, LOOP_BLOCK_BYTES, skipEqualBlocks } from '../../../base/copy.ts';
import { KeyIndex, NO_ROW } from '../../../base/key-index.ts';
import { grown } from '../../../base/lists.ts';
import { WORK } from '../../budget/budget.ts';
import type { Job } from '../../budget/job.ts';
import { SINCE } from '../../capabilities.ts';
import type { Span } from '../collection.ts';
import type { KeySpace } from '../key-space.ts';

const ROWS_FIRST = { MIN: 8, MAX: 4096 } as const;
const USUAL_MEMBER_BYTES = 16;
const NO_ROWS = new Int32Array(0);
/** The search for a common start of the members ends here. */
const SHARED_BYTES_MAX = 64;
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
  order = NO_ROWS;
  /** Where each row's member starts, and where the last one ends. */
  #starts: Int32Array;
  #bytes: Uint8Array;
  /** So many bytes at the start are the same in all members. */
  #sharedBytes = SHARED_BYTES_MAX;
  #index: KeyIndex | null = null;
  readonly #keys: KeySpace;

  /** It starts with room for about `expectedRows`, because each growth costs more than sorting a few rows. */
  constructor(keys: KeySpace, expectedRows = 0) {
    const rows = Math.max(ROWS_FIRST.MIN, Math.min(ROWS_FIRST.MAX, expectedRows));
    this.scores = BRIEF.column(Float64Array, rows);
    this.#starts = BRIEF.column(Int32Array, rows + 1);
    this.#bytes = BRIEF.blank(USUAL_MEMBER_BYTES * rows);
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
      this.scores = grown(this.scores, BRIEF.column(Float64Array, 2 * this.count));
      this.#starts = grown(this.#starts, BRIEF.column(Int32Array, 2 * this.count + 1));
    }
    if (used + bytes > this.#bytes.length) {
      this.#bytes = grown(this.#bytes.subarray(0, used), BRIEF.blank(2 * used + bytes));
    }
    copyBytes(this.#bytes, used, source, at, bytes);
    const first = this.#bytes;
    const most = Math.min(this.#sharedBytes, bytes);
    let shared = 0;
    while (shared < most && first[shared] === source[at + shared]) shared++;
    this.#sharedBytes = shared;
    this.scores[this.count++] = score;
    this.#starts[this.count] = used + bytes;
  }

  /** Returns the member's row if it has one. Otherwise adds it. Do not mix it with `add`. */
  addOnce(member: Span, score: number, hash: number): number | null {
    this.#index ??= new KeyIndex(this.scores.length);
    const index = this.#index;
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

  /** Sorts by these numbers of the rows, and then by member. Equal rows keep the order in which they were added. */
  *sort(numbers = this.scores): Job {
    const keys = this.#keys;
    const members = { bytes: this.#bytes, starts: this.#starts, sharedBytes: this.#sharedBytes };
    const merge = new MergeSort(this.count, numbers, members, keys.level >= SINCE.wholePages);
    // Only a step that exceeds the slack can make the job due.
    for (let slack = -1; !merge.isDone; slack = keys.slack) {
      keys.spend(merge.advance(slack));
      if (keys.isDue) yield;
    }
    this.order = merge.rows;
  }
}

/** The members of all rows, back to back. */
interface Members {
  readonly bytes: Uint8Array;
  readonly starts: Int32Array;
  readonly sharedBytes: number;
}

/** A merge sort from the bottom up, which can stop after any step. The work of its steps is replicated. */
class MergeSort {
  /** The rows, in sorted runs of `#width`. */
  rows: Int32Array<ArrayBuffer>;
  #merged: Int32Array<ArrayBuffer>;
  /** By row: the four bytes after those that all members share, as a number with their order. */
  readonly #heads: Int32Array;
  #width = 1;
  /** The next places in the two runs that are being merged, and in `#merged`. */
  #left = 0;
  #right = 0;
  #to = 0;
  readonly #numbers: Float64Array;
  readonly #members: Members;
  /** Two runs that are in order already are only copied. */
  readonly #skipsSorted: boolean;

  constructor(count: number, numbers: Float64Array, members: Members, skipsSorted: boolean) {
    this.rows = BRIEF.column(Int32Array, count);
    this.#merged = BRIEF.column(Int32Array, count);
    this.#heads = BRIEF.column(Int32Array, count);
    this.#numbers = numbers;
    this.#members = members;
    this.#skipsSorted = skipsSorted;
  }

  get isDone(): boolean {
    return this.#width >= this.rows.length;
  }

  /** Takes steps until their work exceeds `slack`, or the pass ends. Returns that work. */
  advance(slack: number): number {
    const { rows } = this;
    const count = rows.length;
    const merged = this.#merged;
    const numbers = this.#numbers;
    const heads = this.#heads;
    const { starts } = this.#members;
    const width = this.#width;
    let left = this.#left;
    let right = this.#right;
    let to = this.#to;
    let work = 0;
    do {
      const from = to & -(2 * width);
      const middle = Math.min(from + width, count);
      const end = Math.min(middle + width, count);
      if (to === from) {
        left = from;
        right = middle;
        if (width === 1) for (let row = from; row < end; row++) this.#enter(row);
        if (
          this.#skipsSorted &&
          (middle === end || numbers[rows[middle - 1]!]! < numbers[rows[middle]!]!)
        ) {
          for (; to < end; to++) merged[to] = rows[to]!;
          work += WORK.STEP * (end - from);
          continue;
        }
      }
      do {
        let isLeft = right === end;
        if (!isLeft && left < middle) {
          const one = rows[left]!;
          const other = rows[right]!;
          isLeft = numbers[one]! < numbers[other]!;
          if (numbers[one] === numbers[other]) {
            const bytes = Math.min(
              starts[one + 1]! - starts[one]!,
              starts[other + 1]! - starts[other]!,
            );
            work += WORK.STEP * bytes;
            isLeft =
              heads[one] === heads[other]
                ? this.#compare(one, other) <= 0
                : heads[one]! < heads[other]!;
          }
        }
        // Arithmetic takes the place of a branch, which the processor would mispredict half of the time.
        const step = +isLeft;
        merged[to++] = rows[right + step * (left - right)]!;
        left += step;
        right += 1 - step;
        work += COMPARE_WORK;
      } while (to < end && work <= slack);
    } while (to < count && work <= slack);
    this.#left = left;
    this.#right = right;
    this.#to = to < count ? to : 0;
    if (to < count) return work;
    this.rows = merged;
    this.#merged = rows;
    this.#width *= 2;
    return work;
  }

  /** The first pass sets a row up, so that no loop over all rows runs without a pause. */
  #enter(row: number): void {
    const { bytes, starts, sharedBytes } = this.#members;
    let head = 0;
    for (let n = 0, at = starts[row]! + sharedBytes; n < 4; n++, at++) {
      head = (head << 8) | (at < starts[row + 1]! ? bytes[at]! : 0);
    }
    this.#heads[row] = head ^ -0x8000_0000;
    this.rows[row] = row;
  }

  #compare(one: number, other: number): number {
    const { bytes: source, starts } = this.#members;
    const spanOf = (row: number) => ({
      source,
      at: starts[row]!,
      bytes: starts[row + 1]! - starts[row]!,
    });
    return compareSpans(spanOf(one), spanOf(other));
  }
}
