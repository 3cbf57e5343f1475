/**
 * Changes to a large value that leave the value itself untouched. A page is copied when it is first
 * written, so reading and writing cost only the bytes that they cover.
 */
import { copyBytes } from '../../base/copy.ts';
import type { Budget } from '../budget/budget.ts';

export const EDIT_PAGE_BYTES = 1024;

export class ValueEdits {
  /** The changed pages by their offset. They do not overlap, so their order does not matter. */
  readonly pages = new Map<number, Uint8Array>();
  /** The value before the changes. It counts as padded with zeros. */
  readonly #base: Uint8Array;
  readonly #budget: Budget;

  constructor(base: Uint8Array, budget: Budget) {
    this.#base = base;
    this.#budget = budget;
  }

  write(offset: number, bytes: Uint8Array): void {
    const end = offset + bytes.length;
    for (let start = pageStart(offset); start < end; start += EDIT_PAGE_BYTES) {
      const page = this.pages.get(start) ?? this.#copyOfBase(start, start + EDIT_PAGE_BYTES);
      const from = Math.max(start, offset);
      const to = Math.min(start + EDIT_PAGE_BYTES, end);
      copyBytes(page, from - start, bytes, from - offset, to - from);
      this.pages.set(start, page);
    }
    this.#budget.spent += bytes.length;
  }

  /** A copy of the bytes [from, to) of the changed value. */
  read(from: number, to: number): Uint8Array {
    const bytes = this.#copyOfBase(from, to);
    for (let start = pageStart(from); start < to; start += EDIT_PAGE_BYTES) {
      const page = this.pages.get(start);
      if (page === undefined) continue;
      const first = Math.max(start, from);
      const count = Math.min(start + EDIT_PAGE_BYTES, to) - first;
      copyBytes(bytes, first - from, page, first - start, count);
    }
    return bytes;
  }

  #copyOfBase(from: number, to: number): Uint8Array {
    const bytes = new Uint8Array(to - from);
    bytes.set(this.#base.subarray(from, to));
    this.#budget.spent += bytes.length;
    return bytes;
  }
}

const pageStart = (offset: number): number => offset - (offset % EDIT_PAGE_BYTES);
