/**
 * Keeps a size for each key during the period in which it was noted, and during the next. A period
 * starts only with a lookup, so a size lasts for one to three periods.
 */
import { signedCrc32c } from '../../base/crc32c.ts';

/** A period takes this many keys before it counts as full. */
const KEYS_MAX = 4096;

export interface KeyName {
  source: Uint8Array;
  at: number;
  bytes: number;
  database: number;
}

export class RecentSizes {
  readonly #periodMs: number;
  #current = new Map<number, number>();
  #previous = new Map<number, number>();
  #periodEnd = 0;

  constructor(periodMs: number) {
    this.#periodMs = periodMs;
  }

  /** A size that is set now is not needed after this time. */
  get expiry(): number {
    return this.#periodEnd + this.#periodMs;
  }

  /**
   * Returns the key's slot, and starts a new period when one is due. The slot is never negative, so
   * its complement can hold a second size.
   */
  slotOf(now: number, { source, at, bytes }: KeyName): number {
    if (now >= this.#periodEnd) {
      this.#previous = now < this.expiry ? this.#current : new Map();
      this.#current = new Map();
      this.#periodEnd = now + this.#periodMs;
    }
    // A map stores a small integer without an allocation.
    return signedCrc32c(source, at, at + bytes) >>> 2;
  }

  current(slot: number): number {
    return this.#current.get(slot) ?? 0;
  }

  previous(slot: number): number {
    return this.#previous.get(slot) ?? 0;
  }

  highest(slot: number): number {
    return Math.max(this.current(slot), this.previous(slot));
  }

  hasRoomFor(slot: number): boolean {
    return this.#current.size < KEYS_MAX || this.#current.has(slot);
  }

  /** Sets the slot's size in the current period, unless it is higher already. */
  raise(slot: number, size: number): void {
    this.#current.set(slot, Math.max(this.current(slot), size));
  }
}
