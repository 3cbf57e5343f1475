/**
 * A draft's changed keys, by ranges of their hashes. A long script may list thousands of pages between its
 * writes. With this, a page reads only the changes in its own range, and not all of them again.
 */

import { WORK } from '../../budget/budget.ts';
import type { Draft } from './draft.ts';
import type { DraftKey } from './draft-key.ts';

const BITS = 12;
export const BUCKETS = 1 << BITS;
/** Fewer changes are read again for each page. */
export const BUCKETED_CHANGES_MIN = 64;
const ADDED_AT_ONCE = 256;

export const bucketOf = (hashHigh: number): number => hashHigh >>> (32 - BITS);

export class ChangeBuckets {
  readonly #buckets: (DraftKey[] | null)[] = new Array(BUCKETS).fill(null);
  /** It has the first so many of the draft's changed keys. */
  #count = 0;

  /** Adds some of the keys that have changed since. False: it had them all. */
  addSome({ changed, changedCount, budget }: Draft): boolean {
    const end = Math.min(changedCount, this.#count + ADDED_AT_ONCE);
    if (this.#count === end) return false;
    budget.spent += (WORK.KEY / 2) * (end - this.#count);
    for (; this.#count < end; this.#count++) {
      const key = changed[this.#count]!;
      const bucket = bucketOf(key.hashHigh);
      this.#buckets[bucket] ??= [];
      this.#buckets[bucket].push(key);
    }
    return true;
  }

  /** The first bucket from this one on that has a key, or BUCKETS. */
  firstFrom(bucket: number): number {
    let first = bucket;
    while (first < BUCKETS && this.#buckets[first] === null) first++;
    return first;
  }

  keysIn(bucket: number): readonly DraftKey[] {
    return this.#buckets[bucket] ?? [];
  }
}
