/**
 * The entry points for all changes to records, the table and sessions.
 *
 * A running snapshot must see each change first, to save the old version if it has not written it
 * yet. So commands never call the table's `store` and `remove`, or the sessions' `use` and `end`,
 * directly.
 */

import { assert } from '../../base/assert.ts';
import { copyBytes } from '../../base/copy.ts';
import { signedCrc32c } from '../../base/crc32c.ts';
import { WORK } from '../budget/budget.ts';
import { type Span, TYPE } from '../commands/collection.ts';
import { DATABASES } from '../types.ts';
import { CHANGE, type ChangedKey, type ChangeLane } from './change-lane.ts';
import { describeUnread } from './cold/reported.ts';
import { renewStub } from './cold/stubs.ts';
import { dropTree } from './collections/garbage.ts';
import { rootsOfTyped } from './collections/typed-value.ts';
import { newTable } from './databases.ts';
import { removalId } from './removals.ts';
import { isReporting, reportRemoval, reportWrite } from './reports.ts';
import type { Session } from './sessions/sessions.ts';
import { dropFullSnapshot, saveLocated } from './snapshot/preimages.ts';
import type { StoreState } from './state.ts';
import { TableIterator } from './table/iterator.ts';
import { allocateRecord, editRecord } from './table/large-records.ts';
import {
  HEAD_ONLY,
  hasDeadline,
  NO_DEADLINE,
  REVISION_MAX,
  readRecord,
  recordKeyAt,
  recordKeyBytes,
  recordUnits,
  unitsOfRecord,
  writeRecordHead,
} from './table/record.ts';
import type { HashedKey, Table } from './table/table.ts';
import type { DraftKey } from './transactions/draft-key.ts';
import type { ValueEdits } from './value-edits.ts';

const NO_OFFSET = -1;
/** The work of creating a table with its shards. */
const TABLE_WORK = 64 * WORK.KEY;
/** A flush notes each key of a table up to this size. A larger one must not take longer. */
const NOTED_FLUSH_KEYS_MAX = 4096;
const NO_KEY: ChangedKey = { key: new Uint8Array(0), keyAt: 0, keyBytes: 0 };
/** The key whose removal is being reported. It holds nothing between calls. */
const REMOVED = { key: NO_KEY.key, keyAt: 0, keyBytes: 0 };

/** Stores the record described by `scratch.write` in the slot located last. */
export function storeRecord(state: StoreState): void {
  const { table, slab } = state;
  const { write } = state.scratch;
  const { valueBytes } = write;
  const units = recordUnits(write.keyBytes, valueBytes, write.deadline !== NO_DEADLINE);
  // The value is hashed and copied.
  state.budget.spent += WORK.KEY + write.keyBytes + 2 * valueBytes;
  reportWrite(state);
  state.hooks.uses?.written(state);
  if (table.address !== 0) savePreimage(state);
  if (canOverwriteInPlace(state, units)) {
    const { address } = table;
    const bytes = slab.bytesAt(address);
    const at = slab.offsetAt(address);
    const isRenewal = write.deadline !== NO_DEADLINE && hasDeadline(bytes, at);
    if (isRenewal) table.beginRenewal();
    else table.beginRewrite();
    writeRecord(state, address, recordKeyAt(bytes, at));
    if (isRenewal) table.endRenewal();
    else table.endRewrite(address);
  } else {
    const address = allocateRecord(slab, units, valueBytes);
    writeRecord(state, address, NO_OFFSET);
    storeAt(state, address);
  }
}

function storeAt(state: StoreState, address: number): void {
  const { table } = state;
  const isNew = table.address === 0;
  table.store(address);
  if (isNew) state.hooks.keyAdded?.(state);
}

/**
 * Whether the new record can overwrite the old one in place. Most overwrites keep the size, and the
 * old record is in the CPU cache. The new bytes must not come from the same region.
 */
function canOverwriteInPlace({ table, slab, scratch }: StoreState, units: number): boolean {
  if (table.address === 0) return false;
  const bytes = slab.bytesAt(table.address);
  const { key, value } = scratch.write;
  if (key === bytes || value === bytes) return false;
  return unitsOfRecord(bytes, slab.offsetAt(table.address)) === units;
}

