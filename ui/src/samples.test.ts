import { expect, test } from 'vitest';
import type { ClusterView } from '../../src/operator/status/types.ts';
import { quantile, READS, rate, sampleBetween } from './samples.ts';

function viewOf(
  ...nodes: (readonly [startedAt: number, uptimeMs: number, reads: number] | null)[]
) {
  const none = { counts: [], sumMicros: 0 };
  const figuresOf = ([startedAt, uptimeMs, reads]: readonly number[]) => {
    return {
      startedAt,
      uptimeMs,
      latency: { reads: { ...none, counts: [reads] }, writes: none, stages: {} },
    };
  };
  return {
    nodes: nodes.map((each, node) => ({ node, figures: each && figuresOf(each) })),
  } as unknown as ClusterView;
}

test('a rate adds the nodes by their own clocks, and skips those that restarted or were away', () => {
  const before = viewOf([1, 1000, 10], [1, 1000, 10], [1, 1000, 500], null);
  const after = viewOf([1, 2000, 110], [1, 3000, 110], [2, 1500, 3], [1, 9000, 9999]);
  expect(rate([sampleBetween(before, after, 0)], READS)).toBe(150);
  expect(rate([sampleBetween(viewOf(null), viewOf([1, 1, 1]), 0)], READS)).toBeNull();
});

test('a quantile is interpolated in its bucket, and the last bucket gives its lower edge', () => {
  const of = (counts: number[], fraction: number) =>
    quantile({ counts, sumMicros: 0 }, fraction, [100, 200, 500]);
  expect(of([0, 10, 10], 0.25)).toBe(150);
  expect(of([0, 10, 10], 0.75)).toBe(350);
  expect(of([1, 0, 0, 99], 0.99)).toBe(500);
  expect(of([], 0.5)).toBeNull();
});
