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
import type { Group, Parked } from './group.ts';
import type { Feed, Journal } from './group-state/feed.ts';
import type { ForwardStream } from './group-state/forward-stream.ts';
import type { KeptResults } from './group-state/kept-results.ts';

export interface Route {
  readonly id: GroupId;
  /** Any replica, even one that is still being filled or is about to be dropped. */
  replica: Group | null;
  /** The newest announcement of a leader, which may be this node or dead. */
  heard: Heard | null;
  /** The routing state is kept when the replica is dropped. */
  readonly routing: Routing;
}

/** How requests reach a group's leader when this node does not lead. */
export interface Routing {
  parked: Parked[];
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
