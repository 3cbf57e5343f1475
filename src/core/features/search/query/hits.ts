/** Sets of documents with their scores, and the operations on whole sets. */

import type { Job } from '../../../budget/job.ts';
import { grownInt32 } from '../../../engine/grown.ts';
import { NO_DOCUMENT } from '../definitions/reader.ts';
import type { SearchMeter } from './meter.ts';

/** A loop over arrays asks the meter after so many entries, which count as a quarter of a step each. */
const BLOCK = 1024;
const NO_SCORES = new Float64Array(0);

/** Documents in ascending order, each once. Most have no score, so that column starts empty. */
export class Hits {
  count = 0;
  documents: Int32Array;
  /** By row. Later rows have the score 0. */
  scores = NO_SCORES;

  /** It grows beyond `room`, which only saves the copies. */
  constructor(room = 16) {
    this.documents = new Int32Array(Math.max(1, room));
  }

  add(document: number, score: number): void {
    if (this.count === this.documents.length)
      this.documents = grownInt32(this.documents, 2 * this.count);
    if (score !== 0) this.setScore(this.count, score);
    this.documents[this.count++] = document;
  }

  /** Its memory. */
  get bytes(): number {
    return this.documents.byteLength + this.scores.byteLength;
  }

  scoreAt(row: number): number {
    return row < this.scores.length ? this.scores[row]! : 0;
  }

  setScore(row: number, score: number): void {
    if (row >= this.scores.length) {
      const scores = new Float64Array(this.documents.length);
      scores.set(this.scores);
      this.scores = scores;
    }
    this.scores[row] = score;
  }

  /** The first row from `from` on whose document is at least this one, or `count`. Near rows cost least. */
  rowFrom(document: number, from: number): number {
    const { documents, count } = this;
    let low = from;
    let high = from;
    for (let stride = 1; high < count && documents[high]! < document; stride *= 2) {
      low = high + 1;
      high += stride;
    }
    for (high = Math.min(high, count); low < high;) {
      const middle = (low + high) >>> 1;
      if (documents[middle]! < document) low = middle + 1;
      else high = middle;
    }
    return low;
  }

  /** -1: the document is not in the set. */
  rowOf(document: number): number {
    const row = this.rowFrom(document, 0);
    return row < this.count && this.documents[row] === document ? row : -1;
  }
}

/** The score of a document that is in both sets. */
export type Combine = (one: number, other: number) => number;

export const sum: Combine = (one, other) => one + other;

/** Merges two sets a block at a time. This is the inner loop of a query with many words. */
class Merge {
  readonly both: Hits;
  readonly #one: Hits;
  readonly #other: Hits;
  #left = 0;
  #right = 0;

  constructor(one: Hits, other: Hits) {
    this.#one = one;
    this.#other = other;
    this.both = new Hits(one.count + other.count);
    if (one.scores.length + other.scores.length > 0) this.both.setScore(0, 0);
  }

  /** Returns the number of documents that it has added. Fewer than BLOCK: the merge has ended. */
  step(combine: Combine): number {
    const { documents: lefts, scores: leftScores, count: leftCount } = this.#one;
    const { documents: rights, scores: rightScores, count: rightCount } = this.#other;
    const { documents, scores, count: from } = this.both;
    let left = this.#left;
    let right = this.#right;
    let row = from;
    for (; row < from + BLOCK && (left < leftCount || right < rightCount); row++) {
      const one = left < leftCount ? lefts[left]! : NO_DOCUMENT;
      const other = right < rightCount ? rights[right]! : NO_DOCUMENT;
      documents[row] = Math.min(one, other);
      if (scores.length > 0) {
        const leftScore = left < leftScores.length ? leftScores[left]! : 0;
        const rightScore = right < rightScores.length ? rightScores[right]! : 0;
        if (one === other) scores[row] = combine(leftScore, rightScore);
        else scores[row] = one < other ? leftScore : rightScore;
      }
      left += Number(one <= other);
      right += Number(other <= one);
    }
    this.#left = left;
    this.#right = right;
    this.both.count = row;
    return row - from;
  }
}

export function* united(meter: SearchMeter, one: Hits, other: Hits, combine: Combine): Job<Hits> {
  if (one.count === 0 || other.count === 0) return one.count === 0 ? other : one;
  const merge = new Merge(one, other);
  for (let added = BLOCK; added === BLOCK;) {
    added = merge.step(combine);
    if (meter.isDueAfter(1 + (added >>> 2))) yield;
  }
  return merge.both;
}

/** Unites many sets. As in a merge sort, it merges those of similar sizes, so the cost is n log n. */
export class Union {
  readonly #meter: SearchMeter;
  readonly #combine: Combine;
  /** Each set is more than twice as large as the next. */
  readonly #sets: Hits[] = [];

  constructor(meter: SearchMeter, combine: Combine) {
    this.#meter = meter;
    this.#combine = combine;
  }

  /** The memory of the sets so far. */
  get bytes(): number {
    return this.#sets.reduce((total, { bytes }) => total + bytes, 0);
  }

  *add(hits: Hits): Job {
    const sets = this.#sets;
    let last = hits;
    while (sets.length > 0 && sets.at(-1)!.count <= 2 * last.count) {
      last = yield* united(this.#meter, sets.pop()!, last, this.#combine);
    }
    sets.push(last);
  }

  *result(): Job<Hits> {
    let all = this.#sets.pop() ?? new Hits();
    while (this.#sets.length > 0) {
      all = yield* united(this.#meter, this.#sets.pop()!, all, this.#combine);
    }
    return all;
  }
}

/** Makes a set without scores of documents that come in any order, and may come again. */
export function* sortedHits(meter: SearchMeter, unsorted: Hits): Job<Hits> {
  const union = new Union(meter, sum);
  for (let from = 0; from < unsorted.count; from += BLOCK) {
    const block = unsorted.documents.subarray(from, Math.min(from + BLOCK, unsorted.count)).sort();
    const hits = new Hits(block.length);
    for (let n = 0; n < block.length; n++) {
      if (n === 0 || block[n] !== block[n - 1]) hits.add(block[n]!, 0);
    }
    yield* union.add(hits);
    if (meter.isDueAfter(block.length)) yield;
  }
  return yield* union.result();
}

/** What `rescored` gets for a document that it must leave out. No score is negative. */
export const DROPPED = -1;

/** The set with new scores. `steps` is the work of one call of `scoreOf`. */
export function* rescored(
  meter: SearchMeter,
  hits: Hits,
  steps: number,
  scoreOf: (document: number, score: number) => number,
): Job<Hits> {
  const kept = new Hits(hits.count);
  for (let row = 0; row < hits.count; row++) {
    const document = hits.documents[row]!;
    const score = scoreOf(document, hits.scoreAt(row));
    if (score !== DROPPED) kept.add(document, score);
    if (meter.isDueAfter(steps)) yield;
  }
  return kept;
}

/** Returns the scores in `hits` of documents that are asked for in ascending order, or DROPPED. */
export function scoresIn(hits: Hits): (document: number) => number {
  let row = 0;
  return (document) => {
    row = hits.rowFrom(document, row);
    return row < hits.count && hits.documents[row] === document ? hits.scoreAt(row) : DROPPED;
  };
}
