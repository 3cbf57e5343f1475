/**
 * What a node knows of a group, whether or not it holds a replica: who leads it, and how requests
 * get there. With one group the replica knows all of that. With several, leaders announce themselves
 * (placement/announce.ts).
 */
import { type GroupId, type Millis, millis, type Term, ZERO_TERM } from '../base/units.ts';
import { isVoter } from '../core/members.ts';
import type { Announcement } from '../core/placement/codec.ts';
import { currentConfiguration } from '../core/raft/state.ts';
import { CATALOG_GROUP, type Member } from '../core/types.ts';
import type { CommonView } from './common.ts';
import type { Group } from './group.ts';
import type { RoutedRequest } from './group-state/batch.ts';
import type { Feed, Journal } from './group-state/feed.ts';
import type { ForwardStream } from './group-state/forward-stream.ts';
import type { KeptResults } from './group-state/kept-results.ts';

export interface Route {
  readonly id: GroupId;
  /** Any replica, even one that is still being filled or is about to be dropped. */
  replica: Group | null;
  /** The newest announcement of a leader. That leader may be this node, or may have died since. */
  heard: Heard | null;
  /** This state is kept when the replica is dropped. */
  readonly routing: Routing;
}

/** Why a request waits. A feature supplies it (request-features.ts). */
export interface Reason {
  readonly name: string;
  /** The connection's later requests do not wait behind this one, unless they have the same reason. */
  readonly letsOthersPass: boolean;
  /** When the wait ends if nothing else happens: 0 once it is over, NEVER if only an event ends it. It changes nothing. */
  endsAt(): number;
}

/** A request in a connection's queue (requests/queues.ts). */
export interface Waiting {
  readonly request: RoutedRequest;
  /** Its queue: the id of its connection, or the name of a side queue and that id. */
  readonly key: number | string;
  readonly reasons: readonly Reason[];
  /** Since when it waits for the group's leader, or null if it does not. */
  parkedAt: Millis | null;
  /** What happens when its wait has ended. Null: it is sent to the leader. */
  readonly resume: ((request: RoutedRequest) => void) | null;
}

/** How requests reach a group's leader. */
export interface Routing {
  /** The connections' queues of waiting requests, none of which is empty. */
  readonly queues: Map<Waiting['key'], Waiting[]>;
  /** The number and the size of the requests in them that wait for the leader. */
  parkedCount: number;
  parkedBytes: number;
  /** With several groups: since when no leader is known, and why none can come (placement/quorums.ts). */
  leaderlessSince: Millis | null;
  lostQuorum: string | null;
  /** Requests forwarded to the leader. */
  stream: ForwardStream | null;
  /** The client address that the leader of a term advertised. */
  advertised: { readonly term: Term; readonly address: string } | null;
  /** The results of forwarded writes, which the replica keeps for nodes that lack its log. */
  readonly kept: KeptResults;
  readonly journal: Journal;
  readonly feed: Feed;
}

export interface Heard extends Announcement {
  readonly leader: Member;
  readonly at: Millis;
}

/**
 * The replica, if it may answer stale reads and its log follows the leader's. Null: requests must
 * do without one. Every node serves the catalog's group, and the only group.
 */
export function servingReplica({ id, replica, heard }: Route): Group | null {
  if (replica === null || id === CATALOG_GROUP || replica.raft.role === 'leader') return replica;
  const { raft } = replica;
  const { self } = raft.config;
  if (!isVoter(currentConfiguration(raft), self)) return null;
  return heard === null || isVoter(heard.configuration, self) ? replica : null;
}

/** The announcement of a leader that still seems to lead. */
export function freshAnnouncement(
  { now, config }: CommonView,
  { heard, replica }: Route,
): Heard | null {
  if (heard === null || now > millis(heard.at + config.electionTimeoutMs)) return null;
  if (replica === null) return heard;
  const isDeposed = heard.leader.id === config.id && replica.raft.role !== 'leader';
  return isDeposed || heard.term < replica.raft.currentTerm ? null : heard;
}

/** The group's leader, which may be this node. Returns null if none is known. */
export function leaderOf(node: CommonView, route: Route): Member | null {
  const raft = servingReplica(route)?.raft;
  if (raft === undefined) return freshAnnouncement(node, route)?.leader ?? null;
  return raft.role === 'leader' ? raft.config.self : raft.leaderMember;
}

/** The term of `leaderOf`, or the last one known. */
export const termOf = (route: Route): Term =>
  servingReplica(route)?.raft.currentTerm ?? route.heard?.term ?? ZERO_TERM;
