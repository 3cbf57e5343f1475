/**
 * Read leases: a leader confirms reads without a round trip (thesis §6.4.1, ADR 0041).
 *
 * 1. A member that handles an append promises its sender to help elect no other leader for
 *    `readLeaseMs`. The promise outlasts a change of term. A member that restarts has forgotten its
 *    promises, so it withholds its vote from everybody for that long.
 * 2. Each heartbeat starts a round. The leader holds a lease while a quorum of its current
 *    configuration has answered a round that it *sent* less than a lease ago.
 * 3. Clocks run at different rates, so the leader uses only nine tenths of the promise.
 * 4. The monotonic clock stops while a host is suspended, and the wall clock can be set. So a round
 *    counts only while both have advanced alike since it was sent.
 * 5. A transfer releases the voters from their promises, and TimeoutNow may arrive at any later time.
 *    So a leader has no lease during a transfer, and none in the rest of its term once it has sent that.
 * 6. A leader that uses no leases waives the promise in its appends, and such rounds give no lease.
 *    Only the append decides, because a follower's copy of the setting may lag. Earlier promises stand.
 */
import type { Millis } from '../../base/units.ts';
import { sameMember } from '../members.ts';
import type { Member } from '../types.ts';
import { findProgress } from './progress.ts';
import { hasQuorum } from './quorum.ts';
import { currentConfiguration, type LeaderState, type RaftState, type Renewal } from './state.ts';

const USED_SHARE = 0.9;
/** Both clocks are read in whole milliseconds, and not at the same instant. */
const CLOCKS_APART_MS_MAX = 5;

export function promiseLease(state: RaftState, leader: Member, now: Millis): void {
  state.promisedTo = leader;
  state.promisedUntil = (now + state.config.readLeaseMs) as Millis;
}

/** A leader that asks for votes has stepped down, so its lease is over. */
export function isVoteWithheld(state: RaftState, candidate: Member, now: Millis): boolean {
  const { promisedTo, promisedUntil } = state;
  return now < promisedUntil && (promisedTo === null || !sameMember(promisedTo, candidate));
}

/** Call it before the heartbeats are sent. */
export function renewLease(state: RaftState, leading: LeaderState, wall: number, now: Millis) {
  const { readLeaseMs } = state.config;
  if (readLeaseMs === 0) return;
  const { renewals } = leading;
  while (renewals.length > 0 && now - renewals[0]!.sentAt >= readLeaseMs) renewals.shift();
  leading.round++;
  if (!state.waivesPromises) renewals.push({ round: leading.round, sentAt: now, wall });
}

/** Forgets the earlier rounds, because the reply to a waiving append would confirm them too. */
export function waivePromises(state: RaftState, areWaived: boolean): void {
  state.waivesPromises = areWaived;
  if (areWaived) state.leading?.renewals.splice(0);
}

/** For how long after it was sent a confirmed round gives a lease. */
export const leasedMs = ({ config }: RaftState): number =>
  Math.floor(config.readLeaseMs * USED_SHARE) - CLOCKS_APART_MS_MAX;

/** Rule 4. */
const areClocksAlike = (renewal: Renewal, wall: number, now: Millis): boolean =>
  Math.abs(wall - renewal.wall - (now - renewal.sentAt)) <= CLOCKS_APART_MS_MAX;

/** Whether no other leader was elected before the clocks showed `wall` and `now`. */
export function holdsLease(state: RaftState, wall: number, now: Millis): boolean {
  const { leading } = state;
  if (leading === null || state.commitIndex < leading.noopIndex) return false;
  if (leading.transfer !== null || leading.hasSentTimeoutNow) return false;
  const usedMs = leasedMs(state);
  for (const renewal of leading.renewals) {
    const ageMs = now - renewal.sentAt;
    const areAlike = areClocksAlike(renewal, wall, now);
    if (ageMs < usedMs && areAlike) return isConfirmed(state, leading, renewal.round);
  }
  return false;
}

/** The round that gives the longest lease. Null: there is no lease. */
export function newestRenewal(state: RaftState, wall: number, now: Millis): Renewal | null {
  if (!holdsLease(state, wall, now)) return null;
  const { renewals } = state.leading!;
  for (let at = renewals.length - 1; at >= 0; at--) {
    const renewal = renewals[at]!;
    if (!areClocksAlike(renewal, wall, now)) continue;
    if (isConfirmed(state, state.leading!, renewal.round)) return renewal;
  }
  return null;
}

/** Whether a quorum has answered `round` or a later one. */
export function isConfirmed(state: RaftState, leading: LeaderState, round: number): boolean {
  return hasQuorum(
    currentConfiguration(state),
    (member) =>
      sameMember(member, state.config.self) ||
      (findProgress(leading, member)?.ackedRound ?? 0) >= round,
  );
}
