/**
 * One Raft group on this node: its machines, and the work that waits for them.
 *
 *   batched this turn → proposed (waiting, by index) → applied → answered
 *                     ↘ reads requested (by id) → safe (by index) → answered
 */

import type { Failure } from '../base/errors.ts';
import {
  type GroupId,
  type LogIndex,
  type Millis,
  millis,
  type Term,
  ZERO_INDEX,
} from '../base/units.ts';
import type { StoreState } from '../core/engine/state.ts';
import type { RaftOut, SafeRead } from '../core/raft/out.ts';
import type { LeaderState, RaftState } from '../core/raft/state.ts';
import { isSaving, type SnapshotsState } from '../core/snapshots/state.ts';
import type { ChainAt, HashesState } from '../core/state-hashes/state.ts';
import type { Member, SnapshotMeta } from '../core/types.ts';
import type { Requester } from './clients/requester.ts';
import type {
  ReadBatchBuilder,
  ReadRows,
  RoutedRequest,
  Rows,
  WriteBatchBuilder,
} from './group-state/batch.ts';
import type { IndexQuestion, IndexRound } from './group-state/feed.ts';
import type { HeldMessages } from './group-state/held-messages.ts';
import type { Freshness, GroupEffects, GroupReads, LogClock } from './group-state/log-progress.ts';
import type { GroupRoom } from './group-state/room.ts';
import type { Route, Routing } from './route.ts';

export interface Group {
  readonly id: GroupId;
  readonly raft: RaftState;
  readonly raftOut: RaftOut;
  readonly store: StoreState;
  /** The snapshots machine, which owns the group's snapshot files. */
  readonly files: SnapshotsState;
  readonly hashes: HashesState;
  /** Entries up to this index are committed and locally durable, so they may be applied. */
  applyThrough: LogIndex;
  /** The cold values of the entries up to this index have been read ahead (values/prefetch.ts). */
  prefetchedIndex: number;
  /** Returns the refusal of a write that needs a damaged value. It is null while no check is needed (values/admission.ts). */
  damageOf: ((request: RoutedRequest) => Failure | null) | null;
  readonly logReads: GroupReads;
  readonly effects: GroupEffects;
  /** Null while the group is in `node.awake`. */
  sleep: Sleep | null;
  /** Null while the state is intact. */
  rebuild: Rebuild | null;
  drain: Drain | null;
  /** As a leader, it has scanned all keys and found none to evict (cache/evictor.ts). */
  hasNoVictim: boolean;
  readonly freshness: Freshness;
  readonly logClock: LogClock;
  readonly batch: TurnBatch;
  readonly proposals: Proposals;
  readonly room: GroupRoom;
  readonly readRounds: ReadRounds;
  readonly route: Route;
  /** The same object as `route.routing`. */
  readonly routing: Routing;
  readonly unsynced: Unsynced;
  readonly saving: Saving;
  readonly install: Install;
  readonly membership: Membership;
  /** The numbers of requests that this replica has run as the leader, for operators. */
  readonly counters: { reads: number; writes: number };
}

/** When a sleeping group's next timer is due, and the bytes and entries of its log, which count towards the node's limits. */
interface Sleep {
  readonly until: number;
  readonly contentBytes: number;
  readonly entries: number;
}

/** A proposed entry whose requesters wait for it to be applied. */
export interface WaitingEntry {
  readonly index: LogIndex;
  readonly term: Term;
  readonly since: Millis;
  /** In microseconds, for operators. */
  readonly proposedAt: number;
  readonly writes: Rows;
  /** Reads of the same turn, evaluated between its commands. */
  reads: ReadRows | null;
}

/** The leader's stamp, term and last index when reads arrived. */
export interface Arrival {
  readonly stamp: number;
  readonly term: Term;
  readonly lastIndex: LogIndex;
}

export interface WaitingRead {
  readonly id: number;
  readonly since: Millis;
  readonly arrival: Arrival;
  readonly reads: ReadRows;
}

/** Confirmed reads. They run once `index` is applied. */
export interface SafeReads {
  readonly index: LogIndex;
  readonly since: Millis;
  readonly arrival: Arrival;
  readonly reads: ReadRows;
}

/** Waiting reads that are being evaluated again. */
export interface Retry {
  readonly rounds: SafeReads[];
  /** The entry that is about to be applied, or null. */
  readonly next: Uint8Array | null;
}

/** A state that is lost or wrong, until a leader's snapshot has replaced it. */
export interface Rebuild {
  /** UNAVAILABLE is no fault: the replica was dropped and has returned, or it catches up. */
  readonly code: 'SNAPSHOT_DAMAGED' | 'STATE_DIVERGED' | 'UNAVAILABLE';
  readonly detail: string;
  /** The replica has freed a correct state to load a newer one (snapshots/install.ts). */
  isCatchUp: boolean;
  requestAt: Millis;
  minIndex: LogIndex;
}

