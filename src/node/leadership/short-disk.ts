/** A leader that is short of disk space transfers leadership (storage/disk-space.ts, rule 1). */
import { sameMember } from '../../core/members.ts';
import { findProgress } from '../../core/raft/progress.ts';
import { hasQuorum } from '../../core/raft/quorum.ts';
import { currentConfiguration, type LeaderState } from '../../core/raft/state.ts';
import type { Member } from '../../core/types.ts';
import { nameOf, REPORT_VALID_MS } from '../storage/disk-space.ts';
import { transferLeadership } from './transfer.ts';
import { chooseTransferTarget } from './transfer-target.ts';
import type { LeadershipView } from './view.ts';

/**
 * Only a leader receives reports. It waits for one report lifetime first, or leadership would
 * circle when all members are short. It waits as long between attempts, because a transfer blocks
 * writes.
 */
export function transferIfDiskShort(node: LeadershipView): void {
  const { space, now } = node;
  if (space.level === 'ample' || space.reportedAt !== now) return;
  const waitsSince = Math.max(space.ampleAt, space.transferredAt);
  for (const group of node.groups) {
    const { leading } = group.raft;
    if (leading === null || leading.transfer !== null) continue;
    if (now - Math.max(waitsSince, leading.since) < REPORT_VALID_MS) continue;
    const isEligible = (member: Member): boolean => peerHasSpace(node, leading, member);
    if (!hasQuorum(currentConfiguration(group.raft), isEligible)) continue;
    const target = chooseTransferTarget(node, group, isEligible);
    if (target === null) continue;
    transferLeadership(node, group, target.member);
    space.transferredAt = now;
  }
}

/** Whether `member` is a reachable peer that has not reported low space. */
function peerHasSpace(
  { self, space, now, config }: LeadershipView,
  leading: LeaderState,
  member: Member,
) {
  const progress = findProgress(leading, member);
  if (progress === null || sameMember(member, self!)) return false;
  if (now - progress.lastContact > config.electionTimeoutMs) return false;
  return (space.shortUntil.get(nameOf(member)) ?? 0) <= now;
}
