/** A node's configuration. For a replicated setting it gives only the initial value. */
import type { NodeId } from '../base/units.ts';
import { SERVED_LEVEL_MIN } from '../core/capabilities.ts';
import { FORWARD_ROWS_MAX } from '../core/forward/codec.ts';
import { DEFAULT_POLICY } from '../core/placement/record.ts';
import {
  MESSAGE_HEAD_BYTES,
  PEER_FRAME_BYTES_MAX,
  PEER_HEADER_BYTES,
} from '../core/protocol/peer-frame.ts';
import type { RaftTuning } from '../core/raft/state.ts';
import type { Role } from '../core/roster/record.ts';
import { REQUEST_MEMORY } from '../core/settings.ts';
import { SNAPSHOT_SIZES, type SnapshotSizes } from '../core/snapshots/state.ts';
import type { Settings } from '../core/types.ts';
import { WAL_SIZES, type WalSizes } from '../core/wal/state.ts';

export interface ConnectionLimits {
  readonly connectionsMax: number;
  /** Unanswered requests per connection. At this limit, reading pauses. */
  readonly pipelineMax: number;
  /** Estimated work of a connection's unanswered requests. At this limit, its next one waits. */
  readonly openWorkMax: number;
  /** Unsent reply bytes per connection. At this limit, reading pauses. */
  readonly unsentBytesMax: number;
  /** Unsent bytes of all connections. Above this limit, clients wait (clients/flow-control.ts). */
  readonly unsentTotalBytesMax: number;
  /** Bytes of large, partly received requests on all connections. Above it, some are refused. */
  readonly partialTotalBytesMax: number;
  /** A client that reads none of its waiting replies for this long is closed. */
  readonly slowReaderMs: number;
}

