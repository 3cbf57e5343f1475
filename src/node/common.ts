/**
 * The fields of the node's state that no folder owns, such as its configuration, clocks and groups.
 *
 * The state is one object, which node.ts builds. A function takes it as a *view*: a type with only
 * some of its fields (ADR 0052). For example, storage/view.ts has three kinds of type:
 *
 *   StorageFields  the fields that the folder owns. No other place declares them.
 *   LogSpaceView   a narrow view, for functions that later folders call. Their views include it.
 *   StorageView    the folder's own view: its fields, those that it picks by name from earlier
 *                  folders, and the narrow views of what it calls. No other view includes it.
 *
 * If a folder needs a field of a later one, move the field down, or let the caller pass its value.
 * state.ts joins all fields for the turn.
 */

import type { Failure } from '../base/errors.ts';
import type { ClusterId, GroupId, Millis } from '../base/units.ts';
import type { StoreEvent, StoreState } from '../core/engine/state.ts';
import { allMembers } from '../core/members.ts';
import { NAMED_BEFORE, type NamedSettings } from '../core/named-settings.ts';
import type { Refusal } from '../core/raft/out.ts';
import { currentConfiguration, type RaftState } from '../core/raft/state.ts';
import type { Ring } from '../core/router/ring.ts';
import { CATALOG_GROUP, type Member } from '../core/types.ts';
import { type Lifecycle, type LifecycleEvent, type Phase, phaseOf } from './charts/lifecycle.ts';
import type { Connections } from './clients/connection-table.ts';
import type { PlacementState } from './cluster/placement.ts';
import type { Roster } from './cluster/roster.ts';
import type { NodeConfig } from './config.ts';
import type { NodePorts, StepObserver } from './contract.ts';
import type { Group } from './group.ts';
import type { Route } from './route.ts';

export class Counters {
  gets = 0;
  puts = 0;
  /** Reads that a lease has confirmed, and linearizable reads that this node ran as a follower. */
  leaseReads = 0;
  followerReads = 0;
  proposals = 0;
  badFrames = 0;
  foreignFrames = 0;
  /** Requests refused with OVERLOADED. */
  overloaded = 0;
  /** Failed proposals by reason. */
  readonly proposalsFailed: Record<ProposalFailure, number> = {
    'not-leader': 0,
    transferring: 0,
    overloaded: 0,
    'not-formed': 0,
    'no-such-member': 0,
    'change-pending': 0,
    'not-empty': 0,
    'no-room': 0,
    'disk-full': 0,
    lost: 0,
  };
  /** Hash chains that differed from the majority's, or from each other. */
  stateHashMismatches = 0;
  /** Times that this node's store, or a follower's, turned out to be an older copy. */
  storesSetBack = 0;
}

/** no-room: the log is full. disk-full: the disk is. lost: another leader overwrote the entry. */
export type ProposalFailure = Refusal | 'no-room' | 'disk-full' | 'lost';

/** A graceful stop (lifecycle/stopping.ts). */
export interface Stopping {
  readonly transferUntil: Millis;
  /** Both are null until the node begins to close. Busy connections stay open until `refuseUntil`. */
  refuseUntil: Millis | null;
  closeUntil: Millis | null;
}

/**
 * The helper's reader answers reads between turns (direct/state.ts). Code that may make such an
 * answer stale calls one of these first, because the end of the turn would be too late.
 */
export interface ReaderGuard {
  /** Call it after each step of Raft, before a message of that step can leave. */
  afterRaftStep(raft: RaftState): void;
  /** Call it before each step of a store. */
  beforeStoreStep(store: StoreState, event: StoreEvent): void;
  /** Call it if a forwarded write may commit after its client got a reply. `round` is the barrier's. */
  noteUncertainForward(round: number): void;
}

/** The fields that nearly every folder uses. Every view includes them. */
export interface CommonView {
  /** Its timeouts follow the cluster's setting (replicas/timeouts.ts), so do not keep their values. */
  readonly config: NodeConfig;
  /** The lifecycle's top-level state, cached for the request path. Only `advance` writes it. */
  phase: Phase;
  now: Millis;
  wall: number;
  self: Member | null;
  /** The replicas on this node, ordered by id. */
  groups: Group[];
  /** The replicas that may have work in this turn (replicas/sleep.ts). */
  readonly awake: Group[];
  /** The sleeping replicas: none has a timer before `wakeAt`, and the other two are sums of their `sleep`. */
  readonly sleepers: { wakeAt: number; contentBytes: number; entries: number };
  /** The routes, indexed by group id. Once `ring` is known, there is one for every group. */
  readonly routes: Route[];
  ring: Ring | null;
  readonly roster: Roster;
  readonly connections: Connections;
  /** Null until a stop is requested. */
  stopping: Stopping | null;
  readonly counters: Counters;
  /** Whether this turn runs the steps of housekeeping (housekeeping.ts). */
  isHousekeeping: boolean;
  /** The first turn from this time on runs them. The node does not wake up for it. */
  housekeepingAt: number;
}

