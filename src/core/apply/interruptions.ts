/**
 * Ends a request that has met a damaged or lost value (engine/cold/damage.ts).
 *
 * Until its commit, a request has changed only its draft. So it is dropped like one that has exceeded a limit,
 * and then runs again from its start, or fails.
 */
import { clearList } from '../../base/lists.ts';
import { encodeUtf8 } from '../../base/text.ts';
import { identify, valueText } from '../engine/cold/damage.ts';
import { DamagedValue } from '../engine/cold/values.ts';
import { select } from '../engine/databases.ts';
import type { StoreState } from '../engine/state.ts';
import { PHASE } from '../engine/transactions/progress.ts';
import type { ResultLane } from '../results.ts';
import { PAGES, STATUS } from '../types.ts';
import { sealRecord } from './shortcuts/held-key.ts';

/**
 * Returns true if the request has failed, and its result is pushed. Otherwise the store now waits for the
 * value. Any other error is thrown again, and so is one from a commit, which cannot be undone.
 * `limit` is the budget's limit from before the request, because a script replaces it.
 */
export function interrupt(
  state: StoreState,
  error: unknown,
  lane: ResultLane,
  { isRead, limit }: { readonly isRead: boolean; readonly limit: number },
): boolean {
  const { progress, draft } = state.scratch.transaction;
  const isUndoable = progress.phase !== PHASE.COMMIT && progress.phase !== PHASE.OPERATION;
  if (!(error instanceof DamagedValue) || !isUndoable) throw error;
  const isDrafting = progress.phase !== PHASE.IDLE;
  const reader = isDrafting ? draft.collections.nameOf(error.cursor) : null;
  dropRequest(state);
  state.budget.limit = limit;
  const { id, damage } = identify(state, error);
  if (damage !== null && !(isRead && damage.isOverdue)) {
    state.slab.cold.awaited = damage;
    return false;
  }
  const text = encodeUtf8(valueText(id, id.database === PAGES ? reader : id));
  lane.push(STATUS.VALUE_DAMAGED, Number(damage?.mayPass === true), text, 0, text.length);
  return true;
}

export function dropRequest(state: StoreState): void {
  const context = state.scratch.transaction;
  const { progress, draft, call, list } = context;
  progress.phase = PHASE.IDLE;
  progress.isInStep = false;
  progress.reply = null;
  progress.job = null;
  progress.staged = null;
  clearList(progress.observed);
  context.listing = null;
  call.isInScript = false;
  call.args = list.args;
  draft.isInLongScript = false;
  state.slab.cold.scriptWaitWork = 0;
  sealRecord(state);
  draft.end();
  context.rows.clear();
  context.command.release();
  call.end();
  state.hooks.requestEnded?.(state);
  select(state, 0);
}
