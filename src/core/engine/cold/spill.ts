/**
 * Moves values between the slab and the value files. No result, digest or counted work changes, and
 * no command of the store may be running meanwhile.
 *
 *   gather ─► a batch ─the caller writes, syncs and reads it back─► adopt ─► stubs
 *
 * 1. A clock's hand visits the slab. New records fill the space behind it, so values leave in about
 *    the order in which they were written, and a queue is read back in the order of its files.
 * 2. A record stays as it is until its batch is durable. If it changes meanwhile, its item is garbage
 *    from the start. So a batch that cannot be written is simply dropped.
 * 3. The same batches carry live values out of files that are mostly garbage (sweep.ts).
 * 4. Pages, leases, the catalog, scripts and etcd's keys stay in memory.
 * 5. A value that was only read since it returned to memory needs no batch. It gets its old stub back (copies.ts).
 */
import { getU16, getU32 } from '../../../base/bytes.ts';
import { crc32c } from '../../../base/crc32c.ts';
import { SINCE } from '../../capabilities.ts';
import { EMPTY } from '../../commands/collection.ts';
import { COLLECTION_TYPES } from '../../commands/value-types.ts';
import type { DiskCompletion, DiskOperation } from '../../disk.ts';
import { DATABASES, PAGES } from '../../types.ts';
import { BODY_BYTES, META_ID, PAGE, PAGE_BYTES, TRIM_BYTES } from '../collections/page.ts';
import { skeletonOf } from '../collections/typed-value.ts';
import { BLOCK_HEADER_BYTES, BlockSink } from '../snapshot/format.ts';
import { itemDatabase } from '../snapshot/items.ts';
import type { StoreState } from '../state.ts';
import { UNIT_BYTES } from '../table/blocks.ts';
import { newRecord } from '../table/large-records.ts';
import {
  fileOfStub,
  HEAD_ONLY,
  isLease,
  marksOfStub,
  newRecordView,
  offsetOfStub,
  type RecordView,
  readRecord,
} from '../table/record.ts';
import type { Slab } from '../table/slab.ts';
import type { Table } from '../table/table.ts';
import {
  BATCH_ALIGN_BYTES,
  FRAME_BYTES,
  type Place,
  putStored,
  readStored,
} from './file-format.ts';
import { newStub } from './stubs.ts';
import type { Copy, ValueFile } from './values.ts';

/** Items on their way to the end of a file. Only one batch of a file may be open at a time. */
export class Batch {
  readonly file: ValueFile;
  readonly offset: number;
  /** The length of the values that will leave memory. */
  leavingBytes = 0;
  readonly #sink = new BlockSink(0);
  /** The table of each item. */
  readonly #tables: Table[] = [];
  #adopted = 0;
  #adoptedAt = BLOCK_HEADER_BYTES;

  /** `bytesExpected` saves growing the buffer. */
  constructor(file: ValueFile, bytesExpected: number) {
    this.file = file;
    this.offset = file.bytes;
    this.#sink.bytes = new Uint8Array(bytesExpected + 2 * BATCH_ALIGN_BYTES);
  }

  get bytes(): number {
    return this.#sink.bodyBytes;
  }

  add(table: Table, record: RecordView): Place {
    this.#tables.push(table);
    return this.put(table.database, record);
  }

