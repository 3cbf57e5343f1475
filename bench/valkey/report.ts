/** Turns the rounds of `npm run bench -- valkey` into ratios, verdicts and a table. */
import type { Measured } from '../compare/redis-benchmark.ts';
import { median, tableOf } from '../table.ts';
import type { Setup } from './contestants.ts';
import type { Load, Target } from './loads.ts';

/** One contestant under one load. */
export interface Series {
  readonly name: string;
  /** The subject is this tree. `noise` is a second Valkey. */
  readonly role: 'subject' | 'valkey' | 'tree' | 'noise';
  readonly rounds: readonly Measured[];
  /** The share of reads that needed no turn. Null: the server does not count them, or had none. */
  readonly directShare: number | null;
  readonly hasNewLeader: boolean;
}

/** Of the rounds' ratios. */
interface Ratio {
  readonly median: number;
  readonly lowest: number;
  readonly highest: number;
}

export interface ValkeyRow {
  readonly load: string;
  readonly setup: Setup;
  /** The numerator and the denominator. */
  readonly pair: readonly [Series, Series];
  readonly rate: Ratio;
  /** For each request, at the server that the client talks to. */
  readonly cpu: Ratio;
  /** The same at all servers together. */
  readonly allCpu: Ratio;
  readonly target: Target;
}

const sum = (values: readonly number[]): number => values.reduce((all, one) => all + one, 0);
const rateOf = ({ rate }: Measured): number => rate;
const cpuOf = ({ micros }: Measured): number => micros[0]!;

/** The sum of a Prometheus series over its labels. */
function counterOf(metrics: string, name: string): number {
  const lines = metrics.matchAll(new RegExp(`^${name}(?:\\{.*\\})? (\\S+)$`, 'gm'));
  return sum([...lines].map(([, value]) => Number(value)));
}

/** From a node's metrics at two moments. */
export function directShareOf(before: string, after: string): number | null {
  const growthOf = (name: string) => counterOf(after, name) - counterOf(before, name);
  const direct = growthOf('apex_direct_reads_total');
  const all = direct + growthOf('apex_turn_reads_total');
  return all === 0 ? null : direct / all;
}

function ratioOf([above, below]: ValkeyRow['pair'], pick: (round: Measured) => number): Ratio {
  const each = above.rounds.map((round, at) => pick(round) / pick(below.rounds[at]!));
  return { median: median(each), lowest: Math.min(...each), highest: Math.max(...each) };
}

/** This tree against Valkey and against each other tree, and a second Valkey against the first. */
export function rowsOf(
  load: Pick<Load, 'name' | 'targets'>,
  setup: Setup,
  all: readonly Series[],
): ValkeyRow[] {
  const subject = all.find(({ role }) => role === 'subject')!;
  const valkey = all.find(({ role }) => role === 'valkey')!;
  return all
    .filter((other) => other !== subject)
    .map((other) => {
      const pair: ValkeyRow['pair'] = other.role === 'noise' ? [other, valkey] : [subject, other];
      return {
        load: load.name,
        setup,
        pair,
        rate: ratioOf(pair, rateOf),
        cpu: ratioOf(pair, cpuOf),
        allCpu: ratioOf(pair, ({ micros }) => sum(micros)),
        target: (other === valkey ? load.targets[setup] : null) ?? {},
      };
    });
}

/** The load generator bounds the rates, so a target for CPU overrules that for the rate. */
export function isMissed({ target, rate, cpu, pair }: ValkeyRow): boolean {
  if ((pair[0].directShare ?? 0) < (target.directMin ?? 0)) return true;
  if (target.cpuMax !== undefined) return cpu.median > target.cpuMax;
  return rate.median < (target.rateMin ?? 0);
}

const percent = (share: number | null): string =>
  share === null ? '-' : `${(100 * share).toFixed(1)} %`;

const spreadOf = (ratio: Ratio): string =>
  `${ratio.median.toFixed(2)} (${ratio.lowest.toFixed(2)}-${ratio.highest.toFixed(2)})`;

function verdictOf(row: ValkeyRow): string {
  const { rateMin, cpuMax, directMin } = row.target;
  return [
    rateMin !== undefined && `rate ≥ ${rateMin}`,
    cpuMax !== undefined && `CPU ≤ ${cpuMax}`,
    directMin !== undefined && `no turn ≥ ${percent(directMin)}`,
    isMissed(row) && 'MISSED',
    row.pair.some(({ hasNewLeader }) => hasNewLeader) && 'UNRELIABLE: the leader changed',
  ]
    .filter((part) => part !== false)
    .join(', ');
}

export function cellsOf(row: ValkeyRow): string[] {
  const both = (textOf: (series: Series) => string) => row.pair.map(textOf).join(' ÷ ');
  return [
    row.load,
    row.setup,
    both(({ name }) => name),
    spreadOf(row.rate),
    spreadOf(row.cpu),
    row.allCpu.median.toFixed(2),
    both(({ rounds }) => median(rounds.map(rateOf)).toFixed(0)),
    both(({ rounds }) => median(rounds.map(cpuOf)).toFixed(2)),
    percent(row.pair[0].directShare),
    verdictOf(row),
  ];
}

export function valkeyTable(rows: readonly ValkeyRow[]): string {
  const ratios = ['rate (spread)', 'CPU (spread)', 'CPU of all'];
  const head = ['', '', '', ...ratios, 'per second', 'CPU µs', 'no turn', 'target'];
  return tableOf([head, ...rows.map(cellsOf)]);
}
