import { describe, expect, test } from 'vitest';
import { getSimplePaths } from 'xstate/graph';
import type { LogIndex, NodeId, StoreId } from '../../../src/base/units.ts';
import type { Configuration, Member } from '../../../src/core/types.ts';
import {
  checkConfigurations,
  checkMembershipStep,
  type MembershipEvent,
  type MembershipState,
  membershipChart,
  membershipOf,
} from './membership.ts';

/** `2b` is node 2 under its second store. */
function member(name: string): Member {
  return { id: Number(name[0]) as NodeId, store: name as StoreId };
}

function configuration(voters: string, outgoing = '', learners = ''): Configuration {
  const list = (names: string) => names.split(' ').filter(Boolean).map(member);
  return { voters: list(voters), outgoing: list(outgoing), learners: list(learners) };
}

const NOBODY = configuration('');
const INITIAL = configuration('1a 2a 3a');
const LEARNING = configuration('1a 2a 3a', '', '3b');
const JOINT = configuration('1a 2a 3b', '1a 2a 3a');
const REPLACED = configuration('1a 2a 3b');

/** One event of the chart, as a leader would write it into the log. */
function next({ voters, learners }: Configuration, event: MembershipEvent): Configuration {
  const replacement = member(`${voters[0]?.id ?? 1}z`);
  const others = learners.filter(({ id }) => !voters.some((voter) => voter.id === id));
  switch (event.type) {
    case 'form':
      return INITIAL;
    case 'learners':
      return {
        voters,
        outgoing: [],
        learners: event.isLearning ? [...others, replacement] : others,
      };
    case 'enter':
      return { voters: voters.slice(1), outgoing: voters, learners };
    case 'leave':
      return { voters, outgoing: [], learners };
  }
}

/** Leaving a joint configuration keeps the learners, so `next` cannot choose them. */
function isPossible(from: Configuration, event: MembershipEvent): boolean {
  return event.type !== 'leave' || membershipOf(next(from, event)) === stateAfterLeave(event);
}

const stateAfterLeave = ({ isLearning }: MembershipEvent): MembershipState =>
  isLearning ? 'learning' : 'settled';

const EVENTS: readonly MembershipEvent[] = (
  ['form', 'learners', 'enter', 'leave'] as const
).flatMap((type) => [true, false].map((isLearning) => ({ type, isLearning })));

const walks = getSimplePaths(membershipChart, { events: [...EVENTS] }).map(({ steps }) =>
  steps.filter(({ event }) => event.type in { form: 1, learners: 1, enter: 1, leave: 1 }),
);

describe('the configuration checker', () => {
  test('accepts every path through the chart', () => {
    let walked = 0;
    for (const steps of walks) {
      let current = NOBODY;
      for (const { event, state } of steps) {
        if (!isPossible(current, event)) break;
        const after = next(current, event);
        checkMembershipStep(current, after);
        expect(membershipOf(after)).toBe(state.value);
        current = after;
        walked++;
      }
    }
    expect(walked).toBeGreaterThan(10);
  });

  test('accepts a bootstrap followed by the replacement of a lost store', () => {
    const walk = [NOBODY, INITIAL, INITIAL, LEARNING, JOINT, REPLACED];
    expect(walk.map(membershipOf)).toEqual([
      ...['unformed', 'settled', 'settled', 'learning', 'joint', 'settled'],
    ]);
    checkConfigurations(walk.map((each, at) => ({ index: at as LogIndex, configuration: each })));
  });

  test('accepts that one replacement stays a learner while another is promoted', () => {
    const joint = configuration('1a 2a 3b', '1a 2a 3a', '2b');
    checkMembershipStep(configuration('1a 2a 3a', '', '2b 3b'), joint);
    checkMembershipStep(joint, configuration('1a 2a 3b', '', '2b'));
  });

  test.each([
    ['voters that change directly', INITIAL, REPLACED],
    ['a replacement that votes without a joint configuration', LEARNING, REPLACED],
    ['two joint configurations in a row', JOINT, configuration('1a 2a', '1a 2a 3b')],
    ['a joint configuration that forgets an old voter', LEARNING, configuration('1a 3b', '1a 2a')],
    ['a rollback of a joint configuration', JOINT, INITIAL],
    ['learners that change while leaving it', JOINT, configuration('1a 2a 3b', '', '4a')],
    ['the loss of all members', INITIAL, NOBODY],
    ['a bootstrap into a joint configuration', NOBODY, JOINT],
  ])('refuses %s', (_, before, after) => {
    expect(() => checkMembershipStep(before, after)).toThrow('election-safety');
  });

  test('refuses configurations out of order', () => {
    const at = (index: number) => ({ index: index as LogIndex, configuration: INITIAL });
    expect(() => checkConfigurations([at(2), at(2)])).toThrow('index-order');
  });
});
