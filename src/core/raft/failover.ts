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

export function leaderGone(state: RaftState, now: Millis): void {
  const gone = state.leaderMember;
  if (gone === null) return;
  forgetLeader(state);
  if (!isVoteNeeded(state) || state.isQuarantined || !mayCampaignByClock(state, now)) return;
  const place = placeOf(state, state.config.self.id);
  const ahead = placeOf(state, gone.id) < place ? place - 1 : place;
  const freeAt = Math.max(now, state.promisedUntil);
  state.electionDeadline = (freeAt + ahead * hurriedStepMs(state)) as Millis;
  state.hurriesUntil = (freeAt + state.config.electionTimeoutMs) as Millis;
}

/** Whether this node denies the pre-vote in favour of its own campaign (rule 3). */
export function goesFirst(state: RaftState, asked: PreVote, now: Millis): boolean {
  if (now >= state.hurriesUntil) return false;
  const isTie = asked.lastIndex === lastIndex(state.log) && asked.lastTerm === lastTerm(state.log);
  return isTie && placeOf(state, state.config.self.id) < placeOf(state, asked.from.id);
}
