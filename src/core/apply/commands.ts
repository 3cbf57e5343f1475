/**
 * The write commands. Each has one function, which pushes exactly one result row.
 *
 * 1. A result depends only on the entry and the state, so all replicas return the same, even for
 *    errors. An unsupported flag is MALFORMED, never ignored.
 * 2. A key that has expired in log time counts as absent, and a write to it removes it first.
 * 3. A row's revision is the new revision if the command changed state, the current record's if a
 *    condition failed, the id for a new session, and otherwise 0.
 * 4. A row's value is the current value if a condition failed. INCREMENT returns the new number and
 *    APPEND the new length, both in decimal ASCII.
 * 5. The quota rejects only writes that would raise the logical bytes above it. So do the entry's ceilings.
 *
 * INCREMENT and APPEND keep the deadline. PUT and COMPARE_AND_SWAP clear it. Only PUT and DELETE
 * accept a key that holds a collection.
 */

import { assert } from '../../base/assert.ts';
import { getU32, getU64, isSafeU64 } from '../../base/bytes.ts';
import { equalRanges } from '../../base/copy.ts';
import { addI64, formatInteger } from '../../base/text.ts';
import { SINCE } from '../capabilities.ts';
import { ABSENT, COMMAND_FLAG, type CommandView, LABEL_BYTES } from '../command.ts';
import { CHANGE } from '../engine/change-lane.ts';
import {
  dropStoredTrees,
  endSession,
  nextRevision,
  removeRecord,
  storeEdited,
  storeRecord,
} from '../engine/changes.ts';
import { loseValue } from '../engine/cold/damage.ts';
import { decodeValueId, valueIdBytes } from '../engine/cold/value-id.ts';
import { hasCapability, select } from '../engine/databases.ts';
import { fitsEasily, judgeGrowth, pinnedBytesMax } from '../engine/quota/ceilings.ts';
import { countedBytes } from '../engine/quota/margins.ts';
import { noteRefused } from '../engine/quota/refusals.ts';
import { newSessionId } from '../engine/sessions/session-ids.ts';
import type { Session } from '../engine/sessions/sessions.ts';
import { setSettings } from '../engine/settings.ts';
import type { StoreState } from '../engine/state.ts';
import { HEAD_ONLY, hasPassed, isLarge, NO_DEADLINE, readRecord } from '../engine/table/record.ts';
import { logicalBytesOf } from '../engine/table/table.ts';
import { runTransaction } from '../engine/transactions/run.ts';
import { runWords } from '../engine/transactions/words.ts';
import type { ResultLane } from '../results.ts';
import { changeSettings, checkChanges, decodeChanges } from '../settings.ts';
import { DATABASES, KEY_OVERHEAD_BYTES, OPERATION, STATUS, VALUE_BYTES_MAX } from '../types.ts';
import { runRequest } from './shortcuts/entrance.ts';
import { releaseKey } from './shortcuts/held-key.ts';
import { isWellFormed, usesDatabase } from './well-formed.ts';

const NONE = new Uint8Array(0);

const SIGNED_TICKET = COMMAND_FLAG.AUTHOR | COMMAND_FLAG.TICKET;

/** Executes the command that `view` describes in `bytes`. The caller handles sessions. */
export function execute(
  state: StoreState,
  bytes: Uint8Array,
  view: CommandView,
  lane: ResultLane,
): void {
  const isHolding = state.scratch.transaction.draft.held !== null;
  if (isHolding && view.operation !== OPERATION.COMMANDS) releaseKey(state);
  const { flags } = view;
  const isEarly =
    ((flags & COMMAND_FLAG.AUTHOR) !== 0 && state.settings!.featureLevel < SINCE.auditTrail) ||
    ((flags & COMMAND_FLAG.AFTER_POP) !== 0 &&
      state.settings!.featureLevel < SINCE.marginAfterPop) ||
    ((flags & COMMAND_FLAG.FOR_MEMORY) !== 0 &&
      state.settings!.featureLevel < SINCE.memoryLimits) ||
    ((flags & COMMAND_FLAG.RECORDS_JOB) !== 0 && state.settings!.featureLevel < SINCE.popsNeedRoom);
  if (isEarly || !isWellFormed(view)) pushStatus(lane, STATUS.MALFORMED);
  else if (state.fence.isRestoring && usesDatabase(view.operation))
    pushStatus(lane, STATUS.RESTORING);
  else if (state.fence.refusesWrites && usesDatabase(view.operation)) {
    pushStatus(lane, STATUS.READ_ONLY);
  } else if (
    view.database === 0 ||
    !usesDatabase(view.operation) ||
    !hasCapability(state, SINCE.databases)
  ) {
    executeSelected(state, bytes, view, lane);
  } else if (view.database >= DATABASES) pushStatus(lane, STATUS.MALFORMED);
  else {
    select(state, view.database);
    executeSelected(state, bytes, view, lane);
    select(state, 0);
  }
}

