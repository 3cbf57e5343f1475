/**
 * Reads a sequence of cells: a small one, which is like a single leaf, or a counted B+tree.
 *
 * A separator is only a key's hash or its first bytes, so inner cells have one size and own no blob.
 * If it equals that of the key which is sought, the first key of its child decides.
 */

import { getU16, getU32 } from '../../../base/bytes.ts';
import { equalRanges, LOOP_BLOCK_BYTES, skipEqualBlocks } from '../../../base/copy.ts';
import { type Budget, WORK } from '../../budget/budget.ts';
import { type Cells, EMPTY, ORDER, type Span } from '../../commands/collection.ts';
import { LOST_FILE } from '../cold/file-format.ts';
import { DamagedValue } from '../cold/values.ts';
import type { KeyHash } from '../table/key-hash.ts';
import { newRecordView, type RecordView, readRecord, STUB } from '../table/record.ts';
import {
  CELL_HEAD_BYTES,
  CHILD,
  cellHeadOf,
  childBytesOf,
  KEY_IS_BLOB,
  KEY_LENGTH,
  PAGE,
  PAGE_BYTES,
  PREFIX_BYTES,
  VALUE_IS_BLOB,
} from './page.ts';
import type { Pages } from './page-table.ts';
import { openRun } from './runs.ts';

/** What the sequences of a request share. */
export interface Workspace {
  readonly pages: Pages;
  readonly budget: Budget;
  readonly hash: KeyHash;
  /** Counts cells that were visited, for the request's limit and the turn's budget. */
  visit(cells: number): void;
  /** Takes so many visits back from the request's limit. */
  forgetVisits?(cells: number): void;
  /** Returns the offset of `length` bytes in `buffer`, which last as long as the request. */
  reserve(length: number): number;
  readonly buffer: Uint8Array;
  /** If it is set, a cold blob counts as empty, and its address is added here instead of being read. */
  readonly unread: number[] | null;
  /** Counts the copy of a run for the request's limit. */
  countCopy?(bytes: number): void;
}

/** The work of finding a place in one page. */
const PAGE_WORK = WORK.KEY / 2;
export const SEARCH_VISITS = 8;
const HASH_MAX = 0x7fff_ffff;
const CACHE_LINE = 64;
const NONE = EMPTY.source;

export type Part = { -readonly [Field in keyof Span]: Span[Field] };

/** A literal like all other spans, so that code which takes any of them sees one shape. */
export const newPart = (): Part => ({ source: NONE, at: 0, bytes: 0 });

/** The offsets of a leaf's cells, for a binary search. It holds nothing between calls. */
const OFFSETS = new Int32Array(256);

export class Cursor {
  count = 0;
  bytes = 0;
  /** 0: the sequence is small. */
  root = 0;
  mayHaveRuns = false;
  readonly key = newPart();
  readonly value = newPart();
  readonly order: number;
  readonly space: Workspace;
  readonly childBytes: number;
  /** The bytes before a cell's key. */
  headBytes = CELL_HEAD_BYTES;
  /** The current leaf's cells are [start, end) of `leaf`. The current one is number `index`, at `at`. */
  leaf = NONE;
  start = 0;
  end = 0;
  at = 0;
  index = 0;
  /** The pages from the root to the leaf, which is at `depth`, and the child taken in each. */
  readonly addresses: number[] = [];
  readonly slots: number[] = [];
  depth = 0;
  /** The hash of the key that was sought last. */
  soughtHash = 0;
  /** Keeps the compiler from removing the prefetch. */
  touched = 0;
  readonly #other = newPart();
  /** The cold blob that was read last. */
  #borrowed: { readonly id: number; readonly record: RecordView } | null = null;

  constructor(space: Workspace, order: number) {
    this.space = space;
    this.order = order;
    this.childBytes = childBytesOf(order);
  }

  get isSmall(): boolean {
    return this.root === 0;
  }

  get hash(): number {
    return getU32(this.leaf, this.at + CELL_HEAD_BYTES);
  }

  get rank(): number {
    const { pages } = this.space;
    let rank = this.index;
    for (let depth = 0; depth < this.depth; depth++) {
      const address = this.addresses[depth]!;
      const bytes = pages.slab.bytesAt(address);
      let at = pages.pageAt(address) + PAGE.BODY + CHILD.COUNT;
      for (let slot = this.slots[depth]!; slot > 0; slot--, at += this.childBytes) {
        rank += getU32(bytes, at);
      }
    }
    return rank;
  }

