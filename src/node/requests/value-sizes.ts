/**
 * Tells how large a key's value may be when a request that arrives now will run.
 *
 * 1. The store knows the present size. A key is looked up only if its record may be large.
 * 2. Writes that this node has accepted may not be applied here yet. So what they add to a key is
 *    remembered for one to three periods.
 * 3. A large write that another node has just accepted is not known.
 */
import { SINCE } from '../../core/capabilities.ts';
import { TYPE } from '../../core/commands/collection.ts';
import { outsizedCellBytes } from '../../core/engine/collections/outsized-cell.ts';
import { peekCollection, peekStream } from '../../core/engine/collections/peek.ts';
import { lengthOfTyped } from '../../core/engine/collections/typed-value.ts';
import type { StoreState } from '../../core/engine/state.ts';
import { LARGE_BYTES, OUTSIZED_BYTES } from '../../core/engine/table/large-keys.ts';
import { HEAD_ONLY, newRecordView, readRecord } from '../../core/engine/table/record.ts';
import { HUGE_BYTES } from '../../core/engine/table/slab.ts';
import { VALUE_BYTES_MAX } from '../../core/types.ts';
import { findGroup } from '../common.ts';
import { type KeyName, RecentSizes } from './recent-sizes.ts';
import type { RequestsView } from './view.ts';

const PERIOD_MS = 1000;
/** A write of this size is remembered even if its period is full. */
const VERY_LARGE_BYTES = 64 * 1024;

interface CellSizes {
  readonly count: number;
  readonly bytes: number;
  /** The bytes of a cell that is far larger than the others, or 0. */
  readonly outsizedBytes: number;
}

export class ValueSizes {
  readonly #record = newRecordView();
  /** A key's slot has the added bytes. Its complement has those of a collection's outsized cell. */
  readonly #recent = new RecentSizes(PERIOD_MS);
  /** The last period in which a key was found to be large ends then. */
  #largeUntil = 0;
  #hugeUntil = 0;

