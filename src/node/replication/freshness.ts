/**
 * Computes the age of the state that a stale read sees.
 *
 * The state is current as of the latest time for which it has every entry committed by then. A
 * leader's append gives such a time through its commit index. It counts only once an entry of that
 * term is applied here, because a new leader does not know at first what its predecessor committed.
 * A message may have waited since the previous turn, so it gets that turn's time.
 *
 * The age excludes network delay. It also ignores that the sender may have been deposed: such a
 * leader steps down within two election timeouts. A node that was paused for longer ignores commit
 * indexes for two election timeouts after it resumes. It may wrongly believe that it leads, and its
 * incoming messages may be old.
 */

import { type LogIndex, type Millis, ZERO_INDEX } from '../../base/units.ts';
import { requestHousekeeping } from '../common.ts';
import { type Group, isLeading } from '../group.ts';
import type { CommitPoint } from '../group-state/log-progress.ts';
import type { FreshnessView, ReplicationView } from './view.ts';

/** The wire value for an unknown age. */
const UNKNOWN_AGE = 0xffff_ffff;

/** A deposed leader may not notice for this many election timeouts. */
export const STEP_DOWN_TIMEOUTS = 2;

/** By `at` the leader of `term` had committed everything through `index`. */
export function noteCommitted(node: FreshnessView, group: Group, point: CommitPoint): void {
  const { now, awakeSince, config } = node;
  group.freshness.leaderCommitIndex = point.index;
  moveGoal(group, point.index, now);
  if (now - awakeSince < STEP_DOWN_TIMEOUTS * config.electionTimeoutMs) return;
  advanceFreshness(group);
  group.freshness.awaited ??= point;
}

/** Keeps a goal until it is reached, so a lagging store is stuck with an old one. */
function moveGoal({ store, freshness: { goal } }: Group, index: LogIndex, now: Millis): void {
  if (store.appliedIndex >= goal.index) {
    goal.since = goal.index === ZERO_INDEX ? null : now;
    goal.index = index;
  } else if (index < goal.index) {
    // A new leader may not know the commit index yet, or a majority has lost entries.
    goal.index = index;
  }
}

/**
 * Detects, before a turn, that the process was stopped or the host was suspended. Only the wall
 * clock shows a suspension. By the monotonic clock, the state would still look fresh.
 */
export function detectPause(node: ReplicationView, now: Millis, wall: number): void {
  const isFirst = node.wall === 0;
  const stoppedMs = now - node.now;
  const suspendedMs = wall - node.wall - stoppedMs;
  const thresholdMs = STEP_DOWN_TIMEOUTS * node.config.electionTimeoutMs;
  if (isFirst || Math.max(stoppedMs, suspendedMs) < thresholdMs) return;
  node.awakeSince = now;
  requestHousekeeping(node);
  if (suspendedMs < thresholdMs) return;
  for (const { freshness } of node.groups) {
    freshness.currentAt = null;
    freshness.awaited = null;
  }
}

function advanceFreshness({ store, freshness }: Group): void {
  const { awaited } = freshness;
  if (awaited === null || store.appliedIndex < awaited.index) return;
  if (store.appliedTerm < awaited.term) return;
  freshness.currentAt = awaited.at;
  freshness.awaited = null;
}

/** In milliseconds and at least 1, because age 0 means a read through the leader. */
export function ageOf(node: FreshnessView, group: Group): number {
  if (isLeading(group)) noteOwnCommit(node, group);
  advanceFreshness(group);
  const { currentAt } = group.freshness;
  return currentAt === null ? UNKNOWN_AGE : Math.max(1, node.now - currentAt);
}

/** A leader uses its own commit index. */
export function noteOwnCommit(node: FreshnessView, group: Group): void {
  const { commitIndex: index, currentTerm: term } = group.raft;
  noteCommitted(node, group, { index, term, at: node.now });
}
