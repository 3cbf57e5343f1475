/**
 * liveness: a follower resets its election timer only when it hears from its leader or grants a vote
 * (§3.4). Otherwise a candidate that cannot win keeps all other nodes from campaigning.
 * A leader that is gone and a new election timeout move the timer too. ../steps checks those.
 */
import type { RaftState, Role } from '../../../src/core/raft/state.ts';
import { violate } from '../online/violate.ts';

interface Seen {
  role: Role;
  term: number;
  contact: number;
  deadline: number;
  hurriesUntil: number;
  timeoutMs: number;
}

export class TimerCheck {
  readonly #seen = new WeakMap<RaftState, Seen>();

  afterTurn(raft: RaftState, now: number): void {
    const {
      role,
      currentTerm: term,
      lastLeaderContact: contact,
      electionDeadline: deadline,
      hurriesUntil,
    } = raft;
    const timeoutMs = raft.config.electionTimeoutMs;
    const seen = this.#seen.get(raft);
    if (seen === undefined) {
      this.#seen.set(raft, { role, term, contact, deadline, hurriesUntil, timeoutMs });
      return;
    }
    const isSooner = now < hurriesUntil && deadline < seen.deadline;
    if (
      !isSooner &&
      seen.deadline !== deadline &&
      seen.hurriesUntil === hurriesUntil &&
      seen.timeoutMs === timeoutMs
    ) {
      // An expired timer always restarts.
      const isRunning = seen.deadline > now && seen.role === 'follower' && role === 'follower';
      // Two turns can share a millisecond, so a contact at `now` may be new.
      const hasNoContact = seen.contact === contact && contact < now;
      if (isRunning && hasNoContact && seen.term === term && raft.votedFor === null) {
        violate(
          'liveness',
          `node ${raft.config.self.id} reset its timer, but heard from no leader`,
        );
      }
    }
    seen.role = role;
    seen.term = term;
    seen.contact = contact;
    seen.deadline = deadline;
    seen.hurriesUntil = hurriesUntil;
    seen.timeoutMs = timeoutMs;
  }
}
