/** Looks for a value among the cells of a leaf. It reads no blob, because a blob's record and its stub both have the CRC. */
import { getU16, getU32 } from '../../../base/bytes.ts';
import { equalRanges } from '../../../base/copy.ts';
import { crc32c } from '../../../base/crc32c.ts';
import { WORK } from '../../budget/budget.ts';
import type { ValueSearch } from '../../commands/collection.ts';
import type { Cursor } from './cursor.ts';
import {
  BLOB_LENGTH,
  CELL_HEAD_BYTES,
  LEAF_CELLS_MAX,
  PAGED_PARTS_BYTES_MAX,
  pieceBytesOf,
} from './page.ts';

/** The offsets of the cells up to the cursor, for a search towards the start. It holds nothing between calls. */
const OFFSETS = new Int32Array(256);
const IDS = new Uint32Array(LEAF_CELLS_MAX);

/**
 * Moves the cursor and the search from `search.rank` to the next cell of that leaf which may have the value.
 * False: the leaf has none, and the search stands behind it. Only in ORDER.POSITION.
 */
export function moveToCandidate(cursor: Cursor, search: ValueSearch): boolean {
  cursor.moveTo(search.rank);
  const { leaf, end, index } = cursor;
  const { isDown, left } = search;
  if (left <= search.prefetchedTo && search.value.bytes > PAGED_PARTS_BYTES_MAX)
    prefetchBlobs(cursor, search);
  let { at } = cursor;
  let passed = 0;
  for (let n = 0, cell = cursor.start; isDown && n < index; cell += getU16(leaf, cell)) {
    OFFSETS[n++] = cell;
  }
  while (at < end && passed < left && !mayHaveValue(cursor, at, search)) {
    passed++;
    at = !isDown ? at + getU16(leaf, at) : passed > index ? end : OFFSETS[index - passed]!;
  }
  cursor.at = at;
  cursor.index += isDown ? -passed : passed;
  cursor.space.visit(passed);
  search.rank += isDown ? -passed : passed;
  search.left -= passed;
  return at < end && passed < left;
}

/** The blobs of a leaf lie anywhere in memory, and waiting for one after the other would take most of the search. */
function prefetchBlobs({ leaf, start, at, end, space }: Cursor, search: ValueSearch): void {
  let count = 0;
  search.prefetchedTo = search.left;
  const to = search.isDown ? at + 1 : end;
  for (let cell = search.isDown ? start : at; cell < to; cell += getU16(leaf, cell)) {
    search.prefetchedTo--;
    if (getU16(leaf, cell + 2) === 0) continue;
    const length = getU32(leaf, cell + CELL_HEAD_BYTES + 4) & BLOB_LENGTH;
    if (length === search.value.bytes) IDS[count++] = getU32(leaf, cell + CELL_HEAD_BYTES);
  }
  if (count > 1) space.pages.prefetch(IDS, count);
}

function mayHaveValue({ leaf, space }: Cursor, at: number, search: ValueSearch): boolean {
  const { source, at: from, bytes } = search.value;
  const valueAt = at + CELL_HEAD_BYTES;
  const end = at + getU16(leaf, at);
  if (getU16(leaf, at + 2) === 0) {
    if (end - valueAt !== bytes || (bytes > 0 && leaf[end - 1] !== source[from + bytes - 1]))
      return false;
    return equalRanges(leaf, valueAt, source, from, bytes);
  }
  const length = getU32(leaf, valueAt + 4) | 0;
  if ((length & BLOB_LENGTH) !== bytes) return false;
  // Blobs and runs of one length lie side by side after a change of `piece-threshold`.
  const crcs = length < 0 ? search.pieceCrcs : search.crcs;
  const pieceBytes = length < 0 ? pieceBytesOf(bytes) : bytes;
  const id = getU32(leaf, valueAt);
  for (let n = 0, done = 0; done < bytes; n++, done += pieceBytes) {
    const size = Math.min(pieceBytes, bytes - done);
    if (n === crcs.length) {
      crcs.push(crc32c(source, from + done, from + done + size) | 0);
      space.budget.spent += size;
    }
    space.budget.spent += WORK.CELL;
    if (!space.pages.mayHaveCrc(id + n, size, crcs[n]!)) return false;
  }
  return true;
}
