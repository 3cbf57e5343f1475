/** What the commands of a running transaction work with. One per store, reused. */

import { ZERO_DOUBLE } from '../../../base/units.ts';
import type { Budget } from '../../budget/budget.ts';
import type { Job } from '../../budget/job.ts';
import type { FindCommand } from '../../commands/lookup.ts';
import { TxReader } from '../../transaction-reader.ts';
import type { StoreState } from '../state.ts';
import { StoreCall } from './call.ts';
import { Draft } from './draft.ts';
import type { DraftKey } from './draft-key.ts';
import { ListReader } from './payload-reader.ts';
import { PHASE, Progress } from './progress.ts';
import { TxRows } from './rows.ts';

export interface TxContext {
  readonly budget: Budget;
  /** Stands at the running command. */
  readonly command: TxReader;
  readonly progress: Progress;
  readonly draft: Draft;
  /** The key whose record has left the digest (shortcuts/held-key.ts). */
  openKey: DraftKey | null;
  readonly rows: TxRows;
  /** Only for commands that run from their words. */
  readonly list: ListReader;
  readonly call: StoreCall;
  /** Whether a FLUSH step can name all databases. */
  hasDatabases: boolean;
  /** Whether the steps come from a TRANSACTION, and not from a READ. */
  isLogged: boolean;
  /** The SCAN, RANDOM_KEY, COUNT, COPY or long write that has paused. */
  listing: Job | null;
  /** The time that TTL counts from. Between entries it is later than log time. */
  now: number;
  /** As in ReadTimes. Both are 0 while the fence holds back expiry. */
  logTime: number;
  sentAt: number;
}

export function newTxContext(budget: Budget, findCommand: FindCommand): TxContext {
  const draft = new Draft(budget);
  const list = new ListReader(findCommand);
  return {
    budget,
    command: new TxReader(),
    progress: new Progress(),
    draft,
    openKey: null,
    rows: new TxRows(),
    list,
    call: new StoreCall(list.args, draft),
    hasDatabases: false,
    isLogged: true,
    listing: null,
    now: 0,
    logTime: 0,
    sentAt: ZERO_DOUBLE,
  };
}

/** Begins an entry: sets the times for its commands and the reads between them. */
export function setEntryTime(context: TxContext, stamp: number): void {
  context.now = stamp;
  context.logTime = stamp;
  context.sentAt = 0;
}

/** Call it after a batch, so that no entry or region is kept alive. */
export function endBatch(state: StoreState): void {
  const { rows, list, progress } = state.scratch.transaction;
  state.hooks.batchStopped?.(state);
  rows.release();
  if (progress.phase === PHASE.IDLE) list.end();
}
