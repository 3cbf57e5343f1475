/** The held pops of blocking commands. A waiter learns each outcome itself, also without its connection. */
import type { ErrorCode } from '../../base/errors.ts';
import type { ResultLane } from '../../core/results.ts';
import type { Connection } from '../clients/connection.ts';
import type { Route } from '../route.ts';
import { noteResult } from './outcomes.ts';
import { type Receipts, receiptsOf } from './receipts.ts';
import { settlementsOf } from './settlements.ts';
import type { Pop } from './state.ts';
import type { RedeliveryView } from './view.ts';

/** A group that is away delays the pops in other groups by at most this share of `redeliverMs`. */
const PATIENCE_SHARE = 0.1;

/**
 * Whether the connection's next pop must wait, because another group still holds its previous one. A
 * failure could otherwise repeat both. `resume` is called once that is confirmed.
 */
export function awaitsConfirmation(
  node: RedeliveryView,
  connection: Connection,
  route: Route,
  resume: () => void,
): boolean {
  const pop = (connection.receipts as Receipts | null)?.unconfirmed ?? null;
  if (pop === null || pop.route === route) return false;
  if (node.now - pop.since >= PATIENCE_SHARE * node.config.redeliverMs) return false;
  pop.onSettled = resume;
  settlementsOf(node, pop.route).sendBy(node.now);
  return true;
}

/**
 * Takes the outcome of an attempt, before the waiter answers. `connection` is null if the client has
 * gone. Returns whether the store holds elements for it.
 */
export function endAttempt(
  node: RedeliveryView,
  pop: Pop,
  outcome: { readonly lane: ResultLane; readonly row: number } | ErrorCode,
  connection: Connection | null,
): boolean {
  if (typeof outcome !== 'string') noteResult(node, pop, outcome.lane, outcome.row);
  else if (outcome !== 'UNCERTAIN') pop.moveTo('empty');
  const isHeld = pop.stage === 'held';
  if (isHeld && connection !== null) receiptsOf(node, connection).add(pop);
  else if (pop.stage !== 'empty') settlementsOf(node, pop.route).giveBack(pop);
  return isHeld;
}
