/** Moves a draft into the tables. That cannot fail. Every changed key gets the same revision. */

import { WORK } from '../../budget/budget.ts';
import { TYPE } from '../../commands/collection.ts';
import { COMMAND } from '../../commands/row.ts';
import type { ResultLane } from '../../results.ts';
import { CATALOG, DATABASES, HELD_MARK, STAGED_MARK, STATUS } from '../../types.ts';
import { CHANGE } from '../change-lane.ts';
import {
  flushTable,
  nextRevision,
  noteDeleted,
  noteExpired,
  removeRecord,
  storeEdited,
  storeExpiry,
  storeRecord,
  takeRecord,
} from '../changes.ts';
import { expiresWithoutValue } from '../cold/stubs.ts';
import { select } from '../databases.ts';
import { fitsEasily, judgeDraft, WRITTEN_PAGES_MIN } from '../quota/ceilings.ts';
import { spareBytes } from '../quota/margins.ts';
import { removalId } from '../removals.ts';
import { setSettings } from '../settings.ts';
import type { StoreState } from '../state.ts';
import type { TxContext } from './context.ts';
import type { Draft } from './draft.ts';
import type { DraftKey } from './draft-key.ts';
import { copyValue } from './draft-values.ts';

const DISK_MARGIN_BYTES = 64 * 1024;

/** Whether a disk that is short of space refuses the request. */
export const needsDiskSpace = ({ addedBytes, scriptBytes, hasMargin }: Draft): boolean =>
  addedBytes - scriptBytes > (hasMargin ? DISK_MARGIN_BYTES : 0);

/** The quota refuses only a transaction that raises the logical bytes of the keys. */
function exceedsQuota(state: StoreState, draft: Draft, stagedBytes = 0): boolean {
  const keysBytes = draft.addedBytes + stagedBytes - draft.scriptBytes;
  return keysBytes > draft.recordBytesMax && spareBytes(state, draft, draft.hasMargin) < 0;
}

/** A commit cannot wait or fail, so this reads the long names that it needs to describe the deadlines of fields. */
export function readDeadlines({ slab, budget }: StoreState, draft: Draft): void {
  for (let row = 0; slab.cold.stubs > 0 && row < draft.changedCount; row++) {
    const { exists, collection } = draft.changed[row]!;
    const fields = exists ? collection?.expiring : null;
    if (fields?.isUnused === false)
      budget.exempt(() => fields.lastDeadline + fields.expiredCount + fields.firstDeadline);
  }
}

/** The status with which the quota or the entry's ceilings refuse the draft, or OK. */
export function judgeRoom(state: StoreState, { draft, progress }: TxContext): number {
  const { addedBytes, scriptBytes } = draft;
  // Pieces may lie beyond the quota, so their removal does not make up for the request's growth.
  if (progress.staged !== null && exceedsQuota(state, draft, progress.staged.freedBytes))
    return STATUS.QUOTA_EXCEEDED;
  const replacesPages =
    state.pages.requestPages >= WRITTEN_PAGES_MIN &&
    !progress.onlyFrees &&
    ((progress.command?.flags ?? 0) & COMMAND.CATALOG) === 0;
  if (addedBytes <= scriptBytes && !replacesPages) return STATUS.OK;
  const isPlain = addedBytes > 0 && scriptBytes === 0 && !draft.copiesCluster;
  if (isPlain && fitsEasily(state, addedBytes)) return STATUS.OK;
  return exceedsQuota(state, draft) ? STATUS.QUOTA_EXCEEDED : judgeDraft(state, draft);
}

/**
 * Returns false if the budget is spent first. Call it again then, until it returns true. Each call
 * makes progress, and leaves the same database selected.
 */
export function commit(state: StoreState, draft: Draft): boolean {
  const selected = state.table.database;
  const { derived, dependents } = state.hooks;
  derived?.commit(draft);
  if (state.revision < draft.revision) {
    dependents?.settle(draft);
    // Only restores and importers skip revisions.
    if (state.revision < draft.revision - 1) skipRevisions(state, draft.revision - 1);
    nextRevision(state);
  }
  state.pages.commit();
  const isDone =
    prepareKeys(state, draft) && commitKeys(state, draft) && dependents?.releaseSome() !== false;
  select(state, selected);
  if (isDone && draft.settings !== null) setSettings(state, draft.settings);
  return isDone;
}

/** The skipped revisions are another cluster's, so any key may have come and gone in them. */
function skipRevisions(state: StoreState, revision: number): void {
  state.revision = revision;
  if (state.removals.bucketsMax === 0) return;
  for (let database = 0; database < DATABASES; database++) {
    state.removals.raiseFloor(database, revision);
  }
}

function prepareKeys(state: StoreState, draft: Draft): boolean {
  while (draft.preparedCount < draft.changedCount) {
    const hasWorked = prepareKey(state, draft, draft.changed[draft.preparedCount++]!);
    if (hasWorked && state.budget.isSpent && draft.preparedCount < draft.changedCount) return false;
  }
  return true;
}

