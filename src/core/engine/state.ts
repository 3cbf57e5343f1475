/**
 * The store's types: configuration, state, events and outbox.
 *
 * The first group of fields in StoreState is replicated: it is equal on all replicas at the same
 * index. The second group is local to this node and never affects a result.
 */

import { Wyhash } from '../../base/hash.ts';
import type { KeyLookup } from '../../base/key-lookup.ts';
import type { LogIndex, Term } from '../../base/units.ts';
import type { EntryRun } from '../apply/apply.ts';
import type { ReadCursor } from '../apply/reads.ts';
import { Budget } from '../budget/budget.ts';
import { type CommandView, newCommandView } from '../command.ts';
import type { Arguments } from '../commands/arguments.ts';
import type { Command } from '../commands/row.ts';
import type { ScriptEngine } from '../commands/script-engine.ts';
import type { TrailRecord } from '../features/audit/record.ts';
import type { EtcdSpace } from '../features/etcd/space.ts';
import type { Eviction } from '../features/eviction/eviction.ts';
import type { KeyUses } from '../features/eviction/uses.ts';
import { type Fence, newFence } from '../features/follow/fence.ts';
import type { RestoreView } from '../features/follow/restore.ts';
import { EndedLeases } from '../features/leases/ended-leases.ts';
import type { MessageTarget } from '../features/pubsub/publish.ts';
import { KeyIndexes } from '../features/ranges/key-indexes.ts';
import { TakenJobs } from '../features/redelivery/taken-jobs.ts';
import type { EntryEffects } from '../features/scripts/entry-effects.ts';
import { SearchIndexes } from '../features/search/index/search-indexes.ts';
import type { Lineage } from '../lineage.ts';
import { type Headroom, ResultLane } from '../results.ts';
import { type Configuration, DATABASES, type Settings, type SnapshotMeta } from '../types.ts';
import type { ChangeLane } from './change-lane.ts';
import { Pages } from './collections/page-table.ts';
import { Sum } from './digest.ts';
import type { History } from './history.ts';
import { LeaseClock } from './lease-clock.ts';
import type { Notifier } from './notifier.ts';
import type { QuotaRefusals } from './quota/refusals.ts';
import { Removals } from './removals.ts';
import { Sessions } from './sessions/sessions.ts';
import type { SnapshotFault } from './snapshot/format.ts';
import type { SnapshotReader } from './snapshot/reader.ts';
import type { SnapshotWriter } from './snapshot/writer.ts';
import { tableHash } from './table/key-hash.ts';
import { newRecordView, type RecordView } from './table/record.ts';
import { Slab } from './table/slab.ts';
import { Table } from './table/table.ts';
import { newTxContext, type TxContext } from './transactions/context.ts';

export interface StoreConfig {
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
  readonly scripts: ScriptServices;
  /** Hears of each record that apply adds to the audit trail. */
  readonly audited?: (group: number, record: TrailRecord) => void;
}

/** Only the engine and the ring affect a result. */
export interface ScriptServices {
  readonly engine: ScriptEngine;
  ringOf(settings: Settings): KeyOwners;
  /** The script of these words has cost this much work, so far or in all. `isLogged`: in an entry. */
  ran(args: Arguments, work: number, isLogged: boolean, hasPaused: boolean): void;
  log(level: number, line: string, isLogged: boolean): void;
  readonly observer?: ScriptObserver;
  /** Without it, all scripts run in Lua. */
  readonly effects?: EntryEffects;
}

