/** Moves a draft into the tables. That cannot fail. Every changed key gets the same revision. */
import type { ResultLane } from '../../results.ts';
import { STATUS } from '../../types.ts';
import { CHANGE } from '../change-lane.ts';
import { flushTable, nextRevision, noteExpired, removeRecord, storeRecord } from '../changes.ts';
import { select } from '../databases.ts';
import { hasPassed } from '../record.ts';
import { logicalBytes, type StoreState } from '../state.ts';
import type { TxContext } from './context.ts';
import type { Draft, DraftKey } from './draft.ts';

const NONE = new Uint8Array(0);

/** The quota refuses only a transaction that raises the logical bytes. */
export function exceedsQuota(state: StoreState, { addedBytes }: Draft): boolean {
  return addedBytes > 0 && logicalBytes(state) + addedBytes > state.settings!.quotaBytes;
}

export function commit(state: StoreState, draft: Draft): void {
  const { changed, changedCount } = draft;
  const selected = state.table.database;
  nextRevision(state);
  // Storing one key may free the record that holds the value of the next.
  for (let row = 0; row < changedCount; row++) copyOutOfSlab(changed[row]!);
  for (let database = 0; draft.flushed >>> database !== 0; database++) {
    if (!draft.isFlushed(database)) continue;
    select(state, database);
    flushTable(state);
  }
  for (let row = 0; row < changedCount; row++) commitKey(state, changed[row]!);
  select(state, selected);
}

function copyOutOfSlab(key: DraftKey): void {
  if (!key.exists || !key.isInSlab) return;
  key.value = key.value.slice(key.valueAt, key.valueAt + key.valueBytes);
  key.valueAt = 0;
}

function commitKey(state: StoreState, key: DraftKey): void {
  select(state, key.database);
  const isStored = state.table.locateHashed(key);
  if (!key.exists) {
    if (isStored) removeRecord(state, key.wasExpired ? CHANGE.EXPIRE : CHANGE.DELETE);
    return;
  }
  if (isStored && key.wasExpired) noteExpired(state, key);
  const { write } = state.scratch;
  write.key = key.key;
  write.keyAt = key.keyAt;
  write.keyBytes = key.keyBytes;
  write.head = key.value;
  write.headAt = key.valueAt;
  write.headBytes = key.valueBytes;
  write.tail = NONE;
  write.tailBytes = 0;
  write.deadline = key.deadline;
  write.revision = key.revision;
  storeRecord(state);
}

/** Call it after the result was pushed. A read that met a due key loses its result. */
export function endDraft(context: TxContext, lane: ResultLane): void {
  const { draft, rows, command, sentAt } = context;
  if (sentAt > context.logTime && hasPassed(draft.earliestDeadline, sentAt)) {
    lane.drop(lane.count - 1, STATUS.EXPIRY_PENDING);
  }
  draft.end();
  rows.clear();
  command.bytes = NONE;
}
