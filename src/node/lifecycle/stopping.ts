/**
 * A graceful stop: transfers leadership, answers open requests, refuses new ones, and closes
 * connections.
 *
 *   stop requested → transfer each group we lead → answer and close → stopped
 *
 * Each stage has a deadline, so a stop never hangs on a cluster that cannot take over. The stages
 * are in charts/lifecycle.ts. A node that is still booting skips the transfer.
 *
 * A stop must leave no write in doubt. So closing may use the time that the transfers have left over
 * while a Redis client's write is open, and a request that may have run in part is not refused.
 *
 * A worker that is refused or disconnected with a job in hand may drop or repeat it. So while other nodes
 * lead, closing starts by serving Redis clients, and the blocking pops of all nodes wait (waiters/step.ts).
 */

import { millis } from '../../base/units.ts';
import type { Member } from '../../core/types.ts';
import type { Requester } from '../clients/requester.ts';
import type { PhaseView } from '../common.ts';
import { advance, isAboutToStop, LAST_REPLIES_MS, type Stopping } from '../common.ts';
import { isPatient } from '../forwarding/patience.ts';
import { transferLeadership, transferTarget } from '../leadership/transfer.ts';
import { chooseTransferTarget } from '../leadership/transfer-target.ts';
import { stepGossip } from '../membership/gossip.ts';
import { endThrottle } from '../proposals/throttle.ts';
import { refuseAllWaiting } from '../requests/queues.ts';
import { leaderOf } from '../route.ts';
import type { LifecycleView } from './view.ts';

/** The time for transfers, in election timeouts. CLOSE_MS is the time for replies after that. */
const TRANSFER_TIMEOUTS = 3;
const CLOSE_MS = 1000;
/** Closing serves Redis clients for at most SERVE_MS, and then refuses requests. Most clients then switch nodes. */
const SERVE_MS = 400;
const REFUSE_MS = 200;
const POLL_MS = 10;

export function beginStopping(node: PhaseView): void {
  if (node.stopping !== null) return;
  const span = TRANSFER_TIMEOUTS * node.config.electionTimeoutMs;
  node.stopping = { transferUntil: millis(node.now + span), refuseUntil: null, closeUntil: null };
  advance(node, 'stop');
}

/** Runs every turn and advances a requested stop. */
export function continueStopping(node: LifecycleView): void {
  const { stopping } = node;
  if (stopping === null || node.phase === 'stopped' || node.phase === 'failed') return;
  const isTransferring = node.lifecycle.state === 'serving.transferring';
  if (isTransferring && !finishTransfers(node, stopping)) return;
  const { intake } = node.connections;
  if (stopping.closeUntil === null) {
    stopping.refuseUntil = millis(node.now + SERVE_MS + REFUSE_MS);
    intake.servesRedis = true;
    stopping.closeUntil = millis(node.now + CLOSE_MS);
    endThrottle(node);
    stepGossip(node, { kind: 'leave' });
  }
  if (
    node.now >= stopping.closeUntil - 2 * LAST_REPLIES_MS &&
    node.connections.hasOpenRedisWrites
  ) {
    const until = Math.min(node.now + 2 * LAST_REPLIES_MS, stopping.transferUntil + CLOSE_MS);
    stopping.closeUntil = millis(Math.max(stopping.closeUntil, until));
  }
  if (intake.servesRedis && (node.now >= stopping.refuseUntil! - REFUSE_MS || !mayServe(node))) {
    intake.servesRedis = false;
    stopping.refuseUntil = millis(Math.min(stopping.refuseUntil!, node.now + REFUSE_MS));
  }
  if (isAboutToStop(node)) refuseAllWaiting(node);
  else if (!intake.servesRedis)
    refuseAllWaiting(node, ({ request }) => !mayHaveRunInPart(node, request.requester));
  const refuseUntil = stopping.refuseUntil!;
  // A booting node has refused its clients all along, so it closes them at once.
  if (node.phase === 'serving' && node.now < refuseUntil) node.connections.closeIdle(node.now);
  else node.connections.closeAll();
  // The replies of the last moment get their time to leave.
  if (isAboutToStop(node) && node.now < stopping.closeUntil) return;
  if (isDrained(node)) advance(node, 'closed');
  else if (node.now >= stopping.closeUntil) advance(node, 'overdue');
}

/** An election does not end it, because a transfer is over before the new leader is known. */
function mayServe(node: LifecycleView): boolean {
  if (node.phase !== 'serving' || !node.connections.hasRedisClients) return false;
  return node.routes.every((route) => {
    const leader = leaderOf(node, route);
    return leader === null ? route.routing.lostQuorum === null : staysOn(node, leader);
  });
}

const staysOn = ({ config, swim }: LifecycleView, { id }: Member): boolean =>
  id !== config.id && swim?.members.get(id)?.state !== 'left';

const isDrained = ({ connections, waiters, redelivery }: LifecycleView): boolean =>
  connections.count === 0 && !waiters.mayHoldElements && !redelivery.isSettling;

/** Whether the request is split over groups, or its pipeline has other writes. */
function mayHaveRunInPart(node: LifecycleView, requester: Requester): boolean {
  const slots = node.connections.find(requester.id)?.slots;
  if (slots === undefined || !isPatient(node, requester)) return false;
  const isOneOfSeveral = requester.whole !== undefined || slots.pending > 1;
  return slots.possibleWrites > (isOneOfSeveral ? 0 : 1);
}

function finishTransfers(node: LifecycleView, { transferUntil }: Stopping): boolean {
  const isOverdue = node.now >= transferUntil;
  if (!isOverdue && !transferAll(node)) return false;
  advance(node, isOverdue ? 'overdue' : 'transferred');
  return true;
}

/** Starts transfers. Returns true once we lead no group that has another voter that stays. */
function transferAll(node: LifecycleView): boolean {
  const isStaying = (member: Member): boolean => staysOn(node, member);
  let isDone = true;
  for (const group of node.groups) {
    const target = chooseTransferTarget(node, group, isStaying);
    if (target === null) continue;
    isDone = false;
    const running = transferTarget(group);
    if (running === null || !isStaying(running)) transferLeadership(node, group, target.member);
  }
  return isDone;
}

export function stoppingDeadline(node: LifecycleView): number {
  const { stopping, phase } = node;
  const isOver = phase === 'stopped' || phase === 'failed';
  if (stopping === null || isOver) return Number.POSITIVE_INFINITY;
  if (stopping.closeUntil === null) return Math.min(stopping.transferUntil, node.now + POLL_MS);
  // The last connection may have closed at the end of this turn.
  if (isDrained(node) && !isAboutToStop(node)) return node.now;
  return Math.min(stopping.closeUntil, node.now + POLL_MS);
}
