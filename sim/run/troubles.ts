/**
 * What goes wrong in a dense seed. Half of the rows have little or no trouble. Each of the others brings
 * about situations that random faults seldom reach, and its comment names them.
 *
 * Add a row when `--seeds` lists a probe that 100 seeds have missed.
 */
import { FEATURE_LEVEL_MAX } from '../../src/core/capabilities.ts';
import { NODE_DEFAULTS } from '../../src/node/config.ts';
import type { DiskKnobs } from '../world/config.ts';
import type { NemesisConfig, NodeKnobs, WorkloadConfig } from './config.ts';
import type { WorkloadName } from './schedule.ts';

export interface Trouble {
  /** The seed picks the size of its cluster from these. */
  readonly nodes: readonly number[];
  /** The same for the number of its groups with keys. */
  readonly groups?: readonly number[];
  /** So many nodes form the cluster, and an operator changes the members. */
  readonly founders?: number;
  readonly faults?: Partial<NemesisConfig>;
  readonly disk?: Partial<DiskKnobs>;
  readonly knobs?: Partial<Omit<NodeKnobs, 'settings'>>;
  readonly settings?: Partial<NodeKnobs['settings']>;
  /** Values leave memory in every such seed, which therefore has the newest feature level. */
  readonly isCold?: true;
  /** Every such seed has values in pieces, or none does. */
  readonly hasPieces?: boolean;
  /** What a client's socket takes before the client has read it. */
  readonly windowBytes?: number;
  /** After the dense workloads, the faults go on for this many events beside a few slow clients. */
  readonly aftermath?: number;
  /** These replace the drawn workloads, and the pace of the slow clients. */
  readonly workloads?: readonly WorkloadName[];
  readonly clients?: Partial<WorkloadConfig>;
  /** The seed has the limits of a wide seed, and ends with the final scenarios. */
  readonly hasFinalScenarios?: true;
}

const [ONE, THREE, FIVE] = [[1], [3], [5]];
const SLOW_SYNCS = { min: 5_000, spread: 10_000, max: 40_000 };
/** A node is often away for longer than an election takes. */
const LONG_OUTAGES = { healMs: 700, downMsMax: 500 };
/** A member that lags gets a snapshot, in many small pieces. */
const SLOW_INSTALLS = {
  trailingEntries: 0,
  trailingBytesMax: 0,
  snapshotLogBytes: 20_000,
  oldStateBytesMax: 0,
  snapshotSizes: { ...NODE_DEFAULTS.snapshotSizes, chunkBytesMax: 2_000, windowBytesMax: 2_000 },
};
/** The log is long, and its entries are read from the disk. */
const LOG_ON_DISK = { entryMemoryBytes: 300, snapshotLogBytes: NODE_DEFAULTS.snapshotLogBytes };

