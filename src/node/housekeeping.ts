/**
 * Decides which turns run housekeeping: the steps that serve timers and rare changes, not requests.
 *
 * Invariant: a turn skips those steps only if they would have had nothing to do. So they run
 *
 * 1. when a timer is due (tick.ts), or one of the periodic steps that need no turn of their own,
 * 2. after `requestHousekeeping`, which follows every input that is not on the path of a request, and
 *    every change of a role, of the settings or of the catalog,
 * 3. when the log has grown so far that a snapshot is due, or that writers may have to wait, and
 * 4. in every turn, while the node is not *steady*: while it boots, stops, lacks a leader, takes a
 *    snapshot, slows writers, and so on.
 *
 * sim/check/invariants/housekeeping.ts checks that no change escapes rule 2.
 */

import { NEVER, NOBODY } from '../base/units.ts';
import { SINCE } from '../core/capabilities.ts';
import { formation } from '../core/formation/step.ts';
import { hasCapability } from '../core/store/databases.ts';
import { CATALOG_GROUP } from '../core/types.ts';
import { guaranteedDurability } from '../core/wal/queue.ts';
import { findGroup, hasSeveralGroups, requestHousekeeping } from './common.ts';
import { type Group, isLeading } from './group.ts';
import { isThrottleIdle, measureRoomyLog } from './proposals/throttle.ts';
import { leaderLostAt } from './replicas/settings.ts';
import { areUsersSettled } from './routing/users.ts';
import { hasSnapshotWork } from './snapshots/snapshots.ts';
import type { NodeState } from './state.ts';
import { steadyTimersDeadline, unsteadyTimersDeadline } from './tick.ts';

/** After the turn's input. */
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
  // The steps after apply may have woken a group too, or added to the log.
  if (!node.isHousekeeping && (node.hasGrown || node.groups.length > 1)) checkGrowth(node);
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

/** Rule 4, for what the groups share. */
export function isNodeSteady(node: NodeState): boolean {
  const { wal, space, diskProgress } = node;
  if (node.stopping !== null || node.cluster === null || node.ring === null) return false;
  if (node.adopting !== null || formation.deadline(node.formation!) !== NEVER) return false;
  if (space.level !== 'ample' || diskProgress.isStalled) return false;
  if (guaranteedDurability(wal!) !== wal!.durability) return false;
  const catalog = findGroup(node, CATALOG_GROUP);
  if (catalog === null || catalog.raft.leader === NOBODY) return false;
  // Until then the settings and the users may be out of date.
  if (catalog.store.appliedTerm !== catalog.raft.currentTerm) return false;
  return areUsersSettled(node) && isThrottleIdle(node);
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
