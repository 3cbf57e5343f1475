/**
 * The pages and blobs of all trees. They are the records of table PAGES, and their key is a u32 id.
 *
 * 1. A page changes in place. `rollBack` restores what has changed since the last `commit`.
 * 2. Its first change in an entry *opens* it: a running snapshot gets its pre-image, it leaves the
 *    digest, and its revision becomes the entry's index. `seal` computes its CRC and puts it back.
 *    So a page that many commands of an entry change is hashed once.
 * 3. While a page is open, the place of its CRC tells which request has saved all of it. The negative
 *    number of a request says that the page has that request's stash (stash.ts).
 * 4. A freed record stays until `removeFreed`. During a request, only `withRoom` moves a record.
 * 5. The work that is counted before `seal` depends only on the request and on the replicated state.
 * 6. From feature level 6 on, `seal` trims a page to about the size of its cells (ADR 0032). The work
 *    that is counted does not depend on that size.
 * 7. From level 9 on, a removal counts no memory. A large one stashes the cells of leaves and joins no leaves, so it
 *    saves only inner pages. That is about a tenth of the pages that it changes, which are in memory anyway.
 */
import { assert } from '../../../base/assert.ts';
import { getU32, putU16, putU32 } from '../../../base/bytes.ts';
import { copyBytes } from '../../../base/copy.ts';
import { crc32c } from '../../../base/crc32c.ts';
import { WORK } from '../../budget/budget.ts';
import { SINCE } from '../../capabilities.ts';
import { CELL_PART_BYTES_MAX, type Span } from '../../commands/collection.ts';
import { ETCD, PAGES } from '../../types.ts';
import { tableOf } from '../databases.ts';
import { workOfLongValue } from '../quota/request-memory.ts';
import { saveLocated } from '../snapshot/preimages.ts';
import type { StoreState } from '../state.ts';
import { UNIT_BYTES } from '../table/blocks.ts';
import { PageHash } from '../table/key-hash.ts';
import type { LargeKeys } from '../table/large-keys.ts';
import { allocateRecord } from '../table/large-records.ts';
import { prefetchPages } from '../table/prefetch.ts';
import {
  CRC_AT,
  HEAD_ONLY,
  isLarge,
  newRecordView,
  readRecord,
  recordRevision,
  recordUnits,
  setRevision,
  writeRecordHead,
} from '../table/record.ts';
import { shardOf } from '../table/shard.ts';
import type { Slab } from '../table/slab.ts';
import type { Table } from '../table/table.ts';
import {
  addToChild,
  cutCells,
  IS_TRIMMED_AT,
  META_ID,
  openCell,
  PAGE,
  PAGE_BYTES,
  pageBytesFor,
  pieceBytesOf,
  piecesOf,
  trimmedBytesOf,
} from './page.ts';
import { clearStash, stashCell } from './stash.ts';
import { UndoLog } from './undo-log.ts';

const ID_BYTES = 4;
const ID_MAX = 0xffff_ffff;
const ID_AT = 16;
/** Where a page starts in its record, and where a large blob does. */
const VALUE_AT = ID_AT + ID_BYTES;
const LARGE_VALUE_AT = 32;

/** The offset of the next id in the meta page. */
const NEXT_ID_AT = 4;
/** A request that has saved this many ranges saves only whole pages. */
const PARTS_MAX = 64;
/** The highest byte of a negative 32-bit number is at least this. */
const NEGATIVE = 0x80;

/** Ids in the order of their use. The first `committed` belong to earlier requests. */
class IdList {
  readonly ids: number[] = [];
  committed = 0;
}

export class Pages {
  readonly slab: Slab;
  /** True only for a moment that stands in for the pages (../moments). */
  readonly areCopies: boolean = false;
  /** The pages that the running request has created, less those that it has freed. Each request resets it. */
  requestPages = 0;
  /** A collection is removing cells (rule 7). */
  isRemoving = false;
  /** The number of cells that the running request has stashed. */
  stashedCells = 0;
  /** The ids of the pages whose children `endEntry` must try to join. Their order changes nothing. */
  readonly sparseParents = new Set<number>();
  /** A longer value becomes a run, if its sequence may have runs. It follows from the settings. */
  blobBytesMax = CELL_PART_BYTES_MAX;
  readonly #state: StoreState;
  readonly #undo: UndoLog;
  readonly #opened: number[] = [];
  readonly #newPages = new IdList();
  readonly #newBlobs = new IdList();
  readonly #freedPages = new IdList();
  readonly #freedBlobs = new IdList();
  #isChanged = false;
  #request = 1;
  readonly #id = new Uint8Array(ID_BYTES);
  readonly #record = newRecordView();

