/**
 * A run's configuration, drawn from its seed: the world, the nodes, the workload and the nemesis.
 * The nodes' limits are small, so that runs reach them.
 */

import { groupId, type NodeId, nodeId } from '../../src/base/units.ts';
import { groupCountFor } from '../../src/core/router/ring.ts';
import { WAL_SIZES } from '../../src/core/wal/state.ts';
import { NODE_DEFAULTS, type NodeConfig } from '../../src/node/config.ts';
import { calmWorldConfig, drawWorldConfig, type WorldConfig, withTrail } from '../world/config.ts';
import type { Stream, Streams } from '../world/streams.ts';
import { isOldSeed } from './old-seeds.ts';
import {
  NEMESIS_FAULT_KINDS,
  type NemesisFaultKind,
  type Schedule,
  WORKLOADS,
  type WorkloadName,
} from './schedule.ts';
import { defaultSettings, drawTunedSettings, TUNED_PERMILLE } from './settings.ts';
import { uniformWorld } from './uniform-world.ts';

export type NodeKnobs = Omit<NodeConfig, 'id' | 'ids' | 'addresses' | 'server'>;

/** The address that clients and gossip see. */
export const addressOf = (node: NodeId): string => `node:${node}`;

export interface WorkloadConfig {
  readonly clients: number;
  readonly keys: number;
  /** Requests that a client has in flight at most. */
  readonly pipeline: number;
  readonly thinkMs: number;
  readonly valueBytesMax: number;
  /** Weights of get, stale get, put, delete, swap, increment, append. */
  readonly weights: readonly number[];
  /** Clients that use a session, in permille. */
  readonly sessionPermille: number;
  /** A client closes its connection after this long without a reply. */
  readonly patienceMs: number;
  /** The chance, before each request, that a client stops reading for a while. */
  readonly dawdlePermille: number;
  /** Mean interval between writes with a deadline; 0 turns them off. */
  readonly expiringMs: number;
  /** Mean interval between edge-case commands (edge-case-commands.ts); 0 turns them off. */
  readonly roughMs: number;
  /** Mean interval between bursts of requests (bursts.ts); 0 turns them off. */
  readonly burstMs: number;
  /** Mean interval between clients that send malformed requests (malformed-requests.ts); 0 turns them off. */
  readonly rudeMs: number;
}

/** Mean intervals between faults of each kind, in milliseconds; 0 turns the kind off. */
export interface NemesisConfig {
  /** No fault happens before this time. */
  readonly graceMs: number;
  readonly crashMs: number;
  readonly downMsMax: number;
  readonly pauseMs: number;
  readonly partitionMs: number;
  readonly healMs: number;
  readonly clogMs: number;
  readonly linkResetMs: number;
  readonly firewallMs: number;
  readonly connectionResetMs: number;
  readonly clockStepMs: number;
  readonly slowDiskMs: number;
  readonly transferMs: number;
  readonly snapshotMs: number;
  readonly reconfigureMs: number;
  readonly memberMs: number;
  readonly stopMs: number;
  readonly wipeMs: number;
  readonly allCrashMs: number;
  readonly huntMs: number;
  readonly eclipseMs: number;
  /** A node crashes right after one in this many votes and acknowledgements; 0 turns it off. */
  readonly promisesPerCrash: number;
  /** Every crash lasts until the node's groups are healed, and no other comes in the meantime. */
  readonly hasOnlyOutages: boolean;
  /** Every change of voters begins at a leader that is cut off, and whose disk stalls. */
  readonly isolatesChanges: boolean;
  readonly decayMs: number;
  readonly setBackMs: number;
  readonly fullDiskMs: number;
  readonly smallMemoryMs: number;
  /** The chance that the nodes outside a core are lost permanently when faults end. */
  readonly abandonPermille: number;
  /** All nodes pause and resume together. */
  readonly standstillMs: number;
  /** The number of crashes during bootstrap. They ignore `graceMs`. */
  readonly birthCrashes: number;
  /** The most crashes between two pieces of a request. seed-config.ts sets it. */
  readonly pieceCrashes?: number;
}

