/**
 * The store's types: configuration, state, events and outbox.
 *
 * The first group of fields in StoreState is replicated: it is equal on all replicas at the same
 * index. The second group is local to this node and never affects a result.
 */

import { Wyhash } from '../../base/hash.ts';
import type { KeyLookup } from '../../base/key-lookup.ts';
import type { LogIndex, Term } from '../../base/units.ts';
import type { Budget } from '../budget/budget.ts';
import { type CommandView, newCommandView } from '../command.ts';
import type { FindCommand } from '../commands/lookup.ts';
import type { Command } from '../commands/row.ts';
import type { Lineage } from '../lineage.ts';
import { type Headroom, ResultLane } from '../results.ts';
import { TX_RESULT_BYTES_MAX, TX_WORK_BYTES_MAX } from '../transaction.ts';
import { type Configuration, type Settings, type SnapshotMeta, VALUE_BYTES_MAX } from '../types.ts';
import type { ChangeLane } from './change-lane.ts';
import type { ValueId } from './cold/value-id.ts';
import type { Copy } from './cold/values.ts';
import { Pages } from './collections/page-table.ts';
import { Sum } from './digest.ts';
import type { Fence } from './fence.ts';
import type { History } from './history.ts';
import { type Hooks, joinHooks, type Operation, renewHooks, type StoreFeature } from './hooks.ts';
import { LeaseClock } from './lease-clock.ts';
import type { MessageTarget } from './messages.ts';
import { MomentKeeper } from './moments/keeper.ts';
import type { Notifier } from './notifier.ts';
import type { QuotaRefusal } from './quota/refusals.ts';
import { StoreCeilings } from './quota/store-ceilings.ts';
import { Removals } from './removals.ts';
import { Sessions } from './sessions/sessions.ts';
import type { SnapshotFault } from './snapshot/format.ts';
import type { SnapshotReader } from './snapshot/reader.ts';
import type { SnapshotWriter } from './snapshot/writer.ts';
import { tableHash } from './table/key-hash.ts';
import { newRecordView, type RecordView, type RecordWrite } from './table/record.ts';
import { Slab } from './table/slab.ts';
import { Table } from './table/table.ts';
import { newTxContext, type TxContext } from './transactions/context.ts';

export interface EngineConfig {
  readonly group: number;
  /** Allocates a zeroed region from the memory port. Throws if memory runs out. */
  readonly allocate: (bytes: number) => Uint8Array;
  /** Native key lookup from the memory port. It never affects a result. */
  readonly keyLookup: KeyLookup | null;
  /** A power of two, 64 KiB to 1 GiB. */
  readonly regionBytes: number;
  /**
   * How many expired keys, and how many expired sessions, one entry removes at most. It must be
   * equal on all replicas, so snapshots record it and a load rejects another value.
   */
  readonly expiredPerEntryMax: number;
  /** Bytes of pre-images that a snapshot may buffer between slices. */
  readonly preimageBytesMax: number;
  /** The order of their hooks is replicated behaviour. */
  readonly features: readonly StoreFeature[];
  /** The rows of all features, and the lookup among them. */
  readonly commands: readonly Command[];
  readonly findCommand: FindCommand;
  ringOf(settings: Settings): KeyOwners;
}

export interface KeyOwners {
  groupOfPrefix(bytes: Uint8Array): number | null;
  ownerOf(bytes: Uint8Array, from: number, to: number): number;
}

/** Reads as commands (command.ts), back to back from byte 0. */
export interface ReadBatch {
  readonly bytes: Uint8Array;
  /** The used length of `bytes`. */
  readonly used: number;
  readonly count: number;
  /** How many commands of the entry come before each read, ascending; unused outside an entry. */
  readonly ordinals: Uint32Array<ArrayBuffer>;
}

/** The times by which reads between entries judge deadlines. 0: the store's log time. */
export interface ReadTimes {
  /** The stamp that would be written now. TTL counts from it. */
  readonly stampNow: number;
  /** The stamp of the next entry, if that is committed. Keys with an earlier deadline are gone. */
  readonly logTime: number;
  /** The stamp when the reads arrived. A live key with an earlier deadline gives EXPIRY_PENDING. */
  readonly sentAt: number;
  /** The term of the next entry, if that is committed. */
  readonly term: number;
}

