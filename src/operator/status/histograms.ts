/** The difference between two readings of a node's histograms. The dashboard uses it too. */
import type { Histogram, Latency, LatencyChange } from './types.ts';

export function latencyBetween(before: Latency, after: Latency): LatencyChange {
  const stages = Object.entries(after.stages).map(([stage, histogram]) => [
    stage,
    minus(histogram, before.stages[stage as keyof Latency['stages']]),
  ]);
  return {
    reads: minus(after.reads, before.reads),
    writes: minus(after.writes, before.writes),
    stages: Object.fromEntries(stages),
  };
}

function minus(left: Histogram, right: Histogram): Histogram {
  const counts = left.counts.map((count, at) => count - (right.counts[at] ?? 0));
  return { counts: withoutTrailingZeros(counts), sumMicros: left.sumMicros - right.sumMicros };
}

export const withoutTrailingZeros = (counts: readonly number[]): number[] =>
  counts.slice(0, counts.findLastIndex((count) => count > 0) + 1);
