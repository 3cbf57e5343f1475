/**
 * Runs a lone command on one key in a straight line, and looks its key up once.
 *
 * The state between its stages is that of transactions/words.ts, which takes over wherever the command
 * pauses or does something unusual. So no command has a second implementation, and both ways count the same work.
 */

import { nextRevision, storeRecord } from '../../engine/changes.ts';
import { select } from '../../engine/databases.ts';
import type { StoreState } from '../../engine/state.ts';
import { describeWrite, dropIfDue, endDraft } from '../../engine/transactions/commit.ts';
import type { TxContext } from '../../engine/transactions/context.ts';
import type { Draft } from '../../engine/transactions/draft.ts';
import { PHASE, RUN } from '../../engine/transactions/progress.ts';
import { mayCommit } from '../../engine/transactions/run.ts';
import {
  beginCommand,
  continueWords,
  endCommand,
  pushReplies,
} from '../../engine/transactions/words.ts';
import type { ResultLane } from '../../results.ts';
import { fitsRecord, rewriteRecord, sealRecord } from './held-key.ts';

/** Call it after `beginWords`, in place of `continueWords`. */
export function runOnOneKey(state: StoreState, lane: ResultLane): void {
  const context = state.scratch.transaction;
  const { call, draft, progress } = context;
  const run = runCommand(context);
  if (run === RUN.PAUSED) {
    sealRecord(state);
    return;
  }
  if (run === RUN.DONE && state.hooks.derived?.concerns(draft) === true) {
    sealRecord(state);
    progress.phase = PHASE.DERIVE;
    continueWords(state, lane);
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

/**
 * Commits a draft that has looked up one key and has only changed its collection. Its record may
 * stay open (held-key.ts). False: the draft is of another kind, and nothing has happened.
 */
function tryCommitCells(state: StoreState, draft: Draft): boolean {
  if (draft.keyCount !== 1 || draft.changedCount !== 1) return false;
  if (state.hooks.dependents?.isEmpty === false) return false;
  const key = draft.changed[0]!;
  if (!key.exists || key.collection === null || key.wasExpired || key.isUnread) return false;
  nextRevision(state);
  state.pages.commit();
  if (fitsRecord(key)) {
    rewriteRecord(state, key);
    return true;
  }
  sealRecord(state);
  select(state, key.database);
  const { hashHigh, hashLow, address } = state.table;
  const isLocated = hashHigh === key.hashHigh && hashLow === key.hashLow && address === key.address;
  if (!isLocated) state.table.locateHashed(key);
  key.collection.writeValue(key);
  describeWrite(state, key);
  storeRecord(state);
  select(state, 0);
  return true;
}
