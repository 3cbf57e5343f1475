/**
 * What a store does about a cold value whose bytes are wrong (ADR 0129). node/values/repair.ts decides when.
 *
 *   a stub ─a read fails─► damaged ─bytes from any member─► in memory again
 *                             └─────the operation LOSE────► lost
 *
 * 1. That a value is *damaged* is known to one replica only, so it changes no result of an entry. The entry waits.
 * 2. That it is *lost* is replicated. Its stub then names LOST_FILE, and every request that uses its bytes fails.
 */
import { getU32 } from '../../../base/bytes.ts';
import { crc32c } from '../../../base/crc32c.ts';
import { decodeUtf8, isUtf8 } from '../../../base/text.ts';
import { latin1, QUOTED_BYTES_MAX } from '../../commands/arguments.ts';
import { EMPTY } from '../../commands/collection.ts';
import { DATABASES, PAGES } from '../../types.ts';
import { nextRevision } from '../changes.ts';
import { addOwned, derivedRoot } from '../collections/garbage.ts';
import { PAGE } from '../collections/page.ts';
import { rootsOfTyped, skeletonOf } from '../collections/typed-value.ts';
import { saveLocated } from '../snapshot/preimages.ts';
import type { StoreState } from '../state.ts';
import { TableIterator } from '../table/iterator.ts';
import { newRecord } from '../table/large-records.ts';
import {
  fileOfStub,
  HEAD_ONLY,
  isLease,
  newRecordView,
  offsetOfStub,
  type RecordView,
  readRecord,
} from '../table/record.ts';
import type { Table } from '../table/table.ts';
import { keyOffsetOf, LOST_FILE, storedBytesOf } from './file-format.ts';
import { newStub } from './stubs.ts';
import { idOfRecord, isRecordOf, type KeyName, type ValueId } from './value-id.ts';
import { type Damage, DamagedValue, idOfPlace, type StoredItem } from './values.ts';

/** A store remembers so many damaged values. One that it forgets is found again. */
export const DAMAGED_MAX = 4096;
/** A walk over the records yields after so many of them. */
const WALKED_PER_SLICE = 16 * 1024;

/** The owner of a blob in the tree of the search indexes. */
export const OF_INDEX: KeyName = { database: PAGES, key: new Uint8Array(0) };

/** Locates the value's record in its table, and reads its head. Null: the store does not have that value. */
export function locateValue(
  { tables, slab }: StoreState,
  id: ValueId,
): { readonly table: Table; readonly record: RecordView } | null {
  const table = tables.find(({ database }) => database === id.database);
  if (table?.locate(id.key, 0, id.key.length) !== true) return null;
  const record = newRecordView();
  readRecord(slab.bytesAt(table.address), slab.offsetAt(table.address), record, HEAD_ONLY);
  return isRecordOf(record, id) ? { table, record } : null;
}

export const storedItemOf = (stub: RecordView, database: number): StoredItem => ({
  id: idOfRecord(stub, database),
  file: fileOfStub(stub),
  offset: offsetOfStub(stub),
  valueAt: keyOffsetOf(stub) + stub.keyBytes,
  storedBytes: storedBytesOf(stub),
});

/** Remembers that the value of this stub is damaged. */
export function noteDamage({ slab: { cold } }: StoreState, stub: RecordView, database: number) {
  const place = idOfPlace(fileOfStub(stub), offsetOfStub(stub));
  const known = cold.damaged.get(place);
  if (known !== undefined) return known;
  const item = storedItemOf(stub, database);
  const owner = database === PAGES ? null : item.id;
  const damage: Damage = { ...item, owner, isOverdue: false, mayPass: false };
  if (cold.damaged.size >= DAMAGED_MAX) cold.forget(cold.damaged.values().next().value!);
  cold.damaged.set(place, damage);
  cold.files.get(item.file)!.takesCopies = false;
  return damage;
}

/**
 * Finds the value of a failed read, and notes its damage unless it is lost. No request may be running.
 * It throws the error again if no table has the stub.
 */
export function identify(state: StoreState, error: DamagedValue) {
  for (const { database } of state.tables) {
    const id = { ...error.id, database };
    const stub = locateValue(state, id)?.record;
    if (stub?.isCold && fileOfStub(stub) === error.file && offsetOfStub(stub) === error.offset)
      return { id, damage: error.file === LOST_FILE ? null : noteDamage(state, stub, database) };
  }
  throw error;
}

/**
 * For an entry's own work, such as expiry, after it has dropped its draft. True: the store now waits for the
 * value, and the work starts again after a pause. False: the work must do without the value.
 */
export function awaitValue(state: StoreState, error: unknown): boolean {
  if (!(error instanceof DamagedValue)) throw error;
  const { cold } = state.slab;
  cold.awaited = cold.givesUp ? null : identify(state, error).damage;
  return cold.awaited !== null;
}

export const isLost = (record: RecordView): boolean =>
  record.isCold && fileOfStub(record) === LOST_FILE;

export const isLoss = (error: unknown): error is DamagedValue =>
  error instanceof DamagedValue && error.file === LOST_FILE;

