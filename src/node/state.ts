/** The whole state of one node. */

import type { Failure } from '../base/errors.ts';
import type { ClusterId, GroupId, LogIndex, Millis, NodeId, Term, Ticket } from '../base/units.ts';
import type { Budget } from '../core/budget.ts';
import type { FormationOut, FormationState } from '../core/formation/state.ts';
import type { Identity, IdentityOut, IdentityState } from '../core/identity/state.ts';
import type { PeerFrameView } from '../core/protocol/peer-frame.ts';
import type { Refusal } from '../core/raft/out.ts';
import type { RepairState } from '../core/repair/state.ts';
import type { ResultLane } from '../core/results.ts';
import type { Ring } from '../core/router/ring.ts';
import type { SnapshotsOut } from '../core/snapshots/out.ts';
import type { SnapshotsState } from '../core/snapshots/state.ts';
import type { StoreOut, StoreState } from '../core/store/state.ts';
import type { SwimState } from '../core/swim/state.ts';
import type { Durability, Member, RecoveredGroup, WalRecord } from '../core/types.ts';
import type { WalEvent, WalOut, WalRecovery, WalState } from '../core/wal/state.ts';
import type { Cache } from './cache/state.ts';
import { type Lifecycle, type LifecycleEvent, phaseOf } from './charts/lifecycle.ts';
import type { Connections } from './clients/connection-table.ts';
import type { NodeConfig } from './config.ts';
import type { NodeEvent, NodePorts, StepObserver } from './contract.ts';
import type { DirectReads } from './direct/state.ts';
import type { DirectoryState } from './directory/state.ts';
import type { EntryTraffic } from './entries/state.ts';
import type { Etcd } from './etcd/state.ts';
import type { TokenKeys } from './etcd/token-keys.ts';
import type { Feeds } from './feeds/state.ts';
import type { ServedStreams } from './forwarding/leader.ts';
import type { Group } from './group.ts';
import type { DiskProgress } from './leadership/stalled-disk.ts';
import type { Stopping } from './lifecycle/stopping.ts';
import type { Roster } from './membership/roster.ts';
import type { MemberWatch } from './membership/state.ts';
import type { Timings } from './metrics/stages.ts';
import type { PlacementState } from './placement/state.ts';
import type { Throttle } from './proposals/throttle.ts';
import type { PubSubState } from './pubsub/state.ts';
import type { SetBackWatch } from './repair/set-back.ts';
import type { PeerLevels } from './replication/peer-levels.ts';
import type { Peers } from './replication/peers.ts';
import type { RequestTimeout } from './requests/request-timeout.ts';
import type { ScriptCosts } from './requests/script-costs.ts';
import type { PausedJob } from './requests/store-jobs.ts';
import type { Summary } from './requests/summary.ts';
import type { Route } from './route.ts';
import type { UserWatch } from './routing/users.ts';
import type { RunningEntry } from './running-entry.ts';
import type { Crossings } from './spreading/crossings.ts';
import type { HeldPublishes } from './spreading/held-publishes.ts';
import type { Planner } from './spreading/planner.ts';
import type { DiskRouter } from './storage/disk-router.ts';
import type { DiskSpace } from './storage/disk-space.ts';
import type { Waiters } from './waiters/state.ts';
import type { WatchState } from './watch/state.ts';

/** The top-level states of charts/lifecycle.ts. */
export type Phase =
  | 'identifying'
  | 'recovering'
  | 'repairing'
  | 'loading'
  | 'serving'
  | 'withdrawing'
  | 'stopped'
  | 'failed';

/** A group at boot, while its files are opened and its snapshot is loaded. */
export interface Loading {
  readonly recovered: RecoveredGroup;
  readonly storeState: StoreState;
  readonly files: SnapshotsState;
  isDone: boolean;
  /** Why the snapshot could not be loaded, or null. */
  fault: Failure | null;
}

export interface Counters {
  gets: number;
  puts: number;
  /** Reads that a lease has confirmed, and linearizable reads that this node ran as a follower. */
  leaseReads: number;
  followerReads: number;
  proposals: number;
  badFrames: number;
  foreignFrames: number;
  /** Requests refused with OVERLOADED. */
  overloaded: number;
  /** Failed proposals by reason. */
  readonly proposalsFailed: Record<ProposalFailure, number>;
  /** Hash chains that differed from the majority's, or from each other. */
  stateHashMismatches: number;
  /** Times that this node's store, or a follower's, turned out to be an older copy. */
  storesSetBack: number;
}

/** no-room: the log is full. disk-full: the disk is. lost: another leader overwrote the entry. */
export type ProposalFailure = Refusal | 'no-room' | 'disk-full' | 'lost';

