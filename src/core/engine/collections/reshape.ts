/**
 * Adds cells to a tree and takes them out, at its cursor. These rules are replicated behaviour.
 *
 * 1. A full page splits in the middle. At either end of the tree it stays full, and the new cell
 *    starts a page. So a queue fills its pages.
 * 2. A page that a removal leaves less than half full joins a sibling, if both fit into 7/8 of one. The leaves
 *    of a large removal do so at the end of the entry, where a join needs no undo (rule 7 of page-table.ts).
 * 3. The root keeps its id.
 */

import { getU16, getU32, putU16, putU32 } from '../../../base/bytes.ts';
import { copyWords } from '../../../base/copier.ts';
import { copyBytes } from '../../../base/copy.ts';
import { CELL_OVERHEAD_BYTES, ORDER, type Span } from '../../commands/collection.ts';
import { type Cursor, newPart } from './cursor.ts';
import { dropSubtree } from './garbage.ts';
import { FULL, fillOf, tryJoin } from './joins.ts';
import {
  addBlobs,
  addToChild,
  BLOB_BYTES,
  BODY_BYTES,
  CELL_BYTES_MAX,
  CELL_HEAD_BYTES,
  CHILD,
  cutCells,
  getU48,
  IS_RUN,
  KEY_IS_BLOB,
  LEAF_CELLS_MAX,
  PAGE,
  PAGE_BYTES,
  PAGED_KEY_BYTES_MAX,
  PAGED_PARTS_BYTES_MAX,
  PREFIX_BYTES,
  quotaOfCell,
  setFill,
  VALUE_IS_BLOB,
} from './page.ts';

/** The cell that is being inserted, and the cells of a page that splits. Neither holds state. */
const CELL = new Uint8Array(CELL_BYTES_MAX);
const JOINED = new Uint8Array(BODY_BYTES + CELL_BYTES_MAX);
/** Cells move through this view, because a copy between arrays allocates one. */
const JOINED_WORDS = new DataView(JOINED.buffer);

/** Adds to the totals of the tree, and of the cells that lead to the page at `depth`. */
export function addToPath(tree: Cursor, depth: number, count: number, quota: number): void {
  const { pages } = tree.space;
  tree.count += count;
  tree.bytes += quota;
  for (let above = 0; above < depth; above++) {
    const address = tree.addresses[above]!;
    const at = pages.pageAt(address) + PAGE.BODY + tree.slots[above]! * tree.childBytes;
    pages.addTotals(address, at, count, quota);
  }
}

/** In ORDER.HASH, `soughtHash` is that of the key. */
export function insertIntoLeaf(tree: Cursor, key: Span, value: Span): void {
  const isKeyBlob = key.bytes > PAGED_KEY_BYTES_MAX;
  const valueAt = putPart(tree, tree.headBytes, key, isKeyBlob);
  const keyBytes = valueAt - tree.headBytes;
  const isValueBlob = keyBytes + value.bytes > PAGED_PARTS_BYTES_MAX;
  const isRun = isValueBlob && tree.mayHaveRuns && value.bytes > tree.space.pages.blobBytesMax;
  const size = isRun ? putRun(tree, valueAt, value) : putPart(tree, valueAt, value, isValueBlob);
  putU16(CELL, 0, size);
  putU16(CELL, 2, keyBytes | (isKeyBlob ? KEY_IS_BLOB : 0) | (isValueBlob ? VALUE_IS_BLOB : 0));
  if (tree.order === ORDER.HASH) putU32(CELL, CELL_HEAD_BYTES, tree.soughtHash);
  addToPath(tree, tree.depth, 1, key.bytes + value.bytes + CELL_OVERHEAD_BYTES);
  insertCell(tree, tree.depth, tree.at - tree.start, size);
}

