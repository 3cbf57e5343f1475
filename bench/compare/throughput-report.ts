/** Formats a comparison: each server's figures, the median ratios and one line of JSON. */
import type { Report } from '../driver/benchmark.ts';
import { STANDARD } from '../driver/loads.ts';
import { median } from '../driver/rounds.ts';
import { rounded, tableOf } from '../driver/table.ts';
import type { MeasuredRound, Sample, ThroughputFinding } from './throughput.ts';
import { RATIOS, verdictOf } from './verdict.ts';

export function throughputReport({ rounds, missing }: ThroughputFinding, wanted: number): Report {
  const { isConclusive, ...verdict } = verdictOf(rounds, wanted);
  const { connections, pipeline, keys, valueBytes } = STANDARD;
  const good = rounds.filter(({ disturbance }) => disturbance === null);
  const shown = good.length > 0 ? good : rounds;
  const fate = isConclusive
    ? `${good.length} rounds count, ${verdict.discarded} were discarded`
    : `inconclusive: only ${good.length} of ${wanted} rounds were undisturbed`;
  const lines = [
    `${connections} connections × ${pipeline} in flight, ${keys} keys, ${valueBytes}-byte values`,
    ...missing.map((reason) => `${reason}: not compared`),
    fate,
    good.length > 0
      ? 'medians of these rounds'
      : 'medians and ratios of disturbed rounds: unreliable',
  ];
  return {
    text: `${lines.join('\n')}\n\n${figureRows(shown)}\n${ratioRows(shown)}`,
    // Programs rely on these keys.
    json: {
      bench: 'compare',
      ...verdict,
      rounds,
      missing,
      verdict: isConclusive ? 'conclusive' : 'inconclusive',
    },
    isPassed: isConclusive,
  };
}

function figureRows(rounds: readonly MeasuredRound[]): string {
  // A run that failed has no sample; in another round it may have one.
  const names = Object.keys(rounds[0]?.samples ?? {}).sort();
  const rows = names.map((name) => {
    const seen = rounds.flatMap(({ samples }) => samples[name] ?? []);
    if (seen.length === 0) return [name, 'failed'];
    const of = (pick: (sample: Sample) => number) => median(seen.map(pick));
    const figures = [
      of(({ p50us }) => p50us / 1000),
      of(({ p99us }) => p99us / 1000),
      of(({ serverCpuUs }) => serverCpuUs),
      of(({ clientCpuSeconds, operations }) => (clientCpuSeconds * 1e6) / operations),
    ];
    return [
      name,
      of((it) => it.opsPerSecond).toFixed(0),
      ...figures.map((it) => `${rounded(it, 2)}`),
    ];
  });
  const title = ['', 'OPS/S', 'P50 ms', 'P99 ms', 'SERVER CPU µs/op', 'CLIENT CPU µs/op'];
  return tableOf([title, ...rows]);
}

/** Uses all given rounds, even disturbed ones. The header says which they are. */
function ratioRows(rounds: readonly MeasuredRound[]): string {
  const shown = rounds.map((round) => ({ ...round, disturbance: null }));
  const { ratios, spread } = verdictOf(shown, shown.length);
  const rows = RATIOS.map(([name, above, below]) => {
    const [ratio, range] = [ratios[name] ?? null, spread[name] ?? null];
    const cells =
      ratio === null || range === null
        ? ['-', '-', '-']
        : [ratio, range.lowest, range.highest].map((one) => `${rounded(one, 2)}`);
    return [name, `${above} ÷ ${below}`, ...cells];
  });
  return tableOf([['RATIO', '', 'MEDIAN', 'LOWEST', 'HIGHEST'], ...rows]);
}
