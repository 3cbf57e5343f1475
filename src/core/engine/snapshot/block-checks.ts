/**
 * Computes the CRCs of all complete blocks in a snapshot chunk in one native call, which may work
 * in parallel. Without native key lookup, each CRC is computed when its block is read.
 */
import { crc32c } from '../../../base/crc32c.ts';
import type { KeyLookup } from '../../../base/key-lookup.ts';
import { BLOCK_HEADER_BYTES, readBlockHeader } from './format.ts';

/** Batch limit. Only small blocks exceed it, and they gain nothing from batching. */
const BLOCKS_MAX = 64;
const NONE = new Uint8Array(0);

export class BlockChecks {
  readonly #keyLookup: KeyLookup | null;
  #bytes: Uint8Array = NONE;
  #count = 0;
  #next = 0;
  readonly #from = new Uint32Array(BLOCKS_MAX);
  readonly #to = new Uint32Array(BLOCKS_MAX);
  readonly #crcs = new Uint32Array(BLOCKS_MAX);

  constructor(keyLookup: KeyLookup | null) {
    this.#keyLookup = keyLookup;
  }

  /** The CRC of the body [from, to); `bytes` must not change until `reset`. */
  crcOf(bytes: Uint8Array, from: number, to: number): number {
    if (this.#keyLookup === null) return crc32c(bytes, from, to);
    if (!this.#isNext(bytes, from, to))
      this.#checksumBatch(this.#keyLookup, bytes, from - BLOCK_HEADER_BYTES);
    return this.#isNext(bytes, from, to) ? this.#crcs[this.#next++]! : crc32c(bytes, from, to);
  }

  reset(): void {
    this.#bytes = NONE;
    this.#count = 0;
    this.#next = 0;
  }

  #isNext(bytes: Uint8Array, from: number, to: number): boolean {
    const at = this.#next;
    const isInBatch = at < this.#count && bytes === this.#bytes;
    return isInBatch && this.#from[at] === from && this.#to[at] === to;
  }

  /** Checksums the blocks from `at` up to the first incomplete or invalid one. */
  #checksumBatch(keyLookup: KeyLookup, bytes: Uint8Array, at: number): void {
    this.reset();
    this.#bytes = bytes;
    let next = at;
    while (this.#count < BLOCKS_MAX && bytes.length - next >= BLOCK_HEADER_BYTES) {
      const header = readBlockHeader(bytes, next);
      if (typeof header === 'string') break;
      const from = next + BLOCK_HEADER_BYTES;
      next = from + header.bodyBytes;
      if (next > bytes.length) break;
      this.#from[this.#count] = from;
      this.#to[this.#count++] = next;
    }
    keyLookup.checksum(bytes, this.#count, this.#from, this.#to, this.#crcs);
  }
}
