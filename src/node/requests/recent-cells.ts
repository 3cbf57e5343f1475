/**
 * Remembers which collections have lately had many cells.
 *
 * A follower passes on the leader's reply before it applies the write, and may lag by seconds. In its
 * store, a collection that a client has just filled can still be missing, or be deleted and not yet
 * filled again. A pipeline that copies the collection would then look cheap, and overload the leader.
 */
import { Wyhash } from '../../base/hash.ts';
import type { KeyName } from './value-sizes.ts';

const MANY_CELLS = 128;
/** A count is remembered for one to three periods. */
const PERIOD_MS = 15_000;
/** Further keys of a period are not remembered. */
const KEYS_MAX = 4096;

export class RecentCells {
  readonly #hash = new Wyhash(0, 0);
  /** The highest count by the hash of the key, in this period and the one before. */
  #current = new Map<number, number>();
  #previous = new Map<number, number>();
  #periodEnd = 0;

  /** The collection has this many cells, or one write may add as many. */
  note(now: number, key: KeyName, count: number): void {
    if (count < MANY_CELLS) return;
    if (now >= this.#periodEnd) {
      this.#previous = this.hasAny(now) ? this.#current : new Map();
      this.#current = new Map();
      this.#periodEnd = now + PERIOD_MS;
    }
    const hash = this.#hashOf(key);
    const known = this.#current.get(hash);
    if (known === undefined && this.#current.size >= KEYS_MAX) return;
    this.#current.set(hash, Math.max(known ?? 0, count));
  }

  hasAny(now: number): boolean {
    return this.#current.size > 0 && now < this.#periodEnd + PERIOD_MS;
  }

  /** Returns the highest count that is remembered for the key, or 0. */
  countOf(now: number, key: KeyName): number {
    if (!this.hasAny(now)) return 0;
    const hash = this.#hashOf(key);
    const earlier = now < this.#periodEnd ? this.#previous.get(hash) : 0;
    return Math.max(this.#current.get(hash) ?? 0, earlier ?? 0);
  }

  #hashOf({ source, at, bytes }: KeyName): number {
    this.#hash.hash(source, at, at + bytes);
    return this.#hash.low >>> 2;
  }
}