function executeSelected(
  state: StoreState,
  bytes: Uint8Array,
  view: CommandView,
  lane: ResultLane,
): void {
  switch (view.operation) {
    case OPERATION.PUT:
      put(state, bytes, view, lane);
      return;
    case OPERATION.DELETE:
      remove(state, bytes, view, lane);
      return;
    case OPERATION.COMPARE_AND_SWAP:
      compareAndSwap(state, bytes, view, lane);
      return;
    case OPERATION.INCREMENT:
      increment(state, bytes, view, lane);
      return;
    case OPERATION.APPEND:
      append(state, bytes, view, lane);
      return;
    case OPERATION.TRANSACTION:
      transact(state, bytes, view, lane);
      return;
    case OPERATION.COMMANDS:
      if (!hasCapability(state, SINCE.commandWords)) pushStatus(lane, STATUS.MALFORMED);
      else if (view.keyBytes > LABEL_BYTES && (view.flags & SIGNED_TICKET) !== COMMAND_FLAG.AUTHOR)
        runWithTicket(state, bytes, view, lane);
      else runRequest(state, bytes, view, lane);
      return;
    case OPERATION.CLOCK:
      pushStatus(lane, setClockOffset(state, bytes, view));
      return;
    case OPERATION.LOSE:
      pushStatus(lane, lose(state, bytes.subarray(view.valueAt, view.valueAt + view.valueBytes)));
      return;
    case OPERATION.OPEN_SESSION:
      if (view.valueBytes === 0) openSession(state, null, lane);
      else if (isFreeId(state, bytes, view)) openSession(state, getU64(bytes, view.valueAt), lane);
      else pushStatus(lane, STATUS.MALFORMED);
      return;
    case OPERATION.CLOSE_SESSION:
      // apply.ts closes sessions, so a command that gets here has no session.
      pushStatus(lane, STATUS.MALFORMED);
      return;
    case OPERATION.SETTINGS:
      applySettings(state, bytes, view, lane);
      return;
    default: {
      const operation = state.operations.get(view.operation);
      assert(operation !== undefined, 'internal', 'operation without a function');
      operation.run(state, bytes, view, lane);
    }
  }
}

/** CLOSE_SESSION: the one command that ends its own session. */
export function closeSession(state: StoreState, session: Session, lane: ResultLane): void {
  endSession(state, session);
  lane.push(STATUS.OK, nextRevision(state), NONE, 0, 0);
}

export function pushStatus(lane: ResultLane, status: number): void {
  lane.push(status, 0, NONE, 0, 0);
}

function put(state: StoreState, bytes: Uint8Array, view: CommandView, lane: ResultLane): void {
  findLiveRecord(state, bytes, view, HEAD_ONLY);
  setTail(state, NONE, 0, 0);
  setHead(state, bytes, view.valueAt, view.valueBytes);
  writeValue(state, lane);
}

/** The operand is a u32 (expected length, or ABSENT), the expected value, then the new value. */
function compareAndSwap(
  state: StoreState,
  bytes: Uint8Array,
  view: CommandView,
  lane: ResultLane,
): void {
  const expectedBytes = view.valueBytes < 4 ? 0 : getU32(bytes, view.valueAt);
  const wantsAbsent = expectedBytes === ABSENT;
  const headBytes = wantsAbsent ? 4 : 4 + expectedBytes;
  if (view.valueBytes < headBytes) {
    pushStatus(lane, STATUS.MALFORMED);
    return;
  }
  const exists = findLiveRecord(state, bytes, view);
  if (exists && refusesCollection(state, lane)) return;
  const matches = wantsAbsent
    ? !exists
    : exists && equalsValue(state, bytes, view.valueAt + 4, expectedBytes);
  if (!matches) {
    pushCurrent(state, lane, STATUS.CONDITION_FAILED);
    return;
  }
  setTail(state, NONE, 0, 0);
  setHead(state, bytes, view.valueAt + headBytes, view.valueBytes - headBytes);
  writeValue(state, lane);
}

function remove(state: StoreState, bytes: Uint8Array, view: CommandView, lane: ResultLane): void {
  if (!findLiveRecord(state, bytes, view, HEAD_ONLY)) {
    pushStatus(lane, STATUS.NOT_FOUND);
    return;
  }
  lane.push(STATUS.OK, nextRevision(state), NONE, 0, 0);
  dropStoredTrees(state);
  removeRecord(state);
  state.hooks.dependents?.release();
}

