/** The old bytes of the records that a request has changed in place. */
import { copyBytes } from '../../../base/copy.ts';
import type { Slab } from '../slab.ts';

const BYTES_KEPT = 64 * 1024;

export class UndoLog {
  count = 0;
  readonly #slab: Slab;
  /** Three numbers for each range: the record's address, the offset in its region, the length. */
  readonly #ranges: number[] = [];
  /** Buffers of BYTES_KEPT, so that growing copies nothing. No range spans two. */
  readonly #buffers = [new Uint8Array(BYTES_KEPT)];
  readonly #usedBefore: number[] = [];
  #used = 0;

  constructor(slab: Slab) {
    this.#slab = slab;
  }

  save(address: number, at: number, length: number): void {
    if (length === 0) return;
    const buffers = this.#buffers;
    if (this.#used + length > BYTES_KEPT) {
      buffers.push(new Uint8Array(BYTES_KEPT));
      this.#usedBefore.push(this.#used);
      this.#used = 0;
    }
    copyBytes(buffers[buffers.length - 1]!, this.#used, this.#slab.bytesAt(address), at, length);
    this.#used += length;
    const row = 3 * this.count++;
    this.#ranges[row] = address;
    this.#ranges[row + 1] = at;
    this.#ranges[row + 2] = length;
  }

  /** Restores all ranges, the latest first. */
  undo(): void {
    const ranges = this.#ranges;
    for (let row = 3 * (this.count - 1); row >= 0; row -= 3) {
      if (this.#used === 0) {
        this.#buffers.pop();
        this.#used = this.#usedBefore.pop()!;
      }
      const length = ranges[row + 2]!;
      this.#used -= length;
      const bytes = this.#slab.bytesAt(ranges[row]!);
      copyBytes(bytes, ranges[row + 1]!, this.#buffers.at(-1)!, this.#used, length);
    }
    this.clear();
  }

  clear(): void {
    if (this.count > 1024) this.#ranges.length = 0;
    if (this.#buffers.length > 1) {
      this.#buffers.length = 1;
      this.#usedBefore.length = 0;
    }
    this.count = 0;
    this.#used = 0;
  }
}
