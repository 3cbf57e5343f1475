/**
 * Evaluates a comparison: which rounds count, their ratios, and whether there are enough.
 *
 * 1. A ratio compares runs of the same round, which had similar conditions.
 * 2. A disturbed round is discarded whole, with its reason, regardless of its figures.
 * 3. Too few good rounds are inconclusive.
 *
 * This file is pure. throughput.ts does the measuring.
 */
import { ratioOf } from '../driver/rounds.ts';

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

const STEAL_SHARE_MAX = 0.05;
/** Kernel threads count as foreign, because their work cannot be attributed to a process. */
const FOREIGN_SHARE_MAX = 0.2;
/** Below this rate, with 512 requests in flight, something is starving etcd. */
const ETCD_PUTS_MIN = 4000;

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

export function verdictOf(rounds: readonly Round[], wanted: number): Verdict {
  const good = rounds.filter(({ disturbance }) => disturbance === null);
  const rates = (name: string) => good.map(({ figures }) => figures[name]);
  const all = RATIOS.map(
    ([name, above, below]) => [name, ratioOf(rates(above), rates(below))] as const,
  );
  return {
    isConclusive: good.length >= wanted,
    ratios: Object.fromEntries(all.map(([name, it]) => [name, it?.median ?? null])),
    spread: Object.fromEntries(
      all.map(([name, it]) => [name, it && { lowest: it.lowest, highest: it.highest }]),
    ),
    discarded: rounds.length - good.length,
  };
}
