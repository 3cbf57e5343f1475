/**
 * Hunts a mutant: runs seeds until one kills it or none is left.
 *
 * A kill is a non-trivial failure of an expected checker, on a seed that the unchanged build
 * passes. Other failures are kept for the report, and the search continues.
 */
import { readFileSync } from 'node:fs';
import { isTrivial, type Mutant } from '../mutants/mutant.ts';
import type { SeedRange } from './arguments.ts';
import { ROOT } from './core-hash.ts';
import { runInThread, runSeeds } from './pool.ts';
import { type RunSpec, type SeedReport, seedAsJson, worldOf, worldsOf } from './report.ts';

/** A mutant can make a run hang. */
const SEED_CPU_MS_MAX = 180_000;

export interface MutantReport {
  readonly mutant: string;
  readonly killed: boolean;
  /** The killing seed, or else the first seed that failed in another way. */
  readonly seed: number | string | null;
  readonly checker: string | null;
  readonly message: string;
  readonly expected: readonly string[];
  readonly trivial: boolean;
  readonly seedsTried: number;
}

interface HuntOptions {
  readonly spec: RunSpec;
  readonly jobs: number;
  /** These seeds are known to pass unchanged, in each world that a seed runs with `spec`. */
  readonly passing: SeedRange | null;
}

interface Death {
  readonly report: SeedReport;
  readonly trivial: boolean;
}

export async function huntMutant(
  mutant: Mutant,
  seeds: Iterator<string>,
  options: HuntOptions,
): Promise<MutantReport> {
  const spec = { ...options.spec, world: mutant.world };
  const pool = {
    spec,
    view: 'none' as const,
    jobs: options.jobs,
    mutant: mutant.id,
    seedCpuMsMax: SEED_CPU_MS_MAX,
  };
  let seedsTried = 0;
  let other: Death | null = null;
  for await (const report of runSeeds(seeds, pool)) {
    seedsTried++;
    if (report.verdict === 'pass') continue;
    const death = { report, trivial: isTrivial(mutant, report.stack, sourceOf) };
    if (mayKill(mutant, death) && (await passesUnchanged(report.seed, spec, options))) {
      return answer(mutant, true, death, seedsTried);
    }
    other ??= death;
  }
  return answer(mutant, false, other, seedsTried);
}

function mayKill(mutant: Mutant, { report, trivial }: Death): boolean {
  const isExpected = mutant.expected.some((checker) => checker === report.checker);
  return isExpected && (!trivial || mutant.expected.includes('availability'));
}

/** Most mutants die on the same few seeds, so each seed runs unchanged only once. */
const unchangedRuns = new Map<string, Promise<SeedReport>>();

async function passesUnchanged(
  seed: string,
  spec: RunSpec,
  options: HuntOptions,
): Promise<boolean> {
  const { passing } = options;
  const isInRange =
    passing !== null && passing.first <= BigInt(seed) && BigInt(seed) <= passing.last;
  if (isInRange && worldsOf(seed, options.spec).includes(worldOf(seed, spec))) return true;
  const key = JSON.stringify([seed, spec]);
  const run = unchangedRuns.get(key) ?? runInThread({ seed, spec, view: 'none' }, null);
  unchangedRuns.set(key, run);
  return (await run).verdict === 'pass';
}

const sourceOf = (file: string): string => readFileSync(new URL(file, ROOT), 'utf8');

function answer(
  mutant: Mutant,
  killed: boolean,
  death: Death | null,
  seedsTried: number,
): MutantReport {
  const { id, expected } = mutant;
  return {
    mutant: id,
    killed,
    seed: death === null ? null : seedAsJson(death.report.seed),
    checker: death?.report.checker ?? null,
    message: death?.report.message ?? '',
    expected,
    trivial: death?.trivial ?? false,
    seedsTried,
  };
}