export interface DenseConfig {
  /** After this many events, only the workload `registers` goes on. */
  readonly busyEvents: number;
  /** Whether nothing is meant to disturb the cluster: no fault, no operator and no flood of clients. */
  readonly isCalm: boolean;
  readonly hasFinalScenarios: boolean;
  readonly damagesValues: boolean;
}

export interface RunConfig {
  /** Null: it is no dense seed's run (dense.ts). */
  readonly dense: DenseConfig | null;
  readonly workloads: readonly WorkloadName[];
  readonly nodes: number;
  /** So many nodes form the cluster, and an operator changes the members. Null: all, for good. */
  readonly founders: number | null;
  /** The nodes are in this many zones, in turn. 0: they name none. */
  readonly zones: number;
  /** Whether counters start where they would be after years. */
  readonly isOld: boolean;
  /** Whether the settings differ from those of a new cluster, and change during the run (settings.ts). */
  readonly isTuned: boolean;
  /** Faults end at this time. */
  readonly safetyMs: number;
  /** Faults also end soon after this many events. Null: only time counts. */
  readonly safetyEventsMax: number | null;
  readonly livenessMsMax: number;
  readonly world: WorldConfig;
  readonly node: NodeKnobs;
  readonly workload: WorkloadConfig;
  readonly nemesis: NemesisConfig;
}

export const GROUP_ZERO = groupId(0);
export const nodeIds = (count: number) => Array.from({ length: count }, (_, at) => nodeId(at + 1));

export interface RunOverrides {
  readonly nodes: number | null;
  readonly groups: number | null;
  /** The fault classes to keep. Null: as drawn. */
  readonly faults: readonly string[] | null;
  readonly schedule: Schedule;
}

export function drawRunConfig(streams: Streams, overrides: RunOverrides): RunConfig {
  const stream = streams.stream('config');
  const nodes = stream.pick([1, 3, 3, 3, 3, 4, 5, 5, 7]);
  const groups = stream.pick([1, 1, 1, 2, 4]);
  const ring = streams.stream('ring');
  const isLarge = groups === 4 && !ring.permille(SMALL_RING_PERMILLE);
  const groupCount = groupCountFor(overrides.groups ?? (isLarge ? 12 : groups));
  const tuning = streams.stream('tuning');
  const isTuned = tuning.permille(TUNED_PERMILLE);
  const settings = isTuned ? drawTunedSettings(tuning, groupCount) : defaultSettings(groupCount);
  const drawn = drawNode(stream.fork(), settings);
  const node = withReads(drawn, streams.stream('reads'));
  const isRing = groupCount > 1;
  const workload = drawWorkload(stream.fork());
  const { schedule } = overrides;
  const nemesis = withoutKinds(drawNemesis(stream.fork()), schedule.off);
  const world = drawWorldConfig(stream.fork(), schedule.off);
  const safetyMs = stream.pick([70_000, 140_000, 280_000]);
  const sizes = drawSizes(stream.fork(), node.appendBytesMax);
  // A single client must not be evicted for one turn's replies plus a large value.
  const unsentTotalBytesMax =
    sizes.turnValueBytesMax + node.limits.unsentBytesMax + LARGE_VALUE_BYTES;
  // Groups move only where there are more nodes than replicas.
  const size = overrides.nodes ?? (isRing ? Math.max(nodes, ring.pick([1, 4, 4, 5, 6])) : nodes);
  // A smaller cluster cannot lose a node, so it would see no fault at all.
  const isUniform = stream.fork().permille(UNIFORM_PERMILLE) && size >= 3;
  const safetyEventsMax = stream.fork().pick(SAFETY_EVENTS);
  const { turnWorkMax, openWorkMax } = drawBudgets(stream.fork());
  const drawnWorld = isUniform ? uniformWorld() : world;
  const keepsTrail = streams.stream('trail').permille(TRAIL_PERMILLE);
  const config: RunConfig = {
    dense: null,
    workloads: WORKLOADS.filter((name) => name !== 'connections' && name !== 'pieces'),
    nodes: size,
    founders: null,
    zones: 0,
    isOld: isOldSeed(streams),
    isTuned,
    safetyMs: schedule.safetyMs ?? safetyMs,
    safetyEventsMax: schedule.safetyMs === null ? safetyEventsMax : null,
    livenessMsMax: 60_000,
    world: keepsTrail ? withTrail(drawnWorld) : drawnWorld,
    node: {
      ...node,
      ...sizes,
      ...drawEntryMemory(streams.stream('entry-memory')),
      ...drawScriptEffects(streams.stream('script-effects')),
      ...drawRangeParts(streams.stream('range-parts')),
      oldStateBytesMax: streams.stream('old-state').pick([0, 0, 4_000, node.oldStateBytesMax]),
      ...drawSyncInTurn(streams.stream('sync-in-turn')),
      turnWorkMax,
      limits: { ...node.limits, unsentTotalBytesMax, openWorkMax },
    },
    workload: {
      ...workload,
      clients: schedule.clients ?? workload.clients,
      keys: schedule.keys ?? workload.keys,
    },
    nemesis: isUniform ? lossAlone(nemesis, schedule.off) : nemesis,
  };
  const members = stream.fork();
  const share = isRing ? RING_OPERATOR_PERMILLE : OPERATOR_PERMILLE;
  const hasOperator = members.permille(share) && size >= 3 && !isUniform;
  const operated = hasOperator ? withOperator(config, members, schedule.off) : config;
  const whole = isRing ? asRing(operated, config.nemesis.reconfigureMs, ring) : operated;
  const full = isUniform ? whole : withSetBacks(whole, streams.stream('disk-copy'), schedule.off);
  return overrides.faults === null ? full : restrict(full, overrides.faults);
}

