/**
 * Log time (docs/internals/architecture.md, "Time").
 *
 * A stamp is max(previous stamp, lower median of the voters' wall clocks), so one bad clock never
 * decides. The leader reads its own clock directly. For another voter it takes the last reading of
 * this term and advances it by the monotonic clock. It does not use its wall clock for that,
 * because setting it would shift all readings (ADR 0039). Until a quorum's clocks are known, each
 * entry keeps the previous stamp, including the no-op.
 */

import type { Millis } from '../../base/units.ts';
import { entryStamp } from '../entry.ts';
import { isVoter, sameMember } from '../members.ts';
import type { Member } from '../types.ts';
import { stampAt } from './log.ts';
import { findProgress } from './progress.ts';
import { hasQuorum } from './quorum.ts';
import { currentConfiguration, type LeaderState, type RaftState } from './state.ts';

/** The stamp of the newest entry. Stamps never decrease along a log. */
export function previousStamp(state: RaftState): number {
  const { log } = state;
  if (log.entries.length > 0) return entryStamp(log.entries[log.entries.length - 1]!);
  return log.unloadedIndex > log.baseIndex ? stampAt(log, log.unloadedIndex) : state.baseStamp;
}

const isKnown = (member: Member, leading: LeaderState): boolean =>
  (findProgress(leading, member)?.clockOffset ?? null) !== null;

/** Scratch: the voters' offsets, lowest first. `sort` would cost more than all the rest. */
const offsets: number[] = [];

/** The cluster's time by its voters' clocks; 0 while no quorum of them is known. */
export function clusterTime(
  state: RaftState,
  leading: LeaderState,
  wall: number,
  now: Millis,
): number {
  const configuration = currentConfiguration(state);
  if (!hasQuorum(configuration, isKnown, leading)) return 0;
  let count = 0;
  for (const { member, clockOffset } of leading.progress) {
    if (clockOffset === null || !isVoter(configuration, member)) continue;
    const offset = sameMember(member, state.config.self) ? wall - now : clockOffset;
    let at = count++;
    for (; at > 0 && offsets[at - 1]! > offset; at--) offsets[at] = offsets[at - 1]!;
    offsets[at] = offset;
  }
  return Math.max(0, now + offsets[(count - 1) >> 1]!);
}

export function nextStamp(
  state: RaftState,
  leading: LeaderState,
  wall: number,
  now: Millis,
): number {
  return Math.max(previousStamp(state), clusterTime(state, leading, wall, now), leading.stampFloor);
}

/** Whether the clocks of a quorum are known and show less than `time`. */
export function isQuorumBefore(state: RaftState, time: number, wall: number, now: Millis): boolean {
  return hasQuorum(currentConfiguration(state), (member) => {
    if (sameMember(member, state.config.self)) return wall < time;
    const offset = findProgress(state.leading!, member)?.clockOffset ?? null;
    return offset !== null && now + offset < time;
  });
}

/**
 * Compares our clock with the cluster time in the leader's append. A node with a skewed clock does
 * not campaign: the median would reject its clock, and its leases and deadlines would be wrong.
 */
export function noteClusterTime(state: RaftState, clock: number, wall: number): void {
  if (clock === 0) return;
  state.isClockSkewed = Math.abs(wall - clock) > state.config.clockSkewMsMax;
}

/** A detected skew expires after this many election timeouts without a leader. */
const SKEW_VERDICT_TIMEOUTS = 10;

export function mayCampaignByClock(state: RaftState, now: Millis): boolean {
  const silence = now - state.lastLeaderContact;
  return !state.isClockSkewed || silence > SKEW_VERDICT_TIMEOUTS * state.config.electionTimeoutMs;
}
