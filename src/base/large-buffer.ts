/**
 * Decides whether a buffer that grew for large replies is kept for the next ones.
 *
 * Small replies of other clients come in between. A new buffer after each would cost page faults and
 * full garbage collections, and those stop every client.
 */

const KEPT_BYTES_MAX = 8 * 1024 * 1024;
const SMALL_USES_MAX = 64;

export class LargeBuffer {
  #smallUses = 0;

  /** Call it after each use. */
  isWorthKeeping(bufferBytes: number, usedBytes: number): boolean {
    this.#smallUses = 4 * usedBytes < bufferBytes ? this.#smallUses + 1 : 0;
    return bufferBytes <= KEPT_BYTES_MAX && this.#smallUses <= SMALL_USES_MAX;
  }
}