/** Authors make commands longer, so the other seeds also have entries without them. */
const TRAIL_PERMILLE = 300;
const SET_BACK_PERMILLE = 250;
const OPERATOR_PERMILLE = 280;
const RING_OPERATOR_PERMILLE = 500;
/** The other seeds that would have four groups get twelve. */
const SMALL_RING_PERMILLE = 750;

/** Only in these runs do the nodes report how far their logs are synced. */
function withSetBacks(config: RunConfig, stream: Stream, off: readonly string[]): RunConfig {
  if (!stream.permille(SET_BACK_PERMILLE) || config.nodes < 3) return config;
  const setBackMs = stream.pick([700, 2_000]);
  // These faults often leave a cluster that cannot lose a disk, so most of the runs go without them.
  const rivals = stream.permille(700) ? ['wipe', 'decay', 'reconfigure', 'full-disk'] : [];
  return {
    ...config,
    node: { ...config.node, positionsMs: stream.pick([100, NODE_DEFAULTS.positionsMs]) },
    nemesis: withoutKinds({ ...config.nemesis, setBackMs }, [...off, ...rivals]),
  };
}

/** Its `reconfigure` fault changes the number of replicas (ring.ts). */
function asRing(config: RunConfig, reconfigureMs: number, stream: Stream): RunConfig {
  const { node } = config;
  return {
    ...config,
    zones: stream.pick([0, 0, 3, 4]),
    // Moves come one at a time, and one that is stuck is taken back after 20 election timeouts.
    livenessMsMax: 240_000,
    node: {
      ...node,
      healAfterMs: stream.pick([1_000, 1_000, 4_000, node.healAfterMs]),
    },
    nemesis: { ...config.nemesis, reconfigureMs },
  };
}

export const zoneOf = ({ zones }: RunConfig, id: NodeId): string =>
  zones === 0 ? '' : `zone-${id % zones}`;

/** Leaders would undo the simulator's own changes of voters, so such a run has none. */
function withOperator(config: RunConfig, stream: Stream, off: readonly string[]): RunConfig {
  const { node, nemesis } = config;
  const memberMs = stream.pick([300, 1_000, 3_000]);
  return {
    ...config,
    founders: Math.min(config.nodes, stream.pick([1, 3, 3, 5])),
    // In the end every node gets a copy of the data, perhaps in the smallest chunks.
    livenessMsMax: 3 * config.livenessMsMax,
    node: {
      ...node,
      arePeersCertified: stream.permille(300),
    },
    nemesis: withoutKinds({ ...nemesis, reconfigureMs: 0, memberMs }, off),
  };
}

