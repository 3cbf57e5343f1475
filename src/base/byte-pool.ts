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

interface ColumnKind<Column> {
  readonly BYTES_PER_ELEMENT: number;
  new (buffer: ArrayBuffer, byteOffset: number, length: number): Column;
}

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

  /** Like `blank`, for another kind of typed array. */
  column<Column>(Kind: ColumnKind<Column>, length: number): Column {
    const { buffer, byteOffset } = this.blank(length * Kind.BYTES_PER_ELEMENT);
    return new Kind(buffer as ArrayBuffer, byteOffset, length);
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

/** The pool for arrays that end with their request. They are never freed, so it affects no result. */
export const BRIEF = new BytePool(16 * 1024);
