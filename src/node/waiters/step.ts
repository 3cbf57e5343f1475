/**
 * The part of a turn that serves blocking commands (ADR 0033).
 *
 *   arrival.ts → queues.ts ← the stores' changes
 *                   ↓ wake.ts, or pushes.ts before the change is committed
 *              attempts.ts → requests.ts → replies.ts, or returns.ts if the client has gone
 *
 * Waiters are not replicated. Nothing ends a wait while its attempt may still take an element,
 * except the end of the connection.
 */

import { Budget, WORK } from '../../core/budget/budget.ts';
import { failureText } from '../../core/commands/failures.ts';
import { error, type Reply } from '../../core/commands/replies.ts';
import { isClosing } from '../common.ts';
import { askForCommits } from '../feeds/barrier.ts';
import { wantReports } from '../feeds/progress.ts';
import { KIND } from '../group-state/feed.ts';
import { awaitsConfirmation } from '../redelivery/attempts.ts';
import { mayStart, start } from './arrival.ts';
import { reviewAssumption, tryAssumption } from './assumptions.ts';
import { attempt, awaitLeader, block, probe, read } from './attempts.ts';
import { later, pauseEnd } from './later.ts';
import type { Queue } from './queues.ts';
import { answer, hangUp, hasClient } from './replies.ts';
import { maySend } from './requests.ts';
import type { Waiters } from './state.ts';
import type { WaitersView } from './view.ts';
import type { Waiter } from './waiter.ts';
import { wake } from './wake.ts';

const TIMED_OUT: Reply = (out) => out.nullArray();
const UNBLOCKED = error('UNBLOCKED client unblocked via CLIENT UNBLOCK');

/** One step of a waiter costs this for itself and for each of its keys, and its words' bytes. */
const STEP_WORK = 8 * WORK.KEY;

const workOf = ({ wait, payload }: Waiter): number =>
  STEP_WORK * (1 + wait.to - wait.from) + payload.length;

export const areWaitersIdle = ({ all, requests, returns }: Waiters): boolean =>
  all.size === 0 && !requests.hasWrites && returns.bytes === 0;

const isLeaving = ({ stopping, roster, connections }: WaitersView): boolean =>
  (isClosing(stopping) && !connections.intake.servesRedis) || roster.standing !== 'member';

/** A worker may have other connections at a node that stops. It gets no job until those are closed. */
const STOP_PAUSE_MS = 600;
const awaitsStop = ({ now, connections }: WaitersView, { wanted, wait }: Waiter): boolean =>
  now < connections.workers.nodeLeftAt + STOP_PAUSE_MS && wanted !== null && wait.kind !== 'read';

/** Runs after the turn's requests are routed, and adds to the same batches. */
export function serveWaiters(node: WaitersView): void {
  const { waiters, config } = node;
  node.usesWaiters = !areWaitersIdle(waiters);
  if (!node.usesWaiters) node.summary.pushes = null;
  if (!node.usesWaiters || node.phase !== 'serving') return;
  waiters.tick(node.now);
  if (isLeaving(node)) for (const waiter of waiters.all) if (!waiter.isAttempting) waiter.review();
  waiters.requests.step(node);
  waiters.returns.step(node, new Budget(config.turnWorkMax));
  startArrived(node, new Budget(config.turnWorkMax));
  wakeChanged(node, new Budget(config.turnWorkMax));
  waiters.pushes.wake(new Budget(config.turnWorkMax));
  const budget = new Budget(config.turnWorkMax);
  for (const waiter of waiters.due) {
    if (budget.isSpent) break;
    waiters.due.delete(waiter);
    budget.spent += workOf(waiter);
    advance(node, waiter);
  }
  if (waiters.queues.size > 0) node.storeOut.changes = waiters.lane;
  node.summary.pushes = waiters.pushes;
  for (const route of node.routes) {
    if (waiters.queues.countIn(route.id) > 0) wantReports(node, route, KIND.CHANGES);
  }
  askForCommits(node);
}

function startArrived(node: WaitersView, budget: Budget): void {
  for (const waiter of node.waiters.arrived) {
    if (budget.isSpent) return;
    if (!mayStart(waiter)) continue;
    budget.spent += workOf(waiter);
    if (hasClient(node, waiter)) start(node, waiter);
    else hangUp(node, waiter);
  }
}

