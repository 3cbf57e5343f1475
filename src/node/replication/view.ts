/** What this folder may touch of the node's state. ../common.ts explains views. */
import type { GroupId, LogIndex, Term, Ticket } from '../../base/units.ts';
import type { PeerFrameView } from '../../core/protocol/peer-frame.ts';
import type { WalRecord } from '../../core/types.ts';
import type { Position } from '../../core/wal/flush.ts';
import type { ReadResult } from '../../core/wal/reads.ts';
import type { WalEvent, WalOut, WalRecovery, WalState } from '../../core/wal/state.ts';
import type { CommonView, PhaseView, SharedFields } from '../common.ts';
import type { TimingView } from '../metrics/view.ts';
import type { RequestsFields } from '../requests/view.ts';
import type { DiskRouter } from './disk-router.ts';
import type { FewWriters } from './few-writers.ts';
import type { PeerLevels } from './peer-levels.ts';
import type { Peers } from './peers.ts';
import type { SyncInTurn } from './sync-in-turn.ts';

export interface ReplicationFields {
  /** The peer frame that is being read. */
  readonly frame: PeerFrameView;
  wal: WalState | null;
  readonly walOut: WalOut;
  /** Events that came up while the WAL's outbox was being read. */
  walEvents: WalEvent[];
  /** What the WAL has found on disk, while the boot or a repair needs it. */
  recovery: WalRecovery | null;
  /** The highest feature level that each peer knows, by its last frame. */
  readonly levels: PeerLevels;
  /** An entry that sets a feature level, and that was logged but not applied at the boot. */
  loggedRaise: { readonly index: LogIndex; readonly term: Term; readonly level: number } | null;
  /** What lifecycle/old-level.ts has found of levels at which the node does not serve. */
  readonly oldLevel: {
    /** The node has started with such data, and some of its replicas are not raised yet. */
    isRaising: boolean;
    refusesClients: boolean;
    /** The groups whose replicas were last seen at such a level. */
    readonly oldGroups: Set<GroupId>;
  };
  peers: Peers | null;
  /** This turn's records of all groups. */
  records: WalRecord[];
  /** Bytes of the entries in `records`. They count as reserved log space. */
  reservedBytes: number;
  /** The ticket of the newest append to the WAL. */
  lastTicket: Ticket;
  /** Null if no turn may wait for the disk. */
  readonly syncInTurn: SyncInTurn | null;
  readonly fewWriters: FewWriters;
  readonly diskRouter: DiskRouter;
  /** How far the log was synced at its last record. A later sync marker promises nothing. */
  syncedEnd: Position;
  /** The memory of the entries that were appended since entries/unload.ts last ran. */
  appendedBytes: number;
  /** The reads that the WAL has finished, and that entries/reads.ts has yet to deliver. */
  readonly walReads: ReadResult[];
}

/** What it takes to compare feature levels (feature-level.ts). */
export type LevelView = Pick<ReplicationFields, 'levels' | 'loggedRaise'> &
  Pick<RequestsFields, 'summary'> &
  CommonView;

/** What it takes to tell how old a replica's state may be (freshness.ts). */
export type FreshnessView = Pick<SharedFields, 'awakeSince'> & CommonView;

/** What it takes to choose the followers that get an entry at once (few-writers.ts). */
export type FewWritersView = Pick<ReplicationFields, 'fewWriters' | 'peers'> & CommonView;

/** What it takes to step Raft, and to send its messages (step-raft.ts). */
export type RaftStepView = Pick<
  ReplicationFields,
  'appendedBytes' | 'frame' | 'records' | 'reservedBytes'
> &
  Pick<SharedFields, 'observer' | 'readerGuard'> &
  FewWritersView;

/** What it takes to step the WAL, and to tell Raft what is durable (persist.ts). */
export type WalStepView = Pick<
  ReplicationFields,
  | 'diskRouter'
  | 'recovery'
  | 'syncInTurn'
  | 'syncedEnd'
  | 'wal'
  | 'walEvents'
  | 'walOut'
  | 'walReads'
> &
  Pick<SharedFields, 'hasGrown'> &
  PhaseView &
  TimingView &
  RaftStepView;

export type ReplicationView = ReplicationFields &
  Pick<SharedFields, 'awakeSince'> &
  LevelView &
  WalStepView;
