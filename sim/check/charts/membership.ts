/**
 * The allowed sequences of configurations in a log (thesis chapter 4), and their checker. Replacing
 * a lost store takes this path:
 *
 *   settled → learning → joint → settled
 *
 * 1. Voters change only through a joint configuration, whose old half is the previous voters.
 * 2. Leaving a joint configuration keeps its new voters and its learners.
 * 3. Learners are added and removed directly, because they do not vote.
 *
 * No node runs this chart. The log holds the state, and the next leader continues from it. So the
 * simulator checks every node's log.
 */
import { setup } from 'xstate';
import { assert } from '../../../src/base/assert.ts';
import { isJoint, sameMember } from '../../../src/core/members.ts';
import type { ConfigurationAt } from '../../../src/core/raft/state.ts';
import type { Configuration, Member } from '../../../src/core/types.ts';
import { arrowsOf } from './arrows.ts';

export type MembershipState = 'unformed' | 'settled' | 'learning' | 'joint';

/** `isLearning`: after the event, the replacement of a lost voter is a learner. */
export interface MembershipEvent {
  readonly type: 'form' | 'learners' | 'enter' | 'leave';
  readonly isLearning: boolean;
}

const toLearning = { guard: 'isLearning', target: 'learning' } as const;
const enters = 'a learner has caught up, or the voters change';
const silent = 'a voter has long been silent, and its replacement joins as a learner';
const others = 'other learners change, or all initial members are confirmed to hold entry 1';

export const membershipChart = setup({
  types: { events: {} as MembershipEvent },
  guards: { isLearning: ({ event }) => event.isLearning },
}).createMachine({
  id: 'membership',
  initial: 'unformed',
  states: {
    unformed: {
      description: 'the log has no configuration',
      on: { form: { target: 'settled', description: 'entry 1 lists the initial members' } },
    },
    settled: {
      description: 'one majority decides',
      on: {
        learners: [
          { ...toLearning, description: silent },
          { target: 'settled', description: others },
        ],
        enter: { target: 'joint', description: enters },
      },
    },
    learning: {
      description: 'one majority decides; a learner has the id of a voter',
      on: {
        learners: [
          { ...toLearning, description: 'learners change, and one is a replacement' },
          { target: 'settled', description: 'no learner is a replacement any more' },
        ],
        enter: { target: 'joint', description: enters },
      },
    },
    joint: {
      description: 'decisions need a majority of both the old and the new voters',
      on: {
        leave: [
          { ...toLearning, description: 'committed; another replacement is still a learner' },
          { target: 'settled', description: 'committed; the old voters no longer count' },
        ],
      },
    },
  } satisfies Record<MembershipState, object>,
});

export function membershipOf(configuration: Configuration): MembershipState {
  if (configuration.voters.length === 0) return 'unformed';
  if (isJoint(configuration)) return 'joint';
  return hasReplacement(configuration) ? 'learning' : 'settled';
}

/** A learner with the node id of a voter is a different store of that node. */
function hasReplacement({ voters, learners }: Configuration): boolean {
  return learners.some(({ id }) => voters.some((voter) => voter.id === id));
}

/** Throws if a configuration in a log may not follow the one before it. */
export function checkConfigurations(configurations: readonly ConfigurationAt[]): void {
  for (let at = 1; at < configurations.length; at++) {
    const before = configurations[at - 1]!;
    const after = configurations[at]!;
    assert(before.index < after.index, 'index-order', 'configurations out of order');
    checkMembershipStep(before.configuration, after.configuration);
  }
}

export function checkMembershipStep(before: Configuration, after: Configuration): void {
  const source = membershipOf(before);
  const target = membershipOf(after);
  const event = eventOf(source, target);
  const isDrawn = LEGAL.has(`${source} ${event} ${target}`);
  assert(isDrawn, 'election-safety', `illegal membership change: ${source} → ${target}`);
  checkMembers(event, before, after);
}

const LEGAL: ReadonlySet<string> = new Set(
  arrowsOf(membershipChart).map(({ source, event, target }) => `${source} ${event} ${target}`),
);

function eventOf(source: MembershipState, target: MembershipState): MembershipEvent['type'] {
  if (source === 'unformed') return 'form';
  if (source === 'joint') return 'leave';
  return target === 'joint' ? 'enter' : 'learners';
}

function checkMembers(
  event: MembershipEvent['type'],
  before: Configuration,
  after: Configuration,
): void {
  if (event === 'form') return;
  if (event === 'enter') {
    assert(
      sameMembers(after.outgoing, before.voters),
      'election-safety',
      'old voters were left out',
    );
    return;
  }
  assert(sameMembers(after.voters, before.voters), 'election-safety', 'voters changed directly');
  const mayLearnersChange = event === 'learners' || sameMembers(after.learners, before.learners);
  assert(mayLearnersChange, 'election-safety', 'learners changed while leaving');
}

function sameMembers(left: readonly Member[], right: readonly Member[]): boolean {
  return left.length === right.length && left.every((member, at) => sameMember(member, right[at]!));
}
