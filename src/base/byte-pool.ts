/**
 * Allocates short arrays from a shared buffer. A separate buffer costs about a microsecond, and
 * the garbage collector must mark and sweep it.
 *
 * A buffer lives as long as any array in it, and only its newest array can be freed. So use separate
 * pools for long-lived and short-lived data.
 */
import { align8 } from './bytes.ts';

/** An array longer than this fraction of a buffer gets its own. */
const SHARED_PER_BUFFER = 8;

export class BytePool {
  readonly #bufferBytes: number;
  #buffer = new ArrayBuffer(0);
  #used = 0;

  constructor(bufferBytes = 256 * 1024) {
    this.#bufferBytes = bufferBytes;
  }

  /** Returns a zero-filled array that starts at a multiple of 8. */
  blank(length: number): Uint8Array {
    if (length * SHARED_PER_BUFFER > this.#bufferBytes) return new Uint8Array(length);
    if (this.#used + length > this.#buffer.byteLength) {
      this.#buffer = new ArrayBuffer(this.#bufferBytes);
      this.#used = 0;
    }
    const bytes = new Uint8Array(this.#buffer, this.#used, length);
    this.#used += align8(length);
    return bytes;
  }

  /** Reuses the space of `bytes` if it is the newest array. The caller must not use it again. */
  free(bytes: Uint8Array): void {
    const { buffer, byteOffset, length } = bytes;
    if (buffer !== this.#buffer || byteOffset + align8(length) !== this.#used) return;
    bytes.fill(0);
    this.#used = byteOffset;
  }

  copy(bytes: Uint8Array): Uint8Array {
    const copy = this.blank(bytes.length);
    copy.set(bytes);
    return copy;
  }
}
