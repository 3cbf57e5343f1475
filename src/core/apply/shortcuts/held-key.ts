/**
 * Keeps a collection's key in the draft from one lone command to the next. So a pipeline
 * on one key looks it up, opens it and hashes its record only once.
 *
 * 1. A value that keeps its size changes in its record. The first such change *opens* the record, as
 *    with a page: a running snapshot gets its pre-image, and it leaves the digest.
 * 2. Only the CRC of an open record is out of date, so GET and MGET may look at it.
 * 3. Anything else calls `releaseKey` first: other commands, compaction, and the end of a batch.
 * 4. Each command counts the work of opening the collection and of storing its record.
 */
import { equalRanges } from '../../../base/copy.ts';
import { signedCrc32c } from '../../../base/crc32c.ts';
import { WORK } from '../../budget/budget.ts';
import { TYPE } from '../../commands/collection.ts';
import { savePreimageOf } from '../../engine/changes.ts';
import { tableOf } from '../../engine/databases.ts';
import { reportCells } from '../../engine/reports.ts';
import type { StoreState } from '../../engine/state.ts';
import { CRC_AT, readRecord, setRevision } from '../../engine/table/record.ts';
import type { DraftKey } from '../../engine/transactions/draft-key.ts';
import type { ListReader } from '../../engine/transactions/payload-reader.ts';

/** Whether the lone command names the held key. If so, the key's name is now that word. */
export function claimKey(key: DraftKey, { args, database }: ListReader): boolean {
  const { source, at, bytes } = args;
  if (database !== key.database || args.count < 2 || bytes[1] !== key.keyBytes) return false;
  if (!equalRanges(source, at[1]!, key.key, key.keyAt, key.keyBytes)) return false;
  if (key.key !== source) key.key = source;
  key.keyAt = at[1]!;
  return true;
}

/** Whether only the value of the key's record changes, and keeps its size. */
export function fitsRecord(key: DraftKey): boolean {
  if (key.address === 0 || !key.isInSlab || key.deadline !== key.storedDeadline) return false;
  if (key.isCold) return false;
  const isSameType = key.value[key.valueAt] === key.type && key.type !== TYPE.LEASE;
  return isSameType && key.collection!.fitsValue(key);
}

/** Writes the collection of a key that `fitsRecord`. The record stays open. */
export function rewriteRecord(state: StoreState, key: DraftKey): void {
  const table = tableOf(state, key.database);
  const context = state.scratch.transaction;
  // The value is built, hashed and copied.
  state.budget.spent += WORK.KEY + key.keyBytes + 3 * key.valueBytes;
  reportCells(state, key);
  state.hooks.uses?.logged(key.database, key.hashHigh | 0);
  if (context.openKey === null) {
    savePreimageOf(state, table, key);
    table.openRecord(key);
    context.openKey = key;
  }
  key.collection!.overwriteValue(key);
  setRevision(key.value, state.slab.offsetAt(key.address), key.revision);
  table.addCellBytes(key.logicalBytes - key.storedBytes);
}

/** Gives the open record, if there is one, its CRC, and puts it back into the digest. */
export function sealRecord(state: StoreState): void {
  const context = state.scratch.transaction;
  const key = context.openKey;
  if (key === null) return;
  const { slab } = state;
  const { record } = state.scratch;
  const at = slab.offsetAt(key.address);
  // A command that failed may have left another value in the key.
  readRecord(slab.bytesAt(key.address), at, record);
  const crc = signedCrc32c(record.bytes, record.valueAt, record.valueAt + record.valueBytes);
  slab.blocks.viewAt(key.address).setInt32(at + CRC_AT, crc, true);
  tableOf(state, key.database).closeRecord(key);
  context.openKey = null;
}

/** Call it only between commands. */
export function releaseKey(state: StoreState): void {
  const { draft } = state.scratch.transaction;
  if (draft.held === null) return;
  sealRecord(state);
  draft.end();
}
