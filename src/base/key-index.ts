/**
 * Finds the rows of a caller's keys by their hash. It is a chained hash table in typed arrays, so
 * growing it touches no key object.
 */
import { BRIEF } from './byte-pool.ts';

/** Larger arrays are freed by `clear`. */
export const ROWS_KEPT = 1024;
export const NO_ROW = -1;

export class KeyIndex {
  count = 0;
  #hashes: Int32Array;
  #next: Int32Array;
  #buckets: Int32Array;

  /** It starts with room for at least so many rows, which are at least 2. */
  constructor(expectedRows = ROWS_KEPT) {
    const rows = 1 << (32 - Math.clz32(expectedRows - 1));
    this.#hashes = BRIEF.column(Int32Array, rows);
    this.#next = BRIEF.column(Int32Array, rows);
    this.#buckets = BRIEF.column(Int32Array, rows).fill(NO_ROW);
  }

  /** The latest row with this hash. */
  first(hash: number): number {
    return this.#matching(this.#buckets[hash & (this.#buckets.length - 1)]!, hash | 0);
  }

  /** The previous row with the same hash. */
  next(row: number): number {
    return this.#matching(this.#next[row]!, this.#hashes[row]!);
  }

  /** Adds row `count`. */
  add(hash: number): void {
    if (this.count === this.#hashes.length) this.#resize(2 * this.count);
    this.#hashes[this.count] = hash;
    this.#link(this.count++);
  }

  clear(): void {
    const { count } = this;
    this.count = 0;
    if (this.#hashes.length > ROWS_KEPT) this.#resize(ROWS_KEPT);
    else this.#unlink(count);
  }

  /** Keeps the rows that `isKept` accepts, and numbers them again in the same order. */
  filter(isKept: (row: number) => boolean): void {
    const { count } = this;
    this.#unlink(count);
    this.count = 0;
    for (let row = 0; row < count; row++) if (isKept(row)) this.add(this.#hashes[row]!);
  }

  #matching(from: number, hash: number): number {
    let row = from;
    while (row !== NO_ROW && this.#hashes[row] !== hash) row = this.#next[row]!;
    return row;
  }

  #link(row: number): void {
    const bucket = this.#hashes[row]! & (this.#buckets.length - 1);
    this.#next[row] = this.#buckets[bucket]!;
    this.#buckets[bucket] = row;
  }

  #unlink(count: number): void {
    const mask = this.#buckets.length - 1;
    if (8 * count > mask) this.#buckets.fill(NO_ROW);
    else for (let row = 0; row < count; row++) this.#buckets[this.#hashes[row]! & mask] = NO_ROW;
  }

  #resize(rows: number): void {
    const hashes = new Int32Array(rows);
    hashes.set(this.#hashes.subarray(0, this.count));
    this.#hashes = hashes;
    this.#next = new Int32Array(rows);
    this.#buckets = new Int32Array(rows).fill(NO_ROW);
    for (let row = 0; row < this.count; row++) this.#link(row);
  }
}
