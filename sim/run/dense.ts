/**
 * The configuration of a dense seed (sorts.ts): mostly one node or three, a quick world, and two or three workloads.
 *
 * 1. The seed's number chooses its main workload and its trouble. The lengths of the two tables have no
 *    common factor, so every workload meets every trouble.
 * 2. A trouble is one rare situation, with the faults and the limits that bring it about. Everything else is calm.
 * 3. The limits of replication and of connections are those of production, so that they do not slow the
 *    clients. Those of data are small: the budget of a turn, memory, value files and snapshots.
 */
import { FEATURE_LEVEL_MAX } from '../../src/core/capabilities.ts';
import { NODE_DEFAULTS } from '../../src/node/config.ts';
import { SCRIPT_BUDGETS } from '../workloads/draws/random-scripts.ts';
import { FAULT_CLASSES } from '../world/config.ts';
import type { Stream, Streams } from '../world/streams.ts';
import {
  drawRunConfig,
  type NodeKnobs,
  type RunConfig,
  type RunOverrides,
  withoutKinds,
} from './config.ts';
import { drawValueFiles } from './node-knobs.ts';
import { NEMESIS_FAULT_KINDS, WHOLE_SCHEDULE, type WorkloadName } from './schedule.ts';
import { rowFor } from './sorts.ts';
import { TROUBLES, type Trouble } from './troubles.ts';

// biome-ignore format: a list
const MAIN_WORKLOADS: readonly WorkloadName[] = [
  'connections', 'cache', 'calls', 'search', 'queues', 'connections', 'mixed', 'cache', 'scripts',
  'connections', 'watches', 'etcd', 'calls', 'queues', 'connections', 'search', 'cache',
];
// biome-ignore format: a list
const OTHER_WORKLOADS: readonly WorkloadName[] = [
  'connections', 'connections', 'cache', 'cache', 'calls', 'search', 'queues', 'mixed', 'scripts', 'watches',
  'locks', 'registers', 'transactions', 'edge-cases', 'pubsub', 'etcd', 'spanning', 'users', 'settings', 'floods',
];

const BUSY_MS = 4_000;
const AFTERMATH_MS = 30_000;
const LIVENESS_MS_MAX = 240_000;
/** Three nodes get the long phase, because most of their events are cheap messages, unless more follows it. */
const BUSY_EVENTS = { short: 5_000, long: 9_000 };
const FRAGMENT_PERMILLE = 250;
const COLD_PERMILLE = 700;
const NO_REDELIVERY_PERMILLE = 250;
/** The workloads would do little else than fill the quotas of wide seeds. */
const SMALL_QUOTA_BYTES = 60_000;

export function drawDenseConfig(seed: string, streams: Streams, given: RunOverrides): RunConfig {
  const stream = streams.stream('dense');
  const trouble = rowFor(seed, TROUBLES);
  const { schedule } = given;
  const [nodes, groups] = [
    stream.pick(trouble.nodes),
    stream.pick(trouble.groups ?? [1, 1, 1, 2, 3]),
  ];
  const kept = ['disk-overtaking', ...(stream.permille(FRAGMENT_PERMILLE) ? ['fragment'] : [])];
  const calm = FAULT_CLASSES.filter((it) => !kept.includes(it));
  const wide = drawRunConfig(streams, {
    nodes: given.nodes ?? nodes,
    groups: given.groups ?? groups,
    faults: null,
    schedule: { ...WHOLE_SCHEDULE, off: [...calm, ...schedule.off] },
  });
  const workloads = drawWorkloads(stream, rowFor(seed, MAIN_WORKLOADS), trouble);
  const calmNemesis = withoutKinds({ ...wide.nemesis, ...QUICK_FAULTS }, NEMESIS_FAULT_KINDS);
  const { process, disk, net } = wide.world;
  const gather = { min: 0, spread: stream.pick([1, 200, 1_000]), max: 2_000 };
  const syncLatency = { min: 50, spread: stream.pick([100, 1_000]), max: 5_000 };
  const clients = { ...net.clients, fragmentBytesMax: 600, segmentBytesMax: 65_536 };
  const { aftermath = 0, hasFinalScenarios = false } = trouble;
  const isShort = wide.nodes === 1 || aftermath > 0 || hasFinalScenarios;
  const busyEvents = isShort ? BUSY_EVENTS.short : BUSY_EVENTS.long;
  const isTroubled = !schedule.off.includes('disk-trouble');
  return {
    ...wide,
    dense: {
      busyEvents,
      isCalm:
        (trouble.faults ?? trouble.disk ?? trouble.workloads) === undefined &&
        !workloads.includes('floods'),
      hasFinalScenarios,
      hasPieces: trouble.hasPieces ?? null,
      damagesValues: !schedule.off.includes('decay'),
    },
    founders: trouble.founders ?? null,
    zones: 0,
    safetyMs: schedule.safetyMs ?? (aftermath > 0 ? AFTERMATH_MS : BUSY_MS),
    safetyEventsMax: schedule.safetyMs === null ? busyEvents + aftermath : null,
    livenessMsMax: LIVENESS_MS_MAX,
    workloads,
    world: {
      ...wide.world,
      net: {
        ...net,
        clients: {
          ...clients,
          windowBytes: [trouble.windowBytes ?? 65_536],
        },
      },
      disk: { ...disk, syncLatency, ...(isTroubled ? trouble.disk : {}) },
      process: { ...process, gather, processCrashPermille: 300 },
    },
    node: hasFinalScenarios ? wide.node : drawNode(stream, wide.node, { workloads, trouble }),
    workload: {
      ...wide.workload,
      ...SLOW_CLIENTS,
      ...trouble.clients,
      clients: schedule.clients ?? 3,
      ...(schedule.keys === null ? {} : { keys: schedule.keys }),
    },
    nemesis: withoutKinds({ ...calmNemesis, ...trouble.faults }, schedule.off),
  };
}

