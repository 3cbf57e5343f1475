/**
 * The general way to run commands, which are logged as their words. See docs/internals/protocol/commands.md.
 *
 *   validate → conditions → each command on a draft → derived data → limits and quota → commit → one result row
 */

import { putU32BE } from '../../../base/bytes.ts';
import { clearList } from '../../../base/lists.ts';
import { WORK } from '../../budget/budget.ts';
import { authorEnd, COMMAND_FLAG, type CommandView, LABEL_BYTES } from '../../command.ts';
import { TYPE } from '../../commands/collection.ts';
import { failureText } from '../../commands/failures.ts';
import { longWordError } from '../../commands/long-words.ts';
import { CONDITION_KIND } from '../../commands/payload.ts';
import { SKIPPED_TEXT } from '../../commands/replies.ts';
import { RESULT_FLAG, RESULT_HEAD_BYTES } from '../../commands/result-reader.ts';
import { COMMAND, hasFlag } from '../../commands/row.ts';
import type { ResultLane } from '../../results.ts';
import { TX_BYTES_MAX, TX_RESULT_BYTES_MAX } from '../../transaction.ts';
import { OPERATION, STATUS, VALUE_BYTES_MAX } from '../../types.ts';
import { RECORD_SLACK_BYTES } from '../quota/margins.ts';
import type { StoreState } from '../state.ts';
import { HEAD_ONLY } from '../table/record.ts';
import { hasRevision, reportedRevision } from './absence.ts';
import { commit, endDraft } from './commit.ts';
import type { TxContext } from './context.ts';
import type { DraftKey } from './draft-key.ts';
import { namesMissingLongKey } from './long-keys.ts';
import { PHASE, RUN } from './progress.ts';
import { ReadKeys } from './read-keys.ts';
import {
  beginSteps,
  continueOperation,
  continueTransaction,
  mayCommit,
  pushFailedCondition,
  runSteps,
  updateDerived,
} from './run.ts';
import { StagedWords } from './staged-words.ts';

const NONE = new Uint8Array(0);
const MINUS = 0x2d;

/** Starts the COMMANDS or READ_COMMANDS that `view` describes. Unless it pauses, its result is pushed. */
export function runWords(
  state: StoreState,
  bytes: Uint8Array,
  view: CommandView,
  lane: ResultLane,
): void {
  const { list } = state.scratch.transaction;
  const { operation, valueAt, valueBytes } = view;
  const isRead = operation === OPERATION.READ_COMMANDS;
  const { featureLevel } = state.settings!;
  const isValid = list.validate(bytes, valueAt, valueAt + valueBytes, featureLevel) === null;
  state.budget.spent += valueBytes;
  if (!isValid || (isRead && (list.flags & COMMAND.WRITES) !== 0)) {
    lane.push(STATUS.MALFORMED, 0, NONE, 0, 0);
    return;
  }
  const admission = admit(state, valueAt, valueAt + valueBytes);
  if (admission !== STATUS.OK) {
    lane.push(admission, 0, NONE, 0, 0);
    return;
  }
  list.restart(valueAt, valueAt + valueBytes);
  beginWords(state, view);
  const isSigned = (view.flags & COMMAND_FLAG.AUTHOR) !== 0;
  const hasTicket = isSigned ? view.flags & COMMAND_FLAG.TICKET : view.keyBytes > LABEL_BYTES;
  if (hasTicket && !isRead) {
    state.scratch.transaction.progress.ticketAt = isSigned ? authorEnd(view) : view.keyAt;
    state.hooks.pops?.begin();
  }
  continueWords(state, lane);
}

/** The status with which the fence refuses the valid payload in [at, end), or OK. */
function admit(state: StoreState, at: number, end: number): number {
  const { flags } = state.scratch.transaction.list;
  const { fence, hooks } = state;
  if ((flags & COMMAND.RESTORES) !== 0) return hooks.admitStep?.(state, at, end) ?? STATUS.OK;
  if ((flags & COMMAND.CATALOG) !== 0) return STATUS.OK;
  if (fence.isRestoring) return STATUS.RESTORING;
  return fence.refusesWrites && (flags & COMMAND.WRITES) !== 0 ? STATUS.READ_ONLY : STATUS.OK;
}

