/**
 * Shared buffers for the small names and values that a large draft has computed.
 *
 * An array of its own costs about 200 bytes of heap, whatever its length, and a request may hold a
 * million of them. Packing counts no work and changes no result, so it applies at every feature level.
 */
import { copyBytes } from '../../../base/copy.ts';

/** A longer array is not packed: the limit on a request's work allows too few of them to matter. */
const PACKED_BYTES_MAX = 2048;
const BUFFER_BYTES = 64 * 1024;
const NONE = new Uint8Array(0);

export class PackedBytes {
  /** The buffer with the latest copy. An earlier buffer lives as long as a key refers to it. */
  #buffer = NONE;
  #used = 0;

  packName(key: { key: Uint8Array; keyAt: number; readonly keyBytes: number }): void {
    if (key.key.length > PACKED_BYTES_MAX) return;
    key.keyAt = this.#add(key.key, key.keyAt, key.keyBytes);
    key.key = this.#buffer;
  }

  packValue(key: { value: Uint8Array; valueAt: number; readonly valueBytes: number }): void {
    if (key.value.length > PACKED_BYTES_MAX) return;
    key.valueAt = this.#add(key.value, key.valueAt, key.valueBytes);
    key.value = this.#buffer;
  }

  /** Copies the bytes [at, at + count) of `source`, and returns their offset in `#buffer`. */
  #add(source: Uint8Array, at: number, count: number): number {
    if (this.#used + count > this.#buffer.length) {
      this.#buffer = new Uint8Array(BUFFER_BYTES);
      this.#used = 0;
    }
    copyBytes(this.#buffer, this.#used, source, at, count);
    this.#used += count;
    return this.#used - count;
  }
}
