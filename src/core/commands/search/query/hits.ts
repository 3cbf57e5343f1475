/** Sets of documents with their scores, and the operations on whole sets. */
import type { Meter, Task } from './meter.ts';

/** A loop over arrays asks the meter after so many entries, which count as a quarter of a step each. */
const BLOCK = 1024;
const BLOCK_STEPS = BLOCK / 4;
const NO_SCORES = new Float64Array(0);

/** Documents in ascending order, each once. Most have no score, so that column starts empty. */
export class Hits {
  count = 0;
  documents = new Int32Array(16);
  #scores = NO_SCORES;

  add(document: number, score: number): void {
    if (this.count === this.documents.length) {
      const documents = new Int32Array(2 * this.count);
      documents.set(this.documents);
      this.documents = documents;
    }
    if (score !== 0) this.setScore(this.count, score);
    this.documents[this.count++] = document;
  }

  scoreAt(row: number): number {
    return row < this.#scores.length ? this.#scores[row]! : 0;
  }

  setScore(row: number, score: number): void {
    if (row >= this.#scores.length) {
      const scores = new Float64Array(this.documents.length);
      scores.set(this.#scores);
      this.#scores = scores;
    }
    this.#scores[row] = score;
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
    for (high = Math.min(high, count); low < high; ) {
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

export function* united(meter: Meter, one: Hits, other: Hits, combine: Combine): Task<Hits> {
  if (one.count === 0 || other.count === 0) return one.count === 0 ? other : one;
  const both = new Hits();
  for (let left = 0, right = 0; left < one.count || right < other.count; ) {
    const hasLeft = left < one.count;
    const hasBoth = hasLeft && right < other.count;
    const order = hasBoth ? one.documents[left]! - other.documents[right]! : hasLeft ? -1 : 1;
    if (order < 0) both.add(one.documents[left]!, one.scoreAt(left++));
    else if (order > 0) both.add(other.documents[right]!, other.scoreAt(right++));
    else both.add(one.documents[left]!, combine(one.scoreAt(left++), other.scoreAt(right++)));
    if (both.count % BLOCK === 0 && meter.isDueAfter(BLOCK_STEPS)) yield;
  }
  meter.count(1 + ((both.count % BLOCK) >>> 2));
  return both;
}

/** Unites many sets. As in a merge sort, it merges those of similar sizes, so the cost is n log n. */
export class Union {
  readonly #meter: Meter;
  readonly #combine: Combine;
  /** Each set is more than twice as large as the next. */
  readonly #sets: Hits[] = [];

  constructor(meter: Meter, combine: Combine) {
    this.#meter = meter;
    this.#combine = combine;
  }

  *add(hits: Hits): Task<void> {
    const sets = this.#sets;
    let last = hits;
    while (sets.length > 0 && sets.at(-1)!.count <= 2 * last.count) {
      last = yield* united(this.#meter, sets.pop()!, last, this.#combine);
    }
    sets.push(last);
  }

  *result(): Task<Hits> {
    let all = this.#sets.pop() ?? new Hits();
    while (this.#sets.length > 0) {
      all = yield* united(this.#meter, this.#sets.pop()!, all, this.#combine);
    }
    return all;
  }
}

/** Makes a set without scores of documents that come in any order, and may come again. */
export function* sortedHits(meter: Meter, unsorted: Hits): Task<Hits> {
  const union = new Union(meter, sum);
  for (let from = 0; from < unsorted.count; from += BLOCK) {
    const block = unsorted.documents.subarray(from, Math.min(from + BLOCK, unsorted.count)).sort();
    const hits = new Hits();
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
  meter: Meter,
  hits: Hits,
  steps: number,
  scoreOf: (document: number, score: number) => number,
): Task<Hits> {
  const kept = new Hits();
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
