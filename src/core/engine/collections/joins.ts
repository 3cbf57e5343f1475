/** Joins neighbouring pages of a tree, by rule 2 of reshape.ts. */
import { getU16, getU32 } from '../../../base/bytes.ts';
import { copyBytes } from '../../../base/copy.ts';
import {
  addToChild,
  BODY_BYTES,
  CHILD,
  childBytesOf,
  cutCells,
  getU48,
  LEAF_CELLS_MAX,
  PAGE,
  setFill,
} from './page.ts';
import type { Pages } from './page-table.ts';

/** The bytes of a full page, as the rules count it. */
export const FULL = 1024;

/** From 0 to FULL. */
export function fillOf(pages: Pages, address: number): number {
  const bytes = pages.slab.bytesAt(address);
  const page = pages.pageAt(address);
  const byBytes = getU16(bytes, page + PAGE.USED);
  if (bytes[page + PAGE.LEVEL] !== 0) return byBytes;
  return Math.max(byBytes, getU16(bytes, page + PAGE.CELLS) * (FULL / LEAF_CELLS_MAX));
}

/** Moves the next child into that of the parent's cell at `at`. */
export function tryJoin(pages: Pages, childBytes: number, parent: number, at: number): boolean {
  const bytes = pages.slab.bytesAt(parent);
  const next = at + childBytes;
  const first = pages.addressOf(getU32(bytes, at));
  const gone = pages.addressOf(getU32(bytes, next));
  if (8 * (fillOf(pages, first) + fillOf(pages, gone)) > 7 * FULL) return false;
  const kept = pages.withRoom(first, BODY_BYTES);
  const left = pages.slab.bytesAt(kept);
  const right = pages.slab.bytesAt(gone);
  const leftAt = pages.change(kept);
  const rightAt = pages.pageAt(gone);
  const used = getU16(left, leftAt + PAGE.USED);
  const moved = getU16(right, rightAt + PAGE.USED);
  const to = leftAt + PAGE.BODY + used;
  copyBytes(left, to, right, rightAt + PAGE.BODY, moved);
  if (left[leftAt + PAGE.LEVEL] !== 0) {
    const { SEPARATOR } = CHILD;
    copyBytes(left, to + SEPARATOR, bytes, next + SEPARATOR, childBytes - SEPARATOR);
  }
  const cells = getU16(left, leftAt + PAGE.CELLS) + getU16(right, rightAt + PAGE.CELLS);
  setFill(left, leftAt, cells, used + moved);
  const page = pages.change(parent);
  pages.freePage(getU32(bytes, next));
  addToChild(bytes, at, getU32(bytes, next + CHILD.COUNT), getU48(bytes, next + CHILD.BYTES));
  cutCells(bytes, page, next, next + childBytes, 1);
  return true;
}

/** Joins the children of a page from left to right. A page that is gone or has become a leaf has none. */
export function joinChildren(pages: Pages, id: number): void {
  const parent = pages.addressOf(id);
  if (parent === 0) return;
  const bytes = pages.slab.bytesAt(parent);
  const page = pages.pageAt(parent);
  if (bytes[page + PAGE.LEVEL] === 0) return;
  const childBytes = childBytesOf(bytes[page + PAGE.ORDER]!);
  for (let slot = 0; slot + 1 < getU16(bytes, page + PAGE.CELLS);) {
    if (!tryJoin(pages, childBytes, parent, page + PAGE.BODY + slot * childBytes)) slot++;
  }
}
