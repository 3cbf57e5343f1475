/** What holds for every chart: its actor takes the drawn transitions, and no others. */
import { describe, expect, test } from 'vitest';
import {
  eventsOf,
  isDrawn,
  leavesOf,
  nameOf,
  shortestWalks,
  simpleWalks,
} from '../../../sim/check/charts/walks.ts';
import { lifecycleChart, newLifecycle } from './lifecycle.ts';
import { newHelperLifecycle, supervisionChart } from './supervision.ts';

describe.each([
  { name: 'the lifecycle', chart: lifecycleChart, start: newLifecycle, first: 'identifying' },
  { name: 'supervision', chart: supervisionChart, start: newHelperLifecycle, first: 'starting' },
])('$name', ({ chart, start, first }) => {
  const allEvents = eventsOf<never>(chart);
  const leaves = leavesOf(chart);
  const shortest = shortestWalks<never>(chart);
  const walks = simpleWalks<never>(chart).map((walk) => [nameOf(walk), walk] as const);

  function follow(events: readonly never[]) {
    const actor = start();
    return { actor, states: events.map((event) => actor.send(event)) };
  }

  test.each(walks)('follows: %s', (_, walk) => {
    expect(follow(walk.events).states).toEqual(walk.states);
  });

  test('reaches every state by its shortest path', () => {
    const ends = shortest.map(({ events, states }) => {
      expect(follow(events).states).toEqual(states);
      return states.at(-1) ?? first;
    });
    expect(ends.sort()).toEqual([...leaves].sort());
  });

  test('throws on every event that has no transition', () => {
    let refused = 0;
    for (const { events } of shortest) {
      for (const event of allEvents) {
        const { actor } = follow(events);
        const { state } = actor;
        if (isDrawn(chart, state, event)) continue;
        expect(() => actor.send(event)).toThrow(/illegal in state|has ended/);
        expect(actor.state).toBe(state);
        refused++;
      }
    }
    const drawn = leaves.flatMap((leaf) => allEvents.filter((it) => isDrawn(chart, leaf, it)));
    expect(refused).toBe(allEvents.length * leaves.length - drawn.length);
  });
});
