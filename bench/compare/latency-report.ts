/**
 * Formats the latency comparison. Percentiles cover the requests of all rounds. A ratio compares
 * runs of the same round, and the report gives its median.
 */
import { Histogram } from '../../src/cli/bench/histogram.ts';
import type { Report } from '../driver/benchmark.ts';
import { median } from '../driver/rounds.ts';
import { rounded, tableOf } from '../driver/table.ts';
import { type LatencyFinding, type Run, SHAPE } from './latency.ts';

const QUANTILES = { p50: 0.5, p90: 0.9, p99: 0.99, 'p99.9': 0.999 } as const;

/** The runs of each server at each rate. */
function seriesOf({ plan, runs }: LatencyFinding): Run[][] {
  const servers = [...new Set(runs.map(({ server }) => server))];
  return plan.rates
    .flatMap((rate) =>
      servers.map((server) => runs.filter((run) => run.rate === rate && run.server === server)),
    )
    .filter((series) => series.length > 0);
}

/** Null: nothing to measure, such as a percentile of no requests. */
const figure = (value: number): number | null =>
  Number.isFinite(value) && value > 0 ? rounded(value, 2) : null;

function figuresOf(series: readonly Run[]) {
  const ms = (pick: (run: Run) => Histogram, quantile: number): number | null => {
    const all = new Histogram();
    for (const run of series) all.add(pick(run));
    return figure(all.quantile(quantile) / 1000);
  };
  const sum = (pick: (run: Run) => number) => series.reduce((total, run) => total + pick(run), 0);
  const percentiles = Object.entries(QUANTILES).map(
    ([name, quantile]) => [`${name} ms`, ms(({ latency }) => latency, quantile)] as const,
  );
  return {
    'requests/s': Math.round(median(series.map(({ perSecond }) => perSecond))),
    ...Object.fromEntries(percentiles),
    "rounds' median p99": figure(
      median(series.map(({ latency }) => latency.quantile(0.99))) / 1000,
    ),
    snapshots: sum(({ seconds }) => seconds.snapshots),
    'their seconds': sum(({ seconds }) => seconds.savingSeconds),
    'p90 in them': ms(({ seconds }) => seconds.saving, 0.9),
    'p90 in others': ms(({ seconds }) => seconds.calm, 0.9),
    'written/byte': figure(sum(({ writtenPerByte }) => writtenPerByte) / series.length),
    'CPU µs': figure(median(series.map(({ serverCpuUs }) => serverCpuUs))),
  };
}

export function ratiosOf(series: readonly Run[], runs: readonly Run[]) {
  const medianOf = (ratio: (run: Run) => number) =>
    figure(median(series.map(ratio).filter((one) => figure(one) !== null)));
  const toRedis = (pick: (run: Run) => number) =>
    medianOf((run) => {
      const redis = runs.find(
        ({ server, round, rate }) => server === 'redis' && round === run.round && rate === run.rate,
      );
      return redis === undefined ? 0 : pick(run) / pick(redis);
    });
  return {
    'p50 ÷ Redis': toRedis(({ latency }) => latency.quantile(0.5)),
    'p90 ÷ Redis': toRedis(({ latency }) => latency.quantile(0.9)),
    'p99 ÷ Redis': toRedis(({ latency }) => latency.quantile(0.99)),
    'written ÷ Redis': toRedis(({ writtenPerByte }) => writtenPerByte),
    'p90, snapshot ÷ other seconds': medianOf(
      ({ seconds }) => seconds.saving.quantile(0.9) / seconds.calm.quantile(0.9),
    ),
  };
}

type Row = Readonly<Record<string, string | number | null>>;

function rowsOf(finding: LatencyFinding): { figures: Row[]; ratios: Row[] } {
  const all = seriesOf(finding);
  const head = ([run]: readonly Run[]) => ({ server: run!.server, rate: run!.rate });
  const ours = all.filter(([run]) => run!.server !== 'redis');
  return {
    figures: all.map((series) => ({ ...head(series), ...figuresOf(series) })),
    ratios: ours.map((series) => ({ ...head(series), ...ratiosOf(series, finding.runs) })),
  };
}

function table(rows: readonly Row[]): string {
  const cells = rows.map((row) => Object.values(row).map((cell) => `${cell ?? '-'}`));
  return rows.length === 0 ? '' : tableOf([Object.keys(rows[0]!), ...cells]);
}

export function latencyReport(finding: LatencyFinding): Report {
  const { plan, runs, failures } = finding;
  const { connections, keys, valueBytes } = SHAPE;
  const mix = Object.entries(plan.mix).map(([operation, weight]) => `${operation}=${weight}`);
  const disturbances = runs.flatMap(({ disturbance }) => disturbance ?? []);
  const lines = [
    `${connections} connections, ${mix.join(',')}, ${keys} keys, ${valueBytes}-byte values`,
    `${plan.rounds} rounds of ${plan.seconds} s; latencies from due times`,
    ...failures,
  ];
  if (disturbances.length > 0) {
    const share = `${disturbances.length} of ${runs.length} runs were disturbed`;
    lines.push(`${share}, so latencies are unreliable: ${disturbances[0]}`);
  }
  const { figures, ratios } = rowsOf(finding);
  return {
    text: `${lines.join('\n')}\n\n${table(figures)}\n${table(ratios)}`,
    json: { bench: 'latency', figures, ratios, disturbances, failures },
    isPassed: failures.length === 0,
  };
}
