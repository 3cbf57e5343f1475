/**
 * Looks for a cell that is far larger than the others of its tree, for the estimate of a request.
 *
 * The search follows the child whose bytes most exceed those of as many usual cells. So it reads one
 * page on each level, and usually only the root. It may miss a cell, but never invents one.
 */
import { getU16, getU32 } from '../../../base/bytes.ts';
import { OUTSIZED_BYTES } from '../table/large-keys.ts';
import { CHILD, cellHeadOf, childBytesOf, getU48, PAGE, quotaOfCell } from './page.ts';
import type { Pages } from './page-table.ts';

/** Returns the cell's flat bytes, or 0. No request may be changing the tree. */
export function outsizedCellBytes(pages: Pages, root: number): number {
  for (let id = root; id !== 0;) {
    const address = pages.addressOf(id);
    const bytes = pages.slab.bytesAt(address);
    const page = pages.pageAt(address);
    if (bytes[page + PAGE.LEVEL] === 0) return largestInLeaf(bytes, page);
    id = heaviestChild(bytes, page);
  }
  return 0;
}

/** Returns 0 if no child stands out. */
function heaviestChild(bytes: Uint8Array, page: number): number {
  const step = childBytesOf(bytes[page + PAGE.ORDER]!);
  const end = page + PAGE.BODY + getU16(bytes, page + PAGE.USED);
  let usualBytes = Number.POSITIVE_INFINITY;
  for (let at = page + PAGE.BODY; at < end; at += step) {
    const mean = getU48(bytes, at + CHILD.BYTES) / getU32(bytes, at + CHILD.COUNT);
    usualBytes = Math.min(usualBytes, mean);
  }
  // An only child has no sibling to be compared with.
  if (end === page + PAGE.BODY + step) usualBytes = 0;
  let id = 0;
  let most = OUTSIZED_BYTES;
  for (let at = page + PAGE.BODY; at < end; at += step) {
    const excess = getU48(bytes, at + CHILD.BYTES) - usualBytes * getU32(bytes, at + CHILD.COUNT);
    if (excess < most) continue;
    most = excess;
    id = getU32(bytes, at + CHILD.ID);
  }
  return id;
}

function largestInLeaf(bytes: Uint8Array, page: number): number {
  const headBytes = cellHeadOf(bytes[page + PAGE.ORDER]!);
  const end = page + PAGE.BODY + getU16(bytes, page + PAGE.USED);
  let largest = 0;
  for (let at = page + PAGE.BODY; at < end; at += getU16(bytes, at)) {
    largest = Math.max(largest, quotaOfCell(bytes, at, headBytes));
  }
  return largest < OUTSIZED_BYTES ? 0 : largest;
}
