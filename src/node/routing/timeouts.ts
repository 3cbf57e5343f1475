/**
 * Times out requests and closes slow readers.
 *
 * A read, or a request that was never proposed or forwarded, was certainly not applied. A proposed
 * write may still be applied. Its outcome is unknown, and the node does not retry it. Redis clients may
 * wait longer for it (forwarding/in-doubt.ts).
 */

import { millis } from '../../base/units.ts';
import { expireForwards } from '../forwarding/follower.ts';
import { endImpatientRows, mayStayInDoubt } from '../forwarding/in-doubt.ts';
import { type Group, isLeading } from '../group.ts';
import { sampleStatus } from '../metrics/data-figures.ts';
import { refuseBlockedReads } from '../reads/blocked-reads.ts';
import { refuseExpiring } from '../reads/expiring-reads.ts';
import { watchRoomForRecords, watchRoomForWorkers } from '../requests/after-pop.ts';
import { refuseWaiting } from '../requests/queues.ts';
import { endUnknown, refuse } from '../requests/replies.ts';
import type { Route } from '../route.ts';
import type { RoutingView } from './view.ts';

const SWEEP_MS = 100;

/** Call it at `nextSweep`. */
export function expireRequests(node: RoutingView): void {
  node.nextSweep = millis(node.now + SWEEP_MS);
  node.requestTimeout.sweep();
  const before = node.now - node.requestTimeout.patienceMs();
  for (const group of node.groups) expireGroup(node, group, before);
  const { pausedJob: job } = node;
  if (job !== null && job.since < before && job.group.store.slab.cold.awaited !== null)
    job.timeOut?.();
  for (const route of node.routes)
    if (route.routing.parkedCount > 0) expireParked(node, route, before);
  expireForwards(node, before);
  node.connections.loans.expire(before);
  node.connections.loans.count();
  sampleStatus(node);
  watchRoomForWorkers(node);
  watchRoomForRecords(node);
  node.connections.out.call.activity.pause.expire(node.now);
  node.connections.out.call.cursors.expire(node.now);
  node.connections.admission.closeSilent(node.now);
  node.served.forgetSilent(node.now - node.config.forwardIdleMs);
  node.connections.flow.closeSlowReaders(node.now);
}

/** Only a node with clients wakes up for the sweep. */
export const sweepDeadline = ({ connections, nextSweep }: RoutingView): number =>
  connections.count > 0 ? nextSweep : Number.POSITIVE_INFINITY;

function expireGroup(node: RoutingView, group: Group, before: number): void {
  const hasReadExpired =
    group.proposals.waiting.some(({ since, reads }) => since < before && reads !== null) ||
    (group.readRounds.requested[0]?.since ?? before) < before;
  expireProposals(node, group, before);
  while (group.readRounds.requested.length > 0 && group.readRounds.requested[0]!.since < before) {
    refuse(node, group.readRounds.requested.shift()!.reads.rows, 'UNAVAILABLE');
  }
  if (hasReadExpired) refuseBlockedReads(node, group);
  // Followers may commit entries that our slow disk has not stored, so we cannot apply them.
  // Stale reads wait for apply too, which may be far behind.
  for (const queue of [group.readRounds.safe, group.readRounds.stale]) {
    // Confirmed reads are ordered by index, so an old one may wait behind a newer one.
    let keptCount = 0;
    for (const round of queue) {
      if (round.since < before) refuse(node, round.reads.rows, 'UNAVAILABLE');
      else queue[keptCount++] = round;
    }
    queue.length = keptCount;
  }
  refuseExpiring(node, group, before);
  group.routing.kept.forgetSilent(node.now - node.config.forwardIdleMs);
}

function expireProposals(node: RoutingView, group: Group, before: number): void {
  const { waiting } = group.proposals;
  for (let at = 0; at < waiting.length && waiting[at]!.since < before;) {
    const { index, term, since, writes, reads } = waiting[at]!;
    const hasSteppedDown = !isLeading(group) || group.raft.currentTerm > term;
    if (hasSteppedDown && mayStayInDoubt(node, since)) {
      // An entry never commits behind one of a later term.
      if (group.store.appliedTerm > term) refuse(node, writes, 'UNAVAILABLE');
      else if (endImpatientRows(node, writes)) {
        if (reads !== null) endImpatientRows(node, reads.rows);
        at++;
        continue;
      }
    }
    waiting.splice(at, 1);
    group.proposals.lastTimedOut = { index, term };
    endUnknown(writes);
    if (reads !== null) refuse(node, reads.rows, 'UNAVAILABLE');
  }
}

function expireParked(node: RoutingView, route: Route, before: number): void {
  const { isKnown } = node.connections.logins.users;
  const detail = isKnown && node.routes.length > 1 ? `group ${route.id} has no leader` : null;
  const failure = { code: isKnown ? 'NO_LEADER' : 'UNAVAILABLE', detail } as const;
  refuseWaiting(node, route, failure, ({ parkedAt }) => parkedAt !== null && parkedAt < before);
}
