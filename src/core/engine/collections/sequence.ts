/**
 * Changes a sequence of cells, and moves it between its key's record and a tree.
 *
 * Its owner says up to how many cells, and bytes of keys and values, it is small. A large one becomes
 * small again at a lower pair of limits.
 */
import { getU16, putU16 } from '../../../base/bytes.ts';
import { copyBytes, equalRanges } from '../../../base/copy.ts';
import type { Job } from '../../budget/job.ts';
import {
  CELL_OVERHEAD_BYTES,
  type CellParts,
  type Cells,
  copyOf,
  EMPTY,
  type Filler,
  ORDER,
  type Span,
  type ValueSearch,
} from '../../commands/collection.ts';
import type { RespWriter } from '../../commands/writer.ts';
import { Cursor, SEARCH_VISITS, type Workspace } from './cursor.ts';
import { dropTree, linkRoot } from './garbage.ts';
import { skipOthers, writeFollowing } from './leaf-loops.ts';
import { CELL_HEAD_BYTES, PAGE, VALUE_IS_BLOB } from './page.ts';
import { PageFiller } from './page-filler.ts';
import { addToPath, cutFromLeaf, cutRange, insertIntoLeaf, rebalance } from './reshape.ts';
import { moveToCandidate } from './value-search.ts';

const ROOM_BYTES_MIN = 128;
/** Fewer cells do not pay for a view of a small sequence. */
const VIEWED_CELLS_MIN = 4;

export interface Limits {
  readonly cells: number;
  readonly bytes: number;
}

export interface Owner {
  readonly database: number;
  readonly small: Limits;
  readonly smallAgain: Limits;
  touch(): void;
}

export class Sequence extends Cursor implements Cells {
  /** Small cells may grow up to this offset of `leaf`. 0: they are still in their record. */
  #limit = 0;
  readonly #owner: Owner;

  constructor(space: Workspace, order: number, owner: Owner) {
    super(space, order);
    this.#owner = owner;
  }

  /** The cells are the bytes [from, to) of `bytes`, which it will not change. */
  openSmall(bytes: Uint8Array, from: number, to: number, count: number): void {
    this.setRoot(0);
    this.leaf = bytes;
    this.start = from;
    this.end = to;
    this.at = to;
    this.count = count;
    this.bytes = to - from + count * (CELL_OVERHEAD_BYTES - CELL_HEAD_BYTES);
    this.#limit = 0;
  }

  openTree(root: number, count: number, bytes: number): void {
    this.setRoot(root);
    this.count = count;
    this.bytes = bytes;
  }

  /** A view of `leaf`. That of a small sequence, or of a moment's copy, is new. */
  get leafWords(): DataView {
    const { leaf } = this;
    if (this.isSmall || this.space.pages.areCopies)
      return new DataView(leaf.buffer, leaf.byteOffset, leaf.length);
    return this.space.pages.slab.blocks.viewAt(this.addresses[this.depth]!);
  }

  writeFollowing(out: RespWriter, parts: CellParts, most: number): number {
    if (this.isSmall && most < VIEWED_CELLS_MIN) return 0;
    const count = writeFollowing(this, out, parts, most);
    this.space.visit(count);
    return count;
  }

  skipOthers(value: Span, most: number): number {
    const count = skipOthers(this, value, most);
    this.space.visit(count);
    return count;
  }

  seekCandidate(search: ValueSearch): boolean {
    return moveToCandidate(this, search) && this.load();
  }

  put(key: Span, value: Span): boolean {
    if (this.add(key, value)) return true;
    this.setValue(value);
    return false;
  }

  add(key: Span, value: Span): boolean {
    if (this.locate(key)) return !this.load();
    this.#insertHere(key, value);
    this.#owner.touch();
    return true;
  }

  insert(rank: number, value: Span): void {
    this.moveTo(rank);
    this.#insertHere(EMPTY, value);
    this.#owner.touch();
  }

  append(key: Span, value: Span): void {
    this.moveTo(this.count);
    this.#insertHere(key, value);
    this.#owner.touch();
  }

  filler(): Filler {
    return this.#fillerWith((key, value) => this.append(key, value));
  }

