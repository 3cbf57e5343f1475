/**
 * Allocates small byte arrays as views of shared buffers. An array with a buffer of its own costs a
 * `malloc`, and the garbage collector must mark and sweep that buffer too.
 *
 * Bytes are never reused. A buffer is freed with its last view, so one allocator should serve only
 * arrays that die at about the same time.
 */
import { align8 } from './bytes.ts';

const BUFFER_BYTES = 16 * 1024;
/** This wastes at most an eighth of a buffer. */
const SMALL_BYTES_MAX = BUFFER_BYTES / 8;

export class SmallBytes {
  #buffer = new ArrayBuffer(0);
  #used = 0;

  /** Returns zeroed bytes that start at a multiple of 8. */
  allocate(length: number): Uint8Array {
    if (length > SMALL_BYTES_MAX) return new Uint8Array(length);
    if (this.#used + length > this.#buffer.byteLength) {
      this.#buffer = new ArrayBuffer(BUFFER_BYTES);
      this.#used = 0;
    }
    const bytes = new Uint8Array(this.#buffer, this.#used, length);
    this.#used += align8(length);
    return bytes;
  }
}