  setRoot(root: number): void {
    this.root = root;
    this.depth = 0;
    this.#borrowed = null;
    this.headBytes = root === 0 ? CELL_HEAD_BYTES : cellHeadOf(this.order);
  }

  /** Keeps no copy of a cold blob alive. The next seek loads a cell again. */
  forgetCell(): void {
    this.release(this.leaf);
  }

  /** Keeps no region alive, except that of `leaf`. */
  release(leaf: Uint8Array = NONE): void {
    this.leaf = leaf;
    this.key.source = NONE;
    this.value.source = NONE;
    this.#other.source = NONE;
    this.#borrowed = null;
  }

  seek(rank: number): boolean {
    if (!(rank >= 0 && rank < this.count)) return false;
    this.moveTo(rank);
    return this.load();
  }

  find(key: Span): boolean {
    return this.locate(key) && this.load();
  }

  findKey(key: Span): boolean {
    if (!this.locate(key)) return false;
    if ((getU16(this.leaf, this.at + 2) & VALUE_IS_BLOB) === 0) return this.load();
    this.readKey(this.key, this.leaf, this.at);
    this.space.budget.spent += PAGE_WORK / 4;
    this.space.visit(1);
    return true;
  }

  beginFinding(): void {
    this.soughtHash = HASH_MAX;
  }

  /** Two trees have the same order, so the key is mostly a few cells further in the same leaf. */
  findKeyOf(other: Cells): boolean {
    const { key } = other;
    if (this.root === 0 || other.isSmall) return this.find(key);
    const hash = other.hash | 0;
    const { leaf, end, space } = this;
    let { at, index } = this;
    // With hashes on both sides of it in this leaf, no separator equals the hash. A descent then has a known cost.
    let isNear = hash > this.soughtHash;
    if (isNear) {
      for (; at < end && hashAt(leaf, at + CELL_HEAD_BYTES) < hash; at += leaf[at]!) index++;
      const after = at < end && hashAt(leaf, at + CELL_HEAD_BYTES) === hash ? at + leaf[at]! : at;
      isNear = after < end && hashAt(leaf, after + CELL_HEAD_BYTES) > hash;
    }
    space.budget.spent += PAGE_WORK + key.bytes;
    space.visit(SEARCH_VISITS);
    this.soughtHash = hash;
    if (!isNear) {
      this.#descendByHash(key);
      return this.#searchByHash(key) && this.load();
    }
    space.budget.spent += PAGE_WORK * this.depth;
    this.at = at;
    this.index = index;
    const isFound =
      hashAt(leaf, at + CELL_HEAD_BYTES) === hash && this.#compare(key, leaf, at) === 0;
    return isFound && this.load();
  }

  hashOf(key: Span): number {
    const { budget, hash } = this.space;
    budget.spent += PAGE_WORK + key.bytes;
    if (key === this.key && this.root !== 0) return hashAt(this.leaf, this.at + CELL_HEAD_BYTES);
    hash.hash(key.source, key.at, key.at + key.bytes);
    return hash.high >>> 1;
  }

  seekFrom(key: Span): number {
    this.locate(key);
    const { rank } = this;
    if (this.at < this.end) this.load();
    else this.seek(rank);
    return rank;
  }

  seekHash(hash: number): boolean {
    this.soughtHash = hash;
    this.#descendByHash(EMPTY);
    this.#searchByHash(EMPTY);
    return this.at < this.end ? this.load() : this.seek(this.rank);
  }

  next(): boolean {
    if (this.at >= this.end) return false;
    this.at += getU16(this.leaf, this.at);
    this.index++;
    return this.at < this.end ? this.load() : this.seek(this.rank);
  }

  previous(): boolean {
    if (this.index === 0) return this.seek(this.rank - 1);
    this.space.budget.spent += WORK.STEP * this.index;
    this.#walkTo(this.index - 1);
    return this.load();
  }

  /** Sets `key` and `value` from the current cell. */
  load(): true {
    const { leaf, at, value } = this;
    const flags = getU16(leaf, at + 2);
    this.readKey(this.key, leaf, at);
    const valueAt = at + this.headBytes + (flags & KEY_LENGTH);
    if ((flags & VALUE_IS_BLOB) !== 0) this.readBlob(value, leaf, valueAt);
    else {
      value.source = leaf;
      value.at = valueAt;
      value.bytes = at + getU16(leaf, at) - valueAt;
    }
    this.space.visit(1);
    return true;
  }