  setValue(value: Span): void {
    const old = this.value;
    const isBlob = (getU16(this.leaf, this.at + 2) & VALUE_IS_BLOB) !== 0;
    if (this.root === 0 && this.#fits(0, value.bytes - old.bytes)) this.#setSmallValue(value);
    else if (value.bytes !== old.bytes || isBlob) this.#replaceCell(value);
    else if (!equalRanges(old.source, old.at, value.source, value.at, value.bytes)) {
      this.space.pages.changePart(this.addresses[this.depth]!, old.at, old.bytes);
      copyBytes(old.source, old.at, value.source, value.at, value.bytes);
    }
    this.#owner.touch();
  }

  remove(): void {
    const { pages } = this.space;
    if (this.isSmall) this.#cutSmall(1);
    else if (this.end - this.start > getU16(this.leaf, this.start)) {
      pages.isRemoving = true;
      cutFromLeaf(this, 1);
      rebalance(this);
      pages.isRemoving = false;
      this.#shrinkIfFew();
    } else {
      const { rank } = this;
      this.removeRange(rank, rank + 1);
    }
    // A cell is removed only once, so the search for it need not count towards the limit on visits.
    if (pages.stashedCells > 0 && this.order !== ORDER.POSITION)
      this.space.forgetVisits?.(SEARCH_VISITS + 1);
    this.#owner.touch();
  }

  removeRange(from: number, to: number): void {
    if (from >= to) return;
    if (to - from === this.count) this.clear();
    else if (this.isSmall) {
      this.moveTo(from);
      this.#cutSmall(to - from);
    } else {
      this.space.pages.isRemoving = true;
      cutRange(this, from, to);
      this.space.pages.isRemoving = false;
      this.#shrinkIfFew();
    }
    this.#owner.touch();
  }

  /** It does not tell the owner. */
  clear(): void {
    if (!this.isSmall) dropTree(this.space.pages, this.root, this.#owner.database);
    this.openSmall(EMPTY.source, 0, 0, 0);
  }

  /** Gives this empty sequence the cells of `source`, in their order. It does not tell the owner. */
  *copy(source: Sequence, fillsPages: boolean, isDue: () => boolean): Job {
    if (!source.isSmall) this.#growToTree();
    const append = (key: Span, value: Span): void => {
      this.moveTo(this.count);
      this.#insertHere(key, value);
    };
    const filler = fillsPages ? this.#fillerWith(append) : null;
    const hasHashes = !source.isSmall && this.order === ORDER.HASH;
    for (let has = source.seek(0); has; has = source.next()) {
      this.soughtHash = hasHashes ? source.hash | 0 : 0;
      if (filler === null || source.isSmall) append(source.key, source.value);
      else filler.add(source.key, source.value, this.soughtHash);
      if (isDue()) yield;
    }
    filler?.end();
  }

  #fillerWith(append: (key: Span, value: Span) => void): Filler {
    return new PageFiller(this, {
      append: (key, value, hash) => {
        this.soughtHash = hash;
        append(key, value);
        if (!this.isSmall) this.moveTo(this.count);
        return !this.isSmall;
      },
      count: (cells, quota) => {
        addToPath(this, this.depth, cells, quota);
        this.space.visit(cells);
      },
    });
  }

  /** Whether it is still small with this many more cells and bytes. */
  #fits(cells: number, bytes: number, limits = this.#owner.small): boolean {
    const parts = this.bytes - this.count * CELL_OVERHEAD_BYTES + bytes;
    return this.count + cells <= limits.cells && parts <= limits.bytes;
  }

