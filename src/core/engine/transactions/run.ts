/**
 * Runs a transaction. docs/internals/protocol/transactions.md has the rules for each command.
 *
 *   validate → conditions → commands on a draft → derived data → limits and quota → commit → one result row
 *
 * The table changes only in the commit, which cannot fail. Every changed key gets one revision.
 */

import { equalBytes, putU32BE } from '../../../base/bytes.ts';
import { asciiBytes } from '../../../base/text.ts';
import { WORK } from '../../budget/budget.ts';
import { SINCE } from '../../capabilities.ts';
import type { CommandView } from '../../command.ts';
import type { Reply } from '../../commands/replies.ts';
import type { ResultLane } from '../../results.ts';
import { longReplyText } from '../../settings.ts';
import {
  ALL_DATABASES,
  CONDITION,
  isWriting,
  TX,
  TX_FLAG,
  TX_RESULT_BYTES_MAX,
  usesKey,
} from '../../transaction.ts';
import type { TxReader } from '../../transaction-reader.ts';
import { OPERATION, STATUS } from '../../types.ts';
import { hasCapability } from '../databases.ts';
import { noteRefused } from '../quota/refusals.ts';
import type { StoreState } from '../state.ts';
import { LOOK_AHEAD_KEYS } from '../table/look-ahead.ts';
import { prefetchKeys } from '../table/prefetch.ts';
import { hasRevision, reportedRevision } from './absence.ts';
import type { StoreCall } from './call.ts';
import { commit, endDraft, judgeRoom, needsDiskSpace, readDeadlines } from './commit.ts';
import type { TxContext } from './context.ts';
import type { Draft } from './draft.ts';
import type { DraftKey } from './draft-key.ts';
import { hasValue } from './draft-values.ts';
import { readKey } from './key-reads.ts';
import { writeKey } from './key-writes.ts';
import { count, randomKey, scan } from './listing.ts';
import { hasOversizedRecord } from './long-keys.ts';
import { PHASE, RUN } from './progress.ts';
import { StagedWords } from './staged-words.ts';

const NONE = new Uint8Array(0);
const PREFETCHED_STEPS_MIN = 4;
/** 1 for the operations that never look at the value that a key has, or only at one that is too short to be cold. */
export const NEEDS_NO_VALUE = new Uint8Array(256);
for (const name of ['CHECK', 'LENGTH', 'TTL', 'EXPIRE_TIME', 'SET', 'DELETE', 'INCREMENT'] as const)
  NEEDS_NO_VALUE[TX[name]] = 1;

/**
 * Starts the TRANSACTION or READ that `view` describes. The caller sets the times in
 * `scratch.transaction`. Unless it pauses, its result is pushed.
 */
export function runTransaction(
  state: StoreState,
  bytes: Uint8Array,
  { operation, valueAt, valueBytes }: CommandView,
  lane: ResultLane,
): void {
  const { command, draft, progress } = state.scratch.transaction;
  const end = valueAt + valueBytes;
  const fault = command.validate(bytes, valueAt, end, operation === OPERATION.TRANSACTION);
  const isTooNew =
    (command.hasRequired && !hasCapability(state, SINCE.requiredWrites)) ||
    (command.hasStaged && !hasCapability(state, SINCE.largeValues));
  if (fault !== null || isTooNew) {
    lane.push(STATUS.MALFORMED, 0, NONE, 0, 0);
    command.release();
    return;
  }
  command.begin(bytes, valueAt, end);
  beginTransaction(state, operation === OPERATION.TRANSACTION);
  progress.stepsLeft = command.commands;
  if (command.hasStaged) {
    progress.staged = StagedWords.ofSteps(draft, command);
    command.begin(bytes, valueAt, end);
    if (progress.staged === null) {
      lane.push(STATUS.PIECES_MISSING, 0, NONE, 0, 0);
      endTransaction(state.scratch.transaction, lane);
      return;
    }
  }
  continueTransaction(state, lane);
}

/** Begins the draft for steps that do not come from words. `isLogged` is false for a read. */
export function beginTransaction(state: StoreState, isLogged: boolean): void {
  const context = state.scratch.transaction;
  const { draft, progress } = context;
  draft.begin(state);
  state.pages.requestPages = 0;
  context.hasDatabases = hasCapability(state, SINCE.databases);
  context.isLogged = isLogged;
  context.rows.bytesMax = TX_RESULT_BYTES_MAX;
  context.call.targetDatabase = draft.database;
  context.call.wantedType = null;
  progress.begin(false);
  progress.isRead = !isLogged;
  draft.isUsing = true;
}

export function continueTransaction(state: StoreState, lane: ResultLane): void {
  const context = state.scratch.transaction;
  if (advance(state, context, lane)) endTransaction(context, lane);
}

function endTransaction(context: TxContext, lane: ResultLane): void {
  context.progress.phase = PHASE.IDLE;
  context.progress.staged = null;
  endDraft(context, lane);
}

