/**
 * Raft state (thesis figure 3.1, with extensions from chapters 4, 6 and 9).
 *
 * 1. The hard state and the log are persistent. `hardStateTicket` and the log's tickets identify
 *    their writes. `durableTicket` is the last write that the disk has confirmed.
 * 2. Everything below "volatile" is lost in a crash and must be safe to lose.
 * 3. Role-specific state is null in every other role.
 */

import type { Prng } from '../../base/prng.ts';
import {
  type GroupId,
  type LogIndex,
  type Millis,
  NOBODY,
  type NodeId,
  type Term,
} from '../../base/units.ts';
import type { LogOutline } from '../log-outline.ts';
import type { Configuration, Durability, HardState, Member } from '../types.ts';
import type { Log } from './log.ts';

/** Tuning parameters, the same for every group of a node. */
export interface RaftTuning {
  /** The shortest election timeout; each is drawn from [electionTimeoutMs, 2 × electionTimeoutMs). */
  readonly electionTimeoutMs: number;
  readonly heartbeatMs: number;
  /** Bounds of one append message. One entry always fits. */
  readonly appendBytesMax: number;
  readonly appendEntriesMax: number;
  /** Limits on unacknowledged data per follower. */
  readonly inflightBytesMax: number;
  readonly inflightEntriesMax: number;
  /** Bound of proposed, uncommitted bytes; beyond it proposals are refused. */
  readonly uncommittedBytesMax: number;
  /** Read rounds that may wait for confirmation; beyond it reads are refused. */
  readonly readsMax: number;
  /** Entries kept before a snapshot's index, so that a slow follower does not need the snapshot. */
  readonly trailingEntries: number;
  /** The same in bytes: an entry is a whole turn and may be large. */
  readonly trailingBytesMax: number;
  /** How far a wall clock may be off the cluster's before its node stops campaigning. */
  readonly clockSkewMsMax: number;
  /** How long a promise to a leader lasts (lease.ts). It is part of the protocol: all nodes agree. */
  readonly readLeaseMs: number;
}

export interface RaftConfig extends RaftTuning {
  /** The event `election-timeout` changes it. */
  electionTimeoutMs: number;
  readonly group: GroupId;
  readonly self: Member;
  readonly seed: readonly number[];
  /** Recovered state. A fresh store has term 0, no snapshot and no entries. */
  readonly hardState: HardState;
  readonly snapshotIndex: LogIndex;
  readonly snapshotTerm: Term;
  /** Log time at snapshotIndex. */
  readonly snapshotStamp: number;
  /** The configuration in force at snapshotIndex. */
  readonly configuration: Configuration;
  readonly entries: readonly Uint8Array[];
  /** The machine takes it over as its unloaded log. `entries` then needs only the control entries. */
  readonly outline?: LogOutline | undefined;
  readonly durability: Durability;
  /** When the machine was created. */
  readonly startedAt: Millis;
}

/** roles.ts lists the legal transitions and checks each one. */
export type Role = 'follower' | 'pre-candidate' | 'candidate' | 'leader';

export type ProgressMode = 'probe' | 'replicate' | 'snapshot';

/** The leader's view of one member's log. */
export interface Progress {
  readonly member: Member;
  /** Highest index known to be durable there and equal to ours. */
  matchIndex: LogIndex;
  /** The leader's round at the member's last acknowledgement. Later rounds were sent after it. */
  matchRound: number;
  /** The leader's `matches` when `matchIndex` last rose. It tells which member had an entry first. */
  matchOrder: number;
  /** Next index to send. In replicate mode it runs ahead of the acknowledgements. */
  nextIndex: LogIndex;
  mode: ProgressMode;
  /** Probe mode: one append is in flight. The next follows a reply or the next heartbeat. */
  isProbeOut: boolean;
  /** Bytes of the entries in (matchIndex, nextIndex). */
  inflightBytes: number;
  /** Snapshot mode: the index of the snapshot that is being sent. */
  snapshotIndex: LogIndex;
  /** When this member was last heard from in this term. */
  lastContact: Millis;
  /** The newest read round that this member answered. */
  ackedRound: number;
  /**
   * Its wall clock minus our monotonic clock; null until it replies in this term. 0 for the leader.
   */
  clockOffset: number | null;
  /** Leadership transfers attempted to this member in this term. */
  transferAttempts: number;
}

