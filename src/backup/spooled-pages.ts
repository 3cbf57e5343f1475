/**
 * The pages and blobs of a snapshot that lies in a file, by their ids.
 *
 * The index is a hash table with linear probing, and lies in the same file, after the snapshot.
 * Its slots are half full, and do not wrap around. A slot is: u32 id · u32 length · f64 position.
 */
import { readSync, writeSync } from 'node:fs';
import { assert } from '../base/assert.ts';
import type { Pages } from '../core/engine/collections/page-table.ts';
import { PageHash } from '../core/engine/table/key-hash.ts';

const SLOT_BYTES = 16;
const SLOTS_READ = 16;
const CACHE_BYTES_MAX = 4 * 1024 * 1024;

/** Returns fewer bytes at the end of the file. The rest of their buffer is zero. */
export function readAt(fd: number, position: number, length: number): Uint8Array {
  const bytes = new Uint8Array(length);
  let at = 0;
  for (let count = 1; at < length && count > 0; at += count) {
    count = readSync(fd, bytes, at, length - at, position + at);
  }
  return bytes.subarray(0, at);
}

/** What a cursor needs to read a tree. The address of a page is its id, and each has its own bytes. */
export class SpooledPages implements Pick<Pages, 'addressOf' | 'pageAt' | 'blobAt' | 'sizeAt'> {
  readonly slab = {
    bytesAt: (id: number): Uint8Array => this.#cache.get(id) ?? this.#load(id),
    cold: { stubs: 0 },
  };
  readonly #fd: number;
  readonly #start: number;
  readonly #slots: number;
  readonly #cache = new Map<number, Uint8Array>();
  #cachedBytes = 0;

  /** The file ends at `start`. `count` is at least the number of pages. */
  constructor(fd: number, { start, count }: { start: number; count: number }) {
    this.#fd = fd;
    this.#start = start;
    this.#slots = 2 * count;
  }

  add(id: number, { position, length }: { position: number; length: number }): void {
    const { slot, slotPosition } = this.#find(id);
    slot.setUint32(0, id);
    slot.setUint32(4, length);
    slot.setFloat64(8, position);
    writeSync(this.#fd, slot, 0, SLOT_BYTES, slotPosition);
  }

  addressOf = (id: number): number => id;
  pageAt = (): number => 0;
  blobAt = (): number => 0;
  sizeAt = (id: number): number => this.slab.bytesAt(id).length;

  #load(id: number): Uint8Array {
    const { slot } = this.#find(id);
    assert(slot.getUint32(0) === id, 'internal', 'a snapshot lacks a page');
    const bytes = readAt(this.#fd, slot.getFloat64(8), slot.getUint32(4));
    this.#cachedBytes += bytes.length;
    if (this.#cachedBytes > CACHE_BYTES_MAX) {
      this.#cache.clear();
      this.#cachedBytes = bytes.length;
    }
    this.#cache.set(id, bytes);
    return bytes;
  }

  /** The slot of this id, or the free one where it belongs. No page has the id 0. */
  #find(id: number): { slot: DataView; slotPosition: number } {
    for (let home = Math.floor((PageHash.highOf(id) / 2 ** 32) * this.#slots); ;) {
      const position = this.#start + home * SLOT_BYTES;
      const { buffer } = readAt(this.#fd, position, SLOTS_READ * SLOT_BYTES);
      for (let at = 0; at < buffer.byteLength; at += SLOT_BYTES, home++) {
        const slot = new DataView(buffer, at, SLOT_BYTES);
        if ([0, id].includes(slot.getUint32(0))) return { slot, slotPosition: position + at };
      }
    }
  }
}