  /** Adds a record that no table has. Such a batch is not adopted. */
  put(database: number, record: RecordView): Place {
    const place = { file: this.file.number, offset: this.offset + this.bytes };
    putStored(this.#sink, record, database, place);
    return place;
  }

  /** Ends the batch, and returns the bytes to write at its offset. */
  seal(): Uint8Array {
    this.#sink.reserve(-this.bytes & (BATCH_ALIGN_BYTES - 1));
    this.file.bytes += this.bytes;
    return this.#sink.bytes.subarray(BLOCK_HEADER_BYTES, this.#sink.used);
  }

  /** Seals it, and yields the disk's work. Returns whether it is durable, and reads back as it was written. */
  *write(onCreated?: () => void): Generator<DiskOperation, boolean, DiskCompletion> {
    const [{ offset }, file, bytes] = [this, this.file.name, this.seal()];
    if (offset === 0) {
      if ((yield { kind: 'create', file, bytes: 0 }).code !== 'OK') return false;
      if ((yield { kind: 'sync-directory' }).code !== 'OK') return false;
      onCreated?.();
    }
    const { code } = yield { kind: 'write', file, offset, parts: [bytes], sync: true };
    if (code !== 'OK') return false;
    const copy = (yield { kind: 'read', file, offset, length: bytes.length, fresh: true }).bytes;
    const isWhole = copy.length === bytes.length;
    return isWhole && crc32c(copy, 0, copy.length) === crc32c(bytes, 0, bytes.length);
  }

  get isAdopted(): boolean {
    return this.#adopted === this.#tables.length;
  }

  /** Gives stubs to the unchanged records of the next `itemsMax` items. */
  adopt(state: StoreState, itemsMax: number): void {
    const [item, record, { bytes }] = [newRecordView(), newRecordView(), this.#sink];
    const current = tablesOf(state);
    const end = Math.min(this.#tables.length, this.#adopted + itemsMax);
    while (this.#adopted < end) {
      const table = this.#tables[this.#adopted++]!;
      const offset = this.offset + this.#adoptedAt - BLOCK_HEADER_BYTES;
      this.#adoptedAt = readStored(bytes, this.#adoptedAt, item);
      if (!current.includes(table) || !locateSame(table, item, record)) continue;
      table.store(stubFor(state.slab, item, { file: this.file.number, offset }));
    }
  }

  /** For a batch that cannot be written, although its records have stubs already: gives them their values back. */
  takeBack(): void {
    const item = newRecordView();
    for (const table of this.#tables) {
      this.#adoptedAt = readStored(this.#sink.bytes, this.#adoptedAt, item);
      table.locate(item.bytes, item.keyAt, item.keyAt + item.keyBytes);
      table.store(newRecord(table.slab, item));
    }
  }
}

/** Returns the address of a new stub for a record that has its value. */
export const stubFor = (slab: Slab, record: RecordView, place: Place): number =>
  newStub(slab, record, place, record.isTyped ? skeletonOf(record.bytes, record.valueAt) : EMPTY);

const isForValues = ({ database }: Pick<Table, 'database'>): boolean =>
  database < DATABASES || database === PAGES;

/** Rule 4, for a record that has its value. */
export const mayLeave = (table: Pick<Table, 'database' | 'level'>, record: RecordView): boolean =>
  table.level >= SINCE.valueFiles && isForValues(table) && !mustStay(record);

/** The tables whose values may leave. A load comes first, because it is about to replace the others. */
function tablesOf({ loading, settings, tables }: StoreState): Table[] {
  const hasFiles = (level = 0): boolean => level >= SINCE.valueFiles;
  return [
    ...(hasFiles(loading?.head?.settings.featureLevel) ? loading!.tables : []),
    ...(hasFiles(settings?.featureLevel) ? tables : []),
  ].filter(isForValues);
}

/**
 * Locates the item's key, and reads its head into `record`. True: that is the item's record.
 * If the item lies at the `place` that the record's stub names, it first gets the stub's revision and deadline.
 */
function locateSame(table: Table, item: RecordView, record: RecordView, place?: Place): boolean {
  if (!table.locate(item.bytes, item.keyAt, item.keyAt + item.keyBytes)) return false;
  const { slab, address } = table;
  readRecord(slab.bytesAt(address), slab.offsetAt(address), record, HEAD_ONLY);
  if (place !== undefined) {
    if (!record.isCold || fileOfStub(record) !== place.file) return false;
    if (offsetOfStub(record) !== place.offset) return false;
    if (marksOfStub(record) !== 0)
      [item.revision, item.deadline] = [record.revision, record.deadline];
  }
  return (
    record.revision === item.revision &&
    record.valueCrc === item.valueCrc &&
    record.valueBytes === item.valueBytes &&
    record.deadline === item.deadline &&
    record.isTyped === item.isTyped
  );
}

/** The table with the stub that names the item at `at`, which it has located and read into `scratch.record`. Null: the item is garbage. */
export function ownerOf(state: StoreState, at: number, item: RecordView, place: Place) {
  const database = itemDatabase(item.bytes, at + FRAME_BYTES);
  const table = state.tables.find((each) => each.database === database);
  return table !== undefined && locateSame(table, item, state.scratch.record, place) ? table : null;
}

/** Table PAGES does not tell pages from blobs, so a blob that could be a page stays too. */
function mayBePage({ bytes, keyAt, keyBytes, valueAt, valueBytes }: RecordView): boolean {
  if (keyBytes !== 4 || valueBytes > PAGE_BYTES || (PAGE_BYTES - valueBytes) % TRIM_BYTES !== 0)
    return false;
  return getU32(bytes, keyAt) === META_ID || getU16(bytes, valueAt + PAGE.USED) <= BODY_BYTES;
}

/** The load of a snapshot stores a value of an unknown type before it fails. */
const mustStay = (record: RecordView): boolean =>
  record.isTyped
    ? isLease(record) || !COLLECTION_TYPES[record.bytes[record.valueAt]!]
    : mayBePage(record);

/** The hand goes on for so much, and takes values of at least `valueBytesMin`. */
export interface Gathering {
  readonly valueBytesMin: number;
  readonly bytesMax: number;
  readonly visitsMax: number;
}

/**
 * Moves the hand, and adds the values that it passes to the batch, which it asks for only then.
 * Returns the number of its visits, and the copies, which `dropCopies` must get at once.
 * `slab.hand` is 0 afterwards if it has ended a lap.
 */
export function gather(state: StoreState, batchOf: () => Batch, limits: Gathering) {
  const { slab } = state;
  const { valueBytesMin, bytesMax, visitsMax } = limits;
  const [record, tables] = [newRecordView(), tablesOf(state)];
  const unitsMin = 1 + Math.ceil(valueBytesMin / UNIT_BYTES);
  let [visits, bytes] = [0, 0];
  const copies: Copy[] = [];
  if (tables.length === 0) {
    slab.hand = 0;
    return { visits, copies };
  }
  do {
    const addresses = slab.nextRecords(unitsMin);
    visits += 1 + addresses.length;
    for (const address of addresses) {
      readRecord(slab.bytesAt(address), slab.offsetAt(address), record, HEAD_ONLY);
      if (record.isCold || record.valueBytes < valueBytesMin) continue;
      if (mustStay(record)) continue;
      const owner = tables.findIndex((it) => it.locateRecord(address) && it.address === address);
      if (owner < 0) continue;
      // Neighbours are mostly of one table.
      [tables[0], tables[owner]] = [tables[owner]!, tables[0]!];
      const [{ valueBytes }, place] = [record, slab.cold.copies.placeOf(address, record)];
      bytes += valueBytes;
      if (place !== null) {
        copies.push({ table: tables[0]!, address, place, valueBytes });
        continue;
      }
      const batch = batchOf();
      batch.add(tables[0]!, record);
      batch.leavingBytes += valueBytes;
    }
  } while (slab.hand !== 0 && visits < visitsMax && bytes < bytesMax);
  return { visits, copies };
}

/** Replaces the records by stubs that name their old places. */
export function dropCopies({ slab }: StoreState, copies: readonly Copy[]): void {
  const record = newRecordView();
  for (const { table, address, place } of copies) {
    readRecord(slab.bytesAt(address), slab.offsetAt(address), record);
    table.locateRecord(address);
    table.store(stubFor(slab, record, place));
  }
}

/** Brings back the values that were read twice, from the copies that those reads have made. */
export function restoreWanted(state: StoreState): void {
  const item = newRecordView();
  for (const fetched of state.slab.cold.takeWanted()) {
    const end = readStored(fetched.bytes, 0, item);
    const table = end === fetched.bytes.length ? ownerOf(state, 0, item, fetched) : null;
    if (table === null) continue;
    const address = newRecord(state.slab, item);
    state.slab.cold.copies.add(address, state.scratch.record);
    table.store(address);
  }
}
