/**
 * A contest runs some sides in turns, compares them in pairs, and judges the ratios by limits.
 *
 * A side is anything that returns figures. rows.ts makes sides of servers and a load, and the
 * benchmarks of a store alone make their own.
 */
import { type Report, say } from './benchmark.ts';
import { inTurns, median, type Ratio, ratioOf, type Schedule } from './rounds.ts';
import { tableOf } from './table.ts';

export type Figures = Readonly<Record<string, number>>;

/** By figure. A limit applies to the median ratio, or to a total of the first side itself. */
export type Limits = Readonly<Record<string, { readonly min?: number; readonly max?: number }>>;

/** The report divides the figures of the first by those of the second. */
export type Pair<Side> = readonly [above: Side, below: Side, limits?: Limits];

export interface Series {
  readonly name: string;
  /** One for each round that counts. */
  readonly runs: readonly Figures[];
  /** Figures that describe all runs together. */
  readonly totals?: Figures;
  /** Why the figures cannot be trusted. */
  readonly doubt?: string;
}

export interface Side {
  readonly name: string;
  run(): Figures | Promise<Figures>;
  /** Is called after the last round. */
  finish?(runs: readonly Figures[]): Promise<Pick<Series, 'totals' | 'doubt'>>;
}

export interface Comparison {
  readonly load: string;
  readonly pair: readonly [Series, Series];
  /** By figure. */
  readonly ratios: Readonly<Record<string, Ratio | null>>;
  readonly limits: Limits;
  readonly isMissed: boolean;
}

/** Each side once, in the order in which the pairs first name them. */
export const sidesOf = <Each>(pairs: readonly Pair<Each>[]): Each[] => [
  ...new Set(pairs.flatMap((pair) => [pair[0], pair[1]])),
];

const valuesOf = ({ runs }: Series, figure: string) => runs.map((run) => run[figure]!);

const shown = (value: number): string =>
  value.toFixed(Number.isInteger(value) || Math.abs(value) >= 100 ? 0 : 2);

/** A figure that has a limit and was not measured misses it. */
export function compare(load: string, [above, below, limits = {}]: Pair<Series>): Comparison {
  const ratioAt = (figure: string) => ratioOf(valuesOf(above, figure), valuesOf(below, figure));
  const ratios = Object.fromEntries(Object.keys(above.runs[0]!).map((it) => [it, ratioAt(it)]));
  const isMissed = Object.entries(limits).some(([figure, { min, max }]) => {
    const value = above.totals?.[figure] ?? ratios[figure]?.median;
    return value === undefined || value < (min ?? value) || value > (max ?? value);
  });
  return { load, pair: [above, below], ratios, limits, isMissed };
}

/** Prints every run on stderr as soon as it has ended. */
export async function contest(
  load: string,
  pairs: readonly Pair<Side>[],
  schedule: Schedule,
): Promise<Comparison[]> {
  const sides = sidesOf(pairs);
  const runs = await inTurns(sides, schedule, async (side, round) => {
    const figures = await side.run();
    const counted = round + 1 - (schedule.warmUps ?? 0);
    const each = Object.entries(figures).map(([name, value]) => `${name} ${shown(value)}`);
    say(
      `${load}, ${counted > 0 ? `round ${counted}` : 'warm-up'}, ${side.name}: ${each.join(', ')}`,
    );
    return figures;
  });
  const series = new Map<Side, Series>();
  for (const [at, side] of sides.entries()) {
    series.set(side, { name: side.name, runs: runs[at]!, ...(await side.finish?.(runs[at]!)) });
  }
  return pairs.map(([above, below, limits = {}]) =>
    compare(load, [series.get(above)!, series.get(below)!, limits]),
  );
}

const spreadOf = (ratio: Ratio | null | undefined): string =>
  ratio
    ? `${ratio.median.toFixed(2)} (${ratio.lowest.toFixed(2)}-${ratio.highest.toFixed(2)})`
    : '-';

function verdictOf({ limits, ratios, isMissed, pair }: Comparison, titles: Titles): string {
  const bounds = Object.entries(limits).flatMap(([figure, { min, max }]) => {
    const what = `${titles[figure] ?? figure}${figure in ratios ? ': ratio' : ''}`;
    return [
      min !== undefined && `${what} ≥ ${shown(min)}`,
      max !== undefined && `${what} ≤ ${shown(max)}`,
    ];
  });
  const doubts = new Set(pair.map(({ doubt }) => doubt && `UNRELIABLE: ${doubt}`));
  return [...bounds, isMissed && 'MISSED', ...doubts].filter(Boolean).join(', ');
}

/** The figures that a table shows, and the titles of their columns. */
export type Titles = Readonly<Record<string, string>>;

/** A line for each pair: the medians of both sides, and the median ratio with its extremes. */
export function reportOf(comparisons: readonly Comparison[], titles: Titles): Report {
  const columns = Object.entries(titles).flatMap(([figure, title]) => {
    const totals = comparisons.map(({ pair }) => pair.flatMap((it) => it.totals?.[figure] ?? []));
    if (totals.flat().length > 0) return [[title, ...totals.map((it) => it.map(shown).join(', '))]];
    if (!comparisons.some(({ ratios }) => figure in ratios)) return [];
    const medians = ({ pair, ratios }: Comparison) =>
      figure in ratios ? pair.map((it) => shown(median(valuesOf(it, figure)))).join(' ÷ ') : '-';
    return [
      [title, ...comparisons.map(medians)],
      ['ratio (spread)', ...comparisons.map(({ ratios }) => spreadOf(ratios[figure]))],
    ];
  });
  const all = [
    ['', ...comparisons.map(({ load }) => load)],
    ['', ...comparisons.map(({ pair }) => pair.map(({ name }) => name).join(' ÷ '))],
    ...columns,
    ['limits', ...comparisons.map((it) => verdictOf(it, titles))],
  ];
  return {
    text: tableOf(all[0]!.map((_, line) => all.map((column) => column[line]!))),
    json: { rows: comparisons },
    isPassed: !comparisons.some(({ isMissed }) => isMissed),
  };
}

/** A line that shows the noise: how much one side's figure changes from round to round. */
export function driftOf({ load, pair: [, side] }: Comparison, figure: string): string {
  const values = valuesOf(side, figure);
  const drift = spreadOf(ratioOf(values.slice(1), values));
  return `${load}: ${figure} of ${side.name} ÷ that of its previous round is ${drift}\n`;
}
