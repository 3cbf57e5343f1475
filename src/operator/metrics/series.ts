/**
 * Prometheus series that are read from the program's own counters when someone scrapes them.
 *
 * prom-client only formats them. Its own metrics would cost an object and a label hash per update.
 */
import { type Metric, Registry } from 'prom-client';
import type { Distribution } from '../../base/histograms/distribution.ts';

type Labels = Readonly<Record<string, string | number>>;
type Value = number | boolean;

interface Sample<Of> {
  readonly labels: Labels;
  readonly value: Of;
}

/** One value without labels, or any number of samples with labels. */
export type Reading<Of = Value> = Of | Sample<Of>[];

/** One sample for each key. */
export const each = <Key extends string>(
  label: string,
  keys: readonly Key[],
  read: (key: Key) => Value,
): Reading => keys.map((key) => ({ labels: { [label]: key }, value: read(key) }));

/** One sample for each field. */
export const fieldsOf = (label: string, counts: Readonly<Record<string, number>>): Reading =>
  each(label, Object.keys(counts), (key) => counts[key]!);

const samplesOf = <Of>(reading: Reading<Of>): Sample<Of>[] =>
  Array.isArray(reading) ? reading : [{ labels: {}, value: reading }];

export function newSeries() {
  const registry = new Registry();
  const add = (name: string, help: string, type: string, values: () => object[]): void => {
    const get = async () => ({ name, help, type, values: values() });
    // The registry asks a metric for no more than this.
    registry.registerMetric({ name, get, reset: () => {} } as unknown as Metric);
  };
  const plain = (type: string) => (name: string, help: string, read: () => Reading) =>
    add(name, help, type, () =>
      samplesOf(read()).map((it) => ({ ...it, value: Number(it.value) })),
    );
  /** `scale` is the divisor that converts a value to the metric's unit. */
  const histogram = (
    name: string,
    help: string,
    scale: number,
    read: () => Reading<Distribution>,
  ) =>
    add(name, help, 'histogram', () => samplesOf(read()).flatMap((it) => linesOf(name, scale, it)));
  return { registry, counter: plain('counter'), gauge: plain('gauge'), histogram };
}

export type Series = ReturnType<typeof newSeries>;

function linesOf(name: string, scale: number, { labels, value }: Sample<Distribution>): object[] {
  const { edges, counts, sum } = value;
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
}