const QUICK_FAULTS = { graceMs: 300, downMsMax: 100, healMs: 300 };

const SLOW_CLIENTS = {
  thinkMs: 50,
  pipeline: 3,
  keys: 10,
  patienceMs: 1_000,
  sessionPermille: 700,
  valueBytesMax: 1_000,
};

function drawWorkloads(stream: Stream, main: WorkloadName, trouble: Trouble): WorkloadName[] {
  if (trouble.workloads !== undefined) return [...trouble.workloads];
  const names = new Set<WorkloadName>(
    trouble.aftermath === undefined ? [main] : [main, 'registers'],
  );
  for (const count = stream.pick([2, 3]); names.size < count;)
    names.add(stream.pick(OTHER_WORKLOADS));
  return names.has('cache') || names.has('mixed') ? [...names, 'closing'] : [...names];
}

interface Plan {
  readonly workloads: readonly WorkloadName[];
  readonly trouble: Trouble;
}

function drawNode(stream: Stream, wide: NodeKnobs, { workloads, trouble }: Plan): NodeKnobs {
  const { turnWorkMax } = NODE_DEFAULTS;
  const cold = drawValueFiles(stream);
  const isCold = stream.permille(COLD_PERMILLE) || trouble.isCold === true;
  return {
    ...NODE_DEFAULTS,
    ...(isCold ? { ...cold, valueSettleMs: 100 } : {}),
    settings: {
      ...drawSettings(stream, wide.settings, workloads),
      ...(trouble.isCold && { featureLevel: FEATURE_LEVEL_MAX }),
      ...trouble.settings,
    },
    saysLoadingAtStart: wide.saysLoadingAtStart,
    electionTimeoutMs: 200,
    heartbeatMs: 40,
    readLeaseMs: 200,
    announceMs: 50,
    positionsMs: 0,
    segmentBytes: 262_144,
    regionBytes: 65_536,
    diskReserveBytes: wide.diskReserveBytes,
    snapshotLogBytes: stream.pick([100_000, 400_000, NODE_DEFAULTS.snapshotLogBytes]),
    snapshotSliceBytes: wide.snapshotSliceBytes,
    trailingEntries: wide.trailingEntries,
    turnWorkMax: stream.pick([6_000, 30_000, turnWorkMax, turnWorkMax]),
    expiredPerEntryMax: wide.expiredPerEntryMax,
    historyBytesMax: wide.historyBytesMax,
    followerReadsMax: wide.followerReadsMax,
    redeliverMs: wide.redeliverMs,
    scriptSampleEvery: wide.scriptSampleEvery,
    effectsBytesMax: wide.effectsBytesMax,
    rangePartBytes: wide.rangePartBytes,
    rangeKeptBytesMax: wide.rangeKeptBytesMax,
    calmFlushesMin: wide.calmFlushesMin,
    reclaimRecords: wide.reclaimRecords,
    limits: { ...NODE_DEFAULTS.limits, connectionsMax: wide.limits.connectionsMax },
    ...trouble.knobs,
  };
}

type Settings = NodeKnobs['settings'];

/** Only under a small budget do the scripts of the workloads run long enough to pause. */
function drawSettings(stream: Stream, wide: Settings, workloads: Plan['workloads']): Settings {
  const { named, quotaBytes, scriptBudget } = wide;
  const isOff = stream.permille(NO_REDELIVERY_PERMILLE);
  return {
    ...wide,
    quotaBytes: Math.max(quotaBytes, SMALL_QUOTA_BYTES),
    scriptBudget: workloads.includes('scripts') ? SCRIPT_BUDGETS[0] : scriptBudget,
    named: isOff ? { ...named, redeliverPrefixes: ['off'] } : named,
  };
}
