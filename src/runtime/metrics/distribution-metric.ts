/**
 * Exposes the node's distributions as Prometheus histograms, read at scrape time.
 *
 * prom-client's histogram costs an object and a label hash per observation. The node counts in
 * arrays, which only need formatting.
 */
import type { Metric, Registry } from 'prom-client';
import type { Distribution } from '../../base/distribution.ts';

export interface LabelledDistribution {
  readonly labels: Readonly<Record<string, string>>;
  readonly distribution: Distribution;
}

export interface DistributionMetric {
  readonly name: string;
  readonly help: string;
  /** The divisor that converts a value to the metric's unit. */
  readonly scale: number;
  /** The same rows in the same order each time. */
  readonly read: () => readonly LabelledDistribution[];
}

export function registerDistribution(registry: Registry, metric: DistributionMetric): void {
  const { name, help } = metric;
  const get = async () => ({ name, help, type: 'histogram', values: valuesOf(metric) });
  // The registry asks a metric for no more than this.
  registry.registerMetric({ name, get, reset: () => {} } as unknown as Metric);
}

interface Value {
  readonly metricName: string;
  readonly labels: Readonly<Record<string, string>>;
  readonly value: number;
}

function valuesOf({ name, scale, read }: DistributionMetric): Value[] {
  return read().flatMap(({ labels, distribution }) => {
    const { edges, counts, sum } = distribution;
    let count = 0;
    const buckets = [...edges, Number.POSITIVE_INFINITY].map((edge, at) => {
      count += counts[at]!;
      const le = Number.isFinite(edge) ? `${edge / scale}` : '+Inf';
      return { metricName: `${name}_bucket`, labels: { ...labels, le }, value: count };
    });
    return [
      ...buckets,
      { metricName: `${name}_sum`, labels, value: sum / scale },
      { metricName: `${name}_count`, labels, value: count },
    ];
  });
}
