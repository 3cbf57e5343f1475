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
import type { Group } from './group.ts';
import { newRouting, type Routing } from './requests/routing.ts';
import type { NodeState } from './state.ts';

export interface Route {
  readonly id: GroupId;
  /** Any replica, even one that is still being filled or is about to be dropped. */
  replica: Group | null;
  /** The newest word of a leader, which may be this node or dead. */
  heard: Heard | null;
  /** It outlives the replica. */
  readonly routing: Routing;
}

export interface Heard extends Announcement {
  readonly leader: Member;
  readonly at: Millis;
}

/** Creates the routes up to `id` if they are new. */
export function routeOf({ routes }: NodeState, id: GroupId): Route {
  while (routes.length <= id) {
    routes.push({
      id: routes.length as GroupId,
      replica: null,
      heard: null,
      routing: newRouting(),
    });
  }
  return routes[id]!;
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
export function freshWord({ now, config }: NodeState, { heard, replica }: Route): Heard | null {
  if (heard === null || now > millis(heard.at + config.electionTimeoutMs)) return null;
  if (replica === null) return heard;
  const isDeposed = heard.leader.id === config.id && replica.raft.role !== 'leader';
  return isDeposed || heard.term < replica.raft.currentTerm ? null : heard;
}

/** It may be this node. Null: none is known. */
export function leaderOf(node: NodeState, route: Route): Member | null {
  const raft = servingReplica(route)?.raft;
  if (raft === undefined) return freshWord(node, route)?.leader ?? null;
  return raft.role === 'leader' ? raft.config.self : raft.leaderMember;
}

/** The term of `leaderOf`, or the last one known. */
export const termOf = (route: Route): Term =>
  servingReplica(route)?.raft.currentTerm ?? route.heard?.term ?? ZERO_TERM;