export const isValueOf = ({ valueBytes, valueCrc }: ValueId, bytes: Uint8Array): boolean =>
  bytes.length === valueBytes && crc32c(bytes, 0, valueBytes) === valueCrc;

/** Replaces the value's stub by a record with these bytes, which have passed `isValueOf`. No digest changes. */
export function restoreValue(state: StoreState, id: ValueId, value: Uint8Array): void {
  const found = locateValue(state, id);
  if (!found?.record.isCold || isLost(found.record)) return;
  const bytes = new Uint8Array(id.key.length + value.length);
  bytes.set(id.key);
  bytes.set(value, id.key.length);
  const record = { ...found.record, bytes, keyAt: 0, valueAt: id.key.length, isCold: false };
  found.table.store(newRecord(state.slab, record));
}

/**
 * Applies LOSE, on replicas that still have the bytes too. It takes a revision even if the value has changed
 * meanwhile, and gives the record a new one, because that is how a running snapshot tells a changed record.
 */
export function loseValue(state: StoreState, id: ValueId): void {
  const revision = nextRevision(state);
  const found = locateValue(state, id);
  if (found === null || isLease(found.record)) return;
  const { table, record } = found;
  const skeleton = record.isTyped ? skeletonOf(record.bytes, record.valueAt) : EMPTY;
  if (id.database === PAGES) state.hooks.pageChanging?.(state, table.address);
  else state.hooks.recordChanging?.(state, table);
  saveLocated(state, table);
  record.revision = id.database === PAGES ? state.appliedIndex + 1 : revision;
  table.store(newStub(state.slab, record, { file: LOST_FILE, offset: 0 }, skeleton));
}

/**
 * Shows `visit` the head of each record of these tables until it returns true, and yields now and then.
 * The store may change at a yield. Records that stay are still visited.
 */
export function* walkRecords(
  state: StoreState,
  isWanted: (table: Table) => boolean,
  visit: (record: RecordView, database: number) => boolean,
): Generator<void> {
  const [{ slab }, record] = [state, newRecordView()];
  for (const table of state.tables.filter(isWanted)) {
    const walk = new TableIterator(table);
    walk.seek(0, 0);
    for (let count = 1; walk.address !== 0; count++) {
      readRecord(slab.bytesAt(walk.address), slab.offsetAt(walk.address), record, HEAD_ONLY);
      if (visit(record, table.database)) return;
      walk.next();
      if (count % WALKED_PER_SLICE !== 0 || walk.address === 0) continue;
      table.hashRecord(walk.address);
      const { hashHigh, hashLow } = table;
      yield;
      if (!state.tables.includes(table)) break;
      walk.seek(hashHigh, hashLow);
    }
  }
}

/** Tells `found` the owner of each of these blobs. Garbage has none, and neither has a blob of a lease or of etcd's keys. */
export function* findOwners(
  state: StoreState,
  blobs: readonly ValueId[],
  found: (blob: ValueId, owner: KeyName) => void,
): Generator<void> {
  const wanted = new Map(blobs.map((id) => [getU32(id.key, 0), id]));
  const hasTrees = (table: Table): boolean => table.database < DATABASES && table.typedKeys > 0;
  const search = (roots: number[], owner: () => KeyName): boolean => {
    for (const blob of blobsUnder(state, roots)) {
      const id = wanted.get(blob);
      if (wanted.delete(blob)) found(id!, owner());
    }
    return wanted.size === 0;
  };
  yield* walkRecords(state, hasTrees, (record, database) => {
    if (!record.isTyped || isLease(record)) return false;
    return search(rootsOfTyped(record.bytes, record.valueAt), () => idOfRecord(record, database));
  });
  const root = derivedRoot(state.pages);
  if (wanted.size > 0 && root !== 0) search([root], () => OF_INDEX);
}

function* blobsUnder({ pages }: StoreState, ids: number[]): Generator<number> {
  for (let id = ids.pop(); id !== undefined; id = ids.pop()) {
    const [owned, blobs]: number[][] = [[], []];
    addOwned(pages, id, owned!, blobs!);
    const address = pages.addressOf(id);
    // A root also owns the next root of its database, which is another key's.
    const next = getU32(pages.slab.bytesAt(address), pages.pageAt(address) + PAGE.NEXT);
    ids.push(...owned!.filter((child) => child !== next));
    yield* blobs!;
  }
}

/** Names a value in an error or a gap. `owner` is null for a blob whose key is not known. */
export function valueText({ database }: Pick<ValueId, 'database'>, owner: KeyName | null): string {
  if (owner === null || owner === OF_INDEX) return 'an element of a collection or of an index';
  const start = owner.key.subarray(0, QUOTED_BYTES_MAX);
  const name = JSON.stringify(isUtf8(start) ? decodeUtf8(start) : latin1(start));
  const part = database === PAGES ? 'an element' : 'the value';
  const more = start.length < owner.key.length ? '...' : '';
  return `${part} of the key ${name}${more} in database ${owner.database}`;
}