/** Replaces so many of the last bytes of the current cell's value. False: a blob or a split would be needed. */
export function replaceInLeaf(tree: Cursor, bytes: number, end: Span): boolean {
  const { pages } = tree.space;
  const growth = end.bytes - bytes;
  const size = getU16(tree.leaf, tree.at) + growth;
  const used = tree.end - tree.start + growth;
  const hasBlob = (getU16(tree.leaf, tree.at + 2) & VALUE_IS_BLOB) !== 0;
  if (hasBlob || size - tree.headBytes > PAGED_PARTS_BYTES_MAX || used > BODY_BYTES) return false;
  const address = pages.withRoom(tree.addresses[tree.depth]!, used);
  const leaf = pages.slab.bytesAt(address);
  const page = pages.change(address);
  const body = page + PAGE.BODY;
  const at = body + tree.at - tree.start;
  leaf.copyWithin(at + size, at + size - growth, body + used - growth);
  if (growth < 0) leaf.fill(0, body + used, body + used - growth);
  copyBytes(leaf, at + size - end.bytes, end.source, end.at, end.bytes);
  putU16(leaf, at, size);
  putU16(leaf, page + PAGE.USED, used);
  tree.addresses[tree.depth] = address;
  if (growth !== 0) addToPath(tree, tree.depth, 0, growth);
  return true;
}

function putPart({ space }: Cursor, at: number, part: Span, isBlob: boolean): number {
  if (!isBlob) {
    copyBytes(CELL, at, part.source, part.at, part.bytes);
    return at + part.bytes;
  }
  putU32(CELL, at, space.pages.createBlob(part));
  putU32(CELL, at + 4, part.bytes);
  return at + BLOB_BYTES;
}

function putRun({ space }: Cursor, at: number, value: Span): number {
  putU32(CELL, at, space.pages.createRun(value));
  putU32(CELL, at + 4, IS_RUN + value.bytes);
  return at + BLOB_BYTES;
}

/** Inserts CELL at this offset of the page's body. The pages above already count it. */
function insertCell(tree: Cursor, depth: number, offset: number, size: number): void {
  const { pages } = tree.space;
  const found = tree.addresses[depth]!;
  let bytes = pages.slab.bytesAt(found);
  let page = pages.pageAt(found);
  const cells = getU16(bytes, page + PAGE.CELLS);
  const used = getU16(bytes, page + PAGE.USED);
  const fits =
    used + size <= BODY_BYTES && (cells < LEAF_CELLS_MAX || bytes[page + PAGE.LEVEL] !== 0);
  const isAtEnd = offset === 0 || offset === used;
  const address = pages.withRoom(found, fits ? used + size : BODY_BYTES, isAtEnd);
  if (address !== found) {
    tree.addresses[depth] = address;
    bytes = pages.slab.bytesAt(address);
    page = pages.pageAt(address);
  }
  const body = page + PAGE.BODY;
  if (fits) {
    pages.openCell(address, body + offset, size);
    copyBytes(bytes, body + offset, CELL, 0, size);
    return;
  }
  pages.change(address);
  const words = pages.slab.blocks.viewAt(address);
  copyWords(JOINED_WORDS, 0, words, body, offset);
  copyBytes(JOINED, offset, CELL, 0, size);
  copyWords(JOINED_WORDS, offset + size, words, body + offset, used - offset);
  if (depth === 0) deepen(tree);
  split(tree, Math.max(depth, 1), offset, size);
}

/** Moves the root's cells into its only child. */
function deepen(tree: Cursor): void {
  const { pages } = tree.space;
  const root = tree.addresses[0]!;
  const child = pages.createPage();
  const bytes = pages.slab.bytesAt(root);
  const page = pages.pageAt(root);
  copyContent(pages.slab.bytesAt(child), pages.pageAt(child), bytes, page);
  bytes.fill(0, page + PAGE.BODY, page + PAGE_BYTES);
  bytes[page + PAGE.LEVEL]!++;
  setFill(bytes, page, 1, tree.childBytes);
  putU32(bytes, page + PAGE.BODY, pages.idAt(child));
  addToChild(bytes, page + PAGE.BODY, tree.count, tree.bytes);
  tree.addresses[1] = child;
  tree.slots[0] = 0;
}

/** Copies all of a page but the links of a root. The target is a whole page. */
function copyContent(target: Uint8Array, to: number, source: Uint8Array, from: number): void {
  copyBytes(target, to, source, from, PAGE.PREVIOUS);
  const used = getU16(source, from + PAGE.USED);
  copyBytes(target, to + PAGE.BODY, source, from + PAGE.BODY, used);
  target.fill(0, to + PAGE.BODY + used, to + PAGE_BYTES);
}

