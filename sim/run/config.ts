/**
 * A run's configuration, drawn from its seed: the world, the nodes, the workload and the nemesis.
 * The nodes' limits are small, so that runs reach them.
 */

import { groupId, type NodeId, nodeId } from '../../src/base/units.ts';
import { groupCountFor } from '../../src/core/router/ring.ts';
import { NODE_DEFAULTS } from '../../src/node/config.ts';
import { calmWorldConfig, drawWorldConfig, type WorldConfig, withTrail } from '../world/config.ts';
import type { Stream, Streams } from '../world/streams.ts';
import {
  drawBudgets,
  drawEntryMemory,
  drawFewWriters,
  drawNode,
  drawRangeParts,
  drawScriptEffects,
  drawSizes,
  drawSyncInTurn,
  LARGE_VALUE_BYTES,
  type NodeKnobs,
  withReads,
} from './node-knobs.ts';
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

export type { NodeKnobs };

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
  /** Null: the seed draws whether it has values in pieces. */
  readonly hasPieces: boolean | null;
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
      ...drawFewWriters(streams.stream('few-writers')),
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