  #insertHere(key: Span, value: Span): void {
    if (this.isSmall && this.#fits(1, key.bytes + value.bytes)) {
      this.#insertSmall(key, value);
      return;
    }
    if (this.isSmall) this.#growToTreeAt(key);
    insertIntoLeaf(this, key, value);
  }

  #replaceCell(value: Span): void {
    const key = copyOf(this.key);
    const isShorter = value.bytes < this.value.bytes;
    const rank = isShorter ? this.rank : 0;
    if (this.isSmall) this.#growToTreeAt(key);
    if (this.order === ORDER.HASH) this.soughtHash = this.hash;
    cutFromLeaf(this, 1);
    insertIntoLeaf(this, key, value);
    if (!isShorter) return;
    this.moveTo(rank);
    rebalance(this);
    this.#shrinkIfFew();
  }

  /** Keeps the cursor at the place of `key`, or at its rank. */
  #growToTreeAt(key: Span): void {
    const { index } = this;
    this.#growToTree();
    if (this.order === ORDER.POSITION) this.moveTo(index);
    else this.locate(key);
  }

  #growToTree(): void {
    const { pages } = this.space;
    const { leaf: source, start, end } = this;
    const address = pages.createPage();
    pages.slab.bytesAt(address)[pages.pageAt(address) + PAGE.ORDER] = this.order;
    this.openTree(pages.idAt(address), 0, 0);
    linkRoot(pages, this.root, this.#owner.database);
    for (let at = start; at < end; at += getU16(source, at)) {
      const key = { source, at: at + CELL_HEAD_BYTES, bytes: getU16(source, at + 2) };
      const valueAt = key.at + key.bytes;
      if (this.order === ORDER.HASH) this.locate(key);
      else this.moveTo(this.count);
      insertIntoLeaf(this, key, { source, at: valueAt, bytes: at + getU16(source, at) - valueAt });
    }
  }

  #shrinkIfFew(): void {
    if (!this.#fits(0, 0, this.#owner.smallAgain)) return;
    const { space, count } = this;
    const size = this.bytes - count * (CELL_OVERHEAD_BYTES - CELL_HEAD_BYTES);
    const from = space.reserve(size);
    const { buffer } = space;
    let at = from;
    for (let has = this.seek(0); has; has = this.next()) {
      at += putSmallCell(buffer, at, this.key, this.value);
    }
    this.clear();
    this.openSmall(buffer, from, at, count);
  }

  /** Replaces `removed` bytes at the cursor by a gap of `added` bytes. */
  #splice(removed: number, added: number): void {
    const { space, start, at, end } = this;
    const source = this.leaf;
    const size = end - start + added - removed;
    if (this.#limit > 0 && start + size <= this.#limit) {
      if (added !== removed && at + removed < end) source.copyWithin(at + added, at + removed, end);
    } else {
      const room = size + Math.max(size >>> 1, ROOM_BYTES_MIN);
      this.start = space.reserve(room);
      this.leaf = space.buffer;
      this.at = this.start + at - start;
      this.#limit = this.start + room;
      copyBytes(this.leaf, this.start, source, start, at - start);
      copyBytes(this.leaf, this.at + added, source, at + removed, end - at - removed);
    }
    this.end = this.start + size;
    this.bytes += added - removed;
    space.budget.spent += added + ((end - at) >>> 3);
  }

  #insertSmall(key: Span, value: Span): void {
    this.#splice(0, CELL_HEAD_BYTES + key.bytes + value.bytes);
    putSmallCell(this.leaf, this.at, key, value);
    this.count++;
    this.bytes += CELL_OVERHEAD_BYTES - CELL_HEAD_BYTES;
  }

  #setSmallValue(value: Span): void {
    const before = CELL_HEAD_BYTES + this.key.bytes;
    this.at += before;
    this.#splice(this.value.bytes, value.bytes);
    copyBytes(this.leaf, this.at, value.source, value.at, value.bytes);
    putU16(this.leaf, this.at - before, before + value.bytes);
  }

  #cutSmall(count: number): void {
    let to = this.at;
    for (let left = count; left > 0; left--) to += getU16(this.leaf, to);
    this.#splice(to - this.at, 0);
    this.count -= count;
    this.bytes -= count * (CELL_OVERHEAD_BYTES - CELL_HEAD_BYTES);
  }
}

/** Returns the cell's size. */
function putSmallCell(bytes: Uint8Array, at: number, key: Span, value: Span): number {
  const size = CELL_HEAD_BYTES + key.bytes + value.bytes;
  putU16(bytes, at, size);
  putU16(bytes, at + 2, key.bytes);
  copyBytes(bytes, at + CELL_HEAD_BYTES, key.source, key.at, key.bytes);
  copyBytes(bytes, at + CELL_HEAD_BYTES + key.bytes, value.source, value.at, value.bytes);
  return size;
}
