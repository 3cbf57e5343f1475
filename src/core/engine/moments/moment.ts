/**
 * The pages and keys of a store as they were at one moment, for a long read that lets writes run
 * between its slices (ADR 0133). It stands in for `Pages` in that read's view of the store.
 *
 * 1. Before the store changes a page, or a key that the reader covers, the moment keeps a copy of its record.
 *    Of a cold value it keeps only the stub, and that value's file stays.
 * 2. The reader reads only copies. Its cursors and spans point into what they have read, and the store
 *    changes and moves records in place. The copies of what has not changed last for one slice, or for as
 *    long as a cursor points into them.
 * 3. The address of a page or a blob is its id here, so a cursor's path stays valid.
 * 4. Keeping copies counts no work, because only this replica does it.
 */
import { assert } from '../../../base/assert.ts';
import { copyBytes } from '../../../base/copy.ts';
import { EMPTY, type Span } from '../../commands/collection.ts';
import { META_ID } from '../collections/page.ts';
import type { Pages } from '../collections/page-table.ts';
import type { StoreState } from '../state.ts';
import { UNIT_BYTES } from '../table/blocks.ts';
import {
  fileOfStub,
  HEAD_ONLY,
  newRecordView,
  type RecordView,
  readRecord,
  recordRevision,
  unitsOfRecord,
} from '../table/record.ts';
import type { MomentReader } from './keeper.ts';

/** Copies lie in chunks of this size, because allocating an array costs more than filling it. */
const CHUNK_BYTES = 32 * 1024;
/** The memory of an entry in a map, with its span. */
export const ENTRY_BYTES = 96;

class Copies {
  #chunk = EMPTY.source;
  #used = 0;

