/** Tells those who listen about each change of a table: waiters, the history and subscribers. */
import { CHANGE, type ChangedKey, EVICTION } from './change-lane.ts';
import { endsWithFields } from './collections/typed-value.ts';
import { DEL, EVICTED, EXPIRED, FIELDS_EXPIRED, NEW, SET } from './key-events.ts';
import type { Notifier } from './notifier.ts';
import type { StoreState } from './state.ts';
import { HEAD_ONLY, newRecordView, readRecord } from './table/record.ts';
import type { DraftKey } from './transactions/draft-key.ts';
import { PHASE } from './transactions/progress.ts';

export const isReporting = ({ changes, history, notifier }: StoreState): boolean =>
  history !== null || changes !== null || notifier !== null;

/** A draft has named its own events, except for expiry. */
const isDraft = ({ scratch }: StoreState): boolean =>
  scratch.transaction.progress.phase === PHASE.COMMIT;

/** `scratch.write` is about to be stored in the slot located last. */
export function reportWrite(state: StoreState, stringType?: number): void {
  const { database } = state.table;
  const { write } = state.scratch;
  state.changes?.push(CHANGE.SET, write.revision, database, write);
  state.history?.put(database, write, stringType);
  if (state.notifier !== null && !isDraft(state)) notifyWrite(state, state.notifier);
}

/** The key's collection has changed, and there is no notifier. */
export function reportCells({ changes, history }: StoreState, key: DraftKey): void {
  changes?.push(CHANGE.SET, key.revision, key.database, key);
  history?.putTyped(key.type, key.revision, key.database, key);
}

function notifyWrite({ table, scratch: { write } }: StoreState, notifier: Notifier): void {
  if (table.address === 0) notifier.notify(NEW, table.database, write);
  notifier.notify(SET, table.database, write);
}

/** A key is about to go with its lease. The draft that ended the lease has not named it. */
export function reportReleased(state: StoreState, key: ChangedKey): void {
  if (isDraft(state)) state.notifier?.notify(DEL, state.table.database, key);
}

/** `cause` is a CHANGE, or EVICTION. */
export function reportRemoval(state: StoreState, cause: number, key: ChangedKey): void {
  const kind = cause === EVICTION ? CHANGE.DELETE : cause;
  const { revision, notifier } = state;
  const { database } = state.table;
  state.changes?.push(kind, revision, database, key);
  state.history?.remove(kind, revision, database, key);
  if (notifier === null) return;
  if (kind === CHANGE.EXPIRE) notifyExpiry(state, notifier, key);
  else if (cause === EVICTION) notifier.notify(EVICTED, database, key);
  else if (kind === CHANGE.DELETE && !isDraft(state)) notifier.notify(DEL, database, key);
}

/** The key's record is the one located last. */
function notifyExpiry({ table, slab }: StoreState, notifier: Notifier, key: ChangedKey): void {
  const record = newRecordView();
  readRecord(slab.bytesAt(table.address), slab.offsetAt(table.address), record, HEAD_ONLY);
  const isEmptied = record.isTyped && endsWithFields(record.bytes, record.valueAt);
  for (const event of isEmptied ? [FIELDS_EXPIRED, DEL] : [EXPIRED]) {
    notifier.notify(event, table.database, key);
  }
}
