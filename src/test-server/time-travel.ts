/**
 * Moves the nodes' time ahead, without running each heartbeat of a long span.
 *
 * Keys expire by the wall clocks, so those leap. Three things need more:
 *
 * 1. A blocking command's timeout is a timer of its node. All timers run until none is left.
 * 2. One entry ages a lease by at most two seconds (core/engine/lease-clock.ts). While there are
 *    leases, the clocks leap only that far at a time, and the leader writes an entry after each leap.
 * 3. A leap looks to a node like a suspended machine, so it distrusts its state for a while. The last
 *    part of the span runs in full.
 */

import { earliestDeadline } from '../core/engine/databases.ts';
import { LEASE_STEP_MS_MAX } from '../core/engine/lease-clock.ts';
import { etcdOf } from '../core/features/etcd/public.ts';
import { previousStamp } from '../core/raft/time.ts';
import { NODE_DEFAULTS } from '../node/config.ts';
import type { Group } from '../node/group.ts';
import type { Nodes } from './nodes.ts';

/** The leader hears of the followers' clocks within this time. */
const ROUND_MS = NODE_DEFAULTS.heartbeatMs;
const LEAP_MS = LEASE_STEP_MS_MAX - ROUND_MS;
const TAIL_MS = 2 * NODE_DEFAULTS.electionTimeoutMs + 2 * ROUND_MS;
/** Bounds the work of rules 1 and 2. */
export const SLOW_SPAN_MS_MAX = 25 * 3_600_000;

/** Returns false if leases or timeouts have missed the time beyond SLOW_SPAN_MS_MAX. */
export function travel(nodes: Nodes, ms: number): boolean {
  const endMs = nodes.nowMs + ms;
  const leapEndMs = endMs - TAIL_MS;
  const slowEndMs = Math.min(leapEndMs, nodes.nowMs + SLOW_SPAN_MS_MAX);
  nodes.run(slowEndMs - nodes.nowMs, () => !hasTimeouts(nodes));
  ageLeases(nodes, slowEndMs);
  const isSlow = hasTimeouts(nodes) || nodes.leading().some(hasLeases);
  const isWhole = slowEndMs === leapEndMs || !isSlow;
  if (!isSlow || !isWhole) nodes.stepWall(Math.max(0, leapEndMs - nodes.nowMs));
  nodes.run(endMs - nodes.nowMs);
  // As in Redis, a key lives through its last millisecond. A test expects it to be gone by now.
  if (nodes.leading().some(({ store }) => earliestDeadline(store) === endMs)) nodes.run(1);
  return isWhole;
}

/**
 * Each leap comes while the last entry is on its way. The followers' answers then have their new
 * time, and the leader writes the next entry without waiting for a heartbeat.
 */
function ageLeases(nodes: Nodes, endMs: number): void {
  while (nodes.nowMs + ROUND_MS < endMs) {
    const leasing = nodes.leading().filter(hasLeases);
    if (leasing.length === 0) break;
    const stamp = (): number => Math.min(...leasing.map(({ raft }) => previousStamp(raft)));
    const roomMs = stamp() + LEAP_MS - nodes.nowMs;
    // Without room, the leader cannot write, and nothing can age the leases.
    nodes.stepWall(Math.min(endMs - ROUND_MS - nodes.nowMs, roomMs > 0 ? roomMs : LEAP_MS));
    const leaptToMs = nodes.nowMs;
    nodes.runUpTo(ROUND_MS, () => stamp() >= leaptToMs);
  }
  nodes.settle();
}

const hasLeases = ({ store }: Group): boolean =>
  (etcdOf(store)?.leases ?? 0) > 0 || store.tables.some(({ expiringLeases }) => expiringLeases > 0);

const hasTimeouts = (nodes: Nodes): boolean =>
  nodes.running().some(({ waiters }) => waiters.all.size > 0 && waiters.nextTimeoutAt < Infinity);
