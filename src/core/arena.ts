/**
 * An append-only buffer for outgoing bytes.
 *
 * Taken bytes may stay in flight for long, so the arena reuses them only after `rewind`. Many small
 * pieces share one slab, which the garbage collector frees after the last one is sent.
 *
 *   slab: | taken | taken | pending        |  free  |
 *                         ^ start          ^ used
 */

import { LargeBuffer } from '../base/large-buffer.ts';

/** Slabs double in size, so a writer with little output uses little memory. */
const SLAB_BYTES_FIRST = 4 * 1024;
const SLAB_BYTES_MAX = 256 * 1024;
/** The room after a large reservation. Without it, the next few bytes would move all of that. */
const SPARE_BYTES = 16 * 1024;

export class Arena {
  bytes = new Uint8Array(0);
  /** The start of the pending bytes. `reserve` may move them, which invalidates offsets. */
  start = 0;
  /** The end of the pending bytes. */
  used = 0;

  readonly #large = new LargeBuffer();
  /** The last piece that began the slab. Replies often have one length, and a view takes 104 bytes. */
  #first = this.bytes;
  #words: DataView | null = null;

  /** A view of `bytes`, for loops that write whole words. */
  get words(): DataView {
    this.#words ??= new DataView(this.bytes.buffer);
    return this.#words;
  }

  get pendingBytes(): number {
    return this.used - this.start;
  }

  /** Reserves `size` more bytes and returns their offset. */
  reserve(size: number): number {
    if (this.used + size > this.bytes.length) this.#newSlab(size);
    const at = this.used;
    this.used += size;
    return at;
  }

  /** Returns the pending bytes, possibly none. They stay unchanged until `rewind`. */
  take(): Uint8Array {
    const { bytes, start, used } = this;
    this.start = used;
    if (start > 0) return bytes.subarray(start, used);
    if (this.#first.length !== used) this.#first = bytes.subarray(0, used);
    return this.#first;
  }

  /** Reuses the slab, unless it is oversized. No bytes may be pending or still in use. */
  rewind(): void {
    const { length } = this.bytes;
    const isOversized = length > SLAB_BYTES_MAX && !this.#large.isWorthKeeping(length, this.used);
    if (isOversized) this.#use(new Uint8Array(0));
    this.start = 0;
    this.used = 0;
  }

  #newSlab(size: number): void {
    const pending = this.pendingBytes;
    // A piece that outgrows its slab doubles, so that its bytes are moved a constant number of times.
    const slab = Math.min(SLAB_BYTES_MAX, Math.max(SLAB_BYTES_FIRST, this.bytes.length * 2));
    const spare = size > SLAB_BYTES_MAX ? SPARE_BYTES : 0;
    const bytes = new Uint8Array(Math.max(slab, pending * 2, pending + size + spare));
    bytes.set(this.bytes.subarray(this.start, this.used));
    this.#use(bytes);
    this.start = 0;
    this.used = pending;
  }

  #use(bytes: Uint8Array<ArrayBuffer>): void {
    this.bytes = bytes;
    this.#first = bytes;
    this.#words = null;
  }
}
