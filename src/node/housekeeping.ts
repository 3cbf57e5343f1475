/**
 * The node's timers: what runs when it is due, and when the next turn is needed. They decide which turns
 * run housekeeping: the steps that serve timers and rare changes, not requests.
 *
 * Invariant: a turn skips those steps only if they would have had nothing to do. So they run
 *
 * 1. when a timer is due, or one of the periodic steps that need no turn of their own,
 * 2. after `requestHousekeeping`, which follows every input that is not on the path of a request, and
 *    every change of a role, of the settings or of the catalog,
 * 3. when the log has grown so far that a snapshot is due, or that writers may have to wait, and
 * 4. in every turn, while the node is not *steady*: while it boots, stops, lacks a leader, takes a
 *    snapshot, slows writers, and so on.
 *
 * sim/check/invariants/housekeeping.ts checks that no change escapes rule 2.
 */

import { type Millis, NEVER, NOBODY } from '../base/units.ts';
import { SINCE } from '../core/capabilities.ts';
import { hasCapability } from '../core/engine/databases.ts';
import { formation } from '../core/formation/step.ts';
import { raft } from '../core/raft/step.ts';
import { CATALOG_GROUP } from '../core/types.ts';
import { guaranteedDurability } from '../core/wal/queue.ts';
import { wal } from '../core/wal/step.ts';
import { hasStoreWork } from './apply.ts';
import { findGroup, hasSeveralGroups, requestHousekeeping } from './common.ts';
import { sweepDirectory } from './directory/step.ts';
import { etcdDeadline } from './etcd/step.ts';
import { feedsDeadline } from './feeds/step.ts';
import { forwardDeadline } from './forwarding/follower.ts';
import { type Group, isLeading } from './group.ts';
import { leaderLostAt } from './lifecycle/settings.ts';
import { stoppingDeadline } from './lifecycle/stopping.ts';
import { stepFormation } from './membership/bootstrap.ts';
import { stepGossip } from './membership/gossip.ts';
import { expiryDeadline, tickExpiry } from './proposals/expiry.ts';
import { isThrottleIdle, measureRoomyLog, throttleDeadline } from './proposals/throttle.ts';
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
import { queuesDeadline } from './routing/dispatch.ts';
import { closeIdleClients } from './routing/idle-clients.ts';
import { expireRequests, sweepDeadline } from './routing/timeouts.ts';
import { areUsersSettled } from './routing/users.ts';
import { hasSnapshotWork, snapshotsDeadline, tickSnapshots } from './snapshots/snapshots.ts';
import type { NodeState } from './state.ts';
import { isReclaimUrgent } from './storage/reclaim.ts';
import { valuesDeadline } from './values/step.ts';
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

/** Runs the checks of requests and clients that are made at intervals. */
export function sweepClients(node: NodeState): void {
  if (node.phase !== 'serving' || node.now < node.nextSweep) return;
  expireRequests(node);
  sweepDirectory(node);
  const outlets = node.watch.watchers.outlets.byConnection;
  closeIdleClients(node, (id) => (outlets.get(id)?.watchers.size ?? 0) > 0);
}

/** The latest time for the next turn. */
export function nodeDeadline(node: NodeState): Millis {
  const { phase } = node;
  // Records that were made after the turn's WAL append go to disk in the next turn.
  if (phase === 'serving' && (node.records.length > 0 || hasStoreWork(node))) return node.now;
  const isRunning = phase === 'serving' || phase === 'repairing';
  if (isRunning && node.walReads.length > 0) return node.now;
  return Math.min(
    phase === 'repairing' ? repairDeadline(node) : NEVER,
    phase === 'serving' ? servingDeadline(node) : NEVER,
    node.usesPubSub ? pubSubDeadline(node) : NEVER,
    node.usesWatch ? watchDeadline(node) : NEVER,
    node.etcd === null ? NEVER : etcdDeadline(node),
    node.stopping === null ? NEVER : stoppingDeadline(node),
    node.space.memory.spill !== 'off' && (phase === 'serving' || phase === 'loading')
      ? valuesDeadline(node)
      : NEVER,
    node.connections.sender.deadline,
  ) as Millis;
}

/** Steps that run in every turn do the work of these, except for the first. */
function servingDeadline(node: NodeState): number {
  let earliest = Math.min(
    node.timersAt,
    node.cache.dueAt,
    node.streamed.dueAt,
    node.connections.outlets.dueAt,
    node.redelivery.dueAt,
    node.userWatch.seedAt,
    forwardDeadline(node),
    node.usesWaiters ? waitersDeadline(node) : NEVER,
    node.postponedReads.queue.length > 0 && node.postponedReads.isDue ? node.now : NEVER,
    feedsDeadline(node),
  );
  if (node.peers !== null) earliest = Math.min(earliest, node.peers.deadline);
  for (const route of node.routes)
    if (route.routing.queues.size > 0) earliest = Math.min(earliest, queuesDeadline(node, route));
  for (const { batch, proposals, effects, store, applyThrough } of node.awake) {
    if (batch.writes.keptRows > 0) earliest = Math.min(earliest, proposals.gatherUntil);
    const mayWait = effects.waitUntil > node.now && store.appliedIndex < applyThrough;
    if (mayWait) earliest = Math.min(earliest, effects.waitUntil);
  }
  return earliest;
}

