/**
 * Iterates over a table in hash order, from any hash. A change to the table invalidates the
 * position. To resume after a change, keep the hash and seek again.
 */
import { SHARDS, shardOf } from './shard.ts';
import type { Table } from './table.ts';

export class TableIterator {
  /** The current record; 0 at the end. */
  address = 0;
  readonly #table: Table;
  #shard = 0;
  #slot = 0;

  constructor(table: Table) {
    this.#table = table;
  }

  /** Moves to the first record whose hash is at least (high, low). */
  seek(high: number, low: number): void {
    this.#shard = shardOf(high);
    this.#slot = this.#table.shards[this.#shard]!.home(high);
    this.#skipEmptySlots();
    while (this.address !== 0 && this.#isBefore(high, low)) this.next();
  }

  next(): void {
    this.#slot++;
    this.#skipEmptySlots();
  }

  /** The current record's shard. */
  get shard(): number {
    return this.#shard;
  }

  /** Moves to the first record of a later shard. */
  nextShard(): void {
    this.#shard++;
    this.#slot = 0;
    this.#skipEmptySlots();
  }

  /**
   * Prefetches `count` records, starting with the current one, so that their cache misses overlap.
   * The return value has no meaning.
   */
  prefetch(count: number): number {
    const [address, shard, slot] = [this.address, this.#shard, this.#slot];
    let touched = 0;
    for (let n = 0; n < count && this.address !== 0; n++) {
      touched ^= this.#table.slab.prefetch(this.address);
      this.next();
    }
    this.address = address;
    this.#shard = shard;
    this.#slot = slot;
    return touched;
  }

  /** Whether the current record's hash differs from that of the record at address `before`. */
  isAtNewHash(before: number): boolean {
    this.#table.hashRecord(before);
    const high = this.#table.hashHigh;
    const low = this.#table.hashLow;
    this.#table.hashRecord(this.address);
    return this.#table.hashHigh !== high || this.#table.hashLow !== low;
  }

  #isBefore(high: number, low: number): boolean {
    this.#table.hashRecord(this.address);
    if (this.#table.hashHigh !== high) return this.#table.hashHigh < high;
    return this.#table.hashLow < low;
  }

  #skipEmptySlots(): void {
    const shards = this.#table.shards;
    while (this.#shard < SHARDS) {
      const shard = shards[this.#shard]!;
      if (shard.count > 0) {
        this.#slot = shard.usedFrom(this.#slot);
        if (this.#slot < shard.length) {
          this.address = shard.slots[2 * this.#slot + 1]!;
          return;
        }
      }
      this.#shard++;
      this.#slot = 0;
    }
    this.address = 0;
  }
}

export interface Hashed {
  readonly hashHigh: number;
  readonly hashLow: number;
}

/** Some of a table's records, by (hash, key). */
export interface Records {
  /** 0 at the end. */
  address: number;
  next(): void;
}
