/**
 * Counts a table's large records by a cheap hash of their keys. So the estimate of a request can tell
 * that most keys are small without looking them up. No result of apply depends on it.
 */
import { recordKeyAt, recordKeyBytes } from './record.ts';
import type { Slab } from './slab.ts';

/** A smaller value costs about as much as its key. */
export const LARGE_BYTES = 2048;
/** The search for a cell that is far larger than the others ignores a smaller excess. */
export const OUTSIZED_BYTES = 64 * 1024;
/** An outsized cell has a key or a value of at least this size. */
const OUTSIZED_PART_BYTES = OUTSIZED_BYTES / 2 - LARGE_BYTES;
const BUCKET_BITS = 10;

/** It reads only the key's length, its first byte and its last two. */
function bucketOf(key: Uint8Array, at: number, length: number): number {
  if (length < 2) return length;
  const ends = key[at]! | (key[at + length - 2]! << 8) | (key[at + length - 1]! << 16);
  return Math.imul(ends ^ (length << 24), 0x9e37_79b1) >>> (32 - BUCKET_BITS);
}

export class LargeKeys {
  /** The records of at least LARGE_BYTES. */
  records = 0;
  /** Those of them that could be part of an outsized cell. */
  outsizedParts = 0;
  /** Null until the table has a large record. */
  #buckets: Int32Array | null = null;

  /** Adds the large record at `address` with the sign 1, and takes it away with -1. */
  count(slab: Slab, address: number, recordBytes: number, sign: number): void {
    const bytes = slab.bytesAt(address);
    const at = slab.offsetAt(address);
    const keyBytes = recordKeyBytes(bytes, at);
    this.#buckets ??= new Int32Array(1 << BUCKET_BITS);
    this.#buckets[bucketOf(bytes, recordKeyAt(bytes, at), keyBytes)]! += sign;
    this.records += sign;
    if (recordBytes >= OUTSIZED_PART_BYTES) this.outsizedParts += sign;
  }

  /** A long string counts as large, whatever the size of its record. */
  countLongString(slab: Slab, address: number, sign: number): void {
    slab.hasHadLongStrings = true;
    this.count(slab, address, 0, sign);
  }

  /** False: the key has no large record. */
  mayHave(key: Uint8Array, at: number, length: number): boolean {
    return this.records > 0 && this.#buckets![bucketOf(key, at, length)] !== 0;
  }
}