/** Returns true once the result is pushed. */
function advance(state: StoreState, context: TxContext, lane: ResultLane): boolean {
  const { command, draft, rows, progress, budget } = context;
  for (; progress.conditions < command.conditions; progress.conditions++) {
    if (budget.isSpent) return false;
    command.next();
    budget.spent += WORK.KEY;
    const key = draft.find(command.bytes, command.keyAt, command.keyBytes, draft.database);
    if (holds(context, key)) continue;
    return pushFailedCondition(context, reportedRevision(state, key, command.second), lane);
  }
  if (progress.phase !== PHASE.COMMIT) {
    let run = progress.phase === PHASE.DERIVE ? RUN.DONE : runSteps(context);
    if (run === RUN.DONE && state.hooks.derived !== null) run = updateDerived(state);
    if (run === RUN.PAUSED) return false;
    if (!mayCommit(state, run, lane)) return true;
  }
  if (draft.isChanged && !commit(state, draft)) return false;
  draft.notifier?.commit();
  lane.push(STATUS.VALUE, draft.isChanged ? draft.revision : 0, rows.bytes, 0, rows.used);
  return true;
}

export function pushFailedCondition(
  { rows, progress }: TxContext,
  revision: number,
  lane: ResultLane,
): true {
  putU32BE(rows.bytes, 0, progress.conditions);
  lane.push(STATUS.CONDITION_FAILED, revision, rows.bytes, 0, 4);
  return true;
}

/** Updates the derived data, which the store must have, after the last command, and returns a RUN. After PAUSED, call it again. */
export function updateDerived(state: StoreState): number {
  const { draft, progress } = state.scratch.transaction;
  const derived = state.hooks.derived!;
  if (progress.phase !== PHASE.DERIVE && !derived.concerns(draft)) return RUN.DONE;
  progress.phase = PHASE.DERIVE;
  return derived.update(draft);
}

/** Returns true if the draft may be committed. Otherwise it pushes the status that refuses the request. */
export function mayCommit(state: StoreState, run: number, lane: ResultLane): boolean {
  const { draft, progress, rows } = state.scratch.transaction;
  if (run === RUN.TOO_LARGE) pushTooLarge(state, lane);
  else if (run === RUN.DOCUMENT_TOO_LARGE) lane.push(STATUS.DOCUMENT_TOO_LARGE, 0, NONE, 0, 0);
  else if (run === RUN.FAILED) lane.push(rows.status, 0, NONE, 0, 0);
  else if (run === RUN.OUT_OF_FUEL) lane.push(STATUS.SCRIPT_WORK_LIMIT, 0, NONE, 0, 0);
  else if (run === RUN.OUT_OF_MEMORY) lane.push(STATUS.SCRIPT_MEMORY_LIMIT, 0, NONE, 0, 0);
  else if (run === RUN.COUNTED) lane.push(STATUS.LIBRARY_STATE_CHANGED, 0, NONE, 0, 0);
  else if (progress.mustNotGrow && needsDiskSpace(draft))
    lane.push(progress.isForMemory ? STATUS.MEMORY_FULL : STATUS.DISK_FULL, 0, NONE, 0, 0);
  else {
    const status = judgeRoom(state, state.scratch.transaction);
    if (status !== STATUS.OK)
      lane.push(noteRefused(state, status, draft.addedBytes), 0, NONE, 0, 0);
    else if (draft.mayBeOversized && hasOversizedRecord(draft))
      lane.push(STATUS.TRANSACTION_TOO_LARGE, 0, NONE, 0, 0);
    else {
      readDeadlines(state, draft);
      progress.phase = PHASE.COMMIT;
    }
  }
  return progress.phase === PHASE.COMMIT;
}

/** From feature level 9 on, the value names the limit if the reply has exceeded it. */
function pushTooLarge(state: StoreState, lane: ResultLane): void {
  const { call, rows, progress } = state.scratch.transaction;
  const isLong = rows.isTooLarge || call.hasLongReply || call.out.mark > call.out.bytesMax;
  const isNamed = progress.isWords && isLong && hasCapability(state, SINCE.largeValues);
  const text = isNamed ? asciiBytes(longReplyText(call.out.bytesMax)) : NONE;
  lane.push(STATUS.TRANSACTION_TOO_LARGE, 0, text, 0, text.length);
}

/** Translates the words in `call.args`, and makes their steps the next ones. Returns the reply. */
export function beginSteps(context: TxContext, translate: (call: StoreCall) => Reply): Reply {
  const { call, draft, rows, progress, budget } = context;
  const { payload } = call;
  const { used } = payload;
  payload.begin(call.args.source);
  call.targetDatabase = draft.database;
  call.wantedType = null;
  const reply = translate(call);
  progress.stepsLeft = payload.count;
  budget.spent += payload.used - used;
  rows.used = 0;
  return reply;
}

/** Runs the steps that are left. Stops as soon as the result or the work exceeds its limit. */
export function runSteps(context: TxContext): number {
  const { command, draft, rows, progress, budget } = context;
  for (; progress.stepsLeft > 0; progress.stepsLeft--) {
    if (budget.isSpent) return RUN.PAUSED;
    if (!progress.isInStep) nextStep(context);
    const { used } = rows;
    progress.isInStep = !runStep(context);
    budget.spent += WORK.KEY + rows.used - used;
    if (progress.isInStep) return RUN.PAUSED;
    draft.notifier?.endStep(command);
    if (rows.isTooLarge || draft.workBytes > draft.workBytesMax) return RUN.TOO_LARGE;
    if (command.flags === TX_FLAG.REQUIRED && rows.status > STATUS.SKIPPED) return RUN.FAILED;
  }
  return RUN.DONE;
}