  add(source: Uint8Array, at: number, bytes: number): Span {
    if (bytes > CHUNK_BYTES / 8) return { source: source.slice(at, at + bytes), at: 0, bytes };
    if (this.#used + bytes > this.#chunk.length) {
      this.#chunk = new Uint8Array(CHUNK_BYTES);
      this.#used = 0;
    }
    copyBytes(this.#chunk, this.#used, source, at, bytes);
    this.#used += bytes;
    return { source: this.#chunk, at: this.#used - bytes, bytes };
  }

  /** Nothing may point into the earlier copies. */
  rewind(): void {
    this.#used = 0;
  }
}

/** What cursors and drafts use of `Pages` while they only read. */
type ReadPages = Pick<
  Pages,
  'areCopies' | 'addressOf' | 'pageAt' | 'blobAt' | 'sizeAt' | 'meta' | 'rollBack'
>;

export class Moment implements ReadPages {
  readonly reader: MomentReader;
  /** The memory of rule 1. */
  keptBytes = 0;
  /** The numbers of the value files that its stubs name. */
  readonly files = new Set<number>();
  /** Called after each read of a cold value. */
  onColdRead: (() => void) | null = null;
  readonly slab = this;
  readonly areCopies = true;
  /** The copies that it hands out are never stubs. */
  readonly cold = { stubs: 0 };
  isUnused = false;
  readonly #store: StoreState;
  /** No later entry had begun to change the store. */
  #index = 0;
  readonly #keptPages = new Map<number, Span>();
  /** By database and name. */
  readonly #keptKeys = new Map<string, Span>();
  readonly #record = newRecordView();
  /** It has only whole records, so they stay aligned. */
  readonly #kept = new Copies();
  readonly #readPages = new Map<number, Span>();
  readonly #read = new Copies();
  /** A cursor asks several times in a row for the same page. */
  #lastId = 0;
  #last: Span = EMPTY;

  constructor(store: StoreState, reader: MomentReader) {
    this.#store = store;
    this.reader = reader;
  }

  /** Makes it the present moment. Only one that has kept nothing can begin again. */
  begin(): void {
    this.isUnused = this.#store.pages.isUnused;
    this.#index = this.#store.appliedIndex + 1;
    this.#read.rewind();
  }

  endSlice(): void {
    this.#readPages.clear();
    this.#lastId = 0;
    this.#last = EMPTY;
  }

  /** The page or blob at this address of the store is about to change or go. */
  keepPage(address: number): void {
    const { pages, slab } = this.#store;
    // A later entry has created it, or has changed it before.
    if (recordRevision(slab.blocks.viewAt(address), slab.offsetAt(address)) > this.#index) return;
    const id = pages.idAt(address);
    if (!this.#keptPages.has(id)) this.#keptPages.set(id, this.#keep(address));
  }

  /** The key with the record at this address is about to change or go. */
  keepKey(database: number, name: string, address: number): void {
    if (this.keptKey(database, name) !== null) return;
    this.#keptKeys.set(`${database} ${name}`, this.#keep(address));
    this.keptBytes += name.length;
  }

  /** The record that the key had. Null: it has not changed since. */
  keptKey(database: number, name: string): Span | null {
    return this.#keptKeys.size === 0 ? null : (this.#keptKeys.get(`${database} ${name}`) ?? null);
  }

  /** The same for a page or a blob. */
  keptPage(id: number): Span | null {
    return this.#keptPages.get(id) ?? null;
  }

  /** The record at this address of the store. It is valid until the store changes. */
  recordAt(address: number): Span {
    const { slab } = this.#store;
    assert(address !== 0, 'internal', 'a moment has missed a removal');
    const source = slab.bytesAt(address);
    const at = slab.offsetAt(address);
    return { source, at, bytes: UNIT_BYTES * unitsOfRecord(source, at) };
  }

  /** The head of a record. It is valid until the next call of any method. */
  headOf({ source, at }: Span): RecordView {
    readRecord(source, at, this.#record, HEAD_ONLY);
    return this.#record;
  }

  /** The value of a kept record. It throws `DamagedValue` like any read of a cold one. */
  valueOf(record: Span): Span {
    const view = this.headOf(record);
    if (view.isCold) {
      this.#store.slab.cold.borrow(view);
      this.onColdRead?.();
    }
    const value = { source: view.bytes, at: view.valueAt, bytes: view.valueBytes };
    view.bytes = EMPTY.source;
    return value;
  }

  /** The same for the record at this address of the store (rule 2). */
  valueAt(address: number): Span {
    const record = this.recordAt(address);
    const value = this.valueOf(record);
    return value.source === record.source ? this.copy(value) : value;
  }

  copy({ source, at, bytes }: Span): Span {
    return this.#read.add(source, at, bytes);
  }

  addressOf(id: number): number {
    return id;
  }

  bytesAt(id: number): Uint8Array {
    return this.#page(id).source;
  }

  pageAt(id: number): number {
    return this.#page(id).at;
  }

  blobAt(id: number): number {
    return this.#page(id).at;
  }

  sizeAt(id: number): number {
    return this.#page(id).bytes;
  }

  meta(): number {
    return META_ID;
  }

  rollBack(): void {}

  #page(id: number): Span {
    if (id === this.#lastId) return this.#last;
    this.#last = this.#readPages.get(id) ?? this.#readPage(id);
    this.#lastId = id;
    return this.#last;
  }

  #readPage(id: number): Span {
    const { pages, budget } = this.#store;
    const kept = this.keptPage(id);
    const page = kept === null ? this.valueAt(pages.addressOf(id)) : this.valueOf(kept);
    this.#readPages.set(id, page);
    budget.spent += page.bytes;
    return page;
  }

  #keep(address: number): Span {
    const { source, at, bytes } = this.recordAt(address);
    const copy = this.#kept.add(source, at, bytes);
    const head = this.headOf(copy);
    if (head.isCold) this.files.add(fileOfStub(head));
    this.keptBytes += ENTRY_BYTES + bytes;
    return copy;
  }
}

/** Null: the state is the store itself, and no view of it. */
export function momentOf({ pages }: StoreState): Moment | null {
  return (pages as unknown) instanceof Moment ? (pages as unknown as Moment) : null;
}
