/**
 * Checks a write request of an entry, and passes it to the code of its operation. Each request pushes
 * exactly one result row.
 *
 * A result depends only on the entry and the state, so all replicas return the same, even for errors.
 * An unsupported flag is MALFORMED, never ignored.
 */

import { assert } from '../../base/assert.ts';
import { getU64, isSafeU64 } from '../../base/bytes.ts';
import { SINCE } from '../capabilities.ts';
import { COMMAND_FLAG, type CommandView, LABEL_BYTES } from '../command.ts';
import { endSession, nextRevision } from '../engine/changes.ts';
import { loseValue } from '../engine/cold/damage.ts';
import { decodeValueId, valueIdBytes } from '../engine/cold/value-id.ts';
import { hasCapability, select } from '../engine/databases.ts';
import { newSessionId } from '../engine/sessions/session-ids.ts';
import type { Session } from '../engine/sessions/sessions.ts';
import { setSettings } from '../engine/settings.ts';
import type { StoreState } from '../engine/state.ts';
import { runTransaction } from '../engine/transactions/run.ts';
import { runWords } from '../engine/transactions/words.ts';
import type { ResultLane } from '../results.ts';
import { changeSettings, checkChanges, decodeChanges } from '../settings.ts';
import { DATABASES, OPERATION, STATUS } from '../types.ts';
import { put, remove, runAsStep } from './native-writes.ts';
import { runRequest } from './shortcuts/entrance.ts';
import { releaseKey } from './shortcuts/held-key.ts';
import { tryNativeEdit } from './shortcuts/native-edit.ts';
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
    case OPERATION.INCREMENT:
    case OPERATION.APPEND:
      if (!tryNativeEdit(state, bytes, view, lane)) runAsStep(state, bytes, view, lane);
      return;
    case OPERATION.COMPARE_AND_SWAP:
      runAsStep(state, bytes, view, lane);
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

/** A request with a ticket takes the general way, because no shortcut holds a pop. Before redelivery's level it is malformed. */
function runWithTicket(state: StoreState, bytes: Uint8Array, view: CommandView, lane: ResultLane) {
  releaseKey(state);
  const level = view.flags & COMMAND_FLAG.TICKET ? SINCE.defaultRedelivery : SINCE.redelivery;
  if (hasCapability(state, level)) runWords(state, bytes, view, lane);
  else pushStatus(lane, STATUS.MALFORMED);
}

/** Below the level of transactions the request is malformed, as it was for the versions of that time. */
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

/** Whether a new session may have the id that its node has drawn. Below level 5, only a cluster of several groups accepts such ids. */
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
