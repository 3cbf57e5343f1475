/**
 * Follows the setting `outage-reply`, and notes when the node has started (ADR 0033).
 *
 * A restarted node applies its log only once it has found a leader, and the word matters most before
 * that. So it keeps the word of its last run, which its host has saved, until it has caught up.
 */
import type { NamedSettings } from '../../core/named-settings.ts';
import { namedOf } from '../directory/topology.ts';
import type { RoutingView } from './view.ts';

/** Clients of Redis Cluster look for another node after CLUSTERDOWN, so they keep that word. */
export const saysLoadingWith = ({ outageReply, clusterMode }: NamedSettings): boolean =>
  outageReply === 'loading' && clusterMode === 'off';

/** Call it after `followUsers`. */
export function followOutage(node: RoutingView): void {
  const { outage, logins } = node.connections;
  if (node.userWatch.isCaughtUp) outage.saysLoading = saysLoadingWith(namedOf(node));
  const canServe = node.leaderContactAt !== null && node.ring !== null && logins.users.isKnown;
  if (canServe) outage.isStarting = false;
}