/** `keyAt`: the offset of the key if it is already in place, else -1. */
function writeRecord({ slab, table, scratch }: StoreState, address: number, keyAt: number): void {
  const { record, write } = scratch;
  const bytes = slab.bytesAt(address);
  record.keyBytes = write.keyBytes;
  record.valueBytes = write.valueBytes;
  record.revision = write.revision;
  record.deadline = write.deadline;
  record.isTyped = write.isTyped;
  const valueEnd = write.valueAt + write.valueBytes;
  const isKnown = table.ahead.hasCrcOf(write.value, write.valueAt, valueEnd);
  const crc = isKnown ? table.ahead.crc : signedCrc32c(write.value, write.valueAt, valueEnd);
  record.valueCrc = crc >>> 0;
  writeRecordHead(slab.blocks, address, record);
  if (record.keyAt !== keyAt) {
    copyBytes(bytes, record.keyAt, write.key, write.keyAt, write.keyBytes);
  }
  copyBytes(bytes, record.valueAt, write.value, write.valueAt, write.valueBytes);
}

/**
 * Like `storeRecord`, but reuses the large record at `address` (see `editRecord`). That is the
 * located record, or one from `takeRecord`.
 */
export function storeEdited(
  state: StoreState,
  address: number,
  edits: ValueEdits | null,
  appended: Span | null = null,
): void {
  const { table } = state;
  reportWrite(state);
  state.hooks.uses?.written(state);
  if (table.address !== 0) savePreimage(state);
  if (address === table.address) {
    table.beginRewrite();
    table.endRewrite(editRecord(state, address, edits, appended));
  } else {
    storeAt(state, editRecord(state, address, edits, appended));
  }
}

/** Like `storeRecord`, for a cold key that has only a new expiry. Its value stays in its file. */
export function storeExpiry(state: StoreState, key: DraftKey): void {
  const { table, history, scratch } = state;
  state.budget.spent += WORK.KEY + key.keyBytes;
  const isNoted = key.isUnread && history !== null;
  reportWrite(state, isNoted ? describeUnread(table, scratch.write, history) : TYPE.STRING);
  state.hooks.uses?.written(state);
  savePreimage(state);
  renewStub(table, key);
}

/** Takes the record located last out of its table, and reports no change. Returns its address. */
export function takeRecord(state: StoreState): number {
  state.budget.spent += WORK.KEY;
  savePreimage(state);
  state.hooks.keyRemoving?.(state);
  return state.table.take();
}

/** Reports the removal of a key whose record was taken. */
export function noteDeleted(state: StoreState, key: ChangedKey): void {
  reportRemoval(state, CHANGE.DELETE, key);
}

/**
 * Makes the trees of the record located last garbage, and notes it for derived data. No draft
 * may have opened it. If it is a lease, the caller must release its dependents afterwards (roles.ts).
 * `isReplaced`: derived data has already followed the key's next value.
 */
export function dropStoredTrees(state: StoreState, isReplaced = false): void {
  const { table, slab, pages, scratch, hooks } = state;
  const { record } = scratch;
  if (table.typedKeys === 0 || table.address === 0) return;
  readRecord(slab.bytesAt(table.address), slab.offsetAt(table.address), record, HEAD_ONLY);
  if (!record.isTyped) return;
  const { bytes: key, keyAt, keyBytes } = record;
  if (!isReplaced) hooks.derived?.noteRemoved(table.database, { key, keyAt, keyBytes });
  if (record.bytes[record.valueAt] === TYPE.LEASE) hooks.dependents?.noteStored(record);
  for (const root of rootsOfTyped(record.bytes, record.valueAt)) {
    dropTree(pages, root, table.database);
  }
  pages.commit();
}

/**
 * Removes the record located last. The caller has advanced the revision, and has dropped the trees
 * of a key that has not expired.
 */
export function removeRecord(state: StoreState, kind: number = CHANGE.DELETE): void {
  const { table, slab } = state;
  state.budget.spent += WORK.KEY;
  if (kind === CHANGE.EXPIRE) {
    if (table.database < DATABASES) state.expiredKeys++;
    dropStoredTrees(state);
  }
  const bytes = slab.bytesAt(table.address);
  const at = slab.offsetAt(table.address);
  if (isReporting(state)) {
    REMOVED.key = bytes;
    REMOVED.keyAt = recordKeyAt(bytes, at);
    REMOVED.keyBytes = recordKeyBytes(bytes, at);
    reportRemoval(state, kind, REMOVED);
    REMOVED.key = NO_KEY.key;
  }
  savePreimage(state);
  state.hooks.keyRemoving?.(state);
  if (state.removals.bucketsMax > 0 && table.database < DATABASES) noteRemoval(state, bytes, at);
  table.remove();
}