export interface Transfer {
  readonly target: Member;
  readonly deadline: Millis;
  isTimeoutNowSent: boolean;
}

/** Reads that arrived together and wait for one confirmation. */
export interface PendingRead {
  readonly id: number;
  /** The round that must be confirmed. */
  readonly round: number;
  /** The index that must be applied before the read may run. */
  readonly index: LogIndex;
}

/** A round of heartbeats, and both clocks before it was sent. */
export interface Renewal {
  readonly round: number;
  readonly sentAt: Millis;
  readonly wall: number;
}

export interface LeaderState {
  /** When this node became leader. */
  readonly since: Millis;
  progress: Progress[];
  /** Index of this term's first entry. Until it commits, the commit index may be out of date. */
  readonly noopIndex: LogIndex;
  round: number;
  /** The number of acknowledgements that have raised a match index. */
  matches: number;
  reads: PendingRead[];
  /** The rounds that may still give a lease, oldest first. */
  readonly renewals: Renewal[];
  /** A lease has confirmed the reads of the rounds through this one. */
  leasedRound: number;
  transfer: Transfer | null;
  hasSentTimeoutNow: boolean;
  uncommittedBytes: number;
  nextQuorumCheck: Millis;
  /** No stamp is lower. The node keeps it running after the clocks were set back. */
  stampFloor: number;
}

export interface CandidateState {
  granted: Member[];
  denied: Member[];
  /** The voters' clock offsets, from their replies. */
  clocks: { readonly member: Member; readonly offset: number }[];
  /** When lost requests are sent again. */
  nextRetry: Millis;
  /** The leader requested this election, so leader stickiness does not apply. */
  readonly isTransfer: boolean;
}

/** A configuration and the index of its entry. It takes effect when appended (§4.1). */
export interface ConfigurationAt {
  readonly index: LogIndex;
  readonly configuration: Configuration;
}

export interface RaftState {
  readonly config: RaftConfig;
  // persistent
  currentTerm: Term;
  votedFor: Member | null;
  log: Log;
  /** Log time at the log's base. */
  baseStamp: number;
  snapshotIndex: LogIndex;
  /** Oldest first; never empty; the last is in force. */
  configurations: ConfigurationAt[];
  // writes issued, and writes confirmed by the disk
  lastTicket: number;
  hardStateTicket: number;
  durableTicket: number;
  durableIndex: LogIndex;
  // volatile
  role: Role;
  leader: NodeId;
  /** The leader with its store id, from its appends. Null if it is unknown or this node. */
  leaderMember: Member | null;
  commitIndex: LogIndex;
  appliedIndex: LogIndex;
  electionDeadline: Millis;
  heartbeatDeadline: Millis;
  lastLeaderContact: Millis;
  /** Until then only this member may get our vote (lease.ts). Null: nobody may. */
  promisedUntil: Millis;
  promisedTo: Member | null;
  /** As a leader, this node asks for no promises and holds no lease. */
  waivesPromises: boolean;
  /** Until then this node campaigns at short intervals, because its leader is gone (failover.ts). */
  hurriesUntil: Millis;
  /** The nodes that cannot win the next election. The list is emptied when the timer restarts. */
  passedOver: NodeId[];
  /** The applied state is lost or wrong, and is being replaced (quarantine.ts). */
  isQuarantined: boolean;
  /** Whether this node's clock was far from the last cluster time that a leader sent. */
  isClockSkewed: boolean;
  /** The durability required of an acknowledgement. A leader counts no weaker one. */
  durability: Durability;
  /** The durability that our own log provides so far. */
  kept: Durability;
  /** The durability that our leader requires. */
  demanded: Durability;
  candidate: CandidateState | null;
  leading: LeaderState | null;
  prng: Prng;
  // counters, for metrics
  electionsStarted: number;
  leaderChanges: number;
}

export function currentConfiguration(state: RaftState): Configuration {
  return state.configurations[state.configurations.length - 1]!.configuration;
}

/** The index of the active configuration's entry; 0 for none. */
export function configurationIndex(state: RaftState): LogIndex {
  return state.configurations[state.configurations.length - 1]!.index;
}

export function forgetLeader(state: RaftState): void {
  state.leader = NOBODY;
  state.leaderMember = null;
}
