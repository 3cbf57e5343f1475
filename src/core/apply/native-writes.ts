/**
 * The native operations that write one key. Our libraries send them, old logs hold them, and a Redis
 * client's plain SET, DEL, INCR and APPEND become them. Each pushes exactly one result row.
 *
 * COMPARE_AND_SWAP, INCREMENT and APPEND run as a transaction's step (transactions/key-writes.ts). PUT and
 * DELETE never look at the old value, so they work on the table without a draft. Only these two accept a key
 * that holds a collection. The shortcuts for a timed SET, INCREMENT and APPEND use PUT's `setOnTable` too.
 *
 * Native operations differ from steps in these ways, which released feature levels have fixed:
 *
 * 1. A key that has expired is removed first, with a revision of its own, even if the write then fails.
 * 2. A row's revision is the new revision if the key was changed, the current record's if a condition
 *    failed, and otherwise 0.
 * 3. A row's value is the current value if a condition failed. INCREMENT returns the new number and
 *    APPEND the new length, both in decimal ASCII.
 */

import { assert } from '../../base/assert.ts';
import { getU32 } from '../../base/bytes.ts';
import { WORK } from '../budget/budget.ts';
import { SINCE } from '../capabilities.ts';
import { ABSENT, type CommandView } from '../command.ts';
import { isString, type Span } from '../commands/collection.ts';
import { CHANGE } from '../engine/change-lane.ts';
import {
  dropStoredTrees,
  nextRevision,
  removeRecord,
  storeEdited,
  storeRecord,
} from '../engine/changes.ts';
import { hasCapability } from '../engine/databases.ts';
import { fitsEasily, judgeGrowth, pinnedBytesMax } from '../engine/quota/ceilings.ts';
import { countedBytes } from '../engine/quota/margins.ts';
import { noteRefused } from '../engine/quota/refusals.ts';
import type { StoreState } from '../engine/state.ts';
import { HEAD_ONLY, hasPassed, NO_DEADLINE, readRecord } from '../engine/table/record.ts';
import { logicalBytesOf } from '../engine/table/table.ts';
import { commit, endDraft } from '../engine/transactions/commit.ts';
import type { DraftKey } from '../engine/transactions/draft-key.ts';
import { isLong, lengthOf, rangeOf } from '../engine/transactions/draft-values.ts';
import { writeKey } from '../engine/transactions/key-writes.ts';
import { PHASE, RUN } from '../engine/transactions/progress.ts';
import { beginTransaction, holds, mayCommit, updateDerived } from '../engine/transactions/run.ts';
import type { ResultLane } from '../results.ts';
import { stringBytesMaxOf } from '../settings.ts';
import { CONDITION, EXPIRY, TX, TX_ROW_BYTES } from '../transaction.ts';
import type { TxReader } from '../transaction-reader.ts';
import { KEY_OVERHEAD_BYTES, OPERATION, STATUS, VALUE_BYTES_MAX } from '../types.ts';

const NONE = new Uint8Array(0);

/** What `setOnTable` returns in place of a status if it leaves the write to the general way. */
export const NOT_PLAIN = -1;

export function put(state: StoreState, bytes: Uint8Array, view: CommandView, lane: ResultLane) {
  const { write } = state.scratch;
  write.key = bytes;
  write.keyAt = view.keyAt;
  write.keyBytes = view.keyBytes;
  write.value = bytes;
  write.valueAt = view.valueAt;
  write.valueBytes = view.valueBytes;
  write.deadline = NO_DEADLINE;
  const status = setOnTable(state, false);
  if (status === NOT_PLAIN) putBlocks(state, bytes, view, lane);
  else lane.push(status, status === STATUS.OK ? write.revision : 0, NONE, 0, 0);
}

/** Like any PUT, it never pauses, even if it replaces a lease or a document of an index. */
function putBlocks(state: StoreState, bytes: Uint8Array, view: CommandView, lane: ResultLane) {
  state.budget.exempt(() => runAsStep(state, bytes, view, lane));
  state.budget.spent += WORK.KEY + 2 * view.valueBytes;
}