function wakeChanged(node: WaitersView, budget: Budget): void {
  const { changed } = node.waiters.queues;
  // A paused store may show half a request, and has not reported all its changes.
  if (node.pausedJob !== null) return;
  for (const queue of changed) {
    if (budget.isSpent) return;
    changed.delete(queue);
    wake(node, queue, budget);
  }
}

function advance(node: WaitersView, waiter: Waiter): void {
  if (!hasClient(node, waiter)) hangUp(node, waiter);
  else if (waiter.isAttempting) return;
  else if (waiter.connection.isClosing || isLeaving(node)) hangUp(node, waiter);
  else if (awaitsStop(node, waiter)) later(node, waiter);
  else {
    if (waiter.isBlocked && !waiter.isProbed) reviewAssumption(node, waiter);
    const reply = endOf(node, waiter);
    if (reply !== null) answer(node, waiter, reply);
    else if (waiter.queues.length > 0) proceed(node, waiter);
  }
}

/** The reply that ends the wait without an element, or null. */
function endOf(node: WaitersView, waiter: Waiter): Reply | null {
  const { login } = waiter.connection.protocol;
  const { accessControl } = node.connections.logins;
  if (login.rights !== waiter.rights && accessControl.users.isKnown) {
    waiter.rights = login.rights;
    const refusal = accessControl.check(
      login,
      waiter.wait.command,
      waiter.wait.args,
      waiter.database,
    );
    if (refusal !== null) return error(refusal.text ?? failureText(refusal.code));
  }
  if (waiter.unblocked !== null) return waiter.unblocked === 'error' ? UNBLOCKED : TIMED_OUT;
  return waiter.isBlocked && node.now >= waiter.timeoutAt ? TIMED_OUT : null;
}

const mustWait = (node: WaitersView, waiter: Waiter, { route }: Queue): boolean =>
  awaitsConfirmation(node, waiter.connection, route, () => waiter.review());

function proceed(node: WaitersView, waiter: Waiter): void {
  const { wanted, queues, wait } = waiter;
  const { mode } = node.connections.out.call.activity.pause;
  const isPaused = mode === 'ALL' || (mode === 'WRITE' && wait.kind !== 'read');
  const { changed } = node.waiters.queues;
  if (waiter.rights !== waiter.connection.protocol.login.rights) later(node, waiter);
  else if (wanted !== null && (isPaused || node.now < waiter.attemptAt)) later(node, waiter);
  else if (wanted !== null) {
    if (!maySend(node, wanted.route)) awaitLeader(node, waiter, [wanted]);
    else if (waiter.connection.receipts !== null && mustWait(node, waiter, wanted))
      later(node, waiter);
    else if (wait.kind !== 'read') attempt(node, waiter, wanted);
    else if (waiter.reads === 0) read(node, waiter, wanted);
  } else if (waiter.assumption !== null || waiter.reads > 0) return;
  else if (!waiter.isProbed) {
    if (!queues.every(({ route }) => maySend(node, route))) awaitLeader(node, waiter, queues);
    else if (!tryAssumption(node, waiter)) probe(node, waiter);
  } else if (waiter.isBlocked) return;
  else if (queues.some((queue) => changed.has(queue))) later(node, waiter);
  else {
    // There are elements, but older waiters take them all.
    block(node, waiter);
    waiter.review();
  }
}

/** Runs after the stores. */
export function followChanges(node: WaitersView): void {
  const { waiters, storeOut } = node;
  if (storeOut.changes === null || node.pausedJob !== null) return;
  waiters.queues.takeChanges(waiters.lane);
  waiters.lane.clear();
  if (waiters.queues.size === 0) storeOut.changes = null;
}

export function waitersDeadline(node: WaitersView): number {
  const { waiters, now } = node;
  if (areWaitersIdle(waiters)) return Number.POSITIVE_INFINITY;
  if (waiters.due.size + waiters.queues.changed.size > 0) return now;
  for (const waiter of waiters.arrived) if (mayStart(waiter)) return now;
  const pollAt = waiters.mayHoldElements ? pauseEnd(node) : now + node.config.electionTimeoutMs;
  return Math.min(pollAt, waiters.laterAt, waiters.nextTimeoutAt, waiters.claims.nextAt);
}