/** While it is on, it sees the commands of scripts in a cluster of one group. */
export interface ScriptObserver {
  readonly isOn: boolean;
  noteScriptCommand(command: Command<unknown>, args: Arguments): void;
  /** The running script has the flag `no-cluster`. */
  noteNoCluster(): void;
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
  /** Runs a slice of background work. `budget` is roughly a number of records. */
  | { readonly kind: 'background'; readonly budget: number };

export interface StoreState {
  readonly config: StoreConfig;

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
  readonly indexes: KeyIndexes;
  readonly search: SearchIndexes;
  readonly endedLeases: EndedLeases;
  /** The logical bytes beyond which writes are refused. It follows from the state (cache/eviction.ts). */
  limitBytes: number;
  /** The setting `etcd-reserve`, if this group has both etcd's keys and others. Otherwise it is 0. */
  etcdReserveBytes: number;
  /** Null: the policy evicts nothing. */
  eviction: Eviction | null;
  /** Null: nobody needs to know which keys are used. */
  uses: KeyUses | null;
  /** Null until this replica needs etcd's keys. */
  etcd: EtcdSpace | null;
  /** The stores of a node share it. */
  readonly budget: Budget;
  /** The entry or the reads that stopped at the budget (step.ts). */
  paused: EntryRun | ReadCursor | null;
  /** Tables swapped out, waiting to be freed in slices; the oldest first. */
  retired: RetiredTable[];
  snapshot: SnapshotWriter | null;
  /** Where apply reports its changes. Each is null between entries, or if nobody listens. */
  changes: ChangeLane | null;
  history: History | null;
  notifier: Notifier | null;
  /** Keys that this replica has removed because they expired, and to make room. */
  expiredKeys: number;
  evictedKeys: number;
  /** Elements of held pops that this replica has put back, and that it has dropped. */
  returnedElements: number;
  droppedElements: number;
  /** By database: this replica has applied a flush after all pops below this revision. No result depends on it. */
  readonly flushRevisions: Float64Array;
  readonly quotaRefusals: QuotaRefusals;
  readonly takenJobs: TakenJobs;
  /** Advances whenever the catalog may have changed. */
  catalogChanges: number;
  readonly restore: RestoreView;
  readonly fence: Fence;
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

/** A record to be written: the value is `head` followed by `tail`. */
export interface RecordWrite {
  key: Uint8Array;
  keyAt: number;
  keyBytes: number;
  head: Uint8Array;
  headAt: number;
  headBytes: number;
  tail: Uint8Array;
  tailAt: number;
  tailBytes: number;
  deadline: number;
  revision: number;
  isTyped: boolean;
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

/** A placeholder until entry 1 sets the table seed. No key is stored under it. */
const NO_SEED = '0000000000000000';

/** The parts that refer to the whole state. */
type Linked = 'pages' | 'indexes' | 'search' | 'endedLeases';

export function initStore(config: StoreConfig, budget = new Budget()): StoreState {
  const slab = new Slab(config.allocate, config.regionBytes, config.keyLookup);
  const leaseClock = new LeaseClock();
  const table = new Table(slab, tableHash(NO_SEED), leaseClock);
  const state: Omit<StoreState, Linked> & { [Part in Linked]: StoreState[Part] | null } = {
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
    indexes: null,
    search: null,
    endedLeases: null,
    limitBytes: 0,
    etcdReserveBytes: 0,
    eviction: null,
    uses: null,
    etcd: null,
    budget,
    paused: null,
    retired: [],
    snapshot: null,
    changes: null,
    history: null,
    notifier: null,
    expiredKeys: 0,
    evictedKeys: 0,
    returnedElements: 0,
    droppedElements: 0,
    flushRevisions: new Float64Array(DATABASES),
    takenJobs: new TakenJobs(),
    quotaRefusals: { keys: { neededBytes: 0, logTime: 0 }, etcd: { neededBytes: 0, logTime: 0 } },
    catalogChanges: 0,
    restore: { changes: 0, attempt: null },
    fence: newFence(),
    snapshotCount: 0,
    snapshotAbandoned: false,
    loading: null,
    vacated: null,
    scrubDatabase: 0,
    scrubHigh: 0,
    scrubPause: 0,
    peakBytes: 0,
    shrinkShard: 0,
    scratch: newScratch(budget),
  };
  state.pages = new Pages(state as StoreState);
  state.indexes = new KeyIndexes(state as StoreState);
  state.search = new SearchIndexes(state as StoreState);
  state.endedLeases = new EndedLeases(state as StoreState);
  return state as StoreState;
}

function newScratch(budget: Budget): Scratch {
  const none = new Uint8Array(0);
  return {
    command: newCommandView(),
    read: newCommandView(),
    record: newRecordView(),
    write: {
      key: none,
      keyAt: 0,
      keyBytes: 0,
      head: none,
      headAt: 0,
      headBytes: 0,
      tail: none,
      tailAt: 0,
      tailBytes: 0,
      deadline: 0,
      revision: 0,
      isTyped: false,
    },
    chainHash: new Wyhash(0, 0),
    chainDigest: new Sum(),
    chainBytes: new Uint8Array(256),
    chainSettings: null,
    chainSettingsCrc: 0,
    transaction: newTxContext(budget),
  };
}

type Tables = Pick<StoreState, 'tables'>;

/** The number of keys in the databases, including expired ones that are not yet removed. */
export function clientKeys({ tables }: Tables): number {
  let keys = 0;
  for (const table of tables) if (table.database < DATABASES) keys += table.keys;
  return keys;
}

/** For each database: that number, and how many of the keys have a deadline. */
export function databaseCounts({ tables }: Tables): number[] {
  const counts = new Array<number>(2 * DATABASES).fill(0);
  for (const { database, keys, expiringKeys, lastingHashes } of tables) {
    if (database < DATABASES) counts.splice(2 * database, 2, keys, expiringKeys - lastingHashes);
  }
  return counts;
}

/** The keys of all tables. */
export function liveKeys({ tables }: Tables): number {
  let keys = 0;
  for (let at = 0; at < tables.length; at++) keys += tables[at]!.keys;
  return keys;
}

/** Σ(key + value + 64), and the search indexes: what the quota bounds. */
export function logicalBytes({ tables }: Tables): number {
  let bytes = 0;
  for (let at = 0; at < tables.length; at++) bytes += tables[at]!.logicalBytes;
  return bytes;
}

/** The same for the records as they are stored: about the size of a snapshot. */
export function storedBytes({ tables, removals }: StoreState): number {
  let bytes = removals.bytes;
  for (const table of tables) bytes += table.logicalBytes + table.surplusBytes;
  return bytes;
}

/** The earliest deadline of a key or lease: once the stamp is past it, an entry would remove something. */
export function earliestDeadline({ tables, etcd, leaseClock, fence }: StoreState): number {
  let earliest =
    etcd === null || fence.holdsEtcdLeases
      ? Number.POSITIVE_INFINITY
      : leaseClock.inLogTime(etcd.leaseDeadline);
  if (fence.holdsExpiry) return earliest;
  for (const table of tables) earliest = Math.min(earliest, table.earliestDeadline());
  return earliest;
}

/** Sets `sum` to the digest of all records. */
export function recordsDigest({ tables }: Tables, sum = new Sum()): Sum {
  sum.low = 0;
  sum.high = 0;
  for (const table of tables) table.addDigest(sum);
  return sum;
}

/** The digest of all records and sessions. It does not depend on insertion order. */
export function contentDigest(state: Pick<StoreState, 'tables' | 'sessions'>): {
  readonly high: number;
  readonly low: number;
} {
  const records = recordsDigest(state);
  return {
    high: (records.high + state.sessions.digest.high) >>> 0,
    low: (records.low + state.sessions.digest.low) >>> 0,
  };
}
