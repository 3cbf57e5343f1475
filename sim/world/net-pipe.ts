/**
 * One direction of a simulated byte stream: a queue of sent but unread bytes.
 *
 * `push` copies its bytes. Bytes beyond the window count as unsent, and the sender must not modify
 * them. With `checkFrozen`, `wasModified` detects if it did.
 */

import { BytePool } from '../../src/base/byte-pool.ts';
import { crc32c } from '../../src/base/crc32c.ts';
import { clearList } from '../../src/base/lists.ts';

const pool = new BytePool();

interface Frozen {
  readonly bytes: Uint8Array;
  readonly crc: number;
  /** Position in the stream of the first byte after it. */
  readonly end: number;
}

export class Pipe {
  private readonly chunks: Uint8Array[] = [];
  private readonly frozen: Frozen[] = [];
  /** The bytes that the kernel and the network can buffer. */
  private readonly windowBytes: number;
  private readonly checkFrozen: boolean;
  private pushed = 0;
  private taken = 0;

  constructor(windowBytes: number, checkFrozen: boolean) {
    this.windowBytes = windowBytes;
    this.checkFrozen = checkFrozen;
  }

  push(bytes: Uint8Array): void {
    if (bytes.length === 0) return;
    this.chunks.push(pool.copy(bytes));
    this.pushed += bytes.length;
    if (this.checkFrozen && this.unsent() > 0) {
      this.frozen.push({ bytes, crc: crc32c(bytes, 0, bytes.length), end: this.pushed });
    }
  }

  /** Bytes pushed and not taken. */
  queued(): number {
    return this.pushed - this.taken;
  }

  /** Queued bytes beyond the window. */
  unsent(): number {
    return Math.max(0, this.queued() - this.windowBytes);
  }

  /** Removes and returns up to `length` bytes. */
  take(length: number): Uint8Array {
    const first = this.chunks[0];
    const size = Math.min(length, this.queued());
    this.taken += size;
    if (first !== undefined && first.length === size) {
      this.chunks.shift();
      return first;
    }
    const bytes = pool.blank(size);
    for (let at = 0; at < size;) at += this.moveInto(bytes, at);
    return bytes;
  }

  /** Drops all but the next `length` bytes. */
  truncate(length: number): void {
    const kept = this.take(length);
    clearList(this.chunks);
    clearList(this.frozen);
    this.pushed = this.taken;
    this.push(kept);
  }

  /** Whether the sender modified bytes while they were unsent. */
  wasModified(): boolean {
    while (this.frozen.length > 0 && this.frozen[0]!.end <= this.taken + this.windowBytes) {
      const { bytes, crc } = this.frozen.shift()!;
      if (crc32c(bytes, 0, bytes.length) !== crc) return true;
    }
    return false;
  }

  /** Copies as much of the first chunk as fits into `bytes` from `at` on; returns how much. */
  private moveInto(bytes: Uint8Array, at: number): number {
    const chunk = this.chunks[0]!;
    const size = Math.min(chunk.length, bytes.length - at);
    bytes.set(chunk.subarray(0, size), at);
    if (size === chunk.length) this.chunks.shift();
    else this.chunks[0] = chunk.subarray(size);
    return size;
  }
}
