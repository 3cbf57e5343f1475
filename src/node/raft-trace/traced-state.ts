/** The part of a Raft machine's state that a trace shows. It is updated change by change. */
import { lastIndex } from '../../core/raft/log.ts';
import { currentConfiguration, type RaftState, type Role } from '../../core/raft/state.ts';
import type { Configuration, Member } from '../../core/types.ts';
import type { TraceConfChange, TraceEvent, TraceName, TraceRole } from './event.ts';

export interface TracedState {
  readonly nid: string;
  term: number;
  vote: string;
  commit: number;
  role: TraceRole;
  log: number;
  configuration: Configuration;
}

export function tracedStateOf(raft: RaftState): TracedState {
  return {
    nid: `${raft.config.self.id}`,
    term: raft.currentTerm,
    vote: voteOf(raft.votedFor),
    commit: raft.commitIndex,
    role: traceRole(raft.role),
    log: lastIndex(raft.log),
    configuration: currentConfiguration(raft),
  };
}

export function eventOf(name: TraceName, traced: TracedState): TraceEvent {
  const { nid, term, vote, commit, role, log, configuration } = traced;
  const conf = [idsOf(configuration.voters), idsOf(configuration.outgoing)] as const;
  return { name, nid, state: { term, vote, commit }, role, log, conf };
}

export const voteOf = (member: Member | null): string => `${member?.id ?? 0}`;

/** A pre-candidate counts as a follower, because pre-votes change no traced state. */
function traceRole(role: Role): TraceRole {
  if (role === 'leader') return 'StateLeader';
  return role === 'candidate' ? 'StateCandidate' : 'StateFollower';
}

export const idsOf = (members: readonly Member[]): string[] => members.map(({ id }) => `${id}`);

/** The difference between two configurations by node id. Replacing a store changes no id. */
export function changeBetween(before: Configuration, after: Configuration): TraceConfChange {
  const old = idsOf(before.voters);
  const learned = idsOf(before.learners);
  const newconf = idsOf(after.voters);
  const added = newconf.filter((nid) => !old.includes(nid));
  const removed = old.filter((nid) => !newconf.includes(nid));
  const learning = idsOf(after.learners).filter((nid) => !learned.includes(nid));
  const changes = [
    ...added.map((nid) => ({ nid, action: 'AddNewServer' as const })),
    ...removed.map((nid) => ({ nid, action: 'RemoveServer' as const })),
    ...learning.map((nid) => ({ nid, action: 'AddLearner' as const })),
  ];
  return { changes, newconf };
}