export interface NodeConfig extends RaftTuning {
  readonly id: NodeId;
  /** The ids in the peer list, including ours. cluster/roster.ts has those in force. */
  readonly ids: readonly NodeId[];
  /** Client addresses (`host:port`) by id. REDIRECT uses them if the leader advertises none. */
  readonly addresses: ReadonlyMap<NodeId, string>;
  /** The `host:port` that other nodes redirect to while we lead. Null: they use their own list. */
  readonly advertised: string | null;
  /** Addresses as the record of members has them, where they are not those in `addresses`. */
  readonly listed: readonly (readonly [NodeId, string])[];
  /** Whether `--peers` names this node too. Without that or `advertised`, it guesses its own address. */
  readonly listsItself: boolean;
  /** The role that the node asks for when it joins. Null: it may form a cluster instead. */
  readonly joinAs: Role | null;
  /** The net accepts only peers with a node's certificate, so whoever asks to join may. */
  readonly arePeersCertified: boolean;
  /** What the host has saved of the last run's roster. */
  readonly savedRoster: SavedRoster | null;
  /** The server's name and version, for display. */
  readonly server: string;
  readonly settings: Omit<Settings, 'clusterId' | 'tableSeed'>;
  /** With several groups: this node's zone. Empty: it is alone in its own. */
  readonly zone: string;
  /** The initial values of core/placement/record.ts. Those of the lowest id count. */
  readonly replicas: number;
  readonly healAfterMs: number;
  /** Whether a new cluster starts with healing paused. Its first leader decides that. */
  readonly isHealingPaused: boolean;
  /** Whether a new cluster gets a larger quota than that of `settings` if its members' disks hold it. */
  readonly takesQuotaFromDisks: boolean;
  /** The memory limit of the process, for reports. 0: no limit is known. */
  readonly memoryLimitBytes: number;
  /** With this much memory in its stores, the node is full (storage/memory-room.ts). */
  readonly fullMemoryBytes: number;
  /** The memory that this node has for one running request. */
  readonly requestMemoryBytes: number;
  /** The data that this node's memory holds, for placement. 0: no limit is known. */
  readonly capacityBytes: number;
  /** Leaders are balanced, at most one transfer in this time. 0: never. */
  readonly balanceMs: number;
  /** The users with which this node closes an open cluster (core/access/first-users.ts). Empty: none. */
  readonly firstUsers: string;
  /** Whether clients at public addresses need a password or a certificate (core/access/outsiders.ts). */
  readonly isProtected: boolean;
  /** Whether the node says LOADING until it knows the cluster's present settings (routing/outage.ts). */
  readonly saysLoadingAtStart: boolean;
  /** The lowest feature level at which the node serves (lifecycle/old-level.ts). */
  readonly levelMin: number;
  /** Whether the node raises a cluster that is below `levelMin`. If not, it stops. */
  readonly raisesLevel: boolean;
  readonly segmentBytes: number;
  /** With less free disk space than this, commands that grow the state are refused. */
  readonly diskReserveBytes: number;
  readonly flushesInFlightMax: number;
  readonly idleMarkMs: number;
  readonly logSizes: WalSizes;
  /** The log's size limit on disk. If the stored data is larger, its size is the limit. */
  readonly logDiskBytesMax: number;
  /** The newest applied entries of all groups stay in memory up to this size (entries/unload.ts). */
  readonly entryMemoryBytes: number;
  /** The size limit of one read of entries from the log's files. A single entry may exceed it. */
  readonly entryReadBytesMax: number;
  /** A snapshot is due after this many bytes of entries, or more if the content is large. */
  readonly snapshotLogBytes: number;
  /** It is also due after this many entries in all groups. The log holds four times as many. */
  readonly snapshotLogEntries: number;
  /** Beyond this much data, the limits on entries grow in proportion to it (storage/log-limits.ts). */
  readonly entryScaleBytes: number;
  /** It is also due after this much work of costly entries, or more if the content is large. */
  readonly snapshotLogWork: number;
  /** An entry is costly if it does more work than this for each byte (storage/replay-work.ts). */
  readonly paidWorkPerByte: number;
  /** A leader gathers the writes of this many clients if commits are this quick (proposals/gathering.ts). */
  readonly gatheredWritersMin: number;
  readonly quickCommitMs: number;
  /**
   * A node syncs inside the turn after this many flushes in a row that were calm, with
   * syncs this quick on average (replication/sync-in-turn.ts).
   */
  readonly calmFlushesMin: number;
  readonly quickSyncMicros: number;
  /** With so few open writes, spare followers get a frame at this interval (replication/few-writers.ts). */
  readonly fewWritesMax: number;
  readonly spareMs: number;
  /** Spare followers get their frame at once when a write has waited this long for its commit. */
  readonly lateCommitMs: number;
  /** Bytes of a snapshot that one turn encodes at full speed (snapshots/pace.ts). */
  readonly snapshotSliceBytes: number;
  readonly snapshotSizes: SnapshotSizes;
  readonly regionBytes: number;
  /** So many of a process's first writes as words or steps count as running in V8's interpreter (requests/estimate.ts). */
  readonly uncompiledWrites: number;
  /** What the stores of all groups should keep in memory. Above it, old values leave for files. */
  readonly storeMemoryBytesMax: number;
  /** A shorter value always stays in memory. */
  readonly coldValueBytesMin: number;
  /** A value file gets no further batch at this size, and a batch no further value at that one. */
  readonly valueFileBytes: number;
  readonly valueBatchBytes: number;
  /** A value file that is mostly garbage gets this long to empty by itself (values/garbage.ts). */
  readonly valueSettleMs: number;
  readonly expiredPerEntryMax: number;
  readonly preimageBytesMax: number;
  /** The old states that may stay in memory while snapshots load, over all groups (snapshots/install.ts). */
  readonly oldStateBytesMax: number;
  /** The interval of memory reclamation. Each slice covers about `reclaimRecords` records. */
  readonly reclaimMs: number;
  readonly reclaimRecords: number;
  readonly announceMs: number;
  /** An empty node waits this long for calls of old peers before it forms a cluster. */
  readonly formationWaitMs: number;
  /** A node tells its peers this often how far its log is synced (repair/set-back.ts). 0: never. */
  readonly positionsMs: number;
  /** A leader compares state hashes with its members this often. */
  readonly hashMs: number;
  /** SWIM's protocol period. */
  readonly probePeriodMs: number;
  /** After this long, a proposed or forwarded write ends as unknown. Others are refused. */
  readonly requestTimeoutMs: number;
  /** A leader returns a held pop that its node has neither settled nor renewed for this long. */
  readonly redeliverMs: number;
  /** Forwarded batches per group, counted from the oldest unanswered one. */
  readonly forwardsMax: number;
  /** Batches of reads per group that a follower holds to answer them itself. More are forwarded. */
  readonly followerReadsMax: number;
  /** With this many forwarded bytes unanswered, batches wait and writing clients are not read. */
  readonly forwardWindowBytes: number;
  /** Requests per forwarded batch. */
  readonly forwardRowsMax: number;
  /** The leader drops its cached replies for a follower that forwards nothing for this long. */
  readonly forwardIdleMs: number;
  /** The size limit of the reply to one batch. It must fit into a peer frame. */
  readonly forwardReplyBytesMax: number;
  /** Value bytes that a leader caches per follower until acknowledged. At least one reply. */
  readonly forwardKeptBytesMax: number;
  /** Value bytes that all reads of one turn may return. Writes have a budget of the same size. */
  readonly turnValueBytesMax: number;
  /** Work that a turn's stores may do (core/budget/budget.ts). The turn accepts requests for as much. */
  readonly turnWorkMax: number;
  /** Requests that may wait for a leader to be known. */
  readonly parkedMax: number;
  /** Request bytes per group that may wait for a leader, or for its replies. */
  readonly waitingBytesMax: number;
  /** The memory of this node's subscriptions (pubsub/topics.ts). */
  readonly subscriptionBytesMax: number;
  /** Messages that wait for subscribers. Beyond it, subscribers are closed (pubsub/fan-out.ts). */
  readonly messageBytesMax: number;
  /** The history of changes, for watches and client tracking. 0 turns both off. */
  readonly historyBytesMax: number;
  /** The memory of this node's watchers, and of its tracked keys (watch/). */
  readonly watcherBytesMax: number;
  readonly trackingBytesMax: number;
  /** etcd's Range is sent in parts of this size, as its client reads (etcd/large-ranges.ts). */
  readonly rangePartBytes: number;
  /** The memory of the unsent keys of such ranges that a compaction has removed. */
  readonly rangeKeptBytesMax: number;
  /** The memory of the records of scripts' effects that wait for their entries, over all groups. */
  readonly effectsBytesMax: number;
  /** A follower runs one in so many scripts in Lua although it has their effects, and compares. */
  readonly scriptSampleEvery: number;
  readonly limits: ConnectionLimits;
}