/**
 * Most known bugs show within the smaller budget. Those that need compaction or time need
 * the larger.
 */
const SAFETY_EVENTS = [25_000, 50_000];

function drawNode(stream: Stream, settings: NodeKnobs['settings']): NodeKnobs {
  const electionTimeoutMs = stream.pick([300, 500, 1_000]);
  const segmentBytes = 4_096 * stream.pick([2, 8, 16, 16, 16, 32, 32, 64, 64]);
  return {
    ...NODE_DEFAULTS,
    settings,
    saysLoadingAtStart: settings.named.outageReply === 'loading',
    electionTimeoutMs,
    heartbeatMs: Math.floor(electionTimeoutMs / stream.pick([4, 5, 6])),
    appendBytesMax: stream.pick([256, 4_096, 1_048_576]),
    appendEntriesMax: stream.pick([1, 4, 64]),
    inflightBytesMax: stream.pick([512, 16_384, 16_777_216]),
    inflightEntriesMax: stream.pick([1, 8, 1_024]),
    uncommittedBytesMax: stream.pick([2_048, 1_048_576]),
    trailingEntries: stream.pick([0, 1, 10, 100]),
    trailingBytesMax: stream.pick([0, 500, 1_000_000]),
    segmentBytes,
    flushesInFlightMax: stream.pick([1, 1, 2, 4]),
    idleMarkMs: stream.pick([200, 1_000]),
    snapshotLogBytes: stream.pick([3_000, 20_000, 50_000, 100_000, 1_000_000]),
    snapshotSliceBytes: stream.pick([2_000, 16_000, 64_000]),
    regionBytes: 65_536,
    expiredPerEntryMax: stream.pick([1, 4, 256]),
    preimageBytesMax: stream.pick([2_000, 1_000_000]),
    announceMs: stream.pick([100, 300]),
    positionsMs: 0,
    probePeriodMs: stream.pick([300, 1_000, 3_000]),
    requestTimeoutMs: stream.pick([1_500, 5_000]),
    parkedMax: stream.pick([4, 1_000]),
    clockSkewMsMax: stream.pick([200, 5_000]),
    logDiskBytesMax: segmentBytes * stream.pick([6, 16, 64]),
    limits: {
      connectionsMax: 64,
      pipelineMax: stream.pick([2, 64]),
      unsentBytesMax: stream.pick([300, 65_536]),
      // Drawn later.
      unsentTotalBytesMax: 0,
      openWorkMax: 0,
      // Enough for two of the large requests in partial-requests.ts.
      partialTotalBytesMax: 450_000,
      slowReaderMs: stream.pick([1_000, 10_000]),
    },
    hashMs: stream.pick([100, 1_000, 1_000]),
    diskReserveBytes: 1_048_576,
    redeliverMs: stream.pick([500, 2_000, NODE_DEFAULTS.redeliverMs]),
  };
}

function withReads(node: NodeKnobs, stream: Stream): NodeKnobs {
  return {
    ...node,
    readLeaseMs: Math.floor(node.electionTimeoutMs * stream.pick([1, 1, 1, 0.5])),
    followerReadsMax: stream.pick([0, 2, node.followerReadsMax, node.followerReadsMax]),
  };
}

/** Most runs keep only a few entries in memory. With 0, even a leader applies from its disk. */
function drawEntryMemory(stream: Stream) {
  return {
    entryMemoryBytes: stream.pick([
      0,
      300,
      300,
      1_000,
      1_000,
      4_000,
      20_000,
      NODE_DEFAULTS.entryMemoryBytes,
    ]),
    entryReadBytesMax: stream.pick([5_000, 65_536, NODE_DEFAULTS.entryReadBytesMax]),
  };
}

/** With these knobs values leave memory. Each start of a node then draws its own budget (cluster.ts). */
export function drawValueFiles(stream: Stream) {
  return {
    storeMemoryBytesMax: 0,
    coldValueBytesMin: stream.pick([8, 8, 24, 64, NODE_DEFAULTS.coldValueBytesMin]),
    valueFileBytes: stream.pick([16_384, 65_536, 262_144]),
    valueBatchBytes: stream.pick([8_192, 32_768]),
    valueSettleMs: stream.pick([100, 1_000]),
  };
}