/**
 * A write with many steps prefetches their keys, in place of those of the entry's next commands. A
 * read does not, because its batch goes by the rows of the look-ahead.
 */
function nextStep({ command, call, draft, progress }: TxContext): void {
  if (!progress.isWords) {
    command.next();
    return;
  }
  const { payload } = call;
  const isMany = progress.stepsLeft >= PREFETCHED_STEPS_MIN && !progress.isRead;
  // Only the look-ahead of database 0 is reset when the entry pauses or ends.
  if (isMany && payload.taken % LOOK_AHEAD_KEYS === 0 && draft.database === 0 && !call.isInScript) {
    const words = payload.lookAhead(draft.table.ahead);
    if (words !== null) prefetchKeys(draft.table, words, true);
  }
  payload.next(command);
}

/** Returns false if the step has paused. */
function runStep(context: TxContext): boolean {
  const { command, rows, progress } = context;
  if (progress.skipped > 0) {
    progress.skipped--;
    rows.push(STATUS.SKIPPED, 0);
  } else if (!usesKey(command.operation)) return runOnGroup(context);
  else if (context.listing === null && !runOnKey(context) && command.operation === TX.CHECK) {
    progress.skipped = command.number;
  }
  return context.listing === null || continueCopy(context);
}

/** A copy that exceeds the limit on work ends here, and so does its request. */
function continueCopy(context: TxContext): boolean {
  const isDone = context.listing!.next().done === true;
  if (isDone || context.draft.workBytes > context.draft.workBytesMax) context.listing = null;
  return context.listing === null;
}

/** Returns false if the command's condition does not hold. */
function runOnKey(context: TxContext): boolean {
  const { command, draft, rows } = context;
  const { bytes, keyAt, keyBytes, operation, condition } = command;
  const comparesValue = condition === CONDITION.EQUALS || condition === CONDITION.DIFFERS;
  // These fetch what they need of the value themselves.
  const mayNeedNone =
    operation === TX.GET_RANGE || operation === TX.EXPIRE || operation === TX.PERSIST;
  const isHeadOnly =
    !comparesValue &&
    (NEEDS_NO_VALUE[operation] === 1 || mayNeedNone || context.progress.isInPieces);
  if (draft.borrowed.bytes > 0 && !context.progress.isWords) draft.trimBorrowed();
  const key = draft.find(bytes, keyAt, keyBytes, draft.database, isHeadOnly);
  if (!holds(context, key)) {
    rows.push(STATUS.CONDITION_FAILED, reportedRevision(draft.store, key, command.second));
    return false;
  }
  if (command.operation === TX.CHECK) rows.push(STATUS.OK, key.revision);
  else if (isWriting(command.operation)) writeKey(context, key);
  else readKey(context, key);
  return true;
}

function runOnGroup(context: TxContext): boolean {
  const { command, draft, rows } = context;
  switch (command.operation) {
    case TX.COUNT:
      return count(context);
    case TX.SCAN:
      return scan(context);
    case TX.RANDOM_KEY:
      return randomKey(context);
    default: {
      const isOfAll = context.hasDatabases && namesAllDatabases(command);
      if (isOfAll) draft.flushAll();
      else draft.flush(draft.database);
      draft.store.hooks.flushDrafted?.(draft.store, isOfAll ? null : draft.database);
      rows.push(STATUS.OK, draft.isChanged ? draft.revision : 0);
      return true;
    }
  }
}

const namesAllDatabases = ({ bytes, keyAt, keyBytes }: TxReader): boolean =>
  equalBytes(bytes.subarray(keyAt, keyAt + keyBytes), ALL_DATABASES);

/** Whether the condition of the running step holds for its key. */
export function holds({ command, draft }: TxContext, key: DraftKey): boolean {
  switch (command.condition) {
    case CONDITION.ABSENT:
      return !key.exists;
    case CONDITION.PRESENT:
      return key.exists;
    case CONDITION.EQUALS:
      return hasExpectedValue(draft, command, key);
    case CONDITION.DIFFERS:
      return !hasExpectedValue(draft, command, key);
    case CONDITION.REVISION:
      return hasRevision(draft.store, key, command.second);
    default:
      return true;
  }
}

const hasExpectedValue = (draft: Draft, step: TxReader, key: DraftKey): boolean =>
  hasValue(draft, key, step.bytes, step.expectedAt, step.expectedBytes);

/** Runs a feature's operation in `progress.job` until it has pushed its result, or pauses. */
export function continueOperation({ scratch }: StoreState): void {
  const { progress } = scratch.transaction;
  const isDone = progress.job!.next().done === true;
  if (isDone) progress.job = null;
  progress.phase = isDone ? PHASE.IDLE : PHASE.OPERATION;
}
