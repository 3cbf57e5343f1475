/**
 * Allocates short arrays from a shared buffer. A separate buffer costs about a microsecond, and
 * the garbage collector must mark and sweep it.
 *
 * Memory is never reused, and a buffer lives as long as any array in it. So use separate pools for
 * long-lived and short-lived data.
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

  copy(bytes: Uint8Array): Uint8Array {
    const copy = this.blank(bytes.length);
    copy.set(bytes);
    return copy;
  }
}
