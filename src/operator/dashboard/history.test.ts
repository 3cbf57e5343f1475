import { expect, test } from 'vitest';
import { ManualClock } from '../../runtime/testing/manual-clock.ts';
import type { Latency } from '../status/types.ts';
import { ELECTIONS_MAX, History } from './history.ts';
import { HISTORY_MS, STEP_MS } from './types.ts';

/** The history of a node that serves one read each millisecond. */
function open() {
  const clock = new ManualClock();
  const history = new History(1, clock, () => {
    const reads = { counts: [clock.now()], sumMicros: 0 };
    const writes = { counts: [0, 7], sumMicros: 1000 };
    return { reads, writes, stages: { fsync: writes } } as unknown as Latency;
  });
  return { clock, history };
}

test('after an hour a node has the last 15 minutes in steps, the last of which ends now', async () => {
  const { clock, history } = open();
  await clock.pass(3_600_000 + 1200);
  const { steps } = history.recent();
  const none = { counts: [], sumMicros: 0 };
  expect(steps).toHaveLength(HISTORY_MS / STEP_MS + 1);
  expect(steps[0]).toEqual({
    ageMs: HISTORY_MS - STEP_MS + 1200,
    spanMs: STEP_MS,
    latency: { reads: { counts: [STEP_MS], sumMicros: 0 }, writes: none, stages: {} },
  });
  expect(steps.at(-1)).toEqual({
    ageMs: 0,
    spanMs: 1200,
    latency: { reads: { counts: [1200], sumMicros: 0 }, writes: none, stages: { fsync: none } },
  });
});

test('elections are bounded in number and age', async () => {
  const { clock, history } = open();
  for (let term = 0; term <= ELECTIONS_MAX; term++) history.elected({ term, leader: 2 });
  await clock.pass(HISTORY_MS - 1);
  const { elections } = history.recent();
  expect(elections).toHaveLength(ELECTIONS_MAX);
  expect(elections[0]).toEqual({ ageMs: HISTORY_MS - 1, term: 1, leader: 2 });
  await clock.pass(1);
  expect(history.recent().elections).toEqual([]);
});