  /** Sets `part` to the key of the cell at `at`. */
  readKey(part: Part, bytes: Uint8Array, at: number): void {
    const flags = getU16(bytes, at + 2);
    if ((flags & KEY_IS_BLOB) !== 0) this.readBlob(part, bytes, at + this.headBytes);
    else {
      part.source = bytes;
      part.at = at + this.headBytes;
      part.bytes = flags & KEY_LENGTH;
    }
  }

  /** Goes to the place of this rank, which may be `count`. */
  moveTo(rank: number): void {
    const { pages, budget } = this.space;
    const { childBytes } = this;
    let left = rank;
    let total = this.count;
    budget.spent += PAGE_WORK;
    for (let id = this.root, depth = 0; id !== 0; depth++) {
      const address = pages.addressOf(id);
      const bytes = pages.slab.bytesAt(address);
      const page = pages.pageAt(address);
      if (this.#enter(address, depth, bytes, page)) break;
      const first = page + PAGE.BODY + CHILD.COUNT;
      let slot = 0;
      if (2 * left < total) {
        for (total = getU32(bytes, first); left >= total;) {
          left -= total;
          total = getU32(bytes, first + ++slot * childBytes);
        }
      } else {
        let before = total;
        slot = getU16(bytes, page + PAGE.CELLS);
        do {
          total = getU32(bytes, first + --slot * childBytes);
          before -= total;
        } while (before > left);
        left -= before;
      }
      this.slots[depth] = slot;
      id = getU32(bytes, page + PAGE.BODY + slot * childBytes);
    }
    if (left < total) this.#walkTo(left);
    else {
      this.at = this.end;
      this.index = left;
    }
  }

  /** Goes to the key's cell, or to the place where it belongs. True: it exists. */
  locate(key: Span): boolean {
    const { budget, hash } = this.space;
    budget.spent += PAGE_WORK + key.bytes;
    this.space.visit(SEARCH_VISITS);
    if (this.order === ORDER.BYTES) {
      this.#descendByBytes(key);
      return this.#searchByBytes(key);
    }
    if (this.root === 0) return this.#searchSmall(key);
    hash.hash(key.source, key.at, key.at + key.bytes);
    this.soughtHash = hash.high >>> 1;
    this.#descendByHash(key);
    return this.#searchByHash(key);
  }

  /** Notes the page as that of this depth. True: it is the leaf. */
  #enter(address: number, depth: number, bytes: Uint8Array, page: number): boolean {
    this.addresses[depth] = address;
    if (bytes[page + PAGE.LEVEL] !== 0) {
      this.space.budget.spent += PAGE_WORK;
      return false;
    }
    this.depth = depth;
    this.leaf = bytes;
    this.start = page + PAGE.BODY;
    this.end = this.start + getU16(bytes, page + PAGE.USED);
    return true;
  }