/**
 * Storing one key may change or free the record that holds the value of another. So each key first
 * gets a record or a copy of its own. Returns false if it needed neither.
 */
function prepareKey(state: StoreState, draft: Draft, key: DraftKey): boolean {
  const { origin, collection } = key;
  if (key.isCold && keepsValue(state, key)) return false;
  if (key.exists && collection !== null) {
    collection.writeValue(key);
    return true;
  }
  if (!key.exists || (!key.isInSlab && key.edits === null)) return false;
  if (origin === null || draft.isFlushed(origin.database)) {
    state.budget.spent += WORK.KEY;
    copyValue(draft, key);
  } else if (origin !== key) {
    select(state, origin.database);
    state.table.locateHashed(origin);
    draft.taken.set(origin, takeRecord(state));
  }
  return origin !== key;
}

/** Whether the key has only a new expiry, which a stub can take. */
const keepsValue = ({ table }: StoreState, key: DraftKey): boolean =>
  key.hasOnlyNewDeadline && expiresWithoutValue(table.level, key);

/** Whether a key of the catalog is a held pop's or a staged word's. Such keys change often, and no feature needs to hear of that. */
const isTransient = ({ key, keyAt }: DraftKey): boolean =>
  key[keyAt] === HELD_MARK || key[keyAt] === STAGED_MARK;

function commitKeys(state: StoreState, draft: Draft): boolean {
  if (draft.committedCount === 0) flushTables(state, draft);
  while (draft.committedCount < draft.changedCount) {
    const key = draft.changed[draft.committedCount++]!;
    commitKey(state, draft, key);
    if (key.database === CATALOG && !isTransient(key)) state.hooks.catalogChanged?.(state);
    if (state.budget.isSpent) break;
  }
  return draft.committedCount === draft.changedCount;
}

function flushTables(state: StoreState, draft: Draft): void {
  // Their keys go with the tables. A pause for them would flush a second time.
  if (draft.changedCount === 0) state.hooks.dependents?.forget();
  if (draft.flushedChanges !== null && state.removals.bucketsMax > 0) {
    for (const id of draft.flushedChanges) state.removals.note(id, state.revision);
  }
  for (let database = 0; draft.flushed >>> database !== 0; database++) {
    if (!draft.isFlushed(database)) continue;
    select(state, database);
    flushTable(state);
  }
}

function commitKey(state: StoreState, { taken }: Draft, key: DraftKey): void {
  select(state, key.database);
  if (key.database === CATALOG && !isTransient(key)) state.catalogChanges++;
  const isStored = state.table.locateHashed(key);
  if (!key.exists) {
    if (isStored) removeRecord(state, key.wasExpired ? CHANGE.EXPIRE : CHANGE.DELETE);
    else state.budget.spent += WORK.KEY;
    // The request itself has created the key, or has taken its record for another name.
    if (
      (!isStored || key.wasExpired) &&
      state.removals.bucketsMax > 0 &&
      key.database < DATABASES
    ) {
      state.removals.note(removalId(key.database, key.hashHigh), state.revision);
    }
    if (taken.size > 0 && taken.has(key)) noteDeleted(state, key);
    return;
  }
  if (isStored && key.wasExpired) noteExpired(state, key);
  describeWrite(state, key);
  if (key.isCold && key.isInSlab && keepsValue(state, key)) storeExpiry(state, key);
  else if (key.origin === null) storeRecord(state);
  else if (key.origin === key) storeEdited(state, state.table.address, key.edits);
  else {
    storeEdited(state, taken.get(key.origin)!, key.edits);
    taken.set(key.origin, 0);
  }
}

/** Fills `scratch.write` with the key's record. */
export function describeWrite(state: StoreState, key: DraftKey): void {
  const { write } = state.scratch;
  write.key = key.key;
  write.keyAt = key.keyAt;
  write.keyBytes = key.keyBytes;
  write.value = key.value;
  write.valueAt = key.valueAt;
  write.valueBytes = key.valueBytes;
  write.deadline = key.type === TYPE.LEASE ? key.deadline - state.leaseClock.lagMs : key.deadline;
  const { collection } = key;
  if (collection !== null && collection.expiring !== null) {
    write.deadline = Math.min(key.deadline, collection.firstDeadline);
  }
  write.revision = key.revision;
  write.isTyped = key.type !== TYPE.STRING;
}

/** Replaces the pushed result of a read by EXPIRY_PENDING, if it met a key that is due but has not expired in log time. */
export function dropIfDue({ draft, sentAt, logTime }: TxContext, lane: ResultLane): void {
  if (sentAt > logTime && draft.earliestDeadline < sentAt) {
    lane.drop(lane.count - 1, STATUS.EXPIRY_PENDING);
  }
}

/** Ends the request's draft, after its result was pushed. */
export function endDraft(context: TxContext, lane: ResultLane): void {
  const { draft, rows, command } = context;
  dropIfDue(context, lane);
  draft.end();
  rows.clear();
  command.release();
}