/** The earliest timer of those that housekeeping serves, and that a steady node has too. */
function steadyTimersDeadline(node: NodeState): number {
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

/** Decides whether this turn runs housekeeping. Call it after the turn's input. */
export function beginHousekeeping(node: NodeState): void {
  node.isHousekeeping = node.now >= node.housekeepingAt || node.now >= node.timersAt;
  // Only a request during this turn lowers it before `planHousekeeping`.
  if (node.isHousekeeping) node.housekeepingAt = NEVER;
}

/** Rule 3, after apply. With several groups it also looks at those that the turn has woken. */
export function checkGrowth(node: NodeState): void {
  if (!node.hasGrown && !hasSeveralGroups(node)) return;
  node.hasGrown = false;
  if (!areGroupsSteady(node) || !measureRoomyLog(node)) requestHousekeeping(node);
}

/** The turn's last step. */
export function planHousekeeping(node: NodeState): void {
  if (node.phase !== 'serving') {
    node.housekeepingAt = 0;
    return;
  }
  // The steps after apply may have woken a group too, or added to the log. Placement is such a step,
  // and also runs at a node that holds only the catalog of a cluster with several groups.
  if (!node.isHousekeeping && (node.hasGrown || node.ring?.isSplit === true)) checkGrowth(node);
  node.timersAt = steadyTimersDeadline(node);
  if (node.isHousekeeping) {
    node.timersAt = Math.min(node.timersAt, unsteadyTimersDeadline(node));
    const isSteady = isNodeSteady(node) && areGroupsSteady(node) && measureRoomyLog(node);
    node.housekeepingAt = isSteady ? Math.min(node.housekeepingAt, periodicStepsAt(node)) : 0;
  }
  // Some timers name the next millisecond although they are due, so that an idle node does not spin.
  if (node.timersAt <= node.now + 1) node.housekeepingAt = 0;
}

/** When the first of the steps is due that run at intervals, in turns that happen anyway. */
function periodicStepsAt(node: NodeState): number {
  const { nextReclaim, nextSweep, nextMembershipUpdate, space, setBack } = node;
  let earliest = Math.min(
    nextReclaim,
    node.values.sliceAt,
    nextSweep,
    nextMembershipUpdate,
    space.pollAt,
    setBack.dueAt,
  );
  const catalog = findGroup(node, CATALOG_GROUP)!;
  if (!isLeading(catalog)) earliest = Math.min(earliest, leaderLostAt(node, catalog));
  for (const group of node.awake) {
    const { saving, store, logClock } = group;
    if (saving.retryAt > node.now) earliest = Math.min(earliest, saving.retryAt);
    const readsClocks = isLeading(group) && hasCapability(store, SINCE.clockOffset);
    if (readsClocks) earliest = Math.min(earliest, logClock.checkAt);
  }
  return earliest;
}

/** Whether the state that all groups share is steady, and needs no housekeeping in every turn (rule 4). */
export function isNodeSteady(node: NodeState): boolean {
  const { wal, space, diskProgress } = node;
  if (node.stopping !== null || node.cluster === null || node.ring === null) return false;
  if (node.adopting !== null || formation.deadline(node.formation!) !== NEVER) return false;
  if (space.level !== 'ample' || diskProgress.isStalled || node.values.isUrgent) return false;
  if (guaranteedDurability(wal!) !== wal!.durability) return false;
  const catalog = findGroup(node, CATALOG_GROUP);
  if (catalog === null || catalog.raft.leader === NOBODY) return false;
  // Until then the settings and the users may be out of date.
  if (catalog.store.appliedTerm !== catalog.raft.currentTerm) return false;
  return !node.connections.outage.isStarting && areUsersSettled(node) && isThrottleIdle(node);
}

/** Rule 4, for the groups that are awake. The others have no work before their timers. */
export function areGroupsSteady(node: NodeState): boolean {
  for (const group of node.awake) if (!isGroupSteady(node, group)) return false;
  return true;
}

function isGroupSteady(node: NodeState, group: Group): boolean {
  const { raft, store, files, install, logClock } = group;
  if (group.rebuild !== null || group.drain !== null || store.retired.length > 0) return false;
  if (install.incoming !== null || files.receiving !== null) return false;
  if (group.membership.discardRequests.length > 0 || hasSnapshotWork(node, group)) return false;
  if (!isLeading(group)) return group.hashes.hashCheck === null;
  return logClock.term === raft.currentTerm && logClock.offset === 0;
}