  constructor(state: StoreState) {
    this.#state = state;
    this.slab = state.slab;
    this.#undo = new UndoLog(state.slab);
  }

  /** No tree has ever left its record. */
  get isUnused(): boolean {
    return this.count === 0;
  }

  /** Whether rule 6 is in force. */
  get areTrimmed(): boolean {
    return this.#state.table.level >= SINCE.leanCollections;
  }

  /** Pages and blobs. */
  get count(): number {
    const { tables } = this.#state;
    let last = tables[tables.length - 1]!;
    if (last.database === ETCD) last = tables[tables.length - 2]!;
    return last.database === PAGES ? last.keys : 0;
  }

  /** Counts the large keys and values of cells. Null: there is no tree. */
  get largeBlobs(): LargeKeys | null {
    return this.isUnused ? null : this.#table().largeKeys;
  }

  /** The records that this entry has added. */
  get added(): number {
    return this.#newPages.ids.length + this.#newBlobs.ids.length;
  }

  /** The list that `addBlobs` may append to, to free them. */
  get freedBlobs(): number[] {
    this.#isChanged = true;
    return this.#freedBlobs.ids;
  }

  /** 0: there is no such record. */
  addressOf(id: number): number {
    const table = this.#table();
    return table.pageAddresses!.get(id) || this.#search(table, id);
  }

