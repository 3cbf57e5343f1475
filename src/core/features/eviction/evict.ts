/**
 * Applies EVICT (victims.ts). The leader chose from an earlier state, so a victim stays if it was
 * written since, or if the settings no longer allow its eviction. The others go in one revision.
 */

import { getU32 } from '../../../base/bytes.ts';
import { WORK } from '../../budget/budget.ts';
import { SINCE } from '../../capabilities.ts';
import type { CommandView } from '../../command.ts';
import { EVICTION } from '../../engine/change-lane.ts';
import { dropStoredTrees, nextRevision, removeRecord, storeRecord } from '../../engine/changes.ts';
import { select } from '../../engine/databases.ts';
import { isClosed } from '../../engine/fence.ts';
import type { StoreState } from '../../engine/state.ts';
import { HEAD_ONLY, hasPassed, NO_DEADLINE, readRecord } from '../../engine/table/record.ts';
import { CATALOG, STATUS } from '../../types.ts';
import { cacheOf, type Eviction, EXHAUSTED_RECORD, renewEviction } from './eviction.ts';
import {
  areVictimsValid,
  databaseAt,
  HEAD_BYTES,
  keyBytesAt,
  revisionAt,
  VICTIM_BYTES,
} from './victims.ts';

/** Removes the victims that an EVICT command lists, and returns a STATUS. */
export function evict(state: StoreState, bytes: Uint8Array, view: CommandView): number {
  const { valueAt } = view;
  const end = valueAt + view.valueBytes;
  const isValid =
    state.settings!.featureLevel >= SINCE.eviction && areVictimsValid(bytes, valueAt, end);
  if (!isValid) return STATUS.MALFORMED;
  const { revision } = state;
  const cache = cacheOf(state);
  const { eviction } = cache;
  if (eviction === null || isClosed(state)) return STATUS.OK;
  for (let at = valueAt + HEAD_BYTES; at < end; at += VICTIM_BYTES + keyBytesAt(bytes, at)) {
    if (!locateVictim(state, eviction, bytes, at)) continue;
    if (state.revision === revision) nextRevision(state);
    dropStoredTrees(state);
    removeRecord(state, EVICTION);
    cache.evictedKeys++;
  }
  eviction.counts.cacheKeys = getU32(bytes, valueAt);
  if (eviction.isExhausted !== (getU32(bytes, valueAt + 4) === 1)) flipExhausted(state);
  select(state, 0);
  return STATUS.OK;
}

function locateVictim(state: StoreState, { scope }: Eviction, bytes: Uint8Array, at: number) {
  const database = databaseAt(bytes, at);
  const keyAt = at + VICTIM_BYTES;
  select(state, database);
  const { table, slab } = state;
  const { record } = state.scratch;
  state.budget.spent += WORK.KEY / 2;
  if (!table.locate(bytes, keyAt, keyAt + keyBytesAt(bytes, at))) return false;
  readRecord(slab.bytesAt(table.address), slab.offsetAt(table.address), record, HEAD_ONLY);
  // An expired key is left to expiry, so that its event says expired and not evicted.
  if (hasPassed(record.deadline, state.logTime)) return false;
  return record.revision === revisionAt(bytes, at) && scope.allows(database, record);
}

function flipExhausted(state: StoreState): void {
  const { write } = state.scratch;
  const revision = nextRevision(state);
  select(state, CATALOG);
  state.catalogChanges++;
  if (state.table.locate(EXHAUSTED_RECORD, 0, EXHAUSTED_RECORD.length)) removeRecord(state);
  else {
    const name = { key: EXHAUSTED_RECORD, keyAt: 0, keyBytes: EXHAUSTED_RECORD.length };
    const value = { value: EXHAUSTED_RECORD, valueAt: 0, valueBytes: 0, isTyped: false };
    Object.assign(write, name, value, { deadline: NO_DEADLINE, revision });
    storeRecord(state);
  }
  renewEviction(state);
}