  #walkTo(index: number): void {
    const { leaf } = this;
    let at = this.start;
    if (this.root === 0) for (let left = index; left > 0; left--) at += getU16(leaf, at);
    else for (let left = index; left > 0; left--) at += leaf[at]!;
    this.at = at;
    this.index = index;
  }

  /** Hashes are spread evenly, so the search in a page starts where the hash should be. */
  #descendByHash(key: Span): void {
    const { pages } = this.space;
    const { soughtHash, childBytes } = this;
    let least = 0;
    let most = HASH_MAX;
    for (let id = this.root, depth = 0; id !== 0; depth++) {
      const address = pages.addressOf(id);
      const bytes = pages.slab.bytesAt(address);
      const page = pages.pageAt(address);
      if (this.#enter(address, depth, bytes, page)) break;
      // The number of a page's cells fits its first byte.
      const last = bytes[page + PAGE.CELLS]! - 1;
      const first = page + PAGE.BODY + CHILD.SEPARATOR;
      const guess = (((soughtHash - least) / (most - least + 1)) * (last + 1)) | 0;
      let slot = Math.max(0, Math.min(last, guess));
      while (slot < last && hashAt(bytes, first + (slot + 1) * childBytes) <= soughtHash) slot++;
      for (; slot > 0; slot--) {
        const at = first + slot * childBytes;
        const separator = hashAt(bytes, at);
        if (separator > soughtHash) continue;
        least = separator;
        if (separator < soughtHash) break;
        if (this.#reachesFirstKey(key, getU32(bytes, at - CHILD.SEPARATOR))) break;
      }
      if (slot < last) most = hashAt(bytes, first + (slot + 1) * childBytes);
      this.slots[depth] = slot;
      id = getU32(bytes, page + PAGE.BODY + slot * childBytes);
    }
    this.#prefetchLeaf();
  }

  /** The walk through a leaf would wait for one cache line after the other. */
  #prefetchLeaf(): void {
    const { leaf, end } = this;
    let touched = 0;
    for (let at = this.start + CACHE_LINE; at < end; at += CACHE_LINE) touched ^= leaf[at]!;
    this.touched = touched;
  }

  #descendByBytes(key: Span): void {
    const { pages } = this.space;
    for (let id = this.root, depth = 0; id !== 0; depth++) {
      const address = pages.addressOf(id);
      const bytes = pages.slab.bytesAt(address);
      const page = pages.pageAt(address);
      if (this.#enter(address, depth, bytes, page)) break;
      let low = 0;
      for (let high = getU16(bytes, page + PAGE.CELLS) - 1; low < high;) {
        const middle = (low + high + 1) >>> 1;
        if (this.#reaches(key, bytes, page + PAGE.BODY + middle * this.childBytes)) low = middle;
        else high = middle - 1;
      }
      this.slots[depth] = low;
      id = getU32(bytes, page + PAGE.BODY + low * this.childBytes);
    }
    this.#prefetchLeaf();
  }

  /** Whether the key belongs to the child of the inner cell at `at`, or to a later one. */
  #reaches(key: Span, bytes: Uint8Array, at: number): boolean {
    const order = comparePrefix(key, bytes, at + CHILD.SEPARATOR);
    return order === 0 ? this.#reachesFirstKey(key, getU32(bytes, at)) : order > 0;
  }

  #reachesFirstKey(key: Span, child: number): boolean {
    const { pages, budget } = this.space;
    for (let id = child; ;) {
      const address = pages.addressOf(id);
      const bytes = pages.slab.bytesAt(address);
      const first = pages.pageAt(address) + PAGE.BODY;
      budget.spent += PAGE_WORK / 4;
      id = getU32(bytes, first);
      if (bytes[first - PAGE.BODY + PAGE.LEVEL] !== 0) continue;
      const isHashed = this.order === ORDER.HASH;
      const order = isHashed ? this.soughtHash - getU32(bytes, first + CELL_HEAD_BYTES) : 0;
      return (order || this.#compare(key, bytes, first)) >= 0;
    }
  }

  #searchSmall({ source, at: keyAt, bytes: length }: Span): boolean {
    const { leaf, end } = this;
    const last = length === 0 ? -1 : source[keyAt + length - 1]!;
    let { start: at } = this;
    let index = 0;
    for (; at < end; at += getU16(leaf, at), index++) {
      if (getU16(leaf, at + 2) !== length) continue;
      const from = at + CELL_HEAD_BYTES;
      if (length > 0 && leaf[from + length - 1] !== last) continue;
      if (equalRanges(leaf, from, source, keyAt, length)) break;
    }
    this.space.budget.spent += WORK.STEP * index;
    this.at = at;
    this.index = index;
    return at < end;
  }

  #searchByHash(key: Span): boolean {
    const { leaf, end, soughtHash } = this;
    let { start: at } = this;
    let index = 0;
    let order = 1;
    // In a page, the size of a cell fits its first byte.
    for (; at < end; at += leaf[at]!, index++) {
      order = soughtHash - hashAt(leaf, at + CELL_HEAD_BYTES) || this.#compare(key, leaf, at);
      if (order <= 0) break;
    }
    this.at = at;
    this.index = index;
    return order === 0;
  }

  #searchByBytes(key: Span): boolean {
    const { leaf, end } = this;
    let high = 0;
    let { start: at } = this;
    if (this.root === 0) for (; at < end; at += getU16(leaf, at)) OFFSETS[high++] = at;
    else for (; at < end; at += leaf[at]!) OFFSETS[high++] = at;
    OFFSETS[high] = end;
    let low = 0;
    let isFound = false;
    while (low < high) {
      const middle = (low + high) >>> 1;
      const order = this.#compare(key, leaf, OFFSETS[middle]!);
      isFound ||= order === 0;
      if (order > 0) low = middle + 1;
      else high = middle;
    }
    this.at = OFFSETS[low]!;
    this.index = low;
    return isFound;
  }

  /** Compares the key with that of the cell at `at`. */
  #compare(key: Span, bytes: Uint8Array, at: number): number {
    const flags = getU16(bytes, at + 2);
    if ((flags & KEY_IS_BLOB) === 0) {
      return this.#compareBytes(key, bytes, at + this.headBytes, flags & KEY_LENGTH);
    }
    const other = this.#other;
    this.readKey(other, bytes, at);
    return this.#compareBytes(key, other.source, other.at, other.bytes);
  }

  #compareBytes({ source, at, bytes }: Span, other: Uint8Array, otherAt: number, length: number) {
    const common = Math.min(bytes, length);
    let same = 0;
    if (common > LOOP_BLOCK_BYTES) same = skipEqualBlocks(source, at, other, otherAt, common);
    while (same < common && source[at + same] === other[otherAt + same]) same++;
    this.space.budget.spent += same;
    return same < common ? source[at + same]! - other[otherAt + same]! : bytes - length;
  }

  readBlob(part: Part, bytes: Uint8Array, at: number): void {
    const { pages, budget } = this.space;
    part.bytes = getU32(bytes, at + 4) | 0;
    if (part.bytes < 0) {
      openRun(this, part, getU32(bytes, at));
      return;
    }
    const address = pages.addressOf(getU32(bytes, at));
    part.source = pages.slab.bytesAt(address);
    part.at = pages.blobAt(address, part.bytes);
    if (pages.slab.cold.stubs > 0 && pages.sizeAt(address) >= STUB) this.#borrowBlob(part, address);
    else if (part.bytes === PAGE_BYTES) padBlob(part, pages.sizeAt(address));
    budget.spent += PAGE_WORK / 4;
  }

  /** Commands often come back to the cell that they have just read. That counts as one read. */
  #borrowBlob(part: Part, address: number): void {
    if (this.space.unread !== null) {
      this.space.unread.push(address);
      part.bytes = 0;
      return;
    }
    const id = this.space.pages.idAt(address);
    if (this.#borrowed?.id !== id) {
      const record = newRecordView();
      try {
        readRecord(part.source, this.space.pages.slab.offsetAt(address), record);
      } catch (error) {
        if (error instanceof DamagedValue) error.cursor = this;
        if (!(error instanceof DamagedValue) || error.file !== LOST_FILE) throw error;
        failOnUse(part, error);
        return;
      }
      this.#borrowed = { id, record };
      this.space.pages.slab.cold.blobBytes += record.valueBytes;
    }
    part.source = this.#borrowed.record.bytes;
    part.at = this.#borrowed.record.valueAt;
  }
}

