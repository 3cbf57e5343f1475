/** Runs the loads of all commands on one node, and ranks them by their CPU time. */
import { type Report, say } from '../driver/benchmark.ts';
import { type Contestant, start } from '../driver/contestant.ts';
import { median, ratioOf, sum } from '../driver/rounds.ts';
import { rounded, tableOf } from '../driver/table.ts';
import { GROWTH, LARGE, type Size, SMALL } from './data.ts';
import type { Load } from './loads.ts';
import { type Effort, measureLoad, Stage, warmTurnsUp } from './trial.ts';

/** No command may take more than so many times Valkey's CPU. */
const RATIO_MAX = 4;
/** Fewer rounds are too noisy for that limit. */
const JUDGED_ROUNDS_MIN = 3;
/** A short run may include V8's compiler or a snapshot. So a load above this ratio runs again, for longer. */
const AGAIN = { ABOVE: RATIO_MAX, TIMES_AS_LONG: 3 } as const;
const WORST = 10;

export interface Plan extends Effort {
  readonly loads: readonly Load[];
  /** This checkout's node, and then those of other checkouts. */
  readonly nodes: readonly Contestant[];
  readonly valkey: Contestant;
}

/** Each list has a figure for each node. */
interface Row {
  readonly name: string;
  readonly cpuUs: number[];
  /** Those of Valkey, or those of the node itself at a tenth of the size. */
  readonly baseUs: number[];
  readonly ratios: number[];
}

const rowOf = (name: string, runs: number[][], bases: number[][]): Row => ({
  name,
  cpuUs: runs.map((each) => rounded(median(each), 2)),
  baseUs: bases.map((each) => rounded(median(each), 2)),
  ratios: runs.map((each, at) => rounded(ratioOf(each, bases[at]!)?.median ?? Number.NaN, 2)),
});

/** Whether the data or the words depend on the size. */
const sizesOf = ({ data, template }: Load): readonly Size[] =>
  data === 'number' || (data === 'none' && !/text/.test(template)) ? [SMALL] : [SMALL, LARGE];

async function againstValkey(stages: readonly Stage[], load: Load, size: Size, effort: Effort) {
  const measure = async (ms: number): Promise<Row> => {
    const runs = await measureLoad(stages, load, size, {
      ...effort,
      ms,
      isThorough: ms > effort.ms,
    });
    const valkey = runs.pop()!;
    return rowOf(
      `${load.name}, ${size.name}`,
      runs,
      runs.map(() => valkey),
    );
  };
  const row = await measure(effort.ms);
  return Math.max(...row.ratios) > AGAIN.ABOVE
    ? await measure(AGAIN.TIMES_AS_LONG * effort.ms)
    : row;
}

async function growthOf(stages: readonly Stage[], load: Load, effort: Effort): Promise<Row> {
  const tenth = await measureLoad(stages, load, GROWTH[0], effort);
  return rowOf(load.name, await measureLoad(stages, load, GROWTH[1], effort), tenth);
}

const worstFirst = (rows: readonly Row[], node: number): Row[] =>
  rows.toSorted((left, right) => right.ratios[node]! - left.ratios[node]!);

function textOf(title: string, rows: readonly Row[], names: readonly string[]): string {
  if (rows.length === 0) return '';
  const cellsOf = ({ name, cpuUs, baseUs, ratios }: Row) => [
    name,
    ...ratios.flatMap((ratio, at) => [
      `${cpuUs[at]!.toFixed(2)} ÷ ${baseUs[at]!.toFixed(2)}`,
      ratio.toFixed(2),
    ]),
  ];
  return `${tableOf([[title, ...names.flatMap((name) => [`${name}, CPU µs`, 'ratio'])], ...rows.map(cellsOf)])}\n`;
}

export async function rankCommands({ loads, nodes, valkey, ...effort }: Plan): Promise<Report> {
  await using cleanup = new AsyncDisposableStack();
  const stages: Stage[] = [];
  for (const contestant of [...nodes, valkey]) {
    stages.push(cleanup.use(new Stage(cleanup.use(await start(contestant)))));
  }
  for (const stage of stages) await warmTurnsUp(stage);
  const ranked: Row[] = [];
  const growth: Row[] = [];
  const failures: string[] = [];
  const add = (rows: Row[], row: Row): void => {
    rows.push(row);
    say(
      `${row.name}: ${row.ratios.map((ratio, at) => `${row.cpuUs[at]} ÷ ${row.baseUs[at]} = ${ratio}`).join(', ')}`,
    );
  };
  for (const load of loads) {
    const { items } = await stages.at(-1)!.control.call('COMMAND', 'INFO', load.name);
    try {
      if (items[0]!.items.length === 0)
        add(growth, await growthOf(stages.slice(0, -1), load, effort));
      else
        for (const size of sizesOf(load))
          add(ranked, await againstValkey(stages, load, size, effort));
    } catch (error) {
      failures.push(`${load.template} FAILED: ${(error as Error).message}`);
    }
  }
  const names = nodes.map(({ name }) => name);
  const means = names.map((_, at) =>
    Math.exp(sum(ranked.map(({ ratios }) => Math.log(ratios[at]!))) / ranked.length),
  );
  const above = names.map((_, at) => ranked.filter(({ ratios }) => ratios[at]! > RATIO_MAX).length);
  const text = [
    textOf('against Valkey', worstFirst(ranked, 0), names),
    textOf('not in Valkey: 1000 elements against 100', worstFirst(growth, 0), names),
    ...names.map((name, at) =>
      textOf(`the worst of ${name}`, worstFirst(ranked, at).slice(0, WORST), names),
    ),
    ...names.map((name, at) =>
      ranked.length === 0
        ? ''
        : `${name}: ${ranked.length} rows, geometric mean ${means[at]!.toFixed(2)}, ${above[at]} above ${RATIO_MAX}\n`,
    ),
    ...failures.map((failure) => `${failure}\n`),
  ];
  const isPassed = failures.length === 0 && (effort.rounds < JUDGED_ROUNDS_MIN || above[0] === 0);
  return { text: text.join(''), json: { nodes: names, ranked, growth, failures }, isPassed };
}
