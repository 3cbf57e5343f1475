import { describe, expect, test } from 'vitest';
import { arrowsOf } from '../../../sim/check/charts/arrows.ts';
import { isDrawn, leavesOf } from '../../../sim/check/charts/walks.ts';
import {
  type HelperState,
  hasHelperEnded,
  newHelperLifecycle,
  supervisionChart,
} from './supervision.ts';

const STATES = leavesOf(supervisionChart) as readonly HelperState[];

describe("a helper's lifecycle", () => {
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
    const helper = newHelperLifecycle();
    for (const event of ['opened', 'failed', 'due', 'failed', 'due', 'opened', 'failed'] as const)
      helper.send(event);
    expect(helper.state).toBe('backing-off');
  });

  test('has ended only in its two final states', () => {
    expect(STATES.filter(hasHelperEnded)).toEqual(['down', 'stopped']);
  });
});