/** The few scripts of a run would seldom be sampled at the default, and never fill a follower's memory. */
function drawScriptEffects(stream: Stream) {
  const { effectsBytesMax } = NODE_DEFAULTS;
  return {
    scriptSampleEvery: stream.pick([2, 5, 16]),
    effectsBytesMax: stream.pick([400, effectsBytesMax, effectsBytesMax, effectsBytesMax]),
  };
}

const LARGE_VALUE_BYTES = 40_000;

/** Small sizes split writes, reads and messages into many pieces. */
function drawSizes(stream: Stream, appendBytesMax: number) {
  const chunkBytesMax = stream.pick([300, 2_000, 262_144]);
  const sizes = {
    readsMax: stream.pick([8, 4_096, 4_096]),
    forwardsMax: stream.pick([2, 256, 256]),
    logSizes: {
      ...WAL_SIZES,
      zeroedAheadMax: stream.pick([0, 1, 1] as const),
      flushBytesMax: stream.pick([1_000, 20_000, 4_194_304]),
      // The longest append must fit into an empty queue.
      queueBytesMax: stream.pick([appendBytesMax + 262_144, 67_108_864]),
      readBytesMax: stream.pick([4_096, 32_768, 1_048_576]),
    },
    snapshotSizes: {
      chunkBytesMax,
      windowBytesMax: chunkBytesMax * stream.pick([1, 2, 4]),
      bufferBytesMax: stream.pick([1_000, 16_384, 4_194_304]),
      writeBytesMax: stream.pick([500, 8_192, 1_048_576]),
      unsyncedBytesMax: stream.pick([2_000, 65_536, 8_388_608]),
      readBytesMax: stream.pick([1_000, 16_384, 4_194_304]),
      sendsMax: stream.pick([1, 2]),
    },
    // Any value alone fits, and a burst of large ones does not.
    forwardReplyBytesMax: stream.pick([32_768, NODE_DEFAULTS.forwardReplyBytesMax]),
    turnValueBytesMax: stream.pick([1_000, 30_000, 1_000_000]),
    reclaimMs: stream.pick([1, 10, 100, 100, 300]),
    reclaimRecords: stream.pick([1, 64, 64]),
    forwardIdleMs: stream.pick([6_000, 30_000]),
    waitingBytesMax: stream.pick([262_144, NODE_DEFAULTS.waitingBytesMax]),
    snapshotLogEntries: stream.pick([300, NODE_DEFAULTS.snapshotLogEntries]),
    forwardRowsMax: stream.pick([3, NODE_DEFAULTS.forwardRowsMax]),
  };
  // With 1, every small flush that follows another closely waits.
  const missCredit = stream.pick([1, 4, WAL_SIZES.missCredit]);
  const messageBytesMax = stream.pick([12_000, NODE_DEFAULTS.messageBytesMax]);
  const historyBytesMax = stream.pick([4_096, 65_536, 4 * 1024 * 1024]);
  const waitAppendsMin = missCredit === WAL_SIZES.missCredit ? WAL_SIZES.waitAppendsMin : 0;
  const logSizes = { ...sizes.logSizes, missCredit, waitAppendsMin };
  const snapshotLogWork = stream.pick([100_000, 500_000, NODE_DEFAULTS.snapshotLogWork]);
  // The workloads' collections are small, so few of their entries are costly at the default.
  const paidWorkPerByte = stream.pick([1, NODE_DEFAULTS.paidWorkPerByte]);
  // At the defaults, the few clients and slow links of a run would never let a leader gather writes.
  const gathering = stream.pick([{}, { gatheredWritersMin: 2, quickCommitMs: 20 }]);
  return {
    ...sizes,
    ...gathering,
    messageBytesMax,
    historyBytesMax,
    logSizes,
    snapshotLogWork,
    paidWorkPerByte,
  };
}