  /** Returns false if every value is known to be small. */
  hasLarge({ groups, now }: RequestsView): boolean {
    if (now < this.#largeUntil) return true;
    for (let at = 0; at < groups.length; at++) {
      const { slab } = groups[at]!.store;
      if (slab.largeRecords > 0 || slab.hasHadLongStrings) return true;
    }
    return false;
  }

  /** Returns false if no value has reached `HUGE_BYTES`. */
  hasHuge({ groups, now }: RequestsView): boolean {
    if (now < this.#hugeUntil) return true;
    for (let at = 0; at < groups.length; at++) {
      if (groups[at]!.store.slab.hugeRecords > 0) return true;
    }
    return false;
  }

  /** Returns false if every collection still lies in its key's record. */
  hasTrees({ groups }: RequestsView): boolean {
    for (let at = 0; at < groups.length; at++) if (!groups[at]!.store.pages.isUnused) return true;
    return false;
  }

  /** Returns false if all cells of the key's collection are known to be small. It looks nothing up. */
  mayHaveLargeCells(node: RequestsView, key: KeyName): boolean {
    if (this.#addedTo(node, key) > 0 || this.#notedCell(node, key) > 0) return true;
    const store = storeOf(node, key);
    if (!store) return false;
    return (store.pages.largeBlobs?.records ?? 0) > 0 || tableIfLarge(store, key) !== null;
  }

  /** The cells of a collection and their bytes, with the large writes that it may still get. */
  cellsOf(node: RequestsView, key: KeyName): CellSizes {
    const store = storeOf(node, key);
    const stored = store && peekCollection(store, key.database, key);
    const isCollection = stored != null && stored.type !== TYPE.STRING;
    const bytes = (isCollection ? stored.bytes : 0) + this.#addedTo(node, key);
    const mayHaveOutsized = isCollection && stored.bytes >= OUTSIZED_BYTES;
    if (mayHaveOutsized && (store!.pages.largeBlobs?.outsizedParts ?? 0) > 0) {
      // A paused store may have changed half a tree, so the last finding stays in force then.
      const isPaused = store!.paused !== null;
      const found = isPaused
        ? this.#notedCell(node, key)
        : outsizedCellBytes(store!.pages, stored.root);
      this.noteCell(node, key, found);
    }
    const outsizedBytes = this.#notedCell(node, key);
    return { count: isCollection ? stored.count : 0, bytes, outsizedBytes };
  }

  /** Counts a stream's groups and pending entries. Null: the key holds no stream. */
  groupsOf(node: RequestsView, key: KeyName): { groups: number; pending: number } | null {
    const store = storeOf(node, key);
    const stream = store ? peekStream(store, key.database, key) : null;
    // The request that has paused the store may be delivering every entry.
    if (stream !== null && store!.paused !== null) stream.pending += stream.entries;
    return stream;
  }

  /** The collection has a cell of this size, or a write may add one. */
  noteCell(node: RequestsView, key: KeyName, bytes: number): void {
    if (bytes < OUTSIZED_BYTES) return;
    this.#remember(~this.#recent.slotOf(node.now, key), bytes);
  }

  #notedCell(node: RequestsView, key: KeyName): number {
    if (node.now >= this.#largeUntil) return 0;
    return this.#recent.highest(~this.#recent.slotOf(node.now, key));
  }

  sizeOf(node: RequestsView, key: KeyName): number {
    if (!this.hasLarge(node)) return 0;
    const stored = this.#storedSize(node, key);
    return Math.max(stored, Math.min(stored + this.#addedTo(node, key), VALUE_BYTES_MAX));
  }

  /** The size of a large value that is cold here, or 0. A change of the value brings all of it back to memory. */
  coldSizeOf(node: RequestsView, key: KeyName, changesExpiry = false): number {
    const store = storeOf(node, key);
    if (!store?.slab.cold.stubs) return 0;
    if (changesExpiry && store.table.level >= SINCE.expiryWithoutValue) return 0;
    const bytes = this.#storedSize(node, key);
    return this.#record.isCold ? Math.min(bytes, this.#record.valueBytes) : 0;
  }

  #addedTo(node: RequestsView, key: KeyName): number {
    if (node.now >= this.#largeUntil) return 0;
    const slot = this.#recent.slotOf(node.now, key);
    return this.#recent.current(slot) + this.#recent.previous(slot);
  }

  /** A write may give the key a value of this size. */
  noteValue(node: RequestsView, key: KeyName, bytes: number): void {
    if (bytes < LARGE_BYTES) return;
    this.#remember(this.#recent.slotOf(node.now, key), bytes);
  }

  noteAppend(node: RequestsView, key: KeyName, bytes: number): void {
    const slot = this.#recent.slotOf(node.now, key);
    this.#remember(slot, Math.min(this.#recent.current(slot) + bytes, VALUE_BYTES_MAX));
  }

  #remember(slot: number, bytes: number): void {
    if (bytes < VERY_LARGE_BYTES && !this.#recent.hasRoomFor(slot)) return;
    this.#recent.raise(slot, bytes);
    if (bytes >= LARGE_BYTES) this.#largeUntil = this.#recent.expiry;
    if (bytes >= HUGE_BYTES) this.#hugeUntil = this.#largeUntil;
  }

  #storedSize(node: RequestsView, key: KeyName): number {
    const { source, at, bytes } = key;
    const store = storeOf(node, key);
    const table = store ? tableIfLarge(store, key) : null;
    if (table?.locate(source, at, at + bytes) !== true) return 0;
    const { slab } = table;
    const record = this.#record;
    readRecord(slab.bytesAt(table.address), slab.offsetAt(table.address), record, HEAD_ONLY);
    const isLong = record.isTyped && record.bytes[record.valueAt] === TYPE.LONG_STRING;
    const size = isLong ? lengthOfTyped(record.bytes, record.valueAt) : record.valueBytes;
    record.bytes = NO_BYTES;
    return size;
  }
}

const storeOf = (node: RequestsView, { source, at, bytes }: KeyName) =>
  node.ring && findGroup(node, node.ring.ownerOf(source, at, at + bytes))?.store;

/** The key's table, or null if the key's record is known to be small. */
function tableIfLarge({ tables }: StoreState, { source, at, bytes, database }: KeyName) {
  const table = database === 0 ? tables[0] : tables.find((each) => each.database === database);
  return table?.largeKeys.mayHave(source, at, bytes) === true ? table : null;
}

const NO_BYTES = new Uint8Array(0);