/** The other fields that no folder owns. A view picks those that it uses. */
export interface SharedFields {
  /** The configuration with which the node was started. */
  readonly givenConfig: NodeConfig;
  readonly ports: NodePorts;
  readonly observer: StepObserver | null;
  readonly lifecycle: Lifecycle;
  failure: Failure | null;
  /** When the previous turn began. */
  previousTurnAt: Millis;
  /** When the node last resumed after a pause (freshness.ts). */
  awakeSince: Millis;
  /** Random, new with every boot. */
  readonly nonce: number;
  cluster: ClusterId | null;
  readonly placement: PlacementState;
  readonly readerGuard: ReaderGuard;
  /** The log has grown or a store has applied entries, since housekeeping.ts last looked. */
  hasGrown: boolean;
}

/** What it takes to change the node's phase. */
export type PhaseView = Pick<SharedFields, 'failure' | 'lifecycle'> & CommonView;

/**
 * Call it after a change that a step of housekeeping must act on. The rest of this turn runs those
 * steps. If the turn has passed some of them, the next one runs them all.
 */
export function requestHousekeeping(node: CommonView): void {
  node.isHousekeeping = true;
  node.housekeepingAt = 0;
}

/** This node's replica of the group. */
export function findGroup(node: CommonView, id: GroupId): Group | null {
  return node.routes[id]?.replica ?? null;
}

/** The cluster's settings that have Redis' names, as this node has applied them. */
export const namedOf = (node: CommonView): NamedSettings =>
  findGroup(node, CATALOG_GROUP)?.store.settings?.named ?? NAMED_BEFORE;

/** The members of the catalog's group, which has every node. Empty without a replica of it. */
export function catalogMembers(node: CommonView): readonly Member[] {
  const catalog = findGroup(node, CATALOG_GROUP);
  return catalog === null ? [] : allMembers(currentConfiguration(catalog.raft));
}

/** The same without this node. */
export const otherMembers = (node: CommonView): Member[] =>
  catalogMembers(node).filter(({ id }) => id !== node.config.id);

/** Wakes the group if it sleeps. Call it before the group gets work. */
export function wake({ awake, sleepers }: CommonView, group: Group): void {
  const { sleep } = group;
  if (sleep === null) return;
  group.sleep = null;
  sleepers.contentBytes -= sleep.contentBytes;
  sleepers.entries -= sleep.entries;
  awake.push(group);
}

/** The number of reads and writes since the node's start. */
export const requestCount = ({ counters }: CommonView): number => counters.gets + counters.puts;

/** It grows with each read at this node, and with each that this node confirms for another. */
export function totalReads({ connections, counters, groups }: CommonView): number {
  connections.loans.count();
  let reads = counters.gets;
  for (const group of groups) reads += group.counters.reads;
  return reads;
}

/** This is false as well while the node does not know its groups. */
export const hasSeveralGroups = ({ ring }: CommonView): boolean => ring?.isSplit === true;

/** Sends an event to the lifecycle chart and updates the phase. */
export function advance(node: PhaseView, event: LifecycleEvent): void {
  node.phase = phaseOf(node.lifecycle.send(event));
  requestHousekeeping(node);
}

/** Records a fatal failure. The first one stays, and the driver stops the node. */
export function failNode(node: PhaseView, failure: Failure): void {
  // Disk errors after a requested stop do not matter.
  if (node.failure !== null || node.phase === 'stopped') return;
  node.failure = failure;
  advance(node, 'fail');
}

/** A closing node refuses new requests, at first except those of Redis clients. */
export const isClosing = (stopping: Stopping | null): boolean =>
  stopping !== null && stopping.closeUntil !== null;

/** A closing node needs this long to send its last replies. */
export const LAST_REPLIES_MS = 100;

/** The node stops in a moment, so its requests can wait no longer. */
export const isAboutToStop = ({ stopping, now }: CommonView): boolean =>
  isClosing(stopping) && now >= stopping!.closeUntil! - LAST_REPLIES_MS;