/**
 * A cursor loads each cell that it meets, also to replace or remove it. So a lost blob fails a command only
 * when that uses its bytes. The part is an ordinary one again as soon as it gets other bytes.
 */
function failOnUse(part: Part, error: DamagedValue): void {
  Object.defineProperty(part, 'source', {
    get() {
      throw error;
    },
    set: (value) => Object.defineProperty(part, 'source', { value, writable: true }),
  });
}

/** Gives a blob the zeros back that old-pages.ts has trimmed. */
function padBlob(part: Part, storedBytes: number): void {
  if (storedBytes === part.bytes) return;
  const whole = new Uint8Array(part.bytes);
  whole.set(part.source.subarray(part.at, part.at + storedBytes));
  part.source = whole;
  part.at = 0;
}

/** A hash has 31 bits, so it can stay a signed integer. */
const hashAt = (bytes: Uint8Array, at: number): number =>
  bytes[at]! | (bytes[at + 1]! << 8) | (bytes[at + 2]! << 16) | (bytes[at + 3]! << 24);

function comparePrefix({ source, at, bytes }: Span, page: Uint8Array, prefixAt: number): number {
  for (let n = 0; n < PREFIX_BYTES; n++) {
    const order = (n < bytes ? source[at + n]! : 0) - page[prefixAt + n]!;
    if (order !== 0) return order;
  }
  return 0;
}
