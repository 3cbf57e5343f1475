/**
 * The voter's side of an election (thesis §3.4, §3.6.1, §4.2.3, §9.6).
 *
 * 1. A node votes once per term, for a log at least as up to date as its own. The vote is durable
 *    before the reply is sent.
 * 2. Leader stickiness: a node that heard from a leader within the minimum election timeout grants
 *    no vote, even at a higher term. The exceptions are a leadership transfer, and a request from
 *    that leader itself, which must have stepped down.
 * 3. A learner replies too: the candidate may know a newer configuration.
 * 4. A pre-vote changes no term and no vote, and restarts no timer.
 * 5. A node ignores requests that would break its promise to a leader (lease.ts). The candidate
 *    repeats them.
 */
import { type Millis, NOBODY } from '../../base/units.ts';
import { sameMember } from '../members.ts';
import { goesFirst, passOver } from './failover.ts';
import { isVoteWithheld } from './lease.ts';
import { lastIndex, lastTerm } from './log.ts';
import type { PreVote, Vote } from './message.ts';
import type { RaftOut } from './out.ts';
import { persistHardState, send } from './persist.ts';
import type { RaftState } from './state.ts';
import { becomeFollower, resetElectionDeadline } from './step-down.ts';

/** §3.6.1: later last term wins; with equal terms the longer log does. */
export function isUpToDate(state: RaftState, asked: PreVote | Vote): boolean {
  const ownTerm = lastTerm(state.log);
  if (asked.lastTerm !== ownTerm) return asked.lastTerm > ownTerm;
  return asked.lastIndex >= lastIndex(state.log);
}

export function hasFreshLeader(state: RaftState, now: Millis): boolean {
  if (state.role === 'leader') return true;
  if (state.leader === NOBODY) return false;
  return now - state.lastLeaderContact < state.config.electionTimeoutMs;
}

export function receivePreVote(state: RaftState, out: RaftOut, asked: PreVote, now: Millis): void {
  if (!isUpToDate(state, asked)) passOver(state, asked.from.id, now);
  // A denial might end the campaign, although this node knows no leader.
  if (!hasFreshLeader(state, now) && isVoteWithheld(state, asked.from, now)) return;
  const hasOtherLeader = hasFreshLeader(state, now) && asked.from.id !== state.leader;
  const isDisturbing = hasOtherLeader || goesFirst(state, asked, now);
  send(state, out, {
    type: 'pre-vote-reply',
    from: state.config.self,
    to: asked.from,
    term: state.currentTerm,
    askedTerm: asked.askedTerm,
    granted: asked.askedTerm > state.currentTerm && !isDisturbing && isUpToDate(state, asked),
  });
}

export function receiveVote(
  state: RaftState,
  out: RaftOut,
  { asked, wall }: { readonly asked: Vote; readonly wall: number },
  now: Millis,
): void {
  const isCurrent = asked.term >= state.currentTerm;
  if (isCurrent && !asked.isTransfer && isVoteWithheld(state, asked.from, now)) return;
  if (asked.term > state.currentTerm) {
    const isDisturbing = hasFreshLeader(state, now) && asked.from.id !== state.leader;
    if (isDisturbing && !asked.isTransfer) return;
    becomeFollower(state, out, asked.term, now);
  }
  const granted = asked.term === state.currentTerm && mayVoteFor(state, asked);
  if (granted && state.votedFor === null) {
    persistHardState(state, out, state.currentTerm, asked.from);
  }
  if (granted) resetElectionDeadline(state, now);
  send(state, out, {
    type: 'vote-reply',
    from: state.config.self,
    to: asked.from,
    term: state.currentTerm,
    granted,
    wall,
  });
}

function mayVoteFor(state: RaftState, asked: Vote): boolean {
  if (state.votedFor !== null) return sameMember(state.votedFor, asked.from);
  return state.leader === NOBODY && isUpToDate(state, asked);
}
