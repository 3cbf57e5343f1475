import { describe, expect, test } from 'vitest';
import { leavesOf, simpleWalks } from '../../../sim/check/charts/walks.ts';
import {
  type LifecycleEvent,
  type LifecycleState,
  lifecycleChart,
  newLifecycle,
  phaseOf,
} from './lifecycle.ts';

const LEAVES = leavesOf(lifecycleChart);
const ENDS = ['stopped', 'failed'];
const WALKS = simpleWalks<LifecycleEvent>(lifecycleChart);

describe('the lifecycle', () => {
  test('can reach a final state from every state', () => {
    const inner = LEAVES.filter((leaf) => !ENDS.includes(leaf));
    for (const state of inner) {
      const beyond = WALKS.filter(({ states }) => ['identifying', ...states].includes(state));
      expect(beyond.some(({ states }) => states.at(-1) === 'failed')).toBe(true);
      expect(beyond.some(({ states }) => states.at(-1) === 'stopped')).toBe(true);
    }
  });

  test('has the phases that the rest of the node branches on', () => {
    const phases = new Set(LEAVES.map((leaf) => phaseOf(leaf as LifecycleState)));
    expect([...phases].sort()).toEqual(Object.keys(lifecycleChart.states).sort());
  });

  test('stays in the serving phase until the last connection closes', () => {
    const lifecycle = newLifecycle();
    const events = ['identified', 'recovered', 'loaded', 'stop', 'transferred'] as const;
    const states = events.map((event) => lifecycle.send(event));
    expect(states.map(phaseOf).slice(2)).toEqual(['serving', 'serving', 'serving']);
  });

  test('never serves after a stop during boot', () => {
    const withdrawn = WALKS.filter(({ states }) => states.includes('withdrawing'));
    expect(withdrawn.length).toBeGreaterThan(0);
    for (const { states } of withdrawn) {
      expect(states.some((state) => state.startsWith('serving'))).toBe(false);
    }
  });
});
