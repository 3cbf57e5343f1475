import { expect, test } from 'vitest';
import type { LogIndex, Millis, Term } from '../../base/units.ts';
import type { Group } from '../group.ts';
import type { Freshness } from '../group-state/log-progress.ts';
import type { NodeState } from '../state.ts';
import { noteCommitted } from './freshness.ts';

/** `hear` delivers a leader's commit index at `now` and returns the resulting goal. */
function newFollower() {
  const goal = { index: 0 as LogIndex, since: null };
  const freshness: Freshness = {
    currentAt: null,
    awaited: null,
    goal,
    leaderCommitIndex: goal.index,
  };
  const store = { appliedIndex: 0, appliedTerm: 0 };
  const group = { store, freshness };
  const hear = (index: number, now: number) => {
    const node = { now, awakeSince: 0, config: { electionTimeoutMs: 500 } };
    const moment = { index: index as LogIndex, term: 1 as Term, at: now as Millis };
    noteCommitted(node as NodeState, group as unknown as Group, moment);
    return { ...freshness.goal };
  };
  return { store, hear };
}

test('the goal after a restart stays until the node has applied the missed entries', () => {
  const { store, hear } = newFollower();
  expect(hear(600, 10)).toEqual({ index: 600, since: null });
  store.appliedIndex = 599;
  expect(hear(900, 5000)).toEqual({ index: 600, since: null });
  store.appliedIndex = 600;
  expect(hear(901, 5010)).toEqual({ index: 901, since: 5010 });
});

test('the goal is lowered when the leader reports a lower commit index', () => {
  const { hear } = newFollower();
  hear(600, 10);
  expect(hear(40, 20)).toEqual({ index: 40, since: null });
});