function increment(
  state: StoreState,
  bytes: Uint8Array,
  view: CommandView,
  lane: ResultLane,
): void {
  const exists = findLiveRecord(state, bytes, view);
  if (exists && refusesCollection(state, lane)) return;
  const { record } = state.scratch;
  const delta = { source: bytes, at: view.valueAt, bytes: view.valueBytes };
  const current = { source: record.bytes, at: record.valueAt, bytes: record.valueBytes };
  const text = addI64(exists ? current : null, delta);
  if (typeof text === 'string') {
    pushStatus(lane, text === 'out-of-range' ? STATUS.OUT_OF_RANGE : STATUS.NOT_AN_INTEGER);
    return;
  }
  setHead(state, text, 0, text.length);
  setTail(state, NONE, 0, 0);
  rewriteValue(state, exists, lane, text);
}

function append(state: StoreState, bytes: Uint8Array, view: CommandView, lane: ResultLane): void {
  const exists = findLiveRecord(state, bytes, view);
  if (exists && refusesCollection(state, lane)) return;
  const { record } = state.scratch;
  const length = (exists ? record.valueBytes : 0) + view.valueBytes;
  if (exists) setHead(state, record.bytes, record.valueAt, record.valueBytes);
  else setHead(state, NONE, 0, 0);
  setTail(state, bytes, view.valueAt, view.valueBytes);
  rewriteValue(state, exists, lane, formatInteger(length));
}

/** No shortcut holds a pop. Below its level, such a key is malformed. */
function runWithTicket(state: StoreState, bytes: Uint8Array, view: CommandView, lane: ResultLane) {
  releaseKey(state);
  const level = view.flags & COMMAND_FLAG.TICKET ? SINCE.defaultRedelivery : SINCE.redelivery;
  if (hasCapability(state, level)) runWords(state, bytes, view, lane);
  else pushStatus(lane, STATUS.MALFORMED);
}

/** Below its level the operation is unknown, as it is to the versions that run at that level. */
function transact(state: StoreState, bytes: Uint8Array, view: CommandView, lane: ResultLane): void {
  if (state.settings!.featureLevel < SINCE.transactions) {
    pushStatus(lane, STATUS.MALFORMED);
    return;
  }
  runTransaction(state, bytes, view, lane);
}

function setClockOffset(state: StoreState, bytes: Uint8Array, view: CommandView): number {
  const isOffset = view.valueBytes === 8 && isSafeU64(bytes, view.valueAt);
  if (!hasCapability(state, SINCE.clockOffset) || !isOffset) return STATUS.MALFORMED;
  state.clockOffset = getU64(bytes, view.valueAt);
  return STATUS.OK;
}

function lose(state: StoreState, operand: Uint8Array): number {
  const id = decodeValueId(operand);
  const bytes = id === null ? 0 : valueIdBytes(id);
  if (!hasCapability(state, SINCE.valueRepair) || bytes !== operand.length) return STATUS.MALFORMED;
  if (id === null) state.hooks.derived?.discard();
  else loseValue(state, id);
  return STATUS.OK;
}

/** The client's node draws the id: from level 5 on, and before that only for several groups. */
function isFreeId({ settings, sessions }: StoreState, bytes: Uint8Array, { valueAt }: CommandView) {
  const takesIds = settings!.groupCount > 1 || settings!.featureLevel >= SINCE.drawnSessionIds;
  if (!takesIds || !isSafeU64(bytes, valueAt)) return false;
  const id = getU64(bytes, valueAt);
  return id > 0 && sessions.find(id) === null;
}

/** At the session limit, evicts the least recently used session. */
function openSession(state: StoreState, given: number | null, lane: ResultLane): void {
  const { sessions, settings } = state;
  const oldest = sessions.count >= settings!.sessionsMax ? sessions.oldest() : null;
  if (oldest !== null) endSession(state, oldest);
  nextRevision(state);
  const id = given ?? newSessionId(state);
  sessions.open(id, state.snapshotCount);
  lane.push(STATUS.OK, id, NONE, 0, 0);
}

function applySettings(
  state: StoreState,
  bytes: Uint8Array,
  view: CommandView,
  lane: ResultLane,
): void {
  const changes = decodeChanges(bytes, view.valueAt, view.valueAt + view.valueBytes);
  if (changes === null || checkChanges(state.settings!, changes) !== null) {
    pushStatus(lane, STATUS.MALFORMED);
    return;
  }
  setSettings(state, changeSettings(state.settings!, changes));
  state.hooks.settingsRequested?.(state, changes);
  lane.push(STATUS.OK, nextRevision(state), NONE, 0, 0);
}