/** For reads that wait for no expiry. */
export const timesAt = (stampNow: number): ReadTimes => ({
  stampNow,
  logTime: 0,
  sentAt: 0,
  term: 0,
});

export type StoreEvent =
  /** A committed entry, header and body as in entry.ts, and the reads between its commands. */
  | { readonly kind: 'apply'; readonly entry: Uint8Array; readonly reads: ReadBatch | null }
  /** Reads between entries. */
  | { readonly kind: 'read'; readonly batch: ReadBatch; readonly times: ReadTimes }
  /** Goes on with what has paused. */
  | { readonly kind: 'resume' }
  /** Starts a snapshot of the current state and abandons any running one. */
  | { readonly kind: 'snapshot-begin'; readonly meta: SnapshotMeta }
  /** Requests at most `bytesMax` more bytes of the snapshot. */
  | { readonly kind: 'snapshot-slice'; readonly bytesMax: number }
  | { readonly kind: 'snapshot-abort' }
  /** Gives up the keys to make room for a load. No entry or read may run until one has succeeded. */
  | { readonly kind: 'vacate' }
  /** Begins to load a snapshot beside the state. `rebuild`: the index may go back. */
  | { readonly kind: 'load-begin'; readonly rebuild: boolean }
  | { readonly kind: 'load'; readonly bytes: Uint8Array }
  /** Replaces the state with the loaded one, if that is valid. */
  | { readonly kind: 'load-end' }
  | { readonly kind: 'load-abort' }
  /** Gives the next records of a durable batch their stubs (cold/spill.ts). */
  | { readonly kind: 'adopt'; readonly batch: DurableBatch; readonly itemsMax: number }
  /** Replaces the stub of a damaged value by these bytes (cold/damage.ts). */
  | { readonly kind: 'repair'; readonly id: ValueId; readonly value: Uint8Array }
  /** Gives their old stubs back to the unchanged records that `gather` has just found. */
  | { readonly kind: 'drop-copies'; readonly copies: readonly Copy[] }
  /** Brings back the cold values that were read twice. */
  | { readonly kind: 'restore-wanted' }
  /** Runs a slice of background work. `budget` is roughly a number of records. */
  | { readonly kind: 'background'; readonly budget: number };

export interface StoreState {
  readonly config: EngineConfig;

  /** Null until entry 1. */
  settings: Settings | null;
  /** The last configuration applied; null until entry 1. */
  configuration: Configuration | null;
  appliedIndex: LogIndex;
  appliedTerm: Term;
  /** Stamp of the last entry. */
  logTime: number;
  /** Advances with every command that changed state. */
  revision: number;
  /** The state hash after the last entry (chain.ts). */
  chainHigh: number;
  chainLow: number;
  /** The log's latest epochs. It is empty below feature level 7. */
  lineage: Lineage;
  /** Log time minus the clocks' time. It is 0 unless they were set back. */
  clockOffset: number;
  readonly leaseClock: LeaseClock;
  /** The databases in use, ascending from 0, and the selected one (databases.ts). */
  tables: Table[];
  table: Table;
  sessions: Sessions;
  removals: Removals;

