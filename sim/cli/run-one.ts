/** One run of either world, as a report. Loading this module loads everything that can be mutated. */
import type { Chronicle } from '../run/chronicle.ts';
import type { RaftTraceSink } from '../run/cluster.ts';
import { NO_OVERRIDES, runSeed } from '../run/run.ts';
import type { SwimChronicle } from '../swim/chronicle.ts';
import { SWIM_FAULTS, type SwimFault } from '../swim/plan.ts';
import { runSwimWorld } from '../swim/world.ts';
import type { TraceRecorder } from '../world/trace.ts';
import { type RunSpec, reportWithoutRun, type SeedReport } from './report.ts';

/** Optional observers of a run. */
export interface Observers {
  readonly recorder: TraceRecorder | null;
  readonly chronicle: Chronicle | null;
  /** The same for the world of SWIM, in which there is no Raft. */
  readonly swimChronicle: SwimChronicle | null;
  readonly raftTrace: RaftTraceSink | null;
}

export const NO_OBSERVERS: Observers = {
  recorder: null,
  chronicle: null,
  swimChronicle: null,
  raftTrace: null,
};

export function runOne(seed: string, spec: RunSpec, observers: Observers): SeedReport {
  const startedMs = performance.now();
  const isSwim = spec.world === 'swim';
  const report = isSwim ? runSwim(seed, spec, observers) : run(seed, spec, observers);
  return { ...report, wallMs: Math.round(performance.now() - startedMs) };
}

function run(seed: string, spec: RunSpec, observers: Observers): SeedReport {
  const { nodes, groups, faults, schedule } = spec;
  const overrides = { ...NO_OVERRIDES, nodes, groups, faults, schedule };
  const result = runSeed(seed, { overrides, ...observers });
  const { verdict, checker, message, stack, digest } = result;
  const { simulatedMs, safetyMs, events, operations } = result;
  const fields = { verdict, checker, message, stack, digest };
  const { strikes, config } = result;
  const { clients, keys } = config.workload;
  const shape = { nodes: config.nodes, clients, keys, safetyMs };
  const done = { simulatedMs, events, operations, wallMs: 0 };
  const { stall } = result;
  const met = { faults: result.faults, probes: result.probes, stall, strikes };
  return { seed, ...fields, ...done, ...met, shape, story: [] };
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
    const done = { simulatedMs, events, operations: 0, wallMs: 0 };
    const met = { faults: result.faults, probes: result.probes, stall: null, strikes: [] };
    const shape = { nodes: result.plan.members, clients: 0, keys: 0, safetyMs: result.chaosMs };
    return { seed, ...fields, ...done, ...met, shape, story: [] };
  } catch (error) {
    const { message, stack } = error as Error;
    return { ...reportWithoutRun(seed, 'violation', message), stack: stack ?? '' };
  }
}

const isSwimFault = (name: string): name is SwimFault =>
  (SWIM_FAULTS as readonly string[]).includes(name);
