/**
 * The pages and documents of a store as they were at one moment, for a search that lets writes run
 * between its slices (ADR 0121). It stands in for `Pages` in that search's view of the store.
 *
 * 1. Before the store changes a page or a document's key, the moment keeps a copy of it.
 * 2. The search reads only copies. Its cursors and spans point into what they have read, and the store
 *    changes and moves records in place. The copies of what has not changed last for one slice, or for as
 *    long as a cursor points into them.
 * 3. The address of a page or a blob is its id here, so a cursor's path stays valid.
 * 4. Keeping copies counts no work, because only this replica does it.
 */
import { copyBytes } from '../../../../base/copy.ts';
import { EMPTY, type Span } from '../../../commands/collection.ts';
import type { KeySpace } from '../../../commands/key-space.ts';
import { META_ID } from '../../../engine/collections/page.ts';
import type { Pages } from '../../../engine/collections/page-table.ts';
import type { StoreState } from '../../../engine/state.ts';

import {
  hasPassed,
  newRecordView,
  type RecordView,
  readRecord,
  recordRevision,
} from '../../../engine/table/record.ts';

import { storeOf } from '../../../engine/transactions/call.ts';
import type { DraftKey } from '../../../engine/transactions/draft-key.ts';
import type { Definition } from '../definitions/definition.ts';
import type { DraftSearch } from '../index/draft-search.ts';

/** Copies lie in chunks of this size, because allocating an array costs more than filling it. */
const CHUNK_BYTES = 32 * 1024;
/** The memory of an entry in a map, with its span. */
const ENTRY_BYTES = 96;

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
type ReadPages = Pick<Pages, 'addressOf' | 'pageAt' | 'blobAt' | 'sizeAt' | 'meta' | 'rollBack'>;

export class Moment implements ReadPages {
  /** The index that the search has opened. Until it has, it walks the store's tables, so no write may run. */
  definition: Definition | null = null;
  /** The definitions as they were. */
  space: DraftSearch | null = null;
  /** The documents that may have changed since. The node's copies of lengths and vectors do not hold for them. */
  readonly changed = new Set<number>();
  /** The memory of rule 1. */
  keptBytes = 0;
  /** The memory of the search's own sets, groups and results. */
  heldBytes = 0;
  readonly slab = this;
  /** Its copies are never stubs. */
  readonly cold = { stubs: 0 };
  isUnused = false;
  readonly #store: StoreState;
  /** No later entry had begun to change the store. */
  #index = 0;
  readonly #keptPages = new Map<number, Span>();
  readonly #keptValues = new Map<string, { readonly value: Span; readonly deadline: number }>();
  readonly #record = newRecordView();
  readonly #kept = new Copies();
  readonly #readPages = new Map<number, Span>();
  readonly #read = new Copies();
  /** A cursor asks several times in a row for the same page. */
  #lastId = 0;
  #last: Span = EMPTY;

  constructor(store: StoreState) {
    this.#store = store;
  }

  /** Makes it the present moment. Only one that has kept nothing can begin again. */
  begin(): void {
    this.definition = null;
    this.space = null;
    this.heldBytes = 0;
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
    if (this.#keptPages.has(id)) return;
    this.#keptPages.set(id, this.#copyOf(address, this.#kept));
    this.keptBytes += ENTRY_BYTES + this.#keptPages.get(id)!.bytes;
  }

  /** The key with this record is about to change or go. */
  keepValue(name: string, { bytes, valueAt, valueBytes, deadline }: RecordView): void {
    if (this.#keptValues.has(name)) return;
    this.#keptValues.set(name, { value: this.#kept.add(bytes, valueAt, valueBytes), deadline });
    this.keptBytes += ENTRY_BYTES + name.length + valueBytes;
  }

  noteDocument(document: number): void {
    if (!this.changed.has(document)) this.keptBytes += ENTRY_BYTES;
    this.changed.add(document);
  }

  /** Gives a key that a draft has just found the value that it had. A search asks only for keys that were stored. */
  restore(key: DraftKey, name: string, logTime: number): void {
    if (key.collection !== null) return;
    const kept = this.#keptValues.get(name);
    if (kept !== undefined) key.exists = !hasPassed(kept.deadline, logTime);
    if (!key.exists) return;
    const { source, at, bytes } =
      kept?.value ?? this.#read.add(key.value, key.valueAt, key.valueBytes);
    if (kept !== undefined) key.type = source[at]!;
    key.value = source;
    key.valueAt = at;
    key.valueBytes = bytes;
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
    this.#lastId = id;
    this.#last = this.#readPages.get(id) ?? this.#keptPages.get(id) ?? this.#readUnchanged(id);
    return this.#last;
  }

  #readUnchanged(id: number): Span {
    const { pages, budget } = this.#store;
    const page = this.#copyOf(pages.addressOf(id), this.#read);
    this.#readPages.set(id, page);
    budget.spent += page.bytes;
    return page;
  }

  #copyOf(address: number, copies: Copies): Span {
    const { slab } = this.#store;
    const record = this.#record;
    readRecord(slab.bytesAt(address), slab.offsetAt(address), record);
    const copy = copies.add(record.bytes, record.valueAt, record.valueBytes);
    record.bytes = EMPTY.source;
    return copy;
  }
}

/** Null: the state is the store itself, and no search's view of it. */
export function momentOf({ pages }: StoreState): Moment | null {
  return (pages as unknown) instanceof Moment ? (pages as unknown as Moment) : null;
}

/** Counts memory that the running search holds. A negative number gives it back. */
export function noteHeld(keys: KeySpace, bytes: number): void {
  const moment = keys.isLoneRead ? momentOf(storeOf(keys)) : null;
  if (moment !== null) moment.heldBytes += bytes;
}
