/**
 * Follows the setting `outage-reply`, and notes when the node has started (ADR 0033).
 *
 * A restarted node applies its log only once it has found a leader, and the word matters most before
 * that. So it keeps the word of its last run, which its host has saved, until it has caught up.
 *
 * A node has started once it has applied what its leaders had committed when it found them. Until then
 * PING, its role and its probes tell clients and balancers to use another node.
 */
import { NOBODY } from '../../base/units.ts';
import type { NamedSettings } from '../../core/named-settings.ts';
import { namedOf } from '../common.ts';
import type { Group } from '../group.ts';
import type { RoutingView } from './view.ts';

/** A group that has no leader delays the start by this many election timeouts at most. */
const LEADERLESS_TIMEOUTS = 4;

/** Clients of Redis Cluster look for another node after CLUSTERDOWN, so they keep that word. */
export const saysLoadingWith = ({ outageReply, clusterMode }: NamedSettings): boolean =>
  outageReply === 'loading' && clusterMode === 'off';

/** Call it after `followUsers`. */
export function followOutage(node: RoutingView): void {
  const { outage, logins } = node.connections;
  if (node.userWatch.isCaughtUp) outage.saysLoading = saysLoadingWith(namedOf(node));
  if (!outage.isStarting || !node.userWatch.isCaughtUp) return;
  const canServe = node.leaderContactAt !== null && node.ring !== null && logins.users.isKnown;
  if (canServe && !node.groups.some((group) => isReplaying(node, group))) outage.isStarting = false;
}

/** Other nodes serve the requests for a replica that waits for a state. */
function isReplaying({ userWatch, now, config }: RoutingView, group: Group): boolean {
  const { raft, store, freshness, rebuild } = group;
  if (rebuild !== null) return false;
  if (raft.leader === NOBODY) {
    return now - userWatch.foundAt! < LEADERLESS_TIMEOUTS * config.electionTimeoutMs;
  }
  const { index, since } = freshness.goal;
  return store.appliedTerm !== raft.currentTerm || (since === null && store.appliedIndex < index);
}