export const TROUBLES: readonly Trouble[] = [
  { nodes: ONE },
  // A running or a starting node meets damage in its log, and repairs it or gives up its store.
  {
    nodes: THREE,
    groups: ONE,
    faults: { decayMs: 100 },
    knobs: LOG_ON_DISK,
    clients: { valueBytesMax: 6_000 },
    aftermath: 14_000,
  },
  // A node crashes in the middle of a turn.
  {
    nodes: ONE,
    faults: { crashMs: 250 },
    knobs: { calmFlushesMin: 1, quickSyncMicros: 1_000_000 },
  },
  // Elections fail, votes and entries are lost before their sync, and sessions outlive their leaders.
  {
    nodes: THREE,
    groups: ONE,
    faults: {
      huntMs: 1_500,
      partitionMs: 400,
      crashMs: 1_000,
      promisesPerCrash: 150,
      slowDiskMs: 700,
      snapshotMs: 300,
      ...LONG_OUTAGES,
    },
    disk: { syncLatency: SLOW_SYNCS },
    knobs: SLOW_INSTALLS,
    clients: { sessionPermille: 1_000, patienceMs: 400 },
    aftermath: 24_000,
  },
  { nodes: THREE },
  // Snapshots and value files are damaged, and a request or the scrub finds that.
  {
    nodes: THREE,
    groups: ONE,
    isCold: true,
    faults: { decayMs: 150, snapshotMs: 150 },
    aftermath: 14_000,
  },
  { nodes: ONE, isCold: true },
  // Disks are full, or fail to read and to write.
  {
    nodes: THREE,
    groups: ONE,
    faults: { fullDiskMs: 300, snapshotMs: 100 },
    disk: { noSpacePpm: 3_000, readErrorPpm: 20_000 },
    knobs: LOG_ON_DISK,
    aftermath: 6_000,
  },
  // The leader changes while the clients are busy.
  { nodes: THREE, faults: { transferMs: 300, crashMs: 700 } },
  // The voters change while leaders crash and are cut off, and stores are replaced.
  {
    nodes: THREE,
    groups: ONE,
    faults: { reconfigureMs: 100, crashMs: 400, wipeMs: 3_000, ...LONG_OUTAGES },
    disk: { syncLatency: SLOW_SYNCS },
    settings: { sessionsMax: 2 },
    aftermath: 10_000,
  },
  // Clients lose their connections.
  { nodes: [1, 1, 3], faults: { connectionResetMs: 60 } },
  // An operator adds, moves and removes members, and is refused while too many are down.
  {
    nodes: FIVE,
    groups: ONE,
    founders: 3,
    faults: { memberMs: 30, crashMs: 600, downMsMax: 1_500 },
    aftermath: 14_000,
  },
  { nodes: ONE, groups: [2, 3] },
  // Groups leave nodes, and return to them.
  { nodes: THREE, groups: [2], faults: { reconfigureMs: 250 }, aftermath: 10_000 },
  { nodes: THREE, isCold: true },
  // A disk is put back to an earlier copy.
  {
    nodes: THREE,
    groups: ONE,
    faults: { setBackMs: 150 },
    knobs: { positionsMs: 50 },
    aftermath: 6_000,
  },
  // The clock steps, and streamed replies wait for slow readers.
  {
    nodes: ONE,
    isCold: true,
    hasPieces: true,
    faults: { clockStepMs: 500 },
    windowBytes: 256,
    knobs: { turnWorkMax: 6_000, limits: { ...NODE_DEFAULTS.limits, unsentBytesMax: 1_000 } },
    aftermath: 4_000,
  },
  { nodes: THREE, groups: ONE, workloads: ['registers'], hasFinalScenarios: true },
  { nodes: ONE },
  // Clients stop reading, and their replies exceed the limits of a turn, a connection and a node.
  {
    nodes: ONE,
    groups: ONE,
    workloads: ['registers', 'floods'],
    hasPieces: false,
    windowBytes: 4_096,
    clients: {
      dawdlePermille: 50,
      keys: 3,
      pipeline: 8,
      valueBytesMax: 40_000,
      weights: [4, 0, 1, 0, 0, 0, 0],
      patienceMs: 10_000,
    },
    knobs: {
      turnValueBytesMax: 1_000,
      limits: {
        ...NODE_DEFAULTS.limits,
        connectionsMax: 64,
        unsentBytesMax: 2_000,
        unsentTotalBytesMax: 50_000,
        slowReaderMs: 200,
      },
    },
  },
  { nodes: ONE, groups: [2, 3], isCold: true },
  { nodes: THREE, groups: [2, 3] },
  // A node stays down until its groups are healed.
  {
    nodes: [4],
    groups: [3],
    faults: { crashMs: 200, hasOnlyOutages: true },
    knobs: { healAfterMs: 1_000, probePeriodMs: 100 },
    aftermath: 16_000,
  },
  // A node starts from a snapshot with stubs, and with the sessions of clients that had not read their replies.
  {
    nodes: ONE,
    groups: ONE,
    isCold: true,
    faults: { crashMs: 800, snapshotMs: 200 },
    knobs: {
      coldValueBytesMin: 8,
      snapshotSizes: { ...NODE_DEFAULTS.snapshotSizes, bufferBytesMax: 1_000, readBytesMax: 1_000 },
    },
    windowBytes: 4_096,
    clients: { sessionPermille: 1_000, dawdlePermille: 100, patienceMs: 10_000 },
    aftermath: 6_000,
  },
  // Writes meet the limit of the memory.
  {
    nodes: [1, 1, 3],
    faults: { smallMemoryMs: 20, graceMs: 20, healMs: 60 },
    settings: { featureLevel: FEATURE_LEVEL_MAX },
    knobs: { storeMemoryBytesMax: NODE_DEFAULTS.storeMemoryBytesMax },
  },
  // A node whose disk takes no more values falls behind.
  {
    nodes: THREE,
    isCold: true,
    faults: { smallMemoryMs: 150, fullDiskMs: 200 },
    disk: { freeRefreshUs: 1_000 },
  },
  // A leader loses a change of voters, and entries that its disk has not synced yet.
  {
    nodes: THREE,
    groups: ONE,
    faults: { reconfigureMs: 900, isolatesChanges: true, ...LONG_OUTAGES },
    aftermath: 10_000,
  },
];