/** The list is valid, and stands at its start. */
export function beginWords(
  state: StoreState,
  { operation, flags, valueAt, valueBytes }: CommandView,
): void {
  const context = state.scratch.transaction;
  const { list, call, progress } = context;
  const isRead = operation === OPERATION.READ_COMMANDS;
  context.draft.begin(state);
  state.pages.requestPages = 0;
  context.hasDatabases = true;
  if (isRead) call.begin(++call.reads, 0);
  else {
    const place = Math.imul(state.appliedIndex, 2 ** 24 + 1) + valueAt;
    call.begin((state.revision + state.logTime) | 0, place | 0);
  }
  if (list.asksForReadKeys) call.readKeys = new ReadKeys();
  call.level = state.settings!.featureLevel;
  call.clockMs = Math.max(0, context.now - state.clockOffset);
  call.out.arena.reserve(RESULT_HEAD_BYTES);
  // A session keeps its result, which must fit into one block of a snapshot.
  call.out.bytesMax =
    (flags & COMMAND_FLAG.SESSION) === 0 ? state.replyBytesMax : TX_RESULT_BYTES_MAX;
  context.rows.bytesMax = call.out.bytesMax;
  progress.begin(true);
  progress.isRead = isRead;
  progress.mustNotGrow = (flags & COMMAND_FLAG.NO_GROWTH) !== 0;
  progress.isForMemory = (flags & COMMAND_FLAG.FOR_MEMORY) !== 0;
  context.draft.isAfterPop = (flags & COMMAND_FLAG.AFTER_POP) !== 0;
  if ((flags & COMMAND_FLAG.RECORDS_JOB) !== 0)
    context.draft.recordBytesMax = 2 * valueBytes + RECORD_SLACK_BYTES;
  call.store = state;
  progress.commandsLeft = list.commands;
}

/** Goes on with the paused transaction, whichever its form. */
export function resumeTransaction(state: StoreState, lane: ResultLane): void {
  const { phase, isWords } = state.scratch.transaction.progress;
  if (phase === PHASE.OPERATION) continueOperation(state);
  else if (isWords) continueWords(state, lane);
  else continueTransaction(state, lane);
}

export function continueWords(state: StoreState, lane: ResultLane): void {
  const context = state.scratch.transaction;
  const { progress } = context;
  if (!advance(state, context, lane)) return;
  progress.phase = PHASE.IDLE;
  progress.reply = null;
  progress.job = null;
  progress.subscribers = null;
  progress.staged = null;
  clearList(progress.observed);
  endDraft(context, lane);
  context.call.end();
  state.hooks.requestEnded?.(state);
}

/** Returns true once the result is pushed. */
function advance(state: StoreState, context: TxContext, lane: ResultLane): boolean {
  const { list, draft, progress, budget } = context;
  for (; progress.conditions < list.conditions; progress.conditions++) {
    if (budget.isSpent) return false;
    list.nextCondition();
    budget.spent += WORK.KEY;
    if (list.kind === CONDITION_KIND.SUBSCRIBERS) {
      budget.spent += WORK.STEP * list.keyBytes;
      progress.subscribers = list.bytes.subarray(list.keyAt, list.keyAt + list.keyBytes);
      continue;
    }
    if (list.kind === CONDITION_KIND.STAGED) {
      const key = list.bytes.subarray(list.keyAt, list.keyAt + list.keyBytes);
      progress.staged = new StagedWords(draft, key);
      continue;
    }
    const key = draft.find(list.bytes, list.keyAt, list.keyBytes, list.database, HEAD_ONLY);
    if (list.kind === CONDITION_KIND.OBSERVED) {
      key.isObserved = true;
      progress.observed.push(key);
    } else if (!hasRevision(state, key, list.revision) || hasExpiredFields(key, draft.logTime)) {
      return pushFailedCondition(context, reportedRevision(state, key, list.revision), lane);
    }
  }
  const words = progress.staged?.gather(list) ?? 'done';
  if (words === 'missing') lane.push(STATUS.PIECES_MISSING, 0, NONE, 0, 0);
  if (words !== 'done') return words === 'missing';
  if (progress.phase !== PHASE.COMMIT) {
    let run = progress.phase === PHASE.DERIVE ? RUN.DONE : runCommands(context);
    if (run === RUN.PAUSED) return false;
    if (progress.isStrict && context.call.skipsRest && run === RUN.DONE) {
      draft.isChanged = false;
      pushReplies(context, lane);
      return true;
    }
    if (progress.ticketAt > 0 && run === RUN.DONE && progress.phase === PHASE.DRAFT) {
      progress.isHeld = state.hooks.pops?.hold(progress.ticketAt) === true;
    }
    if (run === RUN.DONE && state.hooks.derived !== null) {
      run = updateDerived(state);
      if (run === RUN.PAUSED) return false;
    }
    draft.hasMargin ||= progress.onlyFrees;
    if (!mayCommit(state, run, lane)) return true;
  }
  if (draft.isChanged && !commit(state, draft)) return false;
  context.call.messages.commit();
  pushReplies(context, lane);
  return true;
}

/** Such a hash has changed, although no entry has given it a new revision yet. */
const hasExpiredFields = ({ type, storedDeadline }: DraftKey, logTime: number): boolean =>
  type === TYPE.HASH && storedDeadline < logTime;

