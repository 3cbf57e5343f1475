/**
 * Finds the groups that have no quorum, so that their requests fail at once (ADR 0083). Replies keep
 * their order, so a request that waits also holds up its connection's requests to other groups.
 *
 * A quorum is lost if both hold:
 *
 * 1. This node has known no leader for as long as it takes to miss a node. So a node that has just
 *    started, or was paused, first hears the others.
 * 2. The voters that it hears are no quorum. In a failover they are, however long the election takes.
 *
 * A wrong verdict refuses requests that have not run, and does nothing else.
 */
import { allMembers, isVoter, sameMember } from '../../core/members.ts';
import { hasQuorum } from '../../core/raft/quorum.ts';
import { currentConfiguration } from '../../core/raft/state.ts';
import type { Member } from '../../core/types.ts';
import { PRESENT_TIMEOUTS, presenceOf } from '../membership/hosts.ts';
import { refuseWaiting } from '../requests/queues.ts';
import { leaderOf, type Route, servingReplica } from '../route.ts';
import type { PlacementView } from './view.ts';

export function watchQuorums(node: PlacementView): void {
  const { now, config } = node;
  for (const route of node.routes) {
    const { routing } = route;
    routing.leaderlessSince =
      leaderOf(node, route) === null ? (routing.leaderlessSince ?? now) : null;
    const leaderlessMs = now - (routing.leaderlessSince ?? now);
    const isOverdue = leaderlessMs >= PRESENT_TIMEOUTS * config.electionTimeoutMs;
    const missing = isOverdue ? missingVoters(node, route) : [];
    routing.lostQuorum = missing.length === 0 ? null : describe(route, missing);
    if (routing.lostQuorum === null) continue;
    const failure = { code: 'NO_LEADER', detail: routing.lostQuorum } as const;
    refuseWaiting(node, route, failure, ({ parkedAt }) => parkedAt !== null);
  }
}

/** Empty if the others are a quorum, or if the voters are unknown. */
function missingVoters(node: PlacementView, route: Route): readonly number[] {
  const raft = servingReplica(route)?.raft;
  const voting = raft === undefined ? route.heard?.configuration : currentConfiguration(raft);
  if (voting === undefined) {
    const homes = node.placement.record?.homes[route.id] ?? [];
    const missing = homes.filter((id) => presenceOf(node, id) === null);
    return 2 * missing.length >= homes.length ? missing : [];
  }
  // A node that has lost its disk is present with another store.
  const isPresent = (voter: Member): boolean => {
    const presence = presenceOf(node, voter.id);
    return presence !== null && sameMember(presence.member, voter);
  };
  if (hasQuorum(voting, isPresent)) return [];
  const missing = allMembers(voting).filter((it) => isVoter(voting, it) && !isPresent(it));
  return missing.map(({ id }) => id);
}

function describe({ id }: Route, missing: readonly number[]): string {
  const ids = [...new Set(missing)].sort((left, right) => left - right);
  const replicas = ids.length === 1 ? 'replica on node' : 'replicas on nodes';
  return `group ${id} has no quorum: this node does not hear its ${replicas} ${ids.join(', ')}`;
}
