/** What a node is started with. Only the first value of a replicated setting comes from here. */
import type { NodeId } from '../base/units.ts';
import { FORWARD_ROWS_MAX } from '../core/forward/codec.ts';
import {
  MESSAGE_HEAD_BYTES,
  PEER_FRAME_BYTES_MAX,
  PEER_HEADER_BYTES,
} from '../core/protocol/peer-frame.ts';
import type { RaftTuning } from '../core/raft/state.ts';
import { SNAPSHOT_SIZES, type SnapshotSizes } from '../core/snapshots/state.ts';
import type { Settings } from '../core/types.ts';
import { WAL_SIZES, type WalSizes } from '../core/wal/state.ts';

export interface ConnectionLimits {
  readonly connectionsMax: number;
  /** Requests of one connection without a reply; at this many, reading pauses. */
  readonly pipelineMax: number;
  /** Reply bytes that the client has not taken; at this many, reading pauses. */
  readonly unsentBytesMax: number;
  /** The same, of all connections together; beyond, those that owe most reading are closed. */
  readonly unsentTotalBytesMax: number;
  /** Large requests of which only a part has come, of all connections; beyond, some are refused. */
  readonly partialTotalBytesMax: number;
  /** A client that takes nothing for so long while replies wait is closed. */
  readonly slowReaderMs: number;
}

export interface NodeConfig extends RaftTuning {
  readonly id: NodeId;
  /** The address list's ids, our own included. After formation it is only an address book. */
  readonly ids: readonly NodeId[];
  /** Client addresses, `host:port`, by id: what REDIRECT names if the leader advertises none. */
  readonly addresses: ReadonlyMap<NodeId, string>;
  /** The `host:port` that other nodes redirect to while we lead. Null: they use their own list. */
  readonly advertised: string | null;
  /** Name and version, for people. */
  readonly server: string;
  readonly settings: Omit<Settings, 'clusterId' | 'tableSeed'>;
  readonly segmentBytes: number;
  /** With less room than this on the disk nothing is taken in that makes the state grow. */
  readonly diskReserveBytes: number;
  readonly flushesInFlightMax: number;
  readonly idleMarkMs: number;
  readonly logSizes: WalSizes;
  /** What the log may take on disk, or as much as the content if that is more. */
  readonly logDiskBytesMax: number;
  /** Bytes of entries since the last snapshot that call for the next. */
  readonly snapshotLogBytes: number;
  /** So do so many entries, over all groups; the log takes no more than four times as many. */
  readonly snapshotLogEntries: number;
  /** Bytes of a snapshot that one turn encodes. */
  readonly snapshotSliceBytes: number;
  readonly snapshotSizes: SnapshotSizes;
  readonly regionBytes: number;
  readonly expiredPerEntryMax: number;
  readonly preimageBytesMax: number;
  /** Memory is looked after this often, in slices of about so many records. */
  readonly reclaimMs: number;
  readonly reclaimRecords: number;
  readonly announceMs: number;
  /** A leader compares state hashes with its members this often. */
  readonly hashMs: number;
  /** SWIM's protocol period. */
  readonly probePeriodMs: number;
  /** A request without an answer for so long ends: unknown if it is a write that was sent on, else refused. */
  readonly requestTimeoutMs: number;
  /** Messages with requests to the leader of a group, from the oldest without an answer on. */
  readonly forwardsMax: number;
  /** With this many bytes of them unanswered, later ones wait and writing clients are not read. */
  readonly forwardWindowBytes: number;
  /** Requests in one such message. */
  readonly forwardRowsMax: number;
  /** The leader forgets its answers to a node that has passed nothing on for so long. */
  readonly forwardIdleMs: number;
  /** The answers to one message with requests: what a frame to a peer has room for, or less. */
  readonly forwardReplyBytesMax: number;
  /** Values that a leader keeps for one other node, until it has them; no less than one message. */
  readonly forwardKeptBytesMax: number;
  /** Bytes of values that reads, and as many that writes, may answer in one turn, over all clients. */
  readonly turnValueBytesMax: number;
  /** Requests that may wait for a leader to be known. */
  readonly parkedMax: number;
  /** What the requests of one group may hold while they wait for a leader, or for its answers. */
  readonly waitingBytesMax: number;
  readonly limits: ConnectionLimits;
}

const MIB = 1024 * 1024;

export const NODE_DEFAULTS = {
  advertised: null,
  server: 'apex-kv',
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
  segmentBytes: 32 * MIB,
  diskReserveBytes: 64 * MIB,
  flushesInFlightMax: 1,
  idleMarkMs: 1000,
  logSizes: WAL_SIZES,
  logDiskBytesMax: 256 * MIB,
  snapshotLogBytes: 64 * MIB,
  // About 300 bytes of heap each, besides their own.
  snapshotLogEntries: 1_000_000,
  snapshotSliceBytes: 256 * 1024,
  snapshotSizes: SNAPSHOT_SIZES,
  regionBytes: 64 * MIB,
  expiredPerEntryMax: 256,
  preimageBytesMax: 64 * MIB,
  reclaimMs: 10,
  reclaimRecords: 64,
  announceMs: 200,
  hashMs: 1000,
  probePeriodMs: 1000,
  requestTimeoutMs: 5000,
  forwardsMax: 256,
  // The window plus one largest message must fit into a peer link's queue.
  forwardWindowBytes: 16 * MIB,
  forwardRowsMax: FORWARD_ROWS_MAX,
  forwardIdleMs: 30_000,
  forwardReplyBytesMax: PEER_FRAME_BYTES_MAX - PEER_HEADER_BYTES - MESSAGE_HEAD_BYTES,
  forwardKeptBytesMax: 256 * MIB,
  turnValueBytesMax: 256 * MIB,
  parkedMax: 10_000,
  waitingBytesMax: 64 * MIB,
  limits: {
    connectionsMax: 10_000,
    pipelineMax: 4096,
    unsentBytesMax: 4 * MIB,
    unsentTotalBytesMax: 1024 * MIB,
    partialTotalBytesMax: 256 * MIB,
    slowReaderMs: 10_000,
  },
} as const;