/** The hash check that a save waits for before its file gets the final name (confirmation.ts). */
export interface Confirmation {
  /** The hash chain of the snapshot's state. */
  readonly chain: ChainAt;
  /** After this time, the save waits only while a member disagrees. */
  readonly waitUntil: Millis;
  /** The store has produced all bytes of the snapshot. */
  isWritten: boolean;
}

/** The requests collected in this turn. */
interface TurnBatch {
  readonly writes: WriteBatchBuilder;
  readonly reads: ReadBatchBuilder;
  readonly staleReads: ReadBatchBuilder;
  /** The reads that need no round, because the reader has confirmed them. */
  readonly confirmedReads: ReadBatchBuilder;
}

/** Proposed entries whose requesters wait for them. */
export class Proposals {
  /** Ordered by index, unless `isUnordered`. */
  waiting: WaitingEntry[] = [];
  /** `waiting` spans several terms, so indexes may repeat or go down. */
  isUnordered = false;
  /** The newest entry whose writes timed out (timeouts.ts). */
  lastTimedOut: { readonly index: LogIndex; readonly term: Term } | null = null;
  /** When an entry was last committed quickly, and until when the batch may stay open (gathering.ts). */
  quickAt = Number.NEGATIVE_INFINITY;
  gatherUntil = 0;
}

/** Linearizable reads that wait for a read index, or for it to be applied. */
export class ReadRounds {
  nextId = 1;
  /** Waiting for Raft's confirmation, oldest first. */
  requested: WaitingRead[] = [];
  /** The barrier's questions: those of this turn, and those that wait for Raft. */
  readonly questions: IndexQuestion[] = [];
  readonly asked: IndexRound[] = [];
  /** The rounds that Raft confirmed in this turn. */
  confirmed: SafeRead[] = [];
  /** The ids of the rounds that Raft refused in this turn. */
  refused: number[] = [];
  /** Confirmed and waiting for their index to be applied, ordered by index. */
  safe: SafeReads[] = [];
  /** Waiting for log time to pass a deadline, oldest first, and their senders (expiring-reads.ts). */
  expiring: SafeReads[] = [];
  readonly delayed = new Set<Requester | 'peer'>();
  /** The applied index at which the expiring reads were last evaluated, and those being evaluated again. */
  triedAt = 0;
  retry: Retry | null = null;
  /** Stale reads. They run after the entries that were waiting for the store when they arrived. */
  readonly stale: { readonly index: LogIndex; readonly since: Millis; readonly reads: ReadRows }[] =
    [];
  /** The commit index when reads last timed out behind an entry (blocked-reads.ts). */
  blockedAt: LogIndex | null = null;
}

/** What waits for the WAL to make records durable. */
interface Unsynced {
  readonly held: HeldMessages;
  /** Raft's ticket for this turn's records. 0: none. */
  turnTicket: number;
  /** Maps the node's tickets to Raft's, oldest first. */
  tickets: { readonly node: number; readonly raft: number }[];
  /** Snapshot marks. Once one is durable, the WAL may free the entries that it covers. */
  marks: { readonly raftTicket: number; readonly index: LogIndex }[];
}

/** What snapshots/pace.ts remembers between the slices of a save. */
interface Pace {
  /** The snapshot was requested, so something waits for it. */
  readonly isUrgent: boolean;
  /** At the last slice: the WAL's written bytes, `newBytes`, the node's requests and the time. */
  logBytes: number;
  entryBytes: number;
  requests: number;
  slicedAt: Millis;
  /** When the next slice is due, unless the log grows before. */
  dueAt: number;
  /** When the node last had a request or wrote to its log. */
  busyAt: Millis;
}

