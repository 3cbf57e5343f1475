/** What subscribers, watchers and waiters ask about a group, whether its replica is here or not. */

import { CATALOG_GROUP } from '../../core/types.ts';
import type { Group } from '../group.ts';
import { isCutOff } from '../metrics/leader-contact.ts';
import { ageOf } from '../replication/freshness.ts';
import { leaderOf, type Route, servingReplica } from '../route.ts';
import type { HistoryView, ProgressView } from './view.ts';

/** A feed goes on for this many request timeouts after its last use. */
const LINGER_TIMEOUTS = 2;
/** A node is behind if a committed entry is not applied after this many request timeouts. */
const BEHIND_TIMEOUTS = 2;
/** An election with several split votes ends within this many election timeouts. */
const LEADERLESS_TIMEOUTS = 10;

export type Fault = 'gap' | 'no-leader' | 'lagging';

/** Call it every turn while somebody needs these kinds of reports. */
export function wantReports(
  node: HistoryView,
  { id, routing: { feed } }: Route,
  kinds: number,
): void {
  if (id === CATALOG_GROUP) return;
  const { feeds, now, config } = node;
  const until = now + LINGER_TIMEOUTS * config.requestTimeoutMs;
  feeds.hasWork ||= (kinds & ~feed.wants.at(now)) !== 0;
  feed.wants.add(kinds, until);
  feeds.busyUntil = Math.max(feeds.busyUntil, until + config.heartbeatMs);
}

/** The replica, if what it shows is what has been reported. */
export function reportingReplica({ replica, routing: { feed } }: Route): Group | null {
  return replica === null || feed.isRemote || replica.store.appliedIndex < feed.index
    ? null
    : replica;
}

/** Whether every further entry will be reported with this kind, or else be noted as a break. */
export function isFollowed(route: Route, kind: number): boolean {
  const { feed } = route.routing;
  return feed.isRemote ? (feed.kinds & kind) !== 0 : servingReplica(route)?.rebuild === null;
}

export const reportedIndex = ({ replica, routing: { feed } }: Route): number =>
  Math.max(feed.index, feed.isRemote ? 0 : (replica?.store.appliedIndex ?? 0));

/** No leader has been heard for longer than an election takes. */
export function isLeaderless(node: ProgressView, route: Route): boolean {
  if (route.id === CATALOG_GROUP) return isCutOff(node);
  const { record, recordSince } = node.placement;
  const silentMs = node.now - (route.heard?.at ?? (record === null ? node.now : recordSince));
  const patienceMs = LEADERLESS_TIMEOUTS * node.config.electionTimeoutMs;
  return silentMs > patienceMs && leaderOf(node, route) === null;
}

/** Why this node cannot follow the group now, or null. */
export function faultOf(node: ProgressView, route: Route): Fault | null {
  const { feed } = route.routing;
  const replica = feed.isRemote ? null : servingReplica(route);
  if (replica !== null && replica.rebuild !== null) return 'gap';
  if (isLeaderless(node, route)) return 'no-leader';
  const overdueAt = node.now - BEHIND_TIMEOUTS * node.config.requestTimeoutMs;
  if (replica === null) return feed.isRemote && feed.heardAt < overdueAt ? 'lagging' : null;
  const { goal } = replica.freshness;
  const isBehind = replica.store.appliedIndex < goal.index && (goal.since ?? node.now) < overdueAt;
  return isBehind ? 'lagging' : null;
}

/** Everything that was committed this many milliseconds ago has been reported. */
export function reportedAge(node: ProgressView, { replica, routing: { feed } }: Route): number {
  if (replica !== null && !feed.isRemote) return ageOf(node, replica);
  return feed.currentAt === null
    ? Number.POSITIVE_INFINITY
    : Math.max(1, node.now - feed.currentAt);
}

/** While a job is paused, the history cannot learn of a group that was just loaded or installed. */
export function isInHistory({ pausedJob, feeds }: HistoryView, route: Route): boolean {
  const latest = feeds.history.latest[route.id] ?? -1;
  if (route.routing.feed.isRemote || pausedJob?.group.id === route.id) return latest >= 0;
  return latest === reportingReplica(route)?.store.revision;
}