/** Decodes the key's record into `scratch.record`, or removes it if expired. False: absent. */
function findLiveRecord(
  state: StoreState,
  bytes: Uint8Array,
  view: CommandView,
  isHeadOnly = false,
): boolean {
  const { table } = state;
  const { record, write } = state.scratch;
  const keyEnd = view.keyAt + view.keyBytes;
  write.key = bytes;
  write.keyAt = view.keyAt;
  write.keyBytes = view.keyBytes;
  write.isTyped = false;
  if (!table.locate(bytes, view.keyAt, keyEnd)) return false;
  readRecord(
    state.slab.bytesAt(table.address),
    state.slab.offsetAt(table.address),
    record,
    isHeadOnly,
  );
  if (record.deadline === NO_DEADLINE) return true;
  if (!hasPassed(state.leaseClock.deadlineOf(record), state.logTime)) return true;
  if (hasCapability(state, SINCE.expiryRevisions)) nextRevision(state);
  removeRecord(state, CHANGE.EXPIRE);
  state.hooks.dependents?.release();
  table.locate(bytes, view.keyAt, keyEnd);
  return false;
}

function refusesCollection({ scratch: { record } }: StoreState, lane: ResultLane): boolean {
  if (record.isTyped) pushStatus(lane, STATUS.WRONG_TYPE);
  return record.isTyped;
}

function equalsValue(state: StoreState, bytes: Uint8Array, at: number, count: number): boolean {
  const { record } = state.scratch;
  if (record.valueBytes !== count) return false;
  state.budget.spent += count;
  return equalRanges(record.bytes, record.valueAt, bytes, at, count);
}

/** Writes head and tail for PUT and COMPARE_AND_SWAP. */
function writeValue(state: StoreState, lane: ResultLane): void {
  const { write } = state.scratch;
  write.deadline = NO_DEADLINE;
  const status = checkLimits(state);
  if (status !== STATUS.OK) {
    pushStatus(lane, status);
    return;
  }
  write.revision = nextRevision(state);
  lane.push(STATUS.OK, write.revision, NONE, 0, 0);
  const { isTyped } = state.scratch.record;
  if (isTyped) dropStoredTrees(state);
  storeRecord(state);
  if (isTyped) state.hooks.dependents?.release();
}

/** Writes head and tail for INCREMENT and APPEND. Keeps the deadline. */
function rewriteValue(
  state: StoreState,
  exists: boolean,
  lane: ResultLane,
  answer: Uint8Array,
): void {
  const { record, write } = state.scratch;
  write.deadline = exists ? record.deadline : NO_DEADLINE;
  const status = checkLimits(state);
  if (status !== STATUS.OK) {
    pushStatus(lane, status);
    return;
  }
  write.revision = nextRevision(state);
  lane.push(STATUS.VALUE, write.revision, answer, 0, answer.length);
  // Only APPEND has a large head, which is the stored value.
  if (isLarge(write.headBytes)) storeEdited(state, state.table.address, null);
  else storeRecord(state);
}

/** Checks the pending write against the size limit, the quota and the ceilings. Returns a status. */
function checkLimits(state: StoreState): number {
  const { record, write } = state.scratch;
  const { table } = state;
  const valueBytes = write.headBytes + write.tailBytes;
  if (valueBytes > VALUE_BYTES_MAX) return STATUS.VALUE_TOO_LARGE;
  const before = table.address === 0 ? 0 : logicalBytesOf(record, table.level);
  const addedBytes = write.keyBytes + valueBytes + KEY_OVERHEAD_BYTES - before;
  if (addedBytes <= 0 || fitsEasily(state, addedBytes)) return STATUS.OK;
  const isOverQuota = countedBytes(state, state.limitBytes) + addedBytes > state.limitBytes;
  const pinned = Math.min(addedBytes, pinnedBytesMax(write.keyBytes));
  const status = isOverQuota
    ? STATUS.QUOTA_EXCEEDED
    : judgeGrowth(state, { logical: addedBytes, pinned });
  return status === STATUS.OK ? status : noteRefused(state, status, addedBytes);
}

/** Pushes `status` with the located record's value, or with no value if the key is absent. */
function pushCurrent(state: StoreState, lane: ResultLane, status: number): void {
  const { record } = state.scratch;
  if (state.table.address === 0) pushStatus(lane, status);
  else lane.push(status, record.revision, record.bytes, record.valueAt, record.valueBytes);
}

function setHead(state: StoreState, bytes: Uint8Array, at: number, count: number): void {
  const { write } = state.scratch;
  write.head = bytes;
  write.headAt = at;
  write.headBytes = count;
}

function setTail(state: StoreState, bytes: Uint8Array, at: number, count: number): void {
  const { write } = state.scratch;
  write.tail = bytes;
  write.tailAt = at;
  write.tailBytes = count;
}