const MIB = 1024 * 1024;

export const NODE_DEFAULTS = {
  advertised: null,
  listed: [],
  listsItself: false,
  joinAs: null,
  arePeersCertified: false,
  savedRoster: null,
  server: 'apex-kv',
  zone: '',
  replicas: DEFAULT_POLICY.replicas,
  healAfterMs: DEFAULT_POLICY.healAfterMs,
  isHealingPaused: DEFAULT_POLICY.isPaused,
  takesQuotaFromDisks: false,
  memoryLimitBytes: 0,
  fullMemoryBytes: Number.MAX_SAFE_INTEGER,
  requestMemoryBytes: REQUEST_MEMORY.high,
  capacityBytes: 0,
  balanceMs: 500,
  firstUsers: '',
  isProtected: true,
  saysLoadingAtStart: false,
  levelMin: SERVED_LEVEL_MIN,
  raisesLevel: false,
  electionTimeoutMs: 500,
  heartbeatMs: 100,
  appendBytesMax: MIB,
  appendEntriesMax: 256,
  inflightBytesMax: 16 * MIB,
  inflightEntriesMax: 1024,
  uncommittedBytesMax: 64 * MIB,
  readsMax: 4096,
  trailingEntries: 1024,
  trailingBytesMax: 16 * MIB,
  clockSkewMsMax: 5000,
  readLeaseMs: 500,
  segmentBytes: 32 * MIB,
  diskReserveBytes: 64 * MIB,
  flushesInFlightMax: 1,
  idleMarkMs: 1000,
  logSizes: WAL_SIZES,
  logDiskBytesMax: 256 * MIB,
  entryMemoryBytes: 8 * MIB,
  entryReadBytesMax: 4 * MIB,
  snapshotLogBytes: 64 * MIB,
  snapshotLogEntries: 1_000_000,
  // A full log then adds 5 % to the data's memory, and a catch-up at 40 MB/s outlasts 20,000 entries a second.
  entryScaleBytes: 4096 * MIB,
  // A few seconds.
  snapshotLogWork: 2_000_000_000,
  paidWorkPerByte: 256,
  gatheredWritersMin: 24,
  quickCommitMs: 1,
  calmFlushesMin: 16,
  quickSyncMicros: 2000,
  fewWritesMax: 8,
  spareMs: 15,
  lateCommitMs: 5,
  snapshotSliceBytes: 256 * 1024,
  snapshotSizes: SNAPSHOT_SIZES,
  regionBytes: 64 * MIB,
  uncompiledWrites: 0,
  storeMemoryBytesMax: Number.MAX_SAFE_INTEGER,
  coldValueBytesMin: 256,
  valueFileBytes: 64 * MIB,
  valueBatchBytes: 4 * MIB,
  valueSettleMs: 10_000,
  expiredPerEntryMax: 256,
  preimageBytesMax: 64 * MIB,
  oldStateBytesMax: 16 * MIB,
  reclaimMs: 10,
  reclaimRecords: 64,
  announceMs: 200,
  formationWaitMs: 0,
  positionsMs: 200,
  hashMs: 1000,
  probePeriodMs: 1000,
  requestTimeoutMs: 5000,
  redeliverMs: 10_000,
  forwardsMax: 256,
  followerReadsMax: 256,
  // The window plus one largest message must fit into a peer link's queue.
  forwardWindowBytes: 16 * MIB,
  forwardRowsMax: FORWARD_ROWS_MAX,
  forwardIdleMs: 30_000,
  forwardReplyBytesMax: PEER_FRAME_BYTES_MAX - PEER_HEADER_BYTES - MESSAGE_HEAD_BYTES,
  forwardKeptBytesMax: 256 * MIB,
  turnValueBytesMax: 256 * MIB,
  turnWorkMax: 4 * MIB,
  parkedMax: 100_000,
  waitingBytesMax: 64 * MIB,
  subscriptionBytesMax: 256 * MIB,
  messageBytesMax: 64 * MIB,
  historyBytesMax: 64 * MIB,
  watcherBytesMax: 64 * MIB,
  trackingBytesMax: 128 * MIB,
  rangePartBytes: MIB,
  rangeKeptBytesMax: 64 * MIB,
  effectsBytesMax: 16 * MIB,
  scriptSampleEvery: 64,
  limits: {
    connectionsMax: 10_000,
    pipelineMax: 4096,
    openWorkMax: 2 * MIB,
    unsentBytesMax: 4 * MIB,
    unsentTotalBytesMax: 1024 * MIB,
    partialTotalBytesMax: 256 * MIB,
    slowReaderMs: 10_000,
  },
} as const;

/** The address of the connections that the HTTP server opens. It has checked their callers. */
export const HTTP_ADDRESS = 'http:0';

/** What a node keeps of its roster in a file, for its next start. */
export interface SavedRoster {
  /** The record of members, as core/roster/codec.ts writes it. */
  readonly record: string;
  /** The flags' addresses that a command has replaced. */
  readonly overruled: readonly (readonly [NodeId, string])[];
}
