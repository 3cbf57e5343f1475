/**
 * Guides a watcher that is behind past the changes of other keys (ADR 0037).
 *
 * A search (search.ts) fills a trail with the places of the watcher's changes. Beyond the trail's end
 * the watcher reads every change itself, but only while enough of them are its own. So its reads are
 * bounded by a multiple of its events.
 */

/** A watcher may read so many changes of other keys at first, and so many more for each event. */
const MISSES_PER_EVENT = 8;
const MISSES_SAVED_MAX = 256;
/** The places that a node's watchers share, and the bounds of one watcher's part. */
const PLACES_MAX = 1024 * 1024;
const OWN_PLACES_MIN = 16;
const OWN_PLACES_MAX = 16 * 1024;

/** Returns the size of a full trail. */
export const placesMaxOf = (watcherCount: number): number =>
  Math.min(OWN_PLACES_MAX, Math.max(OWN_PLACES_MIN, PLACES_MAX / watcherCount));

/** The address of a change. Only etcd's history has several changes at one position, its revision. */
export interface Place {
  position: number;
  offset: number;
}

export class Trail {
  /** The search has listed all of the watcher's changes before this place. */
  readonly end: Place = { position: 0, offset: 0 };
  /** Pairs of a position and an offset, in order. The watcher has passed those before `#at`. */
  readonly #places: number[] = [];
  #at = 0;
  #missesLeft = MISSES_PER_EVENT;

  get size(): number {
    return this.#places.length / 2;
  }

  /** The watcher has read too many changes of other keys, and must wait for a search. */
  get needsSearch(): boolean {
    return this.#missesLeft <= 0;
  }

  add(position: number, offset: number): void {
    this.#places.push(position, offset);
  }

  /** Notes that the watcher has read a change. */
  count(isOwn: boolean): void {
    const left = this.#missesLeft + (isOwn ? MISSES_PER_EVENT : -1);
    this.#missesLeft = Math.min(left, MISSES_SAVED_MAX);
  }

  /** Returns the first position, from this place on, that may have a change for the watcher. */
  skip(position: number, offset = 0): number {
    const places = this.#places;
    for (; this.#at < places.length; this.#at += 2) {
      const next = places[this.#at]!;
      if (next > position || (next === position && places[this.#at + 1]! >= offset)) return next;
    }
    return Math.max(position, this.end.position);
  }

  /** Returns the first such offset, after `skip` has stayed at the position. */
  skipWithin(position: number, offset: number): number {
    if (this.#at < this.#places.length) return this.#places[this.#at + 1]!;
    return position === this.end.position ? Math.max(offset, this.end.offset) : offset;
  }
}
