import { describe, expect, test } from 'vitest';
import { getSimplePaths } from 'xstate/graph';
import { CHECKERS } from '../../../src/base/assert.ts';
import { ROLE_TRANSITIONS } from '../../../src/core/raft/roles.ts';
import type { Role } from '../../../src/core/raft/state.ts';
import { arrowsOf } from './arrows.ts';
import { checkRoleStep, ROLE_REASONS, type RoleAt, roleChart } from './role.ts';

const roleOf = (path: string): Role => path.split('.')[0] as Role;
const at = (path: string, term: number): RoleAt => ({ path, term });

const pathOf = (value: unknown): string =>
  typeof value === 'string' ? value : Object.entries(value as object)[0]!.join('.');

/** The states of a path, each with the lowest term in which it can be reached. */
function seenOn(values: readonly unknown[]): readonly RoleAt[] {
  let term = 7;
  return values.map((value) => {
    const path = pathOf(value);
    if (path === 'candidate') term++;
    return at(path, term);
  });
}

const walks = getSimplePaths(roleChart).map(({ steps }) =>
  seenOn(steps.map(({ state }) => (state as { value: unknown }).value)),
);

describe('the role chart', () => {
  test('has exactly the role transitions of the Raft machine', () => {
    const drawn = arrowsOf(roleChart)
      .filter(({ event }) => !event.startsWith('become-'))
      .map(({ source, target }) => `${roleOf(source)} ${target}`);
    const table = Object.entries(ROLE_TRANSITIONS).flatMap(([source, targets]) =>
      targets.map((target) => `${source} ${target}`),
    );
    expect(drawn.sort()).toEqual(table.sort());
  });

  test('gives a reason for exactly those transitions', () => {
    for (const [source, targets] of Object.entries(ROLE_TRANSITIONS)) {
      const reasons = Object.keys(ROLE_REASONS[source as Role]);
      expect(reasons.sort()).toEqual([...targets].sort());
    }
  });

  test('lets only voters campaign', () => {
    const campaigns = arrowsOf(roleChart).filter(
      ({ source, target }) => source.startsWith('follower') && !target.startsWith('follower'),
    );
    expect(new Set(campaigns.map(({ source }) => source))).toEqual(new Set(['follower.voter']));
  });
});

describe('the role checker', () => {
  test('accepts every walk, step by step and with steps left out', () => {
    let accepted = 0;
    for (const walk of walks) {
      for (const [place, after] of walk.entries()) {
        for (const before of walk.slice(0, place + 1)) {
          checkRoleStep(before, after);
          accepted++;
        }
      }
    }
    expect(accepted).toBeGreaterThan(50);
  });

  test('accepts any kind of follower in any later term', () => {
    for (const kind of ['voter', 'learner', 'outsider']) {
      checkRoleStep(at(`follower.${kind}`, 3), at(`follower.${kind}`, 9));
      checkRoleStep(at('leader', 3), at(`follower.${kind}`, 4));
    }
  });

  test.each([
    ['a leader without an election', at('follower.voter', 3), at('leader', 3)],
    ['a leader by pre-votes', at('pre-candidate', 3), at('leader', 3)],
    ['a candidate without a new term', at('follower.voter', 3), at('candidate', 3)],
    ['a pre-vote winner without a new term', at('pre-candidate', 3), at('candidate', 3)],
    ['a second candidacy in the term of the first', at('leader', 3), at('candidate', 3)],
    ['a learner that campaigns', at('follower.voter', 3), at('candidate.learner', 4)],
    ['an outsider in pre-vote', at('follower.outsider', 3), at('pre-candidate.outsider', 3)],
    ['a term that decreases', at('leader', 4), at('follower.voter', 3)],
  ])('refuses %s', (_, before, after) => {
    const checker = after.term < before.term ? 'monotonic' : 'election-safety';
    expect(CHECKERS).toContain(checker);
    expect(() => checkRoleStep(before, after)).toThrow(checker);
  });
});
