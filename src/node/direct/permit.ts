/**
 * When a leader's table is the answer to any read, and for how long.
 *
 * 1. No other node leads: this one is the only voter, or holds a read lease.
 * 2. The *store* has applied all that is committed, including the term's no-op. Raft's own applied
 *    index runs ahead of the store's.
 * 3. A permit is short, so that a stalled core soon looks stalled.
 * 4. A permit's horizon is the log time that the cluster can reach before the permit ends.
 */
import { sameMember } from '../../core/members.ts';
import { leasedMs, newestRenewal } from '../../core/raft/lease.ts';
import { hasQuorum } from '../../core/raft/quorum.ts';
import { currentConfiguration } from '../../core/raft/state.ts';
import { type Group, usesLeases } from '../group.ts';
import { stampOf } from '../replication/log-clock.ts';
import type { DirectView } from './view.ts';

export const PERMIT_MS_MAX = 500;
/** The wall clock may run ahead of the monotonic one by twice the reader's tolerance. */
export const HORIZON_MARGIN_MS = 11;

/** Sets the permit's end, wall offset and horizon. */
export function renewPermit(node: DirectView, group: Group): void {
  const { direct, now } = node;
  const { permit } = direct;
  permit.end = 0;
  permit.horizon = Math.max(group.store.logTime, direct.ticketStamp);
  if (!isCurrent(group)) return;
  if (isOnlyVoter(node, group)) {
    permit.end = now + PERMIT_MS_MAX;
    permit.wallOffset = node.wall - now;
  } else {
    const renewal = usesLeases(group) ? newestRenewal(group.raft, node.wall, now) : null;
    if (renewal === null) return;
    permit.end = Math.min(now + PERMIT_MS_MAX, renewal.sentAt + leasedMs(group.raft));
    permit.wallOffset = renewal.wall - renewal.sentAt;
  }
  const reach = stampOf(node, group) + permit.end - now + HORIZON_MARGIN_MS;
  permit.horizon = Math.max(permit.horizon, reach);
  direct.commitIndex = group.raft.commitIndex;
}

function isCurrent({ raft: { leading, commitIndex }, store }: Group): boolean {
  if (leading === null || leading.transfer !== null || leading.hasSentTimeoutNow) return false;
  return store.appliedIndex === commitIndex && commitIndex >= leading.noopIndex;
}

/** Whether this node alone is a quorum. It also records the configuration that the permit depends on. */
function isOnlyVoter({ direct }: DirectView, { raft }: Group): boolean {
  const configuration = currentConfiguration(raft);
  if (configuration !== direct.configuration) {
    direct.configuration = configuration;
    direct.isOnlyVoter = hasQuorum(configuration, (voter) => sameMember(voter, raft.config.self));
  }
  return direct.isOnlyVoter;
}
