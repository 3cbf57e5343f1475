/** One run of any world, as a report. Loading this module loads everything that can be mutated. */
import { MOVE_FAULTS } from '../moves/faults.ts';
import { CHAOS_MS, runMoves } from '../moves/world.ts';
import { READ_FAULTS } from '../reads/faults.ts';
import { runReads } from '../reads/world.ts';
import type { Chronicle, Happening } from '../run/chronicle.ts';
import type { RaftTraceSink } from '../run/cluster.ts';
import { NO_OVERRIDES, runSeed } from '../run/run.ts';
import { featuresOf } from '../run/seed-config.ts';
import type { SwimChronicle } from '../swim/chronicle.ts';
import { SWIM_FAULTS, type SwimFault } from '../swim/plan.ts';
import { runSwimWorld } from '../swim/world.ts';
import type { TraceRecorder } from '../world/trace.ts';
import { type RunSpec, reportWithoutRun, type SeedReport, worldOf, worldsOf } from './report.ts';

/** Optional observers of a run. */
export interface Observers {
  readonly recorder: TraceRecorder | null;
  readonly chronicle: Chronicle | null;
  /** The same for the world of SWIM, in which there is no Raft. */
  readonly swimChronicle: SwimChronicle | null;
  /** The same for the world of moves. */
  readonly moveStory: Happening[] | null;
  readonly raftTrace: RaftTraceSink | null;
}

export const NO_OBSERVERS: Observers = {
  recorder: null,
  chronicle: null,
  swimChronicle: null,
  moveStory: null,
  raftTrace: null,
};

/** Only the worlds `cluster` and `dense` have these parts of a report. */
const NOT_A_CLUSTER = { stall: null, gaveUp: null, strikes: [] };

const NO_CLIENTS = { clients: 0, keys: 0, workloads: [], features: [] };

const RUNS = { cluster: run, dense: run, swim: runSwim, moves: runMovesOf, reads: runReadsOf };

export function runOne(seed: string, spec: RunSpec, observers: Observers): SeedReport {
  const startedMs = performance.now();
  const [world, ...others] = worldsOf(seed, spec);
  let report = RUNS[world!](seed, spec, observers);
  for (const next of others) {
    if (report.verdict !== 'pass') break;
    // A pass keeps the digest and the figures of the first world.
    const later = RUNS[next](seed, spec, NO_OBSERVERS);
    const probes = { ...later.probes, ...report.probes };
    report = later.verdict === 'pass' ? { ...report, probes } : { ...later, laterWorld: next };
  }
  return { ...report, wallMs: Math.round(performance.now() - startedMs) };
}

function run(seed: string, spec: RunSpec, observers: Observers): SeedReport {
  const { nodes, groups, faults, schedule } = spec;
  const overrides = { ...NO_OVERRIDES, nodes, groups, faults, schedule };
  const result = runSeed(seed, { overrides, ...observers }, worldOf(seed, spec) === 'dense');
  const { verdict, checker, message, stack, digest } = result;
  const { simulatedMs, safetyMs, events, operations } = result;
  const fields = { verdict, checker, message, stack, digest };
  const { strikes, config } = result;
  const { clients, keys } = config.workload;
  const shape = {
    nodes: config.nodes,
    clients,
    keys,
    safetyMs,
    workloads: config.workloads,
    features: featuresOf(config),
  };
  const done = { simulatedMs, sinceMs: result.sinceMs, events, operations, wallMs: 0 };
  const { stall, gaveUp } = result;
  const met = { faults: result.faults, probes: result.probes, stall, gaveUp, strikes };
  return { seed, laterWorld: null, ...fields, ...done, ...met, shape, story: [] };
}

/** The SWIM world catches only violations. Other errors are bugs of the simulator or a mutant. */
function runSwim(seed: string, spec: RunSpec, observers: Observers): SeedReport {
  const faults = spec.faults?.filter(isSwimFault) ?? null;
  try {
    const { recorder, swimChronicle: chronicle } = observers;
    const { off, safetyMs: chaosMsMax } = spec.schedule;
    const left = { members: spec.nodes, faults, off, chaosMsMax };
    const result = runSwimWorld(seed, { ...left, recorder, chronicle });
    const { verdict, checker, message, stack, digest, simulatedMs, events } = result;
    const fields = { verdict, checker, message, stack, digest };
    const done = { simulatedMs, sinceMs: simulatedMs, events, operations: 0, wallMs: 0 };
    const met = { faults: result.faults, probes: result.probes, ...NOT_A_CLUSTER };
    const shape = { nodes: result.plan.members, ...NO_CLIENTS, safetyMs: result.chaosMs };
    return { seed, laterWorld: null, ...fields, ...done, ...met, shape, story: [] };
  } catch (error) {
    const { message, stack } = error as Error;
    return { ...reportWithoutRun(seed, 'violation', message), stack: stack ?? '' };
  }
}

function runMovesOf(seed: string, spec: RunSpec, observers: Observers): SeedReport {
  const faults = faultsLeft(MOVE_FAULTS, spec);
  const [chaosMs, { recorder, moveStory: story }] = [spec.schedule.safetyMs ?? CHAOS_MS, observers];
  const result = runMoves(seed, { faults, chaosMs, recorder, story });
  const shape = { nodes: 0, ...NO_CLIENTS, safetyMs: chaosMs };
  return {
    seed,
    laterWorld: null,
    ...result,
    ...NOT_A_CLUSTER,
    sinceMs: result.simulatedMs,
    wallMs: 0,
    shape,
    story: [],
  };
}

function runReadsOf(seed: string, spec: RunSpec, { recorder, chronicle }: Observers): SeedReport {
  const [faults, chaosMs] = [faultsLeft(READ_FAULTS, spec), spec.schedule.safetyMs];
  const { nodes, ...result } = runReads(seed, { faults, chaosMs, recorder, chronicle });
  const shape = { nodes, ...NO_CLIENTS, safetyMs: chaosMs ?? result.simulatedMs };
  const rest = { ...NOT_A_CLUSTER, sinceMs: result.simulatedMs, wallMs: 0, shape, story: [] };
  return { seed, laterWorld: null, ...result, ...rest };
}

/** The kinds of faults that neither `--faults` nor the schedule turns off. */
function faultsLeft<Fault extends string>(all: readonly Fault[], { faults, schedule }: RunSpec) {
  return all.filter((it) => (faults?.includes(it) ?? true) && !schedule.off.includes(it));
}

const isSwimFault = (name: string): name is SwimFault =>
  (SWIM_FAULTS as readonly string[]).includes(name);
