/** Finds the blobs of a hash's fields outside any request, without reading one and without counting work. */
import { getU16, getU32 } from '../../../base/bytes.ts';
import { ORDER } from '../../commands/collection.ts';
import {
  addBlobs,
  CELL_HEAD_BYTES,
  CHILD,
  cellHeadOf,
  childBytesOf,
  PAGE,
} from '../collections/page.ts';
import type { Pages } from '../collections/page-table.ts';

/**
 * Appends the ids of the blobs of the cells with this hash, or with null those of the tree's first leaf.
 * It misses a cell whose hash is shared with one in the next leaf. No request may be changing the tree.
 */
export function addFieldBlobs(ids: number[], pages: Pages, root: number, hash: number | null) {
  const [step, headBytes] = [childBytesOf(ORDER.HASH), cellHeadOf(ORDER.HASH)];
  for (let id = root; ;) {
    const address = pages.addressOf(id);
    const [bytes, page] = [pages.slab.bytesAt(address), pages.pageAt(address)];
    const end = page + PAGE.BODY + getU16(bytes, page + PAGE.USED);
    let at = page + PAGE.BODY;
    if (bytes[page + PAGE.LEVEL] === 0) {
      for (; at < end; at += getU16(bytes, at)) {
        const isWanted = hash === null || getU32(bytes, at + CELL_HEAD_BYTES) === hash;
        if (isWanted) addBlobs(ids, bytes, at, headBytes);
      }
      return;
    }
    while (at + step < end && getU32(bytes, at + step + CHILD.SEPARATOR) <= (hash ?? -1))
      at += step;
    id = getU32(bytes, at + CHILD.ID);
  }
}
