/** Stepping down: on a higher term, on an append from a leader, or on losing the quorum. */
import { nextBelow } from '../../base/prng.ts';
import type { Millis, Term } from '../../base/units.ts';
import type { RaftOut } from './out.ts';
import { persistHardState } from './persist.ts';
import { changeRole } from './roles.ts';
import { forgetLeader, type RaftState } from './state.ts';

export function resetElectionDeadline(state: RaftState, now: Millis): void {
  state.hurriesUntil = 0 as Millis;
  if (state.passedOver.length > 0) state.passedOver = [];
  const base = state.config.electionTimeoutMs;
  state.electionDeadline = (now + base + nextBelow(state.prng, base)) as Millis;
}

/**
 * Becomes a follower in `term`, keeping the vote if the term is unchanged. Refuses unconfirmed
 * reads, because this node can no longer confirm them.
 */
export function becomeFollower(state: RaftState, out: RaftOut, term: Term, now: Millis): void {
  const wasFollower = state.role === 'follower';
  if (state.leading !== null) {
    for (const read of state.leading.reads) out.readsRefused.push(read.id);
    forgetLeader(state);
  }
  changeRole(state, 'follower');
  if (term > state.currentTerm) {
    persistHardState(state, out, term, null);
    forgetLeader(state);
  }
  if (!wasFollower || now < state.hurriesUntil) resetElectionDeadline(state, now);
}