/** At the defaults, a run's reads and slow disks would rarely let a sole voter sync inside the turn. */
function drawSyncInTurn(stream: Stream) {
  return {
    calmFlushesMin: stream.pick([1, 1, 1, 2, NODE_DEFAULTS.calmFlushesMin]),
    quickSyncMicros: stream.pick([NODE_DEFAULTS.quickSyncMicros, 20_000, 1_000_000]),
  };
}

/** The smallest budget is two or three keys, so most entries and transactions take several turns. */
function drawBudgets(stream: Stream) {
  const { turnWorkMax, limits } = NODE_DEFAULTS;
  return {
    turnWorkMax: stream.pick([1_500, 6_000, 30_000, turnWorkMax, turnWorkMax]),
    openWorkMax: stream.pick([3_000, 30_000, limits.openWorkMax, limits.openWorkMax]),
  };
}

function drawWorkload(stream: Stream): WorkloadConfig {
  const weight = (): number => stream.pick([0, 1, 1, 2, 5]);
  const clients = stream.between(3, 8);
  const keys = stream.pick([1, 3, 10, 40]);
  // The deepest pipeline yields most of the operations for few extra events.
  const pipeline = stream.pick([1, 2, 8, 26]);
  return {
    clients,
    keys,
    // The checker could not handle many more concurrent requests per key.
    pipeline: Math.min(pipeline, 12 * keys),
    thinkMs: stream.pick([10, 20, 40, 100]),
    valueBytesMax: stream.pick([8, 8, 100, 100, 100, 100, 1_000, 6_000]),
    weights: [
      3 + stream.pick([0, 1, 2, 5, 15]),
      ...[weight(), 3 + weight(), weight(), weight(), weight(), weight()],
    ],
    sessionPermille: stream.pick([0, 300, 1_000]),
    patienceMs: stream.pick([1_000, 3_000, 10_000]),
    expiringMs: stream.pick([0, 300, 1_000]),
    dawdlePermille: stream.pick([0, 0, 2, 20]),
    roughMs: stream.pick([0, 100, 400]),
    burstMs: stream.pick([0, 1_000, 4_000]),
    rudeMs: stream.pick([0, 1_000, 4_000]),
  };
}

const OFF_PERMILLE = 300;

function drawNemesis(stream: Stream): NemesisConfig {
  const mean = (shortest: number): number => {
    const span = shortest * stream.pick([4, 10, 30]);
    return stream.permille(OFF_PERMILLE) ? 0 : span;
  };
  return {
    graceMs: stream.pick([0, 1_000, 3_000]),
    crashMs: mean(300),
    downMsMax: stream.pick([60, 300, 1_200, 6_000]),
    pauseMs: mean(700),
    partitionMs: mean(500),
    healMs: stream.pick([600, 1_500, 5_000]),
    clogMs: mean(900),
    linkResetMs: mean(700),
    connectionResetMs: mean(500),
    clockStepMs: mean(2_000),
    slowDiskMs: mean(1_500),
    transferMs: mean(700),
    snapshotMs: mean(700),
    reconfigureMs: mean(300),
    memberMs: 0,
    wipeMs: mean(2_000),
    allCrashMs: mean(3_000),
    huntMs: mean(500),
    promisesPerCrash: stream.pick([0, 300, 1_000, 3_000]),
    hasOnlyOutages: false,
    isolatesChanges: false,
    decayMs: mean(1_000),
    setBackMs: 0,
    fullDiskMs: mean(1_500),
    abandonPermille: stream.pick([0, 1_000]),
    standstillMs: mean(1_000),
    birthCrashes: stream.pick([0, 0, 2, 5]),
    eclipseMs: mean(400),
    stopMs: mean(1_000),
    firewallMs: mean(700),
    smallMemoryMs: mean(1_500),
  };
}

/**
 * The share of worlds with identical clocks, disks and links, whose only fault is a permanent node
 * loss. The remaining nodes act in lockstep unless they randomize their timing.
 */
const UNIFORM_PERMILLE = 20;

function lossAlone(nemesis: NemesisConfig, off: readonly string[]): NemesisConfig {
  const none = withoutKinds({ ...nemesis, graceMs: 0 }, NEMESIS_FAULT_KINDS);
  return { ...none, abandonPermille: off.includes('abandon') ? 0 : 1_000 };
}

