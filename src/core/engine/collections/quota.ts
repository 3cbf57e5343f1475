/**
 * What a collection counts towards the quota (ADR 0032). These rules are replicated behaviour.
 *
 * 1. The *flat bytes* of a cell are its key, its value and 24 more. Records and pages store their
 *    sums at every feature level, and up to level 5 the quota counts them.
 * 2. From level 6 on, a collection counts its metadata, 17/16 of its keys and values, and a smaller
 *    overhead for each cell. It never counts more than its flat bytes. The difference is its *discount*.
 * 3. Removing or shortening a cell never raises the count, so a full quota never refuses that.
 */
import {
  CELL_OVERHEAD_BYTES,
  type CollectionType,
  ORDER,
  TYPE,
} from '../../commands/collection.ts';

/** A cell has a head of 4 bytes. In a tree it shares a page's overhead, and may store a hash. */
const OVERHEAD_BYTES = { SMALL: 4, ORDERED: 6, HASHED: 10 } as const;
/** Longer cells share a page with fewer others, and their records are rounded up further. */
const ROUNDING_SHARE = 16;

/** What each cell of this sequence counts from level 6 on, beside its key and value. */
export function cellOverheadOf(type: CollectionType, sequence: number, isSmall: boolean): number {
  if (sequence === 0 && type.orders[0] === ORDER.HASH) {
    return isSmall ? OVERHEAD_BYTES.SMALL : OVERHEAD_BYTES.HASHED;
  }
  const isDeadlineByField = type.code === TYPE.HASH && sequence === 1;
  return isDeadlineByField ? OVERHEAD_BYTES.HASHED : OVERHEAD_BYTES.ORDERED;
}

/** Rule 2. `overheadBytes` is the sum of the metadata and of each cell's overhead. */
export function discountOf(flatBytes: number, cells: number, overheadBytes: number): number {
  const partBytes = flatBytes - CELL_OVERHEAD_BYTES * cells;
  const countedBytes = partBytes + Math.floor(partBytes / ROUNDING_SHARE) + overheadBytes;
  return Math.max(0, flatBytes - countedBytes);
}
