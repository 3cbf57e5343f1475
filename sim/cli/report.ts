/** A run's parameters and report, as plain values that can pass between threads. */

import { isWholeSchedule, type NemesisFault, type Schedule } from '../run/schedule.ts';
import { isDenseSeed } from '../run/sorts.ts';
import type { Stall } from '../run/stall.ts';

/** `cluster` runs a seed as a wide one, and `dense` as a dense one. */
export type WorldName = 'cluster' | 'dense' | 'swim' | 'moves' | 'reads';

export interface RunSpec {
  /** `any`: the seed's number decides between `cluster` and `dense`. */
  readonly world: WorldName | 'any';
  /** Null: drawn from the seed. */
  readonly nodes: number | null;
  readonly groups: number | null;
  readonly faults: readonly string[] | null;
  /** The parts of the run that are enabled. */
  readonly schedule: Schedule;
}

/** The world that a seed runs first. Flags that describe a cluster make it a wide seed. */
export function worldOf(seed: string, { world, nodes, groups, faults }: RunSpec): WorldName {
  if (world !== 'any') return world;
  return isDenseSeed(seed) && (nodes ?? groups ?? faults) === null ? 'dense' : 'cluster';
}

/** A wide seed also runs in two other worlds, and an even dense one in that of moves, unless a flag or a schedule narrows it. */
export function worldsOf(seed: string, spec: RunSpec): WorldName[] {
  const { nodes, groups, faults, schedule } = spec;
  const world = worldOf(seed, spec);
  const isWhole = (nodes ?? groups ?? faults) === null && isWholeSchedule(schedule);
  if (!isWhole || (world !== 'cluster' && spec.world !== 'any')) return [world];
  if (world === 'cluster') return [world, 'moves', 'reads'];
  return BigInt(seed) % 2n === 0n ? [world, 'moves'] : [world];
}

/** The spec that repeats only the world which the report is about. */
export const specFor = ({ laterWorld }: SeedReport, spec: RunSpec): RunSpec =>
  laterWorld === null ? spec : { ...spec, world: laterWorld };

export interface SeedReport {
  readonly seed: string;
  /** The world that failed after the seed's cluster had passed. Null: the report is of the first. */
  readonly laterWorld: WorldName | null;
  /** undecided: the run was aborted, for example by a timeout. */
  readonly verdict: 'pass' | 'violation' | 'undecided';
  readonly checker: string | null;
  readonly message: string;
  readonly stack: string;
  readonly digest: string;
  readonly simulatedMs: number;
  /** When the difference began that a checker has found. Otherwise the end of the run. */
  readonly sinceMs: number;
  readonly wallMs: number;
  readonly events: number;
  readonly operations: number;
  readonly faults: Readonly<Record<string, number>>;
  /** Hits of probes, by name. */
  readonly probes: Readonly<Record<string, number>>;
  /** The proof that the core could not progress after the faults ended; null if it did. */
  readonly stall: Stall | null;
  /** Where the search for a linearization ran out of its budget; null if it did not. */
  readonly gaveUp: string | null;
  /** The nemesis' faults, in order. Empty in the SWIM world. */
  readonly strikes: readonly NemesisFault[];
  readonly shape: RunShape | null;
  /** The output of `--story`, if requested. */
  readonly story: readonly string[];
}

/** The dimensions that shrinking can reduce. */
export interface RunShape {
  readonly nodes: number;
  readonly clients: number;
  readonly keys: number;
  readonly workloads: readonly string[];
  /** The features of nodes that shrinking can turn off, and that are on. */
  readonly features: readonly string[];
  /** When chaos ended, or the run, if that was before. */
  readonly safetyMs: number;
}

/** The report for a run whose worker crashed or timed out. */
export function reportWithoutRun(
  seed: string,
  verdict: 'violation' | 'undecided',
  message: string,
): SeedReport {
  return {
    seed,
    laterWorld: null,
    verdict,
    checker: verdict === 'violation' ? 'internal' : null,
    message,
    stack: '',
    digest: '',
    simulatedMs: 0,
    sinceMs: 0,
    wallMs: 0,
    events: 0,
    operations: 0,
    faults: {},
    probes: {},
    stall: null,
    gaveUp: null,
    strikes: [],
    shape: null,
    story: [],
  };
}

/** JSON numbers lose digits above 2^53, so larger seeds become strings. */
export function seedAsJson(seed: string): number | string {
  const value = Number(seed);
  return Number.isSafeInteger(value) ? value : seed;
}
