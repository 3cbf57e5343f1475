/** The node's timers: what runs when it is due, and when the next turn is needed. */

import { type Millis, NEVER } from '../base/units.ts';
import { formation } from '../core/formation/step.ts';
import { raft } from '../core/raft/step.ts';
import { wal } from '../core/wal/step.ts';
import { hasStoreWork } from './apply.ts';
import { etcdDeadline } from './etcd/step.ts';
import { feedsDeadline } from './feeds/step.ts';
import { forwardDeadline } from './forwarding/follower.ts';
import { isLeading } from './group.ts';
import { stoppingDeadline } from './lifecycle/stopping.ts';
import { stepFormation } from './membership/bootstrap.ts';
import { stepGossip } from './membership/gossip.ts';
import { expiryDeadline, tickExpiry } from './proposals/expiry.ts';
import { throttleDeadline } from './proposals/throttle.ts';
import { pubSubDeadline } from './pubsub/step.ts';
import { returnOverdue } from './redelivery/overdue.ts';
import { answerDiscardRequests } from './repair/discard-requests.ts';
import { tickHashes } from './repair/hash-checks.ts';
import { repairDeadline, tickRepair } from './repair/log-repair.ts';
import { tickRebuilds } from './repair/rebuild.ts';
import { tickSetBack } from './repair/set-back.ts';
import { noteOwnCommit } from './replication/freshness.ts';
import { followClocks } from './replication/log-clock.ts';
import { stepWal } from './replication/persist.ts';
import { stepRaft } from './replication/step-raft.ts';
import { sweepDeadline } from './routing/timeouts.ts';
import { snapshotsDeadline, tickSnapshots } from './snapshots/snapshots.ts';
import type { NodeState } from './state.ts';
import { isReclaimUrgent } from './storage/reclaim.ts';
import { waitersDeadline } from './waiters/step.ts';
import { watchDeadline } from './watch/step.ts';

const TICK = { kind: 'tick' } as const;

export function tickMachines(node: NodeState): void {
  if (node.phase === 'repairing') tickRepair(node);
  else if (node.phase === 'serving') {
    const { now } = node;
    if (now >= formation.deadline(node.formation!)) stepFormation(node, TICK);
    if (now >= wal.deadline(node.wal!)) stepWal(node, TICK);
    tickGroups(node);
    answerDiscardRequests(node);
    tickSnapshots(node);
    tickRebuilds(node);
    tickHashes(node);
    if (now >= node.gossipAt) stepGossip(node, TICK);
    if (now >= node.setBack.dueAt) tickSetBack(node);
  }
}

/** The latest time for the next turn. */
export function nodeDeadline(node: NodeState): Millis {
  const { phase } = node;
  // Records that were made after the turn's WAL append go to disk in the next turn.
  if (phase === 'serving' && (node.records.length > 0 || hasStoreWork(node))) return node.now;
  const isRunning = phase === 'serving' || phase === 'repairing';
  if (isRunning && node.entries.results.length > 0) return node.now;
  return Math.min(
    phase === 'repairing' ? repairDeadline(node) : NEVER,
    phase === 'serving' ? servingDeadline(node) : NEVER,
    node.usesPubSub ? pubSubDeadline(node) : NEVER,
    node.usesWatch ? watchDeadline(node) : NEVER,
    node.etcd === null ? NEVER : etcdDeadline(node),
    node.stopping === null ? NEVER : stoppingDeadline(node),
    node.connections.sender.deadline,
  ) as Millis;
}

/** Steps that run in every turn do the work of these, except for the first. */
function servingDeadline(node: NodeState): number {
  let earliest = Math.min(
    node.timersAt,
    node.cache.dueAt,
    node.redelivery.dueAt,
    forwardDeadline(node),
    node.usesWaiters ? waitersDeadline(node) : NEVER,
    node.postponedReads.queue.length > 0 && node.postponedReads.isDue ? node.now : NEVER,
    feedsDeadline(node),
  );
  for (const { batch, proposals, effects, store, applyThrough } of node.awake) {
    if (batch.writes.keptRows > 0) earliest = Math.min(earliest, proposals.gatherUntil);
    const mayWait = effects.waitUntil > node.now && store.appliedIndex < applyThrough;
    if (mayWait) earliest = Math.min(earliest, effects.waitUntil);
  }
  return earliest;
}

/** The earliest timer of those that housekeeping serves, and that a steady node has too. */
export function steadyTimersDeadline(node: NodeState): number {
  const { gossipAt, sleepers } = node;
  let earliest = Math.min(wal.deadline(node.wal!), gossipAt, sleepers.wakeAt, sweepDeadline(node));
  for (const group of node.awake) {
    earliest = Math.min(earliest, raft.deadline(group.raft));
    if (!isLeading(group)) continue;
    const askAt = Math.max(node.now + 1, group.hashes.askAt);
    earliest = Math.min(earliest, askAt, expiryDeadline(node, group));
  }
  return earliest;
}

/** The earliest of its other timers. A steady node has none of them. */
export function unsteadyTimersDeadline(node: NodeState): number {
  let earliest = Math.min(formation.deadline(node.formation!), throttleDeadline(node));
  for (const group of node.awake) {
    earliest = Math.min(
      earliest,
      snapshotsDeadline(node, group),
      group.rebuild?.requestAt ?? NEVER,
      // An idle node has nothing to compact. Scrubbing waits for turns that happen anyway.
      isReclaimUrgent(node, group) ? node.now : NEVER,
    );
  }
  return earliest;
}

function tickGroups(node: NodeState): void {
  for (const group of node.awake) {
    if (node.now >= raft.deadline(group.raft)) {
      stepRaft(node, group, { kind: 'tick', wall: node.wall });
      if (isLeading(group)) noteOwnCommit(node, group);
    }
    if (group.raft.leading === null) continue;
    followClocks(node, group);
    tickExpiry(node, group);
    returnOverdue(node, group);
  }
}