export interface NodeState {
  /** Its timeouts follow the cluster's setting (replicas/timeouts.ts), so do not keep their values. */
  readonly config: NodeConfig;
  /** The configuration with which the node was started. */
  readonly givenConfig: NodeConfig;
  readonly ports: NodePorts;
  readonly observer: StepObserver | null;
  readonly lifecycle: Lifecycle;
  /** The lifecycle's top-level state, cached for the request path. Only `advance` writes it. */
  phase: Phase;
  failure: Failure | null;
  now: Millis;
  /** When the previous turn began. */
  previousTurnAt: Millis;
  /** When the node last resumed after a pause (freshness.ts). */
  awakeSince: Millis;
  wall: number;
  /** Random, new with every boot. */
  readonly nonce: number;
  /** The number of forwarding streams opened so far. */
  streams: number;
  readonly inputs: NodeEvent[];
  /** The peer frame that is being read. */
  readonly frame: PeerFrameView;
  readonly diskRouter: DiskRouter;
  readonly identity: IdentityState;
  readonly identityOut: IdentityOut;
  self: Member | null;
  cluster: ClusterId | null;
  /** A cluster id to write to the identity once the log has been flushed. */
  adopting: ClusterId | null;
  wal: WalState | null;
  readonly walOut: WalOut;
  entries: EntryTraffic;
  /** What the Raft machines were last told: the required durability, and the log's. */
  toldDurability: { readonly durability: Durability; readonly kept: Durability } | null;
  /** Events that came up while the WAL's outbox was being read. */
  walEvents: WalEvent[];
  formation: FormationState | null;
  readonly formationOut: FormationOut;
  /** The initial members of a new cluster, while its id is being stored. */
  initialMembers: readonly Member[];
  /** The identity as it is on disk. */
  storedIdentity: Identity | null;
  recovery: WalRecovery | null;
  /** Null unless the log is damaged or the store was set back. */
  repair: RepairState | null;
  readonly setBack: SetBackWatch;
  /** Groups whose snapshot is still being read at boot. */
  loading: Loading[];
  /** Null until there is a cluster. */
  swim: SwimState | null;
  /** Its deadline, as of its last step. */
  gossipAt: Millis;
  /** Peers whose last frame came from another cluster, with that cluster's id. */
  readonly foreign: Map<NodeId, ClusterId>;
  /** The highest feature level that each peer knows, by its last frame. */
  readonly levels: PeerLevels;
  /** An entry that sets a feature level, and that was logged but not applied at the boot. */
  loggedRaise: { readonly index: LogIndex; readonly term: Term; readonly level: number } | null;
  readonly connections: Connections;
  readonly direct: DirectReads;
  readonly cache: Cache;
  readonly userWatch: UserWatch;
  readonly roster: Roster;
  readonly memberWatch: MemberWatch;
  readonly pubsub: PubSubState;
  readonly directory: DirectoryState;
  readonly waiters: Waiters;
  readonly watch: WatchState;
  readonly feeds: Feeds;
  /** Null until the first call of etcd's API. */
  etcd: Etcd | null;
  /** A setting limits etcd's history. The leader must then compact it, even if it has had no call. */
  compactsEtcd: boolean;
  readonly tokenKeys: TokenKeys;
  /** Of the request that was read last. */
  readonly summary: Summary;
  readonly planner: Planner;
  readonly crossings: Crossings;
  readonly heldPublishes: HeldPublishes;
  readonly served: ServedStreams;
  /** The leader's results for requests that this node forwarded. */
  readonly forwarded: ResultLane;
  peers: Peers | null;
  /** The replicas on this node, ordered by id. */
  groups: Group[];
  /** Those of them that may have work in this turn (replicas/sleep.ts). */
  readonly awake: Group[];
  /** Of the others: no timer is earlier than `wakeAt`, and the sums of their `sleep`. */
  readonly sleepers: { wakeAt: number; contentBytes: number; entries: number };
  /** By id. Once `ring` is known, there is one for every group. */
  readonly routes: Route[];
  readonly placement: PlacementState;
  ring: Ring | null;
  readonly storeOut: StoreOut;
  /** The turn's work in all stores, the job that has stopped at its limit, and who goes first. */
  readonly storeBudget: Budget;
  readonly scriptCosts: ScriptCosts;
  readonly requestTimeout: RequestTimeout;
  pausedJob: PausedJob | null;
  readonly running: RunningEntry;
  firstGroup: number;
  /** The stores have ended a long slice, so the next turn runs no job (apply.ts). */
  mustStoresRest: boolean;
  readonly snapshotsOut: SnapshotsOut;
  /** Null until a stop is requested. */
  stopping: Stopping | null;
  /** This turn's records of all groups. */
  records: WalRecord[];
  /** Bytes of the entries in `records`. They count as reserved log space. */
  reservedBytes: number;
  lastTicket: Ticket;
  nextSweep: Millis;
  /** The most data that all groups have held since this node started, as of the last sweep. */
  peakBytes: number;
  nextMembershipUpdate: Millis;
  nextReclaim: Millis;
  readonly throttle: Throttle;
  /** When every group last had a leader that this node heard. Null: not since the start. */
  leaderContactAt: Millis | null;
  readonly diskProgress: DiskProgress;
  readonly counters: Counters;
  readonly timings: Timings;
  readonly space: DiskSpace;
}

/** This node's replica of the group. */
export function findGroup(node: Pick<NodeState, 'routes'>, id: GroupId): Group | null {
  return node.routes[id]?.replica ?? null;
}

/** Call it before the group gets work. */
export function wake(
  { awake, sleepers }: Pick<NodeState, 'awake' | 'sleepers'>,
  group: Group,
): void {
  const { sleep } = group;
  if (sleep === null) return;
  group.sleep = null;
  sleepers.contentBytes -= sleep.contentBytes;
  sleepers.entries -= sleep.entries;
  awake.push(group);
}

/** False too while the node does not know. */
export const hasSeveralGroups = ({ ring }: NodeState): boolean => ring?.isSplit === true;

/** Sends an event to the lifecycle chart and updates the phase. */
export function advance(node: NodeState, event: LifecycleEvent): void {
  node.phase = phaseOf(node.lifecycle.send(event));
}

/** Records a fatal failure. The first one stays, and the driver stops the node. */
export function failNode(node: NodeState, failure: Failure): void {
  // Disk errors after a requested stop do not matter.
  if (node.failure !== null || node.phase === 'stopped') return;
  node.failure = failure;
  advance(node, 'fail');
}

/** A closing node refuses new requests. */
export const isClosing = (stopping: Stopping | null): boolean =>
  stopping !== null && stopping.closeUntil !== null;