/** Tells `removals` of a record of the selected table, whose hash the table has computed last. */
function noteRemoval(
  { table, scratch, removals }: StoreState,
  bytes: Uint8Array,
  at: number,
): void {
  readRecord(bytes, at, scratch.record, HEAD_ONLY);
  removals.note(removalId(table.database, table.hashHigh | 0), scratch.record.revision);
}

function noteFlushedKeys(state: StoreState): void {
  const { table, slab, removals, budget } = state;
  if (table.keys > NOTED_FLUSH_KEYS_MAX) {
    removals.raiseFloor(table.database, state.revision - 1);
    return;
  }
  budget.spent += WORK.KEY * table.keys;
  const walk = new TableIterator(table);
  for (walk.seek(0, 0); walk.address !== 0; walk.next()) {
    table.hashRecord(walk.address);
    noteRemoval(state, slab.bytesAt(walk.address), slab.offsetAt(walk.address));
  }
}

/** Reports the located key, which has expired and is about to be overwritten. */
export function noteExpired(state: StoreState, key: ChangedKey): void {
  state.expiredKeys++;
  dropStoredTrees(state, true);
  reportRemoval(state, CHANGE.EXPIRE, key);
}

/** Replaces the selected table by an empty one. The old one is freed later. */
export function flushTable(state: StoreState): void {
  const { table, tables } = state;
  reportRemoval(state, CHANGE.FLUSH, NO_KEY);
  if (state.changes?.listsFlushedKeys === true) listKeys(state, state.changes);
  state.budget.spent += TABLE_WORK;
  if (state.removals.bucketsMax > 0 && table.database < DATABASES) noteFlushedKeys(state);
  state.hooks.tableFlushing?.(state);
  retireTable(state, table);
  state.table = newTable(state, table.database);
  tables[tables.indexOf(table)] = state.table;
}

function listKeys({ table, slab, revision }: StoreState, changes: ChangeLane): void {
  const walk = new TableIterator(table);
  for (walk.seek(0, 0); walk.address !== 0; walk.next()) {
    const [key, at] = [slab.bytesAt(walk.address), slab.offsetAt(walk.address)];
    const changed = { key, keyAt: recordKeyAt(key, at), keyBytes: recordKeyBytes(key, at) };
    changes.push(CHANGE.DELETE, revision, table.database, changed);
  }
}

/** Replaces all tables, and selects database 0. The hook `loaded` must follow. */
export function replaceTables(state: StoreState, tables: Table[]): void {
  for (const table of state.tables) retireTable(state, table);
  state.catalogChanges++;
  state.tables = tables;
  state.table = tables[0]!;
}

/** Queues a table to be freed incrementally. */
export function retireTable(state: StoreState, table: Table): void {
  state.retired.push({ table, shard: 0, slot: table.shards[0]!.length });
}

export function nextRevision(state: StoreState): number {
  state.revision++;
  assert(state.revision <= REVISION_MAX, 'internal', 'out of revisions');
  return state.revision;
}

/** Records a use of the session, with the floor from its command. */
export function useSession(state: StoreState, session: Session, floor: number): void {
  state.snapshot?.saveSession(session);
  dropFullSnapshot(state);
  state.sessions.use(session, floor);
}

export function dropSessionValues(state: StoreState, session: Session): void {
  if (session.resultBytes === 0) return;
  state.snapshot?.saveSession(session);
  dropFullSnapshot(state);
  state.sessions.dropValues(session);
}

export function endSession(state: StoreState, session: Session): void {
  state.snapshot?.saveSession(session);
  dropFullSnapshot(state);
  state.sessions.end(session);
}

function savePreimage(state: StoreState): void {
  state.hooks.recordChanging?.(state, state.table);
  if (state.snapshot !== null) state.budget.spent += 2 * saveLocated(state, state.table);
}

/** The same for a key that may not be the located one. */
export function savePreimageOf(state: StoreState, table: Table, key: HashedKey): void {
  if (state.snapshot === null && state.hooks.recordChanging === null) return;
  table.locateHashed(key);
  state.hooks.recordChanging?.(state, table);
  state.budget.spent += 2 * saveLocated(state, table);
}
