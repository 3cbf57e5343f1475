/**
 * Lets a large removal be undone without a copy of what it has removed (ADR 0032).
 *
 * A cut cell frees as many bytes at the end of its leaf as it had, so it waits there. The *stash* is a stack
 * whose top follows the leaf's cells:
 *
 *   │ a │ b │ c │ d │ 0 0 0   ─cut b, then c─►   │ a │ d │ c │ b │ 0 0 0
 *
 * In a page, a cell's size fits its first byte, so the second byte of a stashed cell has its index.
 * Only an open page has a stash, and no file or digest sees one.
 */
import { getU16 } from '../../../base/bytes.ts';
import { copyBytes } from '../../../base/copy.ts';
import { CELL_BYTES_MAX, PAGE, setFill } from './page.ts';

/** It holds nothing between calls. */
const CELL = new Uint8Array(CELL_BYTES_MAX);

const endOf = (bytes: Uint8Array, page: number): number =>
  page + PAGE.BODY + getU16(bytes, page + PAGE.USED);

/** Moves the cell at `at` onto the stash. */
export function stashCell(bytes: Uint8Array, page: number, at: number): void {
  const size = bytes[at]!;
  const top = endOf(bytes, page) - size;
  let index = 0;
  for (let cell = page + PAGE.BODY; cell < at; cell += bytes[cell]!) index++;
  copyBytes(CELL, 0, bytes, at, size);
  bytes.copyWithin(at, at + size, top + size);
  copyBytes(bytes, top, CELL, 0, size);
  bytes[top + 1] = index;
  setFill(bytes, page, bytes[page + PAGE.CELLS]! - 1, top - page - PAGE.BODY);
}

/** Puts all stashed cells back. The page has `pageBytes` bytes. */
export function restoreStash(bytes: Uint8Array, page: number, pageBytes: number): void {
  for (let top = endOf(bytes, page); top < page + pageBytes && bytes[top] !== 0;) {
    const size = bytes[top]!;
    let at = page + PAGE.BODY;
    for (let index = bytes[top + 1]!; index > 0; index--) at += bytes[at]!;
    copyBytes(CELL, 0, bytes, top, size);
    bytes.copyWithin(at + size, at, top);
    copyBytes(bytes, at, CELL, 0, size);
    bytes[at + 1] = 0;
    top += size;
    setFill(bytes, page, bytes[page + PAGE.CELLS]! + 1, top - page - PAGE.BODY);
  }
}

export function clearStash(bytes: Uint8Array, page: number, pageBytes: number): void {
  bytes.fill(0, endOf(bytes, page), page + pageBytes);
}