  /** Looks the id up in the table. With `movedTo`, its slot first gets that address. */
  #search({ shards, pageAddresses }: Table, id: number, movedTo = 0): number {
    const high = PageHash.highOf(id);
    const shard = shards[shardOf(high)]!;
    const { slots } = shard;
    let at = 2 * shard.home(high);
    while (at < slots.length && slots[at + 1] !== 0 && slots[at]! < high) at += 2;
    if (movedTo !== 0) slots[at + 1] = movedTo;
    const address = at < slots.length && slots[at] === high ? slots[at + 1]! : 0;
    pageAddresses!.set(id, address);
    return address;
  }

  idAt(address: number): number {
    return getU32(this.slab.bytesAt(address), this.slab.offsetAt(address) + ID_AT);
  }

  /** The offset of the page in `slab.bytesAt(address)`. */
  pageAt(address: number): number {
    return (address & this.slab.blocks.unitMask) * UNIT_BYTES + VALUE_AT;
  }

  /** The bytes that the record has for its page or blob. */
  sizeAt(address: number): number {
    const { blocks } = this.slab;
    const at = (address & blocks.unitMask) * UNIT_BYTES;
    return blocks.viewAt(address).getInt32(at, true) & 0xff_ffff;
  }

  blobAt(address: number, length: number): number {
    return this.slab.offsetAt(address) + (isLarge(length) ? LARGE_VALUE_AT : VALUE_AT);
  }

  /** Makes `mayHaveCrc` faster for the first `count` ids, which it overwrites. */
  prefetch(ids: Uint32Array, count: number): void {
    prefetchPages(this.#table(), ids, count);
  }

  /** False: the blob's bytes have another CRC. It reads only the head of the record, which a stub has too. */
  mayHaveCrc(id: number, length: number, crc: number): boolean {
    const { blocks } = this.slab;
    const address = this.addressOf(id);
    const at = (address & blocks.unitMask) * UNIT_BYTES;
    if (blocks.viewAt(address).getInt32(at + CRC_AT, true) === crc) return true;
    if (length !== PAGE_BYTES) return false;
    // The CRC of a blob that old-pages.ts has trimmed lacks the zeros.
    readRecord(this.slab.bytesAt(address), at, this.#record, HEAD_ONLY);
    this.#record.bytes = this.#id;
    return this.#record.valueBytes !== length;
  }

  /** Call it before a page's cells grow to `used` bytes. Returns the page's address, which may be new. */
  withRoom(address: number, used: number, growsAtEnd = false): number {
    const size = this.sizeAt(address);
    if (PAGE.BODY + used <= size) return address;
    const openedBefore = this.#opened.length;
    this.#open(address);
    // A page that changes again in an entry, and at one of its ends, is likely the end of a queue.
    const newSize =
      growsAtEnd && this.#opened.length === openedBefore
        ? PAGE_BYTES
        : pageBytesFor(this.slab.bytesAt(address), this.pageAt(address), used);
    const moved = this.#resize(address, newSize);
    this.#undo.noteMove(address, moved, VALUE_AT + size, VALUE_AT + newSize);
    return moved;
  }

  /** Opens a page or a blob without changing it. A new blob has a real CRC, which rule 3 would misread. */
  touch(address: number): void {
    const revision = recordRevision(this.slab.blocks.viewAt(address), this.slab.offsetAt(address));
    if (revision !== this.#state.appliedIndex + 1) this.#open(address);
  }

  /** Call it before a page changes. Returns its offset. */
  change(address: number): number {
    if (this.#open(address)) return this.pageAt(address);
    const at = this.slab.offsetAt(address);
    this.#undo.save(address, at + VALUE_AT, this.sizeAt(address));
    const bytes = this.slab.bytesAt(address);
    if (bytes[at + CRC_AT + 3]! >= NEGATIVE) this.#clearStash(address);
    putU32(bytes, at + CRC_AT, this.#request);
    this.#hold(PAGE_BYTES);
    return at + VALUE_AT;
  }

  /** Like `change`, if only a few bytes at this offset of the region will change. */
  changePart(address: number, at: number, length: number): void {
    if (this.#needsRow(address)) this.#undo.save(address, at, length);
  }

  /** Adds to the totals in the inner cell at `at`. */
  addTotals(address: number, at: number, count: number, quota: number): void {
    if (this.#needsRow(address)) this.#undo.noteTotals(address, at, count, quota);
    addToChild(this.slab.bytesAt(address), at, count, quota);
  }

  /** Makes room for a cell at `at`. The page has it. */
  openCell(address: number, at: number, size: number): void {
    const page = this.pageAt(address);
    if (this.#needsRow(address)) this.#undo.noteInsert(address, page, at, size);
    openCell(this.slab.bytesAt(address), page, at, size);
  }

  /** Takes `cells` cells out of a leaf. They are the bytes [from, to). */
  cutCells(address: number, from: number, to: number, cells: number): void {
    const page = this.pageAt(address);
    const isLargeRemoval = this.isRemoving && this.#undo.count >= PARTS_MAX;
    if (isLargeRemoval && this.#state.table.level >= SINCE.leanRemovals && !this.#open(address)) {
      this.#stash(address, from, cells);
      return;
    }
    if (cells !== 1) this.change(address);
    else if (this.#needsRow(address)) this.#undo.noteCut(address, page, from);
    cutCells(this.slab.bytesAt(address), page, from, to, cells);
  }

  /** Returns the address of a page of zeros, which needs no `change`. */
  createPage(): number {
    return this.#createPage(this.#nextId());
  }

  /** Returns its id. */
  createBlob({ source, at, bytes }: Span, id = this.#nextId()): number {
    const address = this.#allocate(id, bytes, crc32c(source, at, at + bytes));
    copyBytes(this.slab.bytesAt(address), this.blobAt(address, bytes), source, at, bytes);
    this.#table().store(address);
    this.#newBlobs.ids.push(id);
    this.#state.budget.spent += bytes;
    return id;
  }

  /** Stores the value as a run of blobs, and returns the first id. */
  createRun(value: Span): number {
    const { pieces, bytes } = value;
    const pieceBytes = pieceBytesOf(bytes);
    const first = this.#nextId(piecesOf(bytes));
    for (let n = 0, from = 0; from < bytes; n++, from += pieceBytes) {
      const length = Math.min(pieceBytes, bytes - from);
      const piece = pieces?.read(n) ?? { source: value.source, at: value.at + from, bytes: length };
      this.createBlob(piece, first + n);
    }
    // `createBlob` has counted each byte in full.
    this.#state.scratch.transaction.draft.workBytes += workOfLongValue(this.#state, bytes) - bytes;
    return first;
  }

  freePage(id: number): void {
    this.#isChanged = true;
    this.#freedPages.ids.push(id);
    this.requestPages--;
  }

  /** The address of page META_ID, which the first call creates. */
  meta(): number {
    return this.addressOf(META_ID) || this.#createMeta();
  }

  commit(): void {
    if (!this.#isChanged) return;
    this.#undo.clear();
    this.#endRequest();
  }

  rollBack(): void {
    if (!this.#isChanged) return;
    this.#state.budget.spent += PAGE_BYTES * this.#undo.count;
    this.#undo.undo();
    for (const id of this.#newPages.ids.splice(this.#newPages.committed)) this.#remove(id, true);
    for (const id of this.#newBlobs.ids.splice(this.#newBlobs.committed)) this.#remove(id, false);
    this.#freedPages.ids.length = this.#freedPages.committed;
    this.#freedBlobs.ids.length = this.#freedBlobs.committed;
    this.#endRequest();
  }

  /** Removes one freed record. False: there is none. Only at the end of an entry. */
  removeFreed(): boolean {
    const isPage = this.#freedPages.ids.length > 0;
    const list = isPage ? this.#freedPages : this.#freedBlobs;
    if (list.ids.length === 0) return false;
    this.#remove(list.ids.pop()!, isPage);
    list.committed = list.ids.length;
    return true;
  }

  /** Seals one open page. False: there is none, and the entry has ended. */
  seal(): boolean {
    const id = this.#opened.pop() ?? this.#newPages.ids.pop();
    if (id === undefined) {
      this.#newPages.committed = 0;
      this.#newBlobs.committed = 0;
      if (this.#newBlobs.ids.length > 0) this.#newBlobs.ids.length = 0;
      return false;
    }
    let address = this.addressOf(id);
    if (address === 0) return true;
    let bytes = this.slab.bytesAt(address);
    let at = this.slab.offsetAt(address);
    if (bytes[at + CRC_AT + 3]! >= NEGATIVE) this.#clearStash(address);
    let size = PAGE_BYTES;
    if (this.areTrimmed && id !== META_ID) {
      size = trimmedBytesOf(bytes, at + VALUE_AT);
      if (size !== this.sizeAt(address)) {
        address = this.#resize(address, size);
        bytes = this.slab.bytesAt(address);
        at = this.slab.offsetAt(address);
      }
    }
    putU32(bytes, at + CRC_AT, crc32c(bytes, at + VALUE_AT, at + VALUE_AT + size));
    this.#table().joinDigest(address, id);
    this.#state.budget.spent += PAGE_BYTES;
    return true;
  }

  /** No getter: V8 calls its runtime for a private one. */
  #table(): Table {
    const { tables } = this.#state;
    let last = tables[tables.length - 1]!;
    if (last.database === ETCD) last = tables[tables.length - 2]!;
    return last.database === PAGES ? last : tableOf(this.#state, PAGES);
  }

  /** Opens the page for a small change. False: all of it is saved, so the undo log needs no more. */
  #needsRow(address: number): boolean {
    if (this.#undo.count >= PARTS_MAX) this.change(address);
    if (this.#open(address)) return false;
    this.#state.budget.spent += WORK.KEY / 2;
    return true;
  }

  /** Returns whether this request has already saved the whole page. */
  #open(address: number): boolean {
    const { blocks } = this.slab;
    const words = blocks.viewAt(address);
    const at = (address & blocks.unitMask) * UNIT_BYTES;
    this.#isChanged = true;
    this.#state.hooks.pageChanging?.(this.#state, address);
    const isOpen = recordRevision(words, at) === this.#state.appliedIndex + 1;
    if (!isOpen) this.#openFirst(address, at);
    const mark = words.getInt32(at + CRC_AT, true);
    // A commit cannot pause, so it leaves its stashes to the next request that opens the page, or to `seal`.
    if (mark < 0 && mark !== -this.#request) this.#clearStash(address);
    return mark === this.#request;
  }

  /** The leaf is open, and the request has not saved all of it. */
  #stash(address: number, at: number, cells: number): void {
    const words = this.slab.blocks.viewAt(address);
    const page = this.pageAt(address);
    const mark = page - VALUE_AT + CRC_AT;
    if (words.getInt32(mark, true) >= 0) this.#undo.noteStash(address, page, this.sizeAt(address));
    words.setInt32(mark, -this.#request, true);
    for (let left = cells; left > 0; left--) stashCell(this.slab.bytesAt(address), page, at);
    this.stashedCells += cells;
    this.#state.budget.spent += (WORK.KEY / 2) * cells;
  }

  #clearStash(address: number): void {
    const bytes = this.slab.bytesAt(address);
    clearStash(bytes, this.pageAt(address), this.sizeAt(address));
    putU32(bytes, this.slab.offsetAt(address) + CRC_AT, 0);
  }

  /** Rule 2. */
  #openFirst(address: number, at: number): void {
    const bytes = this.slab.bytesAt(address);
    const id = getU32(bytes, at + ID_AT);
    if (this.#state.snapshot !== null && this.#locate(id)) saveLocated(this.#state, this.#table());
    this.#table().leaveDigest(address, id);
    setRevision(bytes, at, this.#state.appliedIndex + 1);
    putU32(bytes, at + CRC_AT, 0);
    this.#opened.push(id);
  }

  /** Moves an open page into a record of another size, and returns that record's address. */
  #resize(address: number, size: number): number {
    const { slab } = this;
    const oldSize = this.sizeAt(address);
    const kept = VALUE_AT + Math.min(size, oldSize);
    const moved = slab.allocate((VALUE_AT + size) / UNIT_BYTES);
    const bytes = slab.bytesAt(moved);
    const at = slab.offsetAt(moved);
    const from = slab.offsetAt(address);
    copyBytes(bytes, at, slab.bytesAt(address), from, kept);
    if (size > oldSize) bytes.fill(0, at + kept, at + VALUE_AT + size);
    putU16(bytes, at, size);
    const table = this.#table();
    this.#search(table, getU32(bytes, at + ID_AT), moved);
    table.surplusBytes += size - oldSize;
    slab.free(address);
    return moved;
  }

  #createMeta(): number {
    const address = this.#createPage(META_ID);
    this.slab.bytesAt(address)[this.pageAt(address) + IS_TRIMMED_AT] = Number(this.areTrimmed);
    return address;
  }

  #createPage(id: number): number {
    const address = this.#allocate(id, PAGE_BYTES, this.#request);
    const at = this.pageAt(address);
    this.slab.bytesAt(address).fill(0, at, at + PAGE_BYTES);
    this.#table().store(address);
    this.#table().leaveDigest(address, id);
    this.#newPages.ids.push(id);
    this.requestPages++;
    return address;
  }

  /** Returns the first of `count` consecutive ids. They count up. After 2^32 of them they start again, and skip those in use. */
  #nextId(count = 1): number {
    const meta = this.meta();
    const bytes = this.slab.bytesAt(meta);
    const at = this.pageAt(meta) + NEXT_ID_AT;
    let id = Math.max(getU32(bytes, at), META_ID + 1);
    for (let end = id; end < id + count; end++) {
      const isBeyond = end > ID_MAX;
      if (isBeyond) end = META_ID;
      if (isBeyond || this.addressOf(end) !== 0) id = end + 1;
    }
    this.changePart(meta, at, 4);
    putU32(bytes, at, (id + count) >>> 0);
    return id;
  }

  /** Writes a record's head and id, and locates its slot. */
  #allocate(id: number, valueBytes: number, crc: number): number {
    const { slab } = this;
    const record = this.#record;
    const units = recordUnits(ID_BYTES, valueBytes, false);
    const address = allocateRecord(slab, units, valueBytes);
    record.keyBytes = ID_BYTES;
    record.valueBytes = valueBytes;
    record.revision = this.#state.appliedIndex + 1;
    record.valueCrc = crc;
    writeRecordHead(slab.blocks, address, record);
    putU32(record.bytes, record.keyAt, id);
    record.bytes = this.#id;
    assert(!this.#locate(id), 'internal', 'a page id is in use');
    this.#isChanged = true;
    this.#state.budget.spent += WORK.KEY;
    this.#hold(valueBytes);
    return address;
  }

  #remove(id: number, isPage: boolean): void {
    const table = this.#table();
    const { blocks } = this.slab;
    assert(this.#locate(id), 'internal', 'freed a page that does not exist');
    this.#state.hooks.pageChanging?.(this.#state, table.address);
    const revision = recordRevision(blocks.viewAt(table.address), blocks.offsetAt(table.address));
    const isOpen = isPage && revision === this.#state.appliedIndex + 1;
    if (isOpen) table.joinDigest(table.address, id);
    this.#state.budget.spent += WORK.KEY + 2 * saveLocated(this.#state, table);
    table.remove();
  }

  #locate(id: number): boolean {
    putU32(this.#id, 0, id);
    return this.#table().locate(this.#id, 0, ID_BYTES);
  }

  /** Counts bytes that were copied, and that the request holds until it ends. */
  #hold(bytes: number): void {
    this.#state.budget.spent += bytes;
    if (this.isRemoving && this.#state.table.level >= SINCE.leanRemovals) return;
    this.#state.scratch.transaction.draft.workBytes += bytes;
  }

  #endRequest(): void {
    this.#newPages.committed = this.#newPages.ids.length;
    this.#newBlobs.committed = this.#newBlobs.ids.length;
    this.#freedPages.committed = this.#freedPages.ids.length;
    this.#freedBlobs.committed = this.#freedBlobs.ids.length;
    this.#isChanged = false;
    this.stashedCells = 0;
    this.#request = (this.#request % 0x3fff_ffff) + 1;
  }
}
