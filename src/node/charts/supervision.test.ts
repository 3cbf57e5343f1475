import { describe, expect, test } from 'vitest';
import { arrowsOf } from '../../../sim/check/charts/arrows.ts';
import {
  eventsOf,
  isDrawn,
  leavesOf,
  nameOf,
  shortestWalks,
  simpleWalks,
} from '../../../sim/check/charts/walks.ts';
import {
  type HelperEvent,
  type HelperState,
  hasHelperEnded,
  newHelperLifecycle,
  supervisionChart,
} from './supervision.ts';

const EVENTS = eventsOf<HelperEvent>(supervisionChart);
const STATES = leavesOf(supervisionChart) as readonly HelperState[];
const WALKS = simpleWalks<HelperEvent>(supervisionChart);
const SHORTEST = shortestWalks<HelperEvent>(supervisionChart);

function follow(events: readonly HelperEvent[]) {
  const lifecycle = newHelperLifecycle();
  const states = events.map((event) => lifecycle.send(event));
  return { lifecycle, states };
}

describe("a helper's lifecycle", () => {
  test.each(WALKS.map((walk) => [nameOf(walk), walk] as const))('follows: %s', (_, walk) => {
    expect(follow(walk.events).states).toEqual(walk.states);
  });

  test('reaches every state by its shortest path', () => {
    const ends = SHORTEST.map(({ events, states }) => {
      expect(follow(events).states).toEqual(states);
      return states.at(-1) ?? 'starting';
    });
    expect(ends.sort()).toEqual([...STATES].sort());
  });

  test('can stop in every state, and go down after any attempt', () => {
    for (const state of STATES) {
      expect(isDrawn(supervisionChart, state, 'stop')).toBe(!hasHelperEnded(state));
    }
    const intoDown = arrowsOf(supervisionChart).filter(({ target }) => target === 'down');
    expect(intoDown.map(({ source }) => source)).toEqual(['starting', 'running', 'restarting']);
  });

  test('runs again only after a backoff and a restart', () => {
    const ways = arrowsOf(supervisionChart).map(({ source, target }) => `${source} ${target}`);
    expect(ways).not.toContain('running restarting');
    expect(ways).not.toContain('backing-off running');
    const again = follow(['opened', 'failed', 'due', 'failed', 'due', 'opened', 'failed']);
    expect(again.lifecycle.state).toBe('backing-off');
  });

  test('throws on every event that has no transition', () => {
    let refused = 0;
    for (const { events } of SHORTEST) {
      for (const event of EVENTS) {
        const { lifecycle } = follow(events);
        const { state } = lifecycle;
        if (isDrawn(supervisionChart, state, event)) continue;
        expect(() => lifecycle.send(event)).toThrow(/illegal in state|has ended/);
        expect(lifecycle.state).toBe(state);
        refused++;
      }
    }
    expect(refused).toBe(EVENTS.length * STATES.length - arrowsOf(supervisionChart).length);
  });

  test('has ended only in its two final states', () => {
    expect(STATES.filter(hasHelperEnded)).toEqual(['down', 'stopped']);
  });
});
