/** The node's timers: what runs when it is due, and when the next turn is needed. */

import type { Millis } from '../base/units.ts';
import { formation } from '../core/formation/step.ts';
import { raft } from '../core/raft/step.ts';
import { wal } from '../core/wal/step.ts';
import { hasStoreWork } from './apply.ts';
import { feedsDeadline } from './feeds/step.ts';
import { forwardDeadline } from './forwarding/follower.ts';
import { isLeading } from './group.ts';
import { stoppingDeadline } from './lifecycle/stopping.ts';
import { stepFormation } from './membership/bootstrap.ts';
import { gossipDeadline, tickGossip } from './membership/gossip.ts';
import { noteLeaderContact } from './metrics/leader-contact.ts';
import { expiryDeadline, tickExpiry } from './proposals/expiry.ts';
import { throttleDeadline } from './proposals/throttle.ts';
import { pubSubDeadline } from './pubsub/step.ts';
import { answerDiscardRequests } from './repair/discard-requests.ts';
import { hashesDeadline, tickHashes } from './repair/hash-checks.ts';
import { repairDeadline, tickRepair } from './repair/log-repair.ts';
import { rebuildDeadline, tickRebuilds } from './repair/rebuild.ts';
import { noteOwnCommit } from './replication/freshness.ts';
import { followClocks } from './replication/log-clock.ts';
import { stepWal } from './replication/persist.ts';
import { stepRaft } from './replication/step-raft.ts';
import { sweepDeadline } from './routing/timeouts.ts';
import { snapshotsDeadline, tickSnapshots } from './snapshots/snapshots.ts';
import type { NodeState } from './state.ts';
import { reclaimDeadline } from './storage/reclaim.ts';
import { waitersDeadline } from './waiters/step.ts';
import { watchDeadline } from './watch/step.ts';

export function tickMachines(node: NodeState): void {
  if (node.phase === 'repairing') tickRepair(node);
  else if (node.phase === 'serving') {
    tickFormation(node);
    tickWal(node);
    tickGroups(node);
    noteLeaderContact(node);
    answerDiscardRequests(node);
    tickSnapshots(node);
    tickRebuilds(node);
    tickHashes(node);
    tickGossip(node);
  }
}

/** The latest time for the next turn. */
export function nodeDeadline(node: NodeState): Millis {
  const { phase } = node;
  if (phase === 'serving' && hasWorkLeft(node)) return node.now;
  return Math.min(
    phase === 'repairing' ? repairDeadline(node) : Number.POSITIVE_INFINITY,
    phase === 'serving' ? servingDeadline(node) : Number.POSITIVE_INFINITY,
    pubSubDeadline(node),
    watchDeadline(node),
    stoppingDeadline(node),
    node.connections.silenceDeadline,
  ) as Millis;
}

function servingDeadline(node: NodeState): number {
  return Math.min(
    formationDeadline(node),
    walDeadline(node),
    groupsDeadline(node),
    snapshotsDeadline(node),
    rebuildDeadline(node),
    hashesDeadline(node),
    gossipDeadline(node),
    // Later steps of the turn do the work of these.
    forwardDeadline(node),
    sweepDeadline(node),
    reclaimDeadline(node),
    throttleDeadline(node),
    waitersDeadline(node),
    feedsDeadline(node),
  );
}

/** Records that were made after the turn's WAL append go to disk in the next turn. */
const hasWorkLeft = (node: NodeState): boolean => node.records.length > 0 || hasStoreWork(node);

function tickFormation(node: NodeState): void {
  if (node.now >= formationDeadline(node)) stepFormation(node, { kind: 'tick' });
}

function formationDeadline(node: NodeState): number {
  return formation.deadline(node.formation!);
}

function tickWal(node: NodeState): void {
  if (node.now >= walDeadline(node)) stepWal(node, { kind: 'tick' });
}

function walDeadline(node: NodeState): number {
  return wal.deadline(node.wal!);
}

function tickGroups(node: NodeState): void {
  for (const group of node.awake) {
    if (node.now >= raft.deadline(group.raft)) {
      stepRaft(node, group, { kind: 'tick', wall: node.wall });
      if (isLeading(group)) noteOwnCommit(node, group);
    }
    followClocks(node, group);
    tickExpiry(node, group);
  }
}

function groupsDeadline(node: NodeState): number {
  let earliest = node.sleepers.wakeAt;
  for (const group of node.awake) {
    earliest = Math.min(earliest, raft.deadline(group.raft), expiryDeadline(node, group));
  }
  return earliest;
}
