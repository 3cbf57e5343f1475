/**
 * With several groups, a turn visits only those in `node.awake`.
 *
 * 1. A group without work goes to sleep at the end of a turn, until its next timer.
 * 2. Whatever gives it work calls `wake`. A step of its Raft machine does, so every heartbeat does.
 * 3. What the limits of the log count of sleeping groups is kept as a sum.
 */

import { store } from '../../core/apply/step.ts';
import { raft } from '../../core/raft/step.ts';
import { snapshots } from '../../core/snapshots/step.ts';
import { requestHousekeeping, wake } from '../common.ts';
import { type Group, isLeading } from '../group.ts';
import { expiryDeadline } from '../proposals/expiry.ts';
import { hasSnapshotWork } from '../snapshots/snapshots.ts';
import { extraEntries, snapshotWeight } from '../storage/log-limits.ts';
import { isReplicaBusy } from './replica-changes.ts';
import type { ReplicasView } from './view.ts';

/** The turn's first step, with several groups. */
export function wakeDueGroups(node: ReplicasView): void {
  const { sleepers, now } = node;
  const isLogBehind = node.logCredit.isBehind && node.awake.length < node.groups.length;
  if (now < sleepers.wakeAt && !isLogBehind) return;
  requestHousekeeping(node);
  sleepers.wakeAt = Number.POSITIVE_INFINITY;
  for (const group of node.groups) {
    const until = group.sleep?.until ?? now;
    if (until <= now || isLogBehind) wake(node, group);
    else sleepers.wakeAt = Math.min(sleepers.wakeAt, until);
  }
}

/** The turn's last step, with several groups. */
export function restIdleGroups(node: ReplicasView): void {
  if (node.phase !== 'serving' || node.logCredit.isBehind) return;
  const { awake } = node;
  for (let at = awake.length - 1; at >= 0; at--) {
    const group = awake[at]!;
    if (hasWork(node, group)) continue;
    putToSleep(node, group);
    awake[at] = awake.at(-1)!;
    awake.pop();
  }
}

function hasWork(node: ReplicasView, group: Group): boolean {
  const { unsynced, raft: state } = group;
  if (unsynced.turnTicket + unsynced.tickets.length > 0) return true;
  if (group.rebuild !== null || state.isQuarantined) return true;
  if (group.store.appliedIndex < group.applyThrough || isReplicaBusy(node, group)) return true;
  if (isLeading(group)) {
    const isSettled = state.leading!.uncommittedBytes === 0 && group.logClock.offset === 0;
    if (!isSettled) return true;
  } else if (group.hashes.hashCheck !== null) return true;
  return group.membership.discardRequests.length > 0 || hasSnapshotWork(node, group);
}

function putToSleep(node: ReplicasView, group: Group): void {
  const { sleepers } = node;
  const until = Math.min(
    raft.deadline(group.raft),
    expiryDeadline(node, group),
    snapshots.deadline(group.files),
    store.deadline(group.store),
    isLeading(group) ? Math.max(node.now + 1, group.hashes.askAt) : Number.POSITIVE_INFINITY,
  );
  const contentBytes = snapshotWeight(group.store);
  const { log } = group.raft;
  const entries = log.outline.count + log.entries.length - extraEntries(node, group);
  group.sleep = { until, contentBytes, entries };
  sleepers.wakeAt = Math.min(sleepers.wakeAt, until);
  sleepers.contentBytes += contentBytes;
  sleepers.entries += entries;
}