/** Whether the page at `depth` is the first of its level, or with `isLast` the last. */
function isAtEdge({ space: { pages }, addresses, slots }: Cursor, depth: number, isLast: boolean) {
  for (let above = 0; above < depth; above++) {
    const address = addresses[above]!;
    const cells = getU16(pages.slab.bytesAt(address), pages.pageAt(address) + PAGE.CELLS);
    if (slots[above] !== (isLast ? cells - 1 : 0)) return false;
  }
  return true;
}

const joinedSize = ({ childBytes }: Cursor, at: number, isLeaf: boolean): number =>
  isLeaf ? getU16(JOINED, at) : childBytes;

/** Divides JOINED, whose new cell is at `offset`, between the page and a new one after it. */
function split(tree: Cursor, depth: number, offset: number, size: number): void {
  const { pages } = tree.space;
  const { blocks } = pages.slab;
  const left = pages.slab.bytesAt(tree.addresses[depth]!);
  const leftAt = pages.pageAt(tree.addresses[depth]!);
  const isLeaf = left[leftAt + PAGE.LEVEL] === 0;
  const used = getU16(left, leftAt + PAGE.USED) + size;
  const cells = getU16(left, leftAt + PAGE.CELLS) + 1;
  let wanted = used / 2;
  if (offset + size === used && isAtEdge(tree, depth, true)) wanted = offset;
  else if (offset === (isLeaf ? 0 : size) && isAtEdge(tree, depth, false)) wanted = 1;
  let cut = 0;
  let kept = 0;
  for (; cut < wanted && kept < cells - 1; kept++) cut += joinedSize(tree, cut, isLeaf);
  let count = 0;
  let quota = 0;
  for (let at = cut; at < used; at += joinedSize(tree, at, isLeaf)) {
    count += isLeaf ? 1 : getU32(JOINED, at + CHILD.COUNT);
    quota += isLeaf ? quotaOfCell(JOINED, at, tree.headBytes) : getU48(JOINED, at + CHILD.BYTES);
  }
  const address = pages.createPage();
  const right = pages.slab.bytesAt(address);
  const rightAt = pages.pageAt(address);
  copyBytes(right, rightAt, left, leftAt, PAGE.CELLS);
  copyWords(blocks.viewAt(address), rightAt + PAGE.BODY, JOINED_WORDS, cut, used - cut);
  setFill(right, rightAt, cells - kept, used - cut);
  copyWords(blocks.viewAt(tree.addresses[depth]!), leftAt + PAGE.BODY, JOINED_WORDS, 0, cut);
  left.fill(0, leftAt + PAGE.BODY + cut, leftAt + PAGE_BYTES);
  setFill(left, leftAt, kept, cut);
  CELL.fill(0, 0, tree.childBytes);
  putU32(CELL, CHILD.ID, pages.idAt(address));
  addToChild(CELL, 0, count, quota);
  putSeparator(tree, cut, isLeaf);
  const parent = tree.addresses[depth - 1]!;
  const slotAt = tree.slots[depth - 1]! * tree.childBytes;
  addToChild(pages.slab.bytesAt(parent), pages.change(parent) + PAGE.BODY + slotAt, -count, -quota);
  insertCell(tree, depth - 1, slotAt + tree.childBytes, tree.childBytes);
}

/** Gives CELL the separator of the cell at `at` of JOINED. */
function putSeparator(tree: Cursor, at: number, isLeaf: boolean): void {
  if (!isLeaf || tree.order !== ORDER.BYTES) {
    const from = at + (isLeaf ? CELL_HEAD_BYTES : CHILD.SEPARATOR);
    copyBytes(CELL, CHILD.SEPARATOR, JOINED, from, tree.childBytes - CHILD.SEPARATOR);
    return;
  }
  const key = newPart();
  tree.readKey(key, JOINED, at);
  copyBytes(CELL, CHILD.SEPARATOR, key.source, key.at, Math.min(key.bytes, PREFIX_BYTES));
}

/** Takes up to `most` cells out of the current leaf, from the cursor on. Returns how many. */
export function cutFromLeaf(tree: Cursor, most: number): number {
  const { pages } = tree.space;
  const { leaf, headBytes } = tree;
  let count = 0;
  let quota = 0;
  let to = tree.at;
  for (; count < most && to < tree.end; count++, to += getU16(leaf, to)) {
    quota += quotaOfCell(leaf, to, headBytes);
    addBlobs(pages.freedBlobs, leaf, to, headBytes);
  }
  pages.cutCells(tree.addresses[tree.depth]!, tree.at, to, count);
  tree.end -= to - tree.at;
  addToPath(tree, tree.depth, -count, -quota);
  return count;
}

