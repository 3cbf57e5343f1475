/**
 * Raft's roles as a chart (thesis figure 3.3), built from the machine's own transition table, and a
 * checker for the roles observed between turns.
 *
 * 1. A follower is a voter, a learner or an outsider. Only voters campaign. A removed voter or
 *    leader keeps its role until it knows that the removal is committed (§4.2.2).
 * 2. One turn may take several transitions. Some path must connect the two observed states and fit
 *    their terms: a candidate enters a new term, a follower may, and no other role does.
 *
 * No node runs this chart. The machine asserts each role change. This checker adds terms and
 * membership.
 */
import { type AnyStateMachine, createMachine } from 'xstate';
import { assert } from '../../../src/base/assert.ts';
import { includesMember } from '../../../src/core/members.ts';
import { isVoteNeeded } from '../../../src/core/raft/configurations.ts';
import { ROLE_TRANSITIONS } from '../../../src/core/raft/roles.ts';
import { currentConfiguration, type RaftState, type Role } from '../../../src/core/raft/state.ts';
import { type Arrow, arrowsOf, pathOfState, statesOf } from './arrows.ts';

/** The cause of each transition, for the docs. */
export const ROLE_REASONS: Readonly<Record<Role, Readonly<Partial<Record<Role, string>>>>> = {
  follower: {
    'pre-candidate': 'no leader was heard for an election timeout, or the leader is gone',
    candidate: 'the leader transfers leadership, or the cluster bootstraps',
  },
  'pre-candidate': {
    follower: 'a leader or a higher term is heard, or no majority would vote for it',
    candidate: 'a majority would vote for it',
    'pre-candidate': 'another election timeout has passed',
  },
  candidate: {
    follower: 'a leader or a higher term is heard, or no majority votes for it',
    leader: 'a majority votes for it; its own vote counts once durable',
    'pre-candidate': 'another election timeout has passed',
  },
  leader: {
    follower: 'it sees a higher term, loses its quorum, or is removed',
  },
};

const MEMBER_KINDS = {
  voter: 'it has a vote, or its removal is not known to be committed',
  learner: 'it receives the log and has no vote',
  outsider: 'removed, or not yet added',
} as const;

export type MemberKind = keyof typeof MEMBER_KINDS;

const ROLES = Object.keys(ROLE_TRANSITIONS) as readonly Role[];

/** Each event is named after the new role. */
function arrowsFrom(role: Role) {
  return Object.fromEntries(
    ROLE_TRANSITIONS[role].map((target) => {
      const description = ROLE_REASONS[role][target] ?? '';
      return [target, { target: `#role.${target}`, description }];
    }),
  );
}

/** A follower's membership follows the current configuration. */
function followerSubstate(kind: MemberKind) {
  const others = Object.keys(MEMBER_KINDS).filter((other) => other !== kind);
  const moves = others.map((other) => [
    `become-${other}`,
    { target: other, description: 'a new configuration takes effect or is committed' },
  ]);
  const campaigns = kind === 'voter' ? arrowsFrom('follower') : {};
  return { description: MEMBER_KINDS[kind], on: { ...campaigns, ...Object.fromEntries(moves) } };
}

const followerState = {
  initial: 'voter',
  states: {
    voter: followerSubstate('voter'),
    learner: followerSubstate('learner'),
    outsider: followerSubstate('outsider'),
  },
};

export const roleChart: AnyStateMachine = createMachine({
  id: 'role',
  initial: 'follower',
  states: Object.fromEntries(
    ROLES.map((role) => [role, role === 'follower' ? followerState : { on: arrowsFrom(role) }]),
  ),
});

/** The role and term of one Raft machine between two turns. */
export interface RoleAt {
  /** The state of the chart. */
  readonly path: string;
  readonly term: number;
}

export function roleAt(raft: RaftState): RoleAt {
  const { role, currentTerm: term } = raft;
  const kind = memberKindOf(raft);
  // A leader may have any membership. A campaigning non-voter gets a path outside the chart.
  const isPlain = role === 'leader' || (role !== 'follower' && kind === 'voter');
  return { path: isPlain ? role : `${role}.${kind}`, term };
}

export function memberKindOf(raft: RaftState): MemberKind {
  if (isVoteNeeded(raft)) return 'voter';
  const { learners } = currentConfiguration(raft);
  return includesMember(learners, raft.config.self) ? 'learner' : 'outsider';
}

/** Whether the term may stay or rise when a node enters or keeps a role. */
const TERMS: Readonly<Record<Role, { readonly mayStay: boolean; readonly mayRise: boolean }>> = {
  follower: { mayStay: true, mayRise: true },
  'pre-candidate': { mayStay: true, mayRise: false },
  candidate: { mayStay: false, mayRise: true },
  leader: { mayStay: true, mayRise: false },
};

/** Throws if no path through the chart leads from `before` to `after`. */
export function checkRoleStep(before: RoleAt, after: RoleAt): void {
  assert(after.term >= before.term, 'monotonic', 'the term decreased');
  const reachable = REACHABLE.get(before.path);
  assert(reachable !== undefined, 'election-safety', `no role: ${before.path}`);
  const hasRisen = after.term > before.term;
  if (reachable.has(keyOf(after.path, hasRisen))) return;
  const way = `${before.path} → ${after.path}, ${hasRisen ? 'in a later term' : 'in one term'}`;
  assert(false, 'election-safety', `illegal role change: ${way}`);
}

const keyOf = (path: string, hasRisen: boolean): string => `${path} ${hasRisen}`;

/** For each state, what can be reached from it, with and without a rise of the term. */
const REACHABLE: ReadonlyMap<string, ReadonlySet<string>> = reachableFromEach();

function reachableFromEach(): ReadonlyMap<string, ReadonlySet<string>> {
  const leaves = statesOf(roleChart).filter((state) => state.type === 'atomic');
  const arrows = arrowsOf(roleChart);
  return new Map(
    leaves.map((leaf) => [pathOfState(leaf), reachableFrom(pathOfState(leaf), arrows)]),
  );
}

function reachableFrom(start: string, arrows: readonly Arrow[]): ReadonlySet<string> {
  const seen = new Set<string>();
  const visit = (path: string, hasRisen: boolean): void => {
    const key = keyOf(path, hasRisen);
    if (seen.has(key)) return;
    seen.add(key);
    if (roleOf(path) === 'follower') visit(path, true);
    for (const { source, target } of arrows) {
      if (source !== path) continue;
      const reached = target === 'follower' ? 'follower.voter' : target;
      const { mayStay, mayRise } = TERMS[roleOf(reached)];
      if (mayStay) visit(reached, hasRisen);
      if (mayRise) visit(reached, true);
    }
  };
  visit(start, false);
  return seen;
}

function roleOf(path: string): Role {
  return path.split('.')[0] as Role;
}
