/** Rates and percentiles, from the difference between two readings of the nodes' histograms. */
import { latencyBetween } from '../../src/operator/status/histograms.ts';
import type {
  ClusterView,
  Histogram,
  LatencyChange,
  NodeFigures,
} from '../../src/operator/status/types.ts';

/** What the nodes did in the period that ends at `time`. A node may be absent, or have several parts. */
export interface Sample {
  /** Milliseconds since 1970, by the browser's clock. */
  readonly time: number;
  readonly nodes: readonly NodeSample[];
}

interface NodeSample {
  readonly node: number;
  readonly seconds: number;
  readonly latency: LatencyChange;
}

export type Selector = (latency: LatencyChange) => readonly Histogram[];

export const READS: Selector = ({ reads }) => [reads];
export const WRITES: Selector = ({ writes }) => [writes];
export const REQUESTS: Selector = ({ reads, writes }) => [reads, writes];

export function sampleBetween(before: ClusterView, after: ClusterView, time: number): Sample {
  const nodes = after.nodes.flatMap(({ node, figures }) => {
    const earlier = before.nodes.find((each) => each.node === node)?.figures;
    const change = earlier && figures ? changeOf(earlier, figures) : null;
    return change === null ? [] : [{ node, ...change }];
  });
  return { time, nodes };
}

/** Null after a restart, which resets the counters. */
function changeOf(before: NodeFigures, after: NodeFigures): Omit<NodeSample, 'node'> | null {
  const seconds = (after.uptimeMs - before.uptimeMs) / 1000;
  const { latency: old } = before;
  const { latency: now } = after;
  if (before.startedAt !== after.startedAt || seconds <= 0 || !old || !now) return null;
  return { seconds, latency: latencyBetween(old, now) };
}

export function merged(latencies: readonly LatencyChange[], select: Selector): Histogram {
  const counts: number[] = [];
  let sumMicros = 0;
  for (const histogram of latencies.flatMap(select)) {
    for (const [at, count] of histogram.counts.entries()) counts[at] = (counts[at] ?? 0) + count;
    sumMicros += histogram.sumMicros;
  }
  return { counts, sumMicros };
}

export const latenciesOf = (samples: readonly Sample[]): LatencyChange[] =>
  samples.flatMap(({ nodes }) => nodes.map(({ latency }) => latency));

export const total = ({ counts }: Histogram): number => counts.reduce((sum, one) => sum + one, 0);

export function mean(histogram: Histogram): number | null {
  return total(histogram) === 0 ? null : histogram.sumMicros / total(histogram);
}

/** Per second, over all nodes. Null if no node reported. */
export function rate(samples: readonly Sample[], select: Selector): number | null {
  const parts = samples.flatMap(({ nodes }) => nodes);
  const rates = [...Map.groupBy(parts, ({ node }) => node).values()].map((own) => {
    const latencies = own.map(({ latency }) => latency);
    return total(merged(latencies, select)) / own.reduce((sum, { seconds }) => sum + seconds, 0);
  });
  return rates.length === 0 ? null : rates.reduce((sum, one) => sum + one);
}

/** Where a quantile lies, in buckets: 2.5 is the middle of the third. Null without samples. */
export function quantilePosition(histogram: Histogram, fraction: number): number | null {
  let wanted = total(histogram) * fraction;
  for (const [at, count] of histogram.counts.entries()) {
    if (count > 0 && wanted <= count) return at + wanted / count;
    wanted -= count;
  }
  return null;
}

/** Interpolates within the bucket, as Prometheus does. The last bucket has no upper edge. */
export function microsAt(position: number | null, edges: readonly number[]): number | null {
  if (position === null) return null;
  const at = Math.min(Math.floor(position), edges.length);
  const low = edges[at - 1] ?? 0;
  return low + ((edges[at] ?? low) - low) * (position - at);
}

export const quantile = (histogram: Histogram, fraction: number, edges: readonly number[]) =>
  microsAt(quantilePosition(histogram, fraction), edges);

/** The members for which a sample has no figures, because they are down or have restarted since. */
export const missingFrom = (sample: Sample, members: readonly number[]): number[] =>
  members.filter((member) => !sample.nodes.some(({ node }) => node === member));

/**
 * The cluster's rate, or null if a member's figures are missing. Clients often use one node, so the
 * sum of the others would show no traffic for the time before that node crashed.
 */
export const wholeRate = (sample: Sample, members: readonly number[], select: Selector) =>
  missingFrom(sample, members).length === 0 ? rate([sample], select) : null;

/** Where `wholeRate` has a gap: the requests of the nodes that did report, if they had any. */
export const partialRate = (sample: Sample, members: readonly number[]) =>
  missingFrom(sample, members).length === 0 ? null : rate([sample], REQUESTS) || null;

/** The members whose figures a chart expects. A running node without a replica has none. */
export const reportersOf = ({ nodes }: ClusterView): number[] =>
  nodes.filter(({ figures }) => figures === null || figures.latency).map(({ node }) => node);

/** The members that some step of a chart lacks. The nodes' histories begin within the first step. */
export const gapsIn = (steps: readonly Sample[], members: readonly number[]): number[] =>
  members.filter((member) => steps.slice(1).some((step) => missingFrom(step, [member]).length > 0));