  readonly slab: Slab;
  readonly pages: Pages;
  /** What features need to hear of now, and their own states (hooks.ts). */
  readonly hooks: Hooks;
  readonly featureStates: unknown[];
  /** What long reads see while writes go on. */
  readonly moments: MomentKeeper;
  /** The features' operations by their codes. */
  readonly operations: ReadonlyMap<number, Operation>;
  /** The logical bytes beyond which writes are refused. It is the quota, unless a feature lowers it. */
  limitBytes: number;
  /** The size at which the group counts as full. It is below `limitBytes` while a feature makes room by itself. */
  targetBytes: number;
  readonly ceilings: StoreCeilings;
  readonly fence: Fence;
  /** The stores of a node share it. */
  readonly budget: Budget;
  /** The entry or the reads that stopped at the budget (step.ts). */
  paused: Paused | null;
  /** Tables swapped out, waiting to be freed in slices; the oldest first. */
  retired: RetiredTable[];
  snapshot: SnapshotWriter | null;
  /** Where apply reports its changes. Each is null between entries, or if nobody listens. */
  changes: ChangeLane | null;
  history: History | null;
  notifier: Notifier | null;
  /** Keys that this replica has removed because they expired. */
  expiredKeys: number;
  /** The last write that lacked room, among the keys of the databases and in the side space. */
  readonly quotaRefusals: Readonly<Record<'keys' | 'side', QuotaRefusal>>;
  /** A refused write sets it, and the node clears it when the quota has room. No result depends on it. */
  isNearlyFull: boolean;
  /** The limit on `workBytes` with which a draft begins. It follows from the settings. */
  workBytesMax: number;
  /** The limit on a value that is no string. It follows from the settings. */
  valueBytesMax: number;
  /** The longest string that is written in one piece. It follows from the settings too. */
  plainBytesMax: number;
  /** The limit on a reply that is built in one piece. It follows from the settings too. */
  replyBytesMax: number;
  /** Advances whenever the catalog may have changed. */
  catalogChanges: number;
  /** Snapshots begun so far. */
  snapshotCount: number;
  /** The snapshot was abandoned since the last slice. */
  snapshotAbandoned: boolean;
  loading: SnapshotReader | null;
  /** The size of the content that the store has given up for a load. Null: it has its content. */
  vacated: { readonly logicalBytes: number; readonly records: number } | null;
  /** The database and the upper half of the hash, as a signed integer, at which the scrub resumes. */
  scrubDatabase: number;
  scrubHigh: number;
  /** Slices that the scrub still skips. */
  scrubPause: number;
  /** The most logical bytes after an entry since the node last reset this. Only INFO depends on it. */
  peakBytes: number;
  /** The next shard to consider for shrinking. */
  shrinkShard: number;
  readonly scratch: Scratch;
}

export interface Paused {
  /** It is an entry that has stopped before one of its commands, where no request points into the slab. */
  readonly isBetweenCommands: boolean;
  resume(state: StoreState, out: StoreOut): void;
}

/** Whether values may leave memory now. */
export const maySpill = ({ paused }: StoreState): boolean =>
  paused === null || paused.isBetweenCommands;

/** Whether records may be looked at, and a damaged value be replaced. No other record may move while the store waits for one. */
export const mayRepair = (state: StoreState): boolean =>
  maySpill(state) || state.slab.cold.awaited !== null;

/** A table being freed. Shards before `shard`, and slots from `slot` on, are already free. */
export interface RetiredTable {
  readonly table: Table;
  shard: number;
  slot: number;
}

/** Reused objects. They hold no state between steps. */
export interface Scratch {
  readonly command: CommandView;
  readonly read: CommandView;
  readonly record: RecordView;
  readonly write: RecordWrite;
  readonly chainHash: Wyhash;
  readonly chainDigest: Sum;
  chainBytes: Uint8Array;
  /** The settings for which `chainSettingsCrc` was computed. */
  chainSettings: Settings | null;
  chainSettingsCrc: number;
  readonly transaction: TxContext;
}

/** The messages that this replica has applied since the process started. */
export const publishedMessages = ({ scratch }: StoreState): number =>
  scratch.transaction.call.messages.committed;

export interface StoreOut {
  /** A row per command of the entry, in order. */
  readonly writes: ResultLane;
  /** A row per read, in order. */
  readonly reads: ResultLane;
  /** Set it to learn what entries change. */
  changes: ChangeLane | null;
  /** Set it to have an entry's changes kept, with their values. */
  history: History | null;
  /** Set it to get what entries publish. Its owner empties it. */
  messages: MessageTarget | null;
  /** The classes of keyspace notifications that are added to `messages`. */
  notifications: number;
  /** The snapshot's next bytes. They must not be modified. */
  snapshot: Uint8Array | null;
  /** `snapshot` is the last slice. */
  snapshotDone: boolean;
  /** The snapshot was abandoned because too much changed between two slices. */
  snapshotAbandoned: boolean;
  /** The snapshot that has just replaced the state. */
  loaded: SnapshotMeta | null;
  /** Why the snapshot that is being loaded is refused. */
  failed: SnapshotFault | null;
}

/** The first argument leaves space before each read result. `bytesMax` bounds a lane's values. */
export function newStoreOut(headroom?: Headroom, bytesMax?: number): StoreOut {
  return {
    writes: new ResultLane(undefined, bytesMax, true),
    changes: null,
    history: null,
    messages: null,
    notifications: 0,
    reads: new ResultLane(headroom, bytesMax),
    snapshot: null,
    snapshotDone: false,
    snapshotAbandoned: false,
    loaded: null,
    failed: null,
  };
}

