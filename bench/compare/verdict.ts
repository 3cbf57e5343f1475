/**
 * Evaluates a comparison: which rounds count, their ratios, and whether there are enough.
 *
 * 1. A ratio compares runs of the same round, which had similar conditions.
 * 2. A disturbed round is discarded whole, with its reason, regardless of its figures.
 * 3. At most three times the wanted number of rounds run. Too few good ones are inconclusive.
 *
 * This file is pure. rounds.ts does the measuring.
 */
import { median } from '../table.ts';

/** Requests per second by `server.operation`, as in `three.get`; null: not measured. */
export type Figures = Readonly<Record<string, number | null>>;

/** Background load during a round, as shares of all cores' time. */
export interface Surroundings {
  /** Time that the hypervisor gave to other guests. */
  readonly stealShare: number;
  /** Time used by unrelated processes. */
  readonly foreignShare: number;
}

export interface Round {
  readonly figures: Figures;
  readonly surroundings: Surroundings;
  /** Null: it counts. */
  readonly disturbance: string | null;
}

export interface Spread {
  readonly lowest: number;
  readonly highest: number;
}

export interface Verdict {
  readonly isConclusive: boolean;
  /** Medians over the rounds that count; null: nothing to compare with. */
  readonly ratios: Readonly<Record<string, number | null>>;
  readonly spread: Readonly<Record<string, Spread | null>>;
  readonly discarded: number;
}

/** Name, numerator and denominator. Programs rely on the names. */
export const RATIOS: readonly (readonly [string, string, string])[] = [
  ['get.redis', 'three.get', 'redis.get'],
  ['put.redis', 'three.put', 'redis.put'],
  ['get.etcd', 'three.get', 'etcd.get'],
  ['put.etcd', 'three.put', 'etcd.put'],
  ['single.get.redis', 'single.get', 'redis.get'],
  ['single.put.redis', 'single.put', 'redis.put'],
  ['durable.strict', 'three.put', 'three.put-strict'],
];

export const STEAL_SHARE_MAX = 0.05;
/** Kernel threads count as foreign, because their work cannot be attributed to a process. */
export const FOREIGN_SHARE_MAX = 0.2;
/** Below this rate, with 512 requests in flight, something is starving etcd. */
export const ETCD_PUTS_MIN = 4000;
const ROUNDS_FACTOR_MAX = 3;

/** Why a round does not count; null: it does. */
export function disturbanceOf(figures: Figures, surroundings: Surroundings): string | null {
  const { stealShare, foreignShare } = surroundings;
  const etcdPuts = figures['etcd.put'] ?? null;
  if (stealShare > STEAL_SHARE_MAX) return `the hypervisor took ${percent(stealShare)}`;
  if (foreignShare > FOREIGN_SHARE_MAX) return `other processes took ${percent(foreignShare)}`;
  if (etcdPuts !== null && etcdPuts < ETCD_PUTS_MIN) return `etcd did ${etcdPuts} PUTs a second`;
  return null;
}

const percent = (share: number): string => `${Math.round(100 * share)} % of the machine`;

export function isFinished(rounds: readonly Round[], wanted: number): boolean {
  return goodOf(rounds).length >= wanted || rounds.length >= wanted * ROUNDS_FACTOR_MAX;
}

export function verdictOf(rounds: readonly Round[], wanted: number): Verdict {
  const good = goodOf(rounds);
  const series = RATIOS.map(([name, above, below]) => {
    const each = good.map(({ figures }) => ratio(figures, above, below));
    return [name, each.filter((one) => one !== null)] as const;
  });
  return {
    isConclusive: good.length >= wanted,
    ratios: Object.fromEntries(
      series.map(([name, each]) => [name, each.length === 0 ? null : median(each)]),
    ),
    spread: Object.fromEntries(series.map(([name, each]) => [name, spreadOf(each)])),
    discarded: rounds.length - good.length,
  };
}

const goodOf = (rounds: readonly Round[]): readonly Round[] =>
  rounds.filter(({ disturbance }) => disturbance === null);

function ratio(figures: Figures, above: string, below: string): number | null {
  const [left, right] = [figures[above] ?? null, figures[below] ?? null];
  return left === null || right === null || right === 0 ? null : left / right;
}

function spreadOf(values: readonly number[]): Spread | null {
  if (values.length === 0) return null;
  return { lowest: Math.min(...values), highest: Math.max(...values) };
}