/**
 * Stores the key, the value and the deadline in `scratch.write` as a string, and returns a status. With
 * `isPlainOnly`, it returns NOT_PLAIN for a collection, an expired key, or a store that may be full. It always does so
 * for a value that needs blocks.
 * With `appended`, the value is the key's large string followed by those bytes, and `write.value` is not read.
 */
export function setOnTable(
  state: StoreState,
  isPlainOnly: boolean,
  appended: Span | null = null,
): number {
  const { table, slab } = state;
  const { record, write } = state.scratch;
  let exists = table.locate(write.key, write.keyAt, write.keyAt + write.keyBytes);
  if (exists) {
    readRecord(slab.bytesAt(table.address), slab.offsetAt(table.address), record, HEAD_ONLY);
    const mayBeDue = record.deadline !== NO_DEADLINE && hasPassed(record.deadline, state.logTime);
    if (record.isTyped || mayBeDue) {
      if (isPlainOnly) return NOT_PLAIN;
      exists = locateLive(state, write.key, write);
    }
  }
  if (write.valueBytes > state.plainBytesMax) return NOT_PLAIN;
  const before = exists ? logicalBytesOf(record, table.level) : 0;
  const addedBytes = write.keyBytes + write.valueBytes + KEY_OVERHEAD_BYTES - before;
  if (addedBytes > 0 && !fitsEasily(state, addedBytes)) {
    const status = isPlainOnly ? NOT_PLAIN : judgeWrite(state, addedBytes);
    if (status !== STATUS.OK) return status;
  }
  const wasCollection = exists && record.isTyped;
  write.isTyped = false;
  write.revision = nextRevision(state);
  if (wasCollection) dropStoredTrees(state);
  if (appended === null) storeRecord(state);
  else storeEdited(state, table.address, null, appended);
  if (wasCollection) state.hooks.dependents?.release();
  return STATUS.OK;
}

/** The status with which the quota or the entry's ceilings refuse `scratch.write`, or OK. */
function judgeWrite(state: StoreState, addedBytes: number): number {
  const isOverQuota = countedBytes(state, state.limitBytes) + addedBytes > state.limitBytes;
  const pinned = Math.min(addedBytes, pinnedBytesMax(state.scratch.write.keyBytes));
  const status = isOverQuota
    ? STATUS.QUOTA_EXCEEDED
    : judgeGrowth(state, { logical: addedBytes, pinned });
  return status === STATUS.OK ? status : noteRefused(state, status, addedBytes);
}

export function remove(state: StoreState, bytes: Uint8Array, view: CommandView, lane: ResultLane) {
  if (!locateLive(state, bytes, view)) {
    lane.push(STATUS.NOT_FOUND, 0, NONE, 0, 0);
    return;
  }
  lane.push(STATUS.OK, nextRevision(state), NONE, 0, 0);
  dropStoredTrees(state);
  removeRecord(state);
  state.hooks.dependents?.release();
}

/** Locates the key, and decodes its head into `scratch.record`. False: it is missing, or was expired and is now removed. */
function locateLive(
  state: StoreState,
  bytes: Uint8Array,
  { keyAt, keyBytes }: Pick<CommandView, 'keyAt' | 'keyBytes'>,
): boolean {
  const { table, slab } = state;
  const { record } = state.scratch;
  if (!table.locate(bytes, keyAt, keyAt + keyBytes)) return false;
  readRecord(slab.bytesAt(table.address), slab.offsetAt(table.address), record, HEAD_ONLY);
  if (record.deadline === NO_DEADLINE) return true;
  if (!hasPassed(state.leaseClock.deadlineOf(record), state.logTime)) return true;
  if (hasCapability(state, SINCE.expiryRevisions)) nextRevision(state);
  removeRecord(state, CHANGE.EXPIRE);
  state.hooks.dependents?.release();
  table.locate(bytes, keyAt, keyAt + keyBytes);
  return false;
}

