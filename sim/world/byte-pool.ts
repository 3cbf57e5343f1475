/**
 * Allocates short arrays from a shared buffer. A separate buffer costs about a microsecond.
 *
 * Memory is never reused, and a buffer lives as long as any array in it. So use separate pools for
 * long-lived and short-lived data.
 */
const BUFFER_BYTES = 256 * 1024;
/** Longer arrays get their own buffer. */
const SHARED_BYTES_MAX = BUFFER_BYTES / 8;

export class BytePool {
  private buffer = new ArrayBuffer(0);
  private used = 0;

  /** Returns a zero-filled array. */
  blank(length: number): Uint8Array {
    if (length > SHARED_BYTES_MAX) return new Uint8Array(length);
    if (this.used + length > this.buffer.byteLength) {
      this.buffer = new ArrayBuffer(BUFFER_BYTES);
      this.used = 0;
    }
    const bytes = new Uint8Array(this.buffer, this.used, length);
    this.used += (length + 7) & ~7;
    return bytes;
  }

  copy(bytes: Uint8Array): Uint8Array {
    const copy = this.blank(bytes.length);
    copy.set(bytes);
    return copy;
  }
}