/** When to take the next local snapshot, and the progress of the running one. */
export class Saving {
  isWanted = false;
  /** A backup waits for a snapshot at this index or later. */
  backupIndex = 0;
  /** A backup waits for the export of the snapshot at this index (values/exports.ts). 0: none. */
  exportIndex = ZERO_INDEX;
  /** Another snapshot would free value files, even if nothing has changed (values/garbage.ts). */
  freesSpace = false;
  /** The leader has asked for the snapshot that follows the one at this index (snapshots/stagger.ts). -1: it has not asked. */
  cuedAfter = -1;
  /** A leader's term, next heartbeat and `dueShare` when it last looked for followers to cue. */
  readonly cues = { term: 0, heartbeat: 0, share: 0 };
  /** The newest file is unreadable, so take another even if nothing has changed. */
  isDamaged = false;
  /** The last attempt failed on a full disk, and there is no newer snapshot yet. */
  isOutOfSpace = false;
  /** The earliest retry after a failed save. */
  retryAt = millis(0);
  /** Bytes of the entries applied since the last snapshot. */
  newBytes = 0;
  /** The part of `newBytes` that the running save covers. */
  coveredBytes = 0;
  /** The entries' work since the last save began, less what their bytes pay for (storage/replay-work.ts). */
  unpaidWork = 0;
  /** The WAL's written bytes when the last save began. */
  logBytesAtStart = 0;
  /** The pacing of the running save, or of the last one. */
  pace: Pace | null = null;
  /** Multiplies the slice size after abandoned attempts. */
  sliceFactor = 1;
  /** The hash check of the running save, or of the last one. Null once that save is confirmed. */
  confirmation: Confirmation | null = null;
  /** The newest durable mark not yet passed to the snapshots machine. 0: none. */
  releasable = ZERO_INDEX;
  /** Entries after that snapshot that no other could free for a while (storage/shares.ts). */
  pinned: { readonly bytes: number; readonly snapshotIndex: LogIndex } | null = null;
}

/** A leader's snapshot that is durable here. snapshots/install.ts describes the stages. */
export interface Incoming {
  readonly meta: SnapshotMeta;
  readonly from: Member;
  stage: 'received' | 'freeing' | 'loading' | 'loaded';
}

/** Snapshots that travel between the leader and other members. */
interface Install {
  /** Members to send a snapshot to in this turn. */
  targets: Member[];
  /** A leader's snapshot that is being loaded. */
  incoming: Incoming | null;
  /** The state up to this index came from another node. */
  lastIndex: LogIndex;
}

/** A member's request to be replaced by an empty store (repair/discard-requests.ts). */
export interface PendingDiscard {
  readonly from: Member;
  /** Identifies the process run that sent the request. */
  readonly nonce: number;
  /** The leadership under which the request arrived, and the round that it waits for. */
  readonly leading: LeaderState;
  readonly round: number;
}

/** What a leader tracks to change members, and to replace lost or damaged stores. */
export class Membership {
  discardRequests: PendingDiscard[] = [];
  /** The last log index of a while ago. A learner that has it has caught up. */
  caughtUp = { index: ZERO_INDEX, at: millis(0) };
  /** The entry of its own last change of a record or of settings (proposals/own-entries.ts). */
  ownEntry: { readonly term: Term; readonly index: LogIndex } | null = null;
  /** A leader that is to lose its vote starts no transfer before then. */
  handOverAt = millis(0);
  /** Whether the leader of `term` may copy settings, or from when its catalog must be current. */
  copying: { readonly term: Term; readonly from: Millis; isSafe: boolean } | null = null;
}

/** A transfer of leadership that waits for the accepted requests (leadership/transfer.ts). */
export interface Drain {
  readonly target: Member;
  readonly term: Term;
  /** The end of the log and the next read round when it began. */
  readonly lastIndex: LogIndex;
  readonly nextRound: number;
  readonly until: Millis;
}

/** Whether requests of this group are executed here. */
export const isLeading = (group: Group): boolean => group.raft.role === 'leader';

/** Whether the state hashes differ, and none has a majority of the voters (repair/hash-checks.ts). */
export const isTied = ({ hashes: { tiedIndex } }: Group): boolean => tiedIndex > 0;

/** Whether the replica was dropped from this node, and now waits for its state again (placement/drop.ts). */
export const isReturning = ({ rebuild }: Group): boolean =>
  rebuild?.code === 'UNAVAILABLE' && !rebuild.isCatchUp;

export const isCatchingUp = ({ rebuild }: Group): boolean => rebuild?.isCatchUp === true;

export const usesLeases = ({ store }: Group): boolean => store.settings?.readLeases === true;

export const isDraining = ({ raft, drain }: Group): boolean =>
  drain !== null && raft.leading !== null && drain.term === raft.currentTerm;

export const isTransferring = (group: Group): boolean =>
  group.raft.leading !== null && (group.raft.leading.transfer !== null || isDraining(group));

/** Whether the snapshot is fully written and waits only for confirmation. */
export const awaitsConfirmation = ({ files, saving }: Group): boolean =>
  isSaving(files) && saving.confirmation?.isWritten === true;

/** A quick commit counts for this long. */
const QUICK_FOR_MS = 1000;

/** Whether the nodes' CPU limits the rate of this leader's commits, and not the round trip. */
export const hasQuickCommits = ({ proposals }: Group, now: Millis): boolean =>
  now < proposals.quickAt + QUICK_FOR_MS;