const SPAN_OF: Readonly<Record<NemesisFaultKind, keyof NemesisConfig>> = {
  crash: 'crashMs',
  'promise-crash': 'promisesPerCrash',
  'all-crash': 'allCrashMs',
  'birth-crash': 'birthCrashes',
  'piece-crash': 'pieceCrashes',
  hunt: 'huntMs',
  eclipse: 'eclipseMs',
  pause: 'pauseMs',
  standstill: 'standstillMs',
  partition: 'partitionMs',
  clog: 'clogMs',
  firewall: 'firewallMs',
  'link-reset': 'linkResetMs',
  'connection-reset': 'connectionResetMs',
  'clock-step': 'clockStepMs',
  'slow-disk': 'slowDiskMs',
  wipe: 'wipeMs',
  'full-disk': 'fullDiskMs',
  'small-memory': 'smallMemoryMs',
  decay: 'decayMs',
  'set-back': 'setBackMs',
  transfer: 'transferMs',
  snapshot: 'snapshotMs',
  reconfigure: 'reconfigureMs',
  member: 'memberMs',
  stop: 'stopMs',
  abandon: 'abandonPermille',
};

export function withoutKinds(nemesis: NemesisConfig, off: readonly string[]): NemesisConfig {
  const spans = NEMESIS_FAULT_KINDS.filter((kind) => off.includes(kind)).map((kind) => [
    SPAN_OF[kind],
    0,
  ]);
  return { ...nemesis, ...Object.fromEntries(spans) };
}

/** Only the classes named in `faults` stay: net, disk, process, clock, client, admin. */
function restrict(config: RunConfig, faults: readonly string[]): RunConfig {
  const calm = calmWorldConfig();
  const has = (name: string): boolean => faults.includes(name);
  const { nemesis } = config;
  const on = (name: string, span: number): number => (has(name) ? span : 0);
  return {
    ...config,
    world: {
      net: has('net') ? config.world.net : calm.net,
      disk: has('disk') ? config.world.disk : calm.disk,
      process: has('process') ? config.world.process : calm.process,
      clock: has('clock') ? config.world.clock : calm.clock,
    },
    nemesis: {
      ...nemesis,
      crashMs: on('process', nemesis.crashMs),
      allCrashMs: on('process', nemesis.allCrashMs),
      huntMs: on('process', nemesis.huntMs),
      promisesPerCrash: on('process', nemesis.promisesPerCrash),
      pauseMs: on('process', nemesis.pauseMs),
      standstillMs: on('process', nemesis.standstillMs),
      birthCrashes: on('process', nemesis.birthCrashes),
      wipeMs: on('disk', nemesis.wipeMs),
      slowDiskMs: on('disk', nemesis.slowDiskMs),
      decayMs: on('disk', nemesis.decayMs),
      setBackMs: on('disk', nemesis.setBackMs),
      fullDiskMs: on('disk', nemesis.fullDiskMs),
      smallMemoryMs: on('process', nemesis.smallMemoryMs),
      partitionMs: on('net', nemesis.partitionMs),
      eclipseMs: on('net', nemesis.eclipseMs),
      clogMs: on('net', nemesis.clogMs),
      firewallMs: on('net', nemesis.firewallMs),
      linkResetMs: on('net', nemesis.linkResetMs),
      connectionResetMs: on('client', nemesis.connectionResetMs),
      clockStepMs: on('clock', nemesis.clockStepMs),
      transferMs: on('admin', nemesis.transferMs),
      snapshotMs: on('admin', nemesis.snapshotMs),
      reconfigureMs: on('admin', nemesis.reconfigureMs),
      memberMs: on('admin', nemesis.memberMs),
      stopMs: on('admin', nemesis.stopMs),
      abandonPermille: has('net') ? on('process', nemesis.abandonPermille) : 0,
    },
  };
}

/** Most runs send even the small ranges of etcd's API in parts. */
const drawRangeParts = (stream: Stream) => ({
  rangePartBytes: stream.pick([1, 1, 100, NODE_DEFAULTS.rangePartBytes]),
  rangeKeptBytesMax: stream.pick([0, NODE_DEFAULTS.rangeKeptBytesMax]),
});