/** Removes the ranks [from, to), which are not all. Whole subtrees become garbage. */
export function cutRange(tree: Cursor, from: number, to: number): void {
  for (let left = to - from; left > 0;) {
    tree.moveTo(from);
    const depth = depthOfCovered(tree, left);
    left -= depth < 0 ? cutFromLeaf(tree, left) : cutChildren(tree, depth, left);
  }
  for (const rank of [from, from - 1]) {
    if (rank < 0 || rank >= tree.count) continue;
    tree.moveTo(rank);
    for (let depth = tree.depth; depth > 0; depth--) joinSibling(tree, depth);
    shortenRoot(tree);
  }
}

/** The highest page whose current child starts at the cursor and has at most `count` cells, or -1. */
function depthOfCovered(tree: Cursor, count: number): number {
  const { pages } = tree.space;
  let covered = -1;
  for (let depth = tree.index === 0 ? tree.depth - 1 : -1; depth >= 0; depth--) {
    const address = tree.addresses[depth]!;
    const at = pages.pageAt(address) + PAGE.BODY + tree.slots[depth]! * tree.childBytes;
    if (getU32(pages.slab.bytesAt(address), at + CHILD.COUNT) > count) break;
    covered = depth;
    if (tree.slots[depth] !== 0) break;
  }
  return covered;
}

function cutChildren(tree: Cursor, depth: number, most: number): number {
  const { pages } = tree.space;
  const address = tree.addresses[depth]!;
  const bytes = pages.slab.bytesAt(address);
  const page = pages.change(address);
  const from = page + PAGE.BODY + tree.slots[depth]! * tree.childBytes;
  const end = page + PAGE.BODY + getU16(bytes, page + PAGE.USED);
  let count = 0;
  let quota = 0;
  let to = from;
  for (; to < end && count + getU32(bytes, to + CHILD.COUNT) <= most; to += tree.childBytes) {
    count += getU32(bytes, to + CHILD.COUNT);
    quota += getU48(bytes, to + CHILD.BYTES);
    dropSubtree(pages, getU32(bytes, to));
  }
  cutCells(bytes, page, from, to, (to - from) / tree.childBytes);
  addToPath(tree, depth, -count, -quota);
  return count;
}

/** Call it after the current leaf has shrunk. */
export function rebalance(tree: Cursor): void {
  let { depth } = tree;
  while (depth > 0 && joinSibling(tree, depth)) depth--;
  if (depth === 0 && tree.depth > 0) shortenRoot(tree);
}

/** Rule 2. Returns whether the parent has lost a child. */
function joinSibling(tree: Cursor, depth: number): boolean {
  const { pages } = tree.space;
  const address = tree.addresses[depth]!;
  if (2 * fillOf(pages, address) >= FULL) return false;
  const parent = tree.addresses[depth - 1]!;
  if (depth === tree.depth && pages.isRemoving && pages.stashedCells > 0) {
    pages.sparseParents.add(pages.idAt(parent));
    return false;
  }
  const { childBytes } = tree;
  const bytes = pages.slab.bytesAt(parent);
  const body = pages.pageAt(parent) + PAGE.BODY;
  const at = body + tree.slots[depth - 1]! * childBytes;
  if (at > body && tryJoin(pages, childBytes, parent, at - childBytes)) return true;
  const end = body + getU16(bytes, body - PAGE.BODY + PAGE.USED);
  return at + childBytes < end && tryJoin(pages, childBytes, parent, at);
}

/** While the root has one child, it takes that child's place. */
function shortenRoot({ space: { pages }, addresses }: Cursor): void {
  for (;;) {
    const bytes = pages.slab.bytesAt(addresses[0]!);
    const page = pages.pageAt(addresses[0]!);
    if (bytes[page + PAGE.LEVEL] === 0 || getU16(bytes, page + PAGE.CELLS) !== 1) return;
    const id = getU32(bytes, page + PAGE.BODY);
    const child = pages.addressOf(id);
    const root = pages.withRoom(addresses[0]!, BODY_BYTES);
    const target = pages.slab.bytesAt(root);
    addresses[0] = root;
    copyContent(target, pages.change(root), pages.slab.bytesAt(child), pages.pageAt(child));
    pages.freePage(id);
  }
}
