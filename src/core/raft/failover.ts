/**
 * Failover without an election timeout, when the leader's process seems to be gone (ADR 0083).
 *
 * 1. The report may be wrong, because a firewall can refuse connections for a living leader. So it
 *    ends only leader stickiness, never a promise (lease.ts). The pre-vote fails while a quorum still
 *    hears the leader.
 * 2. The follower then hurries for one election timeout: it repeats its pre-vote at short intervals,
 *    because the others may get their reports later. A leader, a vote or a new term ends the hurry.
 * 3. All followers notice at once, which would split the vote. So they start in a fixed order. On a
 *    slow link their requests still cross, so each denies a later one whose log is no better.
 * 4. A follower that a quorum does not need usually lacks the last entries, and cannot win. Its pre-vote
 *    takes it out of the order. A follower that has not heard its leader for an election timeout also
 *    takes that pre-vote as the report, because its own timer may run much longer.
 */
import type { Millis, NodeId } from '../../base/units.ts';
import { isVoteNeeded } from './configurations.ts';
import { lastIndex, lastTerm } from './log.ts';
import type { PreVote } from './message.ts';
import { currentConfiguration, forgetLeader, type RaftState } from './state.ts';
import { mayCampaignByClock } from './time.ts';

const STEPS_PER_HEARTBEAT = 4;

/** The time between the starts of two followers, and between the pre-votes of one. */
export const hurriedStepMs = ({ config }: RaftState): number =>
  Math.ceil(config.heartbeatMs / STEPS_PER_HEARTBEAT);

/** The order differs by group, so that one node does not inherit all groups. */
function placeOf(state: RaftState, node: NodeId): number {
  const { voters } = currentConfiguration(state);
  const at = voters.findIndex(({ id }) => id === node);
  return at < 0 ? voters.length : (at + state.config.group) % voters.length;
}

const mayCampaign = (state: RaftState, now: Millis): boolean =>
  isVoteNeeded(state) && !state.isQuarantined && mayCampaignByClock(state, now);

export function leaderGone(state: RaftState, now: Millis): void {
  const gone = state.leaderMember;
  if (gone === null) return;
  forgetLeader(state);
  if (!mayCampaign(state, now)) return;
  state.passedOver.push(gone.id);
  const freeAt = Math.max(now, state.promisedUntil);
  state.electionDeadline = startAfter(state, freeAt);
  state.hurriesUntil = (freeAt + state.config.electionTimeoutMs) as Millis;
}

/** When this node campaigns, if the first of the order does so at `freeAt`. */
function startAfter(state: RaftState, freeAt: number): Millis {
  const place = placeOf(state, state.config.self.id);
  const ahead = currentConfiguration(state).voters.filter(
    ({ id }) => placeOf(state, id) < place && !state.passedOver.includes(id),
  );
  return (freeAt + ahead.length * hurriedStepMs(state)) as Millis;
}

/** A node whose log is behind ours has asked for a pre-vote (rule 4). */
export function passOver(state: RaftState, node: NodeId, now: Millis): void {
  if (state.role !== 'follower' || !mayCampaign(state, now) || state.passedOver.includes(node))
    return;
  state.passedOver.push(node);
  if (now < state.hurriesUntil) {
    const startAt = startAfter(state, Math.max(now, state.promisedUntil));
    if (startAt < state.electionDeadline) state.electionDeadline = startAt;
  } else if (now - state.lastLeaderContact >= state.config.electionTimeoutMs)
    leaderGone(state, now);
}

/** Whether this node denies the pre-vote in favour of its own campaign (rule 3). */
export function goesFirst(state: RaftState, asked: PreVote, now: Millis): boolean {
  if (now >= state.hurriesUntil) return false;
  const isTie = asked.lastIndex === lastIndex(state.log) && asked.lastTerm === lastTerm(state.log);
  return isTie && placeOf(state, state.config.self.id) < placeOf(state, asked.from.id);
}
