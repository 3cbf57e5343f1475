/**
 * The short way for a request that is one plain command, which most are (ADR 0059).
 *
 * 1. Its words are read once.
 * 2. A command on one key runs in a straight line, and its key is looked up once. The next command
 *    may take that key over (held-key.ts).
 * 3. The state between its stages is that of words.ts, which takes over wherever the command pauses or
 *    does something unusual. So both ways give the same result and state, and count the same work.
 * 4. SET with a time to live needs no draft (timed-set.ts).
 */
import type { CommandView } from '../../command.ts';
import { CARRIES_RIGHTS, COMMAND, type Command, ONE_KEY } from '../../commands/row.ts';
import type { ResultLane } from '../../results.ts';
import { OPERATION } from '../../types.ts';
import { isRestoring } from '../restore.ts';
import type { StoreState } from '../state.ts';
import { dropIfDue, endDraft, tryCommitCells } from './commit.ts';
import type { TxContext } from './context.ts';
import { claimKey, releaseKey, sealRecord } from './held-key.ts';
import { PHASE, RUN } from './progress.ts';
import { mayCommit } from './run.ts';
import { tryTimedSet } from './timed-set.ts';
import { beginCommand, beginWords, continueWords, endCommand, pushReplies } from './words.ts';

/** These commands are admitted by rules of their own. */
const SPECIAL = COMMAND.CATALOG | COMMAND.RESTORES;
/** These may do more than read or change their key. */
const WIDE = COMMAND.SPANS_KEYS | COMMAND.MOVES | CARRIES_RIGHTS | COMMAND.PUBLISHES;

/** As `runWords`. False: the request is of another kind, and nothing has happened. */
export function tryLone(
  state: StoreState,
  bytes: Uint8Array,
  view: CommandView,
  lane: ResultLane,
): boolean {
  const { list, draft } = state.scratch.transaction;
  const command = list.readLone(bytes, view.valueAt, view.valueAt + view.valueBytes);
  const refused = view.operation === OPERATION.READ_COMMANDS ? SPECIAL | COMMAND.WRITES : SPECIAL;
  if (command === null || (command.flags & refused) !== 0) return false;
  if (command.level > state.settings!.featureLevel || isRestoring(state)) return false;
  if (state.fence.refusesWrites && (command.flags & COMMAND.WRITES) !== 0) return false;
  const isShort = isOnOneKey(command) && state.notifier === null;
  if (draft.held !== null) {
    if (isShort && claimKey(draft.held, list)) draft.held = null;
    else releaseKey(state);
  }
  if (command.run === null && tryTimedSet(state, command, view, lane)) return true;
  state.budget.spent += view.valueBytes;
  beginWords(state, view);
  if (isShort) runOnOneKey(state, lane);
  else continueWords(state, lane);
  return true;
}

const isOnOneKey = ({ run, keys, flags }: Command): boolean =>
  run !== null && keys === ONE_KEY && (flags & WIDE) === 0;

function runOnOneKey(state: StoreState, lane: ResultLane): void {
  const context = state.scratch.transaction;
  const { call, draft, progress } = context;
  const run = runCommand(context);
  if (run === RUN.PAUSED) {
    sealRecord(state);
    return;
  }
  draft.hasMargin ||= progress.onlyFrees;
  const isApplied = mayCommit(state, run, lane);
  if (isApplied && draft.isChanged && !tryCommitCells(state, draft)) {
    sealRecord(state);
    continueWords(state, lane);
    return;
  }
  if (isApplied) pushReplies(context, lane);
  progress.phase = PHASE.IDLE;
  progress.job = null;
  call.out.arena.rewind();
  if (isApplied && draft.hold()) dropIfDue(context, lane);
  else {
    sealRecord(state);
    endDraft(context, lane);
  }
}

function runCommand(context: TxContext): number {
  const { call, progress } = context;
  beginCommand(context);
  if (progress.job !== null && progress.job.next().done !== true) {
    return call.isTooLarge ? RUN.TOO_LARGE : RUN.PAUSED;
  }
  return endCommand(context) ? RUN.DONE : RUN.TOO_LARGE;
}