/** `keepsRows`: a store has paused, and will add to its rows. */
export function clearStoreOut(out: StoreOut, keepsRows = false): void {
  if (!keepsRows) {
    out.writes.clear();
    out.reads.clear();
    out.changes?.clear();
  }
  out.snapshot = null;
  out.snapshotDone = false;
  out.snapshotAbandoned = false;
  out.loaded = null;
  out.failed = null;
}

interface DurableBatch {
  adopt(state: StoreState, itemsMax: number): void;
}

/** With the default budget, a turn waits for at most 128 cold values, and reads about 4 MiB of them. */
export const WAIT_WORK = 32 * 1024;

/** A placeholder until entry 1 sets the table seed. No key is stored under it. */
const NO_SEED = { tableSeed: '0000000000000000', hasOwnSecrets: false };

export function newStoreState(config: EngineConfig, budget: Budget): StoreState {
  const slab = new Slab(config.allocate, config.regionBytes, config.keyLookup);
  const leaseClock = new LeaseClock();
  const table = new Table(slab, tableHash(NO_SEED), leaseClock);
  const operations = config.features.flatMap(({ operation }) => operation ?? []);
  const state: Omit<StoreState, 'pages'> & { pages: Pages | null } = {
    config,
    settings: null,
    configuration: null,
    appliedIndex: 0 as LogIndex,
    appliedTerm: 0 as Term,
    logTime: 0,
    revision: 0,
    chainHigh: 0,
    chainLow: 0,
    lineage: [],
    clockOffset: 0,
    leaseClock,
    tables: [table],
    table,
    sessions: new Sessions(),
    removals: new Removals(),
    slab,
    pages: null,
    hooks: joinHooks([]),
    featureStates: [],
    moments: new MomentKeeper(() => state as StoreState),
    operations: new Map(operations.map((operation) => [operation.code, operation])),
    limitBytes: 0,
    targetBytes: 0,
    ceilings: new StoreCeilings(),
    fence: { isRestoring: false, refusesWrites: false, holdsExpiry: false },
    budget,
    paused: null,
    retired: [],
    snapshot: null,
    changes: null,
    history: null,
    notifier: null,
    expiredKeys: 0,
    quotaRefusals: { keys: { neededBytes: 0, logTime: 0 }, side: { neededBytes: 0, logTime: 0 } },
    isNearlyFull: false,
    workBytesMax: TX_WORK_BYTES_MAX,
    valueBytesMax: 0,
    plainBytesMax: VALUE_BYTES_MAX,
    replyBytesMax: TX_RESULT_BYTES_MAX,
    catalogChanges: 0,
    snapshotCount: 0,
    snapshotAbandoned: false,
    loading: null,
    vacated: null,
    scrubDatabase: 0,
    scrubHigh: 0,
    scrubPause: 0,
    peakBytes: 0,
    shrinkShard: 0,
    scratch: newScratch(config, budget),
  };
  state.pages = new Pages(state as StoreState);
  slab.cold.group = config.group;
  slab.cold.onRead = (bytes, hasWaited) =>
    shortenTurn(state as StoreState, bytes + (hasWaited ? WAIT_WORK : 0));
  renewHooks(state as StoreState);
  return state as StoreState;
}

/**
 * Reading a cold value is no work, because work is replicated. It lowers the turn's limit instead, so that
 * the store pauses and heartbeats go on. In a script the limit is that script's fuel, and must stay
 * until the slice has ended.
 */
export function shortenTurn({ budget, scratch, slab }: StoreState, work: number): void {
  if (scratch.transaction.call.isInScript) slab.cold.scriptWaitWork += work;
  else if (!budget.isSpent) budget.limit = Math.max(1, budget.spent, budget.limit - work);
}

function newScratch({ findCommand }: EngineConfig, budget: Budget): Scratch {
  const none = new Uint8Array(0);
  return {
    command: newCommandView(),
    read: newCommandView(),
    record: newRecordView(),
    write: {
      key: none,
      keyAt: 0,
      keyBytes: 0,
      value: none,
      valueAt: 0,
      valueBytes: 0,
      deadline: 0,
      revision: 0,
      isTyped: false,
    },
    chainHash: new Wyhash(0, 0),
    chainDigest: new Sum(),
    chainBytes: new Uint8Array(256),
    chainSettings: null,
    chainSettingsCrc: 0,
    transaction: newTxContext(budget, findCommand),
  };
}
