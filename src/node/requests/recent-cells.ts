/**
 * Remembers which collections have lately had many cells.
 *
 * A follower passes on the leader's reply before it applies the write, and may lag by seconds. In its
 * store, a collection that a client has just filled can still be missing, or be deleted and not yet
 * filled again. A pipeline that copies the collection would then look cheap, and overload the leader.
 */
import { type KeyName, RecentSizes } from './recent-sizes.ts';

const MANY_CELLS = 128;
/** A count is remembered for one to three periods. */
const PERIOD_MS = 15_000;

export class RecentCells {
  readonly #counts = new RecentSizes(PERIOD_MS);
  /** The expiry of the last note. That of `#counts` also advances with lookups. */
  #expiry = 0;

  /** The collection has this many cells, or one write may add as many. */
  note(now: number, key: KeyName, count: number): void {
    if (count < MANY_CELLS) return;
    const slot = this.#counts.slotOf(now, key);
    if (this.#counts.hasRoomFor(slot)) this.#counts.raise(slot, count);
    this.#expiry = this.#counts.expiry;
  }

  hasAny(now: number): boolean {
    return now < this.#expiry;
  }

  /** Returns the highest count that is remembered for the key, or 0. */
  countOf(now: number, key: KeyName): number {
    return this.hasAny(now) ? this.#counts.highest(this.#counts.slotOf(now, key)) : 0;
  }
}
