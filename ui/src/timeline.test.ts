import { expect, test } from 'vitest';
import { HISTORY_MS } from '../../src/operator/dashboard/types.ts';
import { gapsIn, partialRate, READS, rate, wholeRate } from './samples.ts';
import { EMPTY_TIMELINE, inSteps, type Timeline, withHistory } from './timeline.ts';

function step(ageMs: number, spanMs: number, reads: number) {
  const none = { counts: [], sumMicros: 0 };
  const latency = { reads: { ...none, counts: [reads] }, writes: none, stages: {} };
  return { ageMs, spanMs, latency };
}

const rates = ({ samples }: Timeline) => inSteps(samples).map((each) => rate([each], READS));

const FIRST = withHistory(
  EMPTY_TIMELINE,
  {
    nodes: [
      {
        node: 1,
        steps: [step(6000, 5000, 50), step(1000, 5000, 100), step(0, 1000, 20)],
        elections: [{ ageMs: 7000, term: 2, leader: 1 }],
      },
      {
        node: 2,
        steps: [step(8000, 5000, 5), step(3000, 5000, 5), step(0, 3000, 3)],
        elections: [{ ageMs: 6990, term: 2, leader: 1 }],
      },
    ],
  },
  100_000,
);

test("the nodes' histories add up step by step, and an election is marked once", () => {
  expect(rates(FIRST)).toEqual([11, 21]);
  expect(FIRST.elections).toEqual([{ time: 93_000, term: 2, leader: 1 }]);
});

test("a later history replaces a node's samples, and keeps those of a node that restarted", () => {
  const nodes = [
    { node: 1, steps: [step(0, 5000, 500)], elections: [] },
    { node: 2, steps: [step(18_000, 5000, 10), step(13_000, 5000, 10)], elections: [] },
  ];
  expect(rates(withHistory(FIRST, { nodes }, 110_000))).toEqual([12, 22, null, 100]);
  expect(withHistory(FIRST, { nodes: [] }, 100_000 + HISTORY_MS)).toEqual(EMPTY_TIMELINE);
});

test('the time before a restart is a gap, because the node has forgotten its traffic', () => {
  const nodes = [
    { node: 1, steps: [step(0, 5000, 500)], elections: [] },
    {
      node: 2,
      steps: [step(10_000, 5000, 0), step(5000, 5000, 50), step(0, 5000, 0)],
      elections: [],
    },
  ];
  const steps = inSteps(withHistory(EMPTY_TIMELINE, { nodes }, 100_000).samples);
  expect(steps.map((each) => wholeRate(each, [1, 2], READS))).toEqual([null, null, 100]);
  expect(steps.map((each) => partialRate(each, [1, 2]))).toEqual([null, 10, null]);
  expect(gapsIn(steps, [1, 2])).toEqual([1]);
});