/** Runs a COMPARE_AND_SWAP, an INCREMENT, an APPEND or the PUT of a long string. It changes one string, so it never pauses. */
export function runAsStep(
  state: StoreState,
  bytes: Uint8Array,
  view: CommandView,
  lane: ResultLane,
): void {
  const context = state.scratch.transaction;
  const { command: step, draft, progress, budget } = context;
  if (!describeStep(step, bytes, view)) {
    lane.push(STATUS.MALFORMED, 0, NONE, 0, 0);
    return;
  }
  if (hasPassed(state.table.earliestDeadline(), state.logTime)) locateLive(state, bytes, view);
  beginTransaction(state, true);
  const isHeadOnly = step.operation === TX.INCREMENT;
  const key = draft.find(bytes, view.keyAt, view.keyBytes, draft.database, isHeadOnly);
  if (!isString(key.type) && view.operation !== OPERATION.PUT)
    lane.push(STATUS.WRONG_TYPE, 0, NONE, 0, 0);
  else {
    const isCompared = step.condition === CONDITION.EQUALS && lengthOf(key) === step.expectedBytes;
    if (isCompared) budget.spent += step.expectedBytes;
    if (holds(context, key)) writeAndCommit(state, key, lane);
    else if (isLong(key)) pushLongString(state, STATUS.CONDITION_FAILED, key, lane);
    else lane.push(STATUS.CONDITION_FAILED, key.revision, key.value, key.valueAt, lengthOf(key));
  }
  progress.phase = PHASE.IDLE;
  endDraft(context, lane);
}

/** Pushes a result with the whole string, which the running draft has found, unless no native reply can hold that. */
export function pushLongString(state: StoreState, status: number, key: DraftKey, lane: ResultLane) {
  const length = lengthOf(key);
  if (length > VALUE_BYTES_MAX) lane.push(STATUS.VALUE_TOO_LARGE, 0, NONE, 0, 0);
  else {
    const value = rangeOf(state.scratch.transaction.draft, key, 0, length);
    lane.push(status, key.revision, value, 0, length);
  }
}

/** Makes `step` stand at the step that does the same as the operation. False: its operand is malformed. */
function describeStep(step: TxReader, bytes: Uint8Array, view: CommandView): boolean {
  const { operation, valueAt, valueBytes } = view;
  // A swap's operand is a u32 (the expected length, or ABSENT), the expected value, and the new value.
  let headBytes = 0;
  if (operation === OPERATION.COMPARE_AND_SWAP) {
    const length = valueBytes < 4 ? 0 : getU32(bytes, valueAt);
    headBytes = length === ABSENT ? 4 : 4 + length;
    if (valueBytes < headBytes) return false;
    step.operation = TX.SET;
    step.condition = length === ABSENT ? CONDITION.ABSENT : CONDITION.EQUALS;
    step.expectedAt = valueAt + 4;
    step.expectedBytes = headBytes - 4;
  } else {
    const edit = operation === OPERATION.INCREMENT ? TX.INCREMENT : TX.APPEND;
    step.operation = operation === OPERATION.PUT ? TX.SET : edit;
    step.condition = CONDITION.NONE;
  }
  step.expiry = EXPIRY.NONE;
  step.bytes = bytes;
  step.valueSource = bytes;
  step.valueAt = valueAt + headBytes;
  step.valueBytes = valueBytes - headBytes;
  return true;
}

function writeAndCommit(state: StoreState, key: DraftKey, lane: ResultLane): void {
  const context = state.scratch.transaction;
  const { command: step, draft, rows, budget } = context;
  const { spent } = budget;
  const followsDerived = state.hooks.derived !== null && !isString(key.type);
  const isTooLarge =
    step.operation === TX.SET &&
    step.valueBytes > Math.min(VALUE_BYTES_MAX, stringBytesMaxOf(state.settings!));
  if (isTooLarge) rows.push(STATUS.VALUE_TOO_LARGE, 0);
  else writeKey(context, key);
  // A native operation counts only the work of storing its record, and of its blocks.
  if (!isLong(key)) budget.spent = spent;
  draft.notifier?.endStep(step);
  if (!draft.isChanged) lane.push(rows.status, 0, NONE, 0, 0);
  else if (mayCommit(state, followsDerived ? updateDerived(state) : RUN.DONE, lane)) {
    assert(commit(state, draft), 'internal', 'the commit of one string has paused');
    draft.notifier?.commit();
    lane.push(rows.status, draft.revision, rows.bytes, TX_ROW_BYTES, rows.used - TX_ROW_BYTES);
  }
}