const isTouched = ({ wasTouched }: DraftKey): boolean => wasTouched;

export function pushReplies(context: TxContext, lane: ResultLane): void {
  const { call, draft, progress } = context;
  const { command } = progress;
  if (draft.isChanged && command !== null) {
    const { isNearlyFull, hooks } = call.store!;
    if (isNearlyFull || (command.flags & COMMAND.BLOCKS) !== 0) hooks.pops?.noteWrite(command);
    if (hooks.pops?.followsAll === true) hooks.pops.noteAny(command);
  }
  const { bytes, start, pendingBytes } = call.out.arena;
  putU32BE(bytes, start, progress.isRead ? draft.hits : 0);
  putU32BE(bytes, start + 4, progress.isRead ? draft.misses : 0);
  const wasTouched = progress.observed.length > 0 && progress.observed.some(isTouched);
  const held = progress.isHeld ? RESULT_FLAG.HELD : 0;
  putU32BE(bytes, start + 8, wasTouched ? held | RESULT_FLAG.TOUCHED : held);
  lane.push(STATUS.VALUE, draft.isChanged ? draft.revision : 0, bytes, start, pendingBytes);
}

/** Runs the commands that are left on the draft, and appends their replies to `call.out`. */
function runCommands(context: TxContext): number {
  const { call, rows, progress, budget } = context;
  const { out } = call;
  while (progress.commandsLeft > 0) {
    if (progress.reply === null && progress.job === null) {
      if (budget.isSpent) return RUN.PAUSED;
      progress.replyAt = out.arena.used - out.arena.start;
      beginCommand(context);
      const stepBytesMax = TX_BYTES_MAX + (progress.staged?.buffer.length ?? 0);
      if (call.payload.used > stepBytesMax) return RUN.TOO_LARGE;
    }
    if (progress.job !== null && progress.job.next().done !== true) {
      if (progress.stop !== RUN.DONE) return progress.stop;
      return call.isTooLarge ? RUN.TOO_LARGE : RUN.PAUSED;
    }
    progress.job = null;
    if (progress.stop !== RUN.DONE) return progress.stop;
    if (progress.reply !== null) {
      const run = runSteps(context);
      if (run !== RUN.DONE) return run;
      if (progress.isInPieces) {
        replyInPieces(context);
        continue;
      }
      call.rows.beginRows(rows.bytes, rows.used);
      progress.reply(out, call.rows);
      progress.reply = null;
    }
    if (progress.command!.audit !== null) call.state.hooks.auditedCommandRan?.(call.state);
    if (!endCommand(context)) return RUN.TOO_LARGE;
    if (progress.isStrict) {
      call.skipsRest ||= out.arena.bytes[out.arena.start + progress.replyAt] === MINUS;
    }
    progress.commandsLeft--;
  }
  progress.staged?.removeRest();
  if (call.readKeys === null) return RUN.DONE;
  call.readKeys.write(out);
  return out.arena.pendingBytes > out.bytesMax ? RUN.TOO_LARGE : RUN.DONE;
}

/** Replaces the reply of the running command's steps by a job. */
function replyInPieces({ call, progress }: TxContext): void {
  progress.isInPieces = false;
  progress.reply = null;
  progress.job = call.start(progress.command!.inPieces!, call.out);
}

/** False: the request has become too large. */
export function endCommand({ call, draft }: TxContext): boolean {
  draft.endCommand();
  return call.out.arena.pendingBytes <= call.out.bytesMax && draft.workBytes <= draft.workBytesMax;
}

/** Runs the next command, or prepares its steps and its reply. */
export function beginCommand(context: TxContext): void {
  const { list, call, draft, progress, budget } = context;
  const { out } = call;
  const command = list.next();
  progress.staged?.replace(list.args);
  draft.database = list.database;
  draft.isUsing = list.isNoTouch ? command.touches : command.isUse;
  draft.notifier?.beginCommand(command.events, list.args);
  out.isResp3 = list.isResp3;
  budget.spent += WORK.KEY;
  if (hasFlag(command, COMMAND.WRITES)) progress.onlyFrees &&= hasFlag(command, COMMAND.FREES);
  progress.command = command;
  const mayHaveLongWord = list.args.source.length > VALUE_BYTES_MAX;
  const longWord = mayHaveLongWord ? longWordError(command, list.args) : null;
  if (call.skipsRest) out.error(SKIPPED_TEXT);
  else if (longWord !== null) out.error(longWord);
  else if (list.hasLongKey && namesMissingLongKey(draft, command, list.args))
    out.error(failureText('KEY_TOO_LARGE'));
  else if (command.run !== null) progress.job = call.start(command.run, out);
  else progress.reply = beginSteps(context, command.translate!);
}
