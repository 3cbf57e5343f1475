/**
 * Readiness in a cluster of several groups.
 *
 * A group without a leader does not make a node unready, because a balancer would then drop nodes
 * that serve all other groups. It is a warning. But a node that has just started waits until it has
 * heard of every group that can have a leader, and its own replicas must keep up.
 */
import { NOBODY } from '../../base/units.ts';
import { allMembers, includesMember } from '../../core/members.ts';
import { majorityOf } from '../../core/raft/quorum.ts';
import { currentConfiguration } from '../../core/raft/state.ts';
import type { Configuration } from '../../core/types.ts';
import type { Group } from '../../node/group.ts';
import type { HostsView } from '../../node/membership/view.ts';
import { type Route, servingReplica } from '../../node/route.ts';
import { catalogOf, hasSeveralGroups } from '../../runtime/catalog.ts';
import { listText } from '../groups/texts.ts';
import { troublesOf } from '../groups/troubles.ts';
import { groupsView, isAnnounced } from '../groups/view.ts';
import type { Verdict } from './health.ts';

const routesWithKeys = (node: HostsView): Route[] =>
  hasSeveralGroups(node) ? node.routes.slice(1) : [];

export function groupsCheck(node: HostsView, linksDown: readonly number[]): Verdict {
  const { record } = node.placement;
  if (record === null) return { isGood: false, detail: 'the groups are being placed' };
  const canElect = ({ id }: Route): boolean => {
    const homes = record.homes[id] ?? [];
    return homes.filter((home) => !linksDown.includes(home)).length >= majorityOf(homes.length);
  };
  const routes = routesWithKeys(node);
  const awaited = routes.filter((route) => route.heard === null && canElect(route));
  if (awaited.length > 0) {
    const ids = awaited.map(({ id }) => id);
    return { isGood: false, detail: `no leader of ${listText('group', ids)} is known yet` };
  }
  const led = routes.filter((route) => isAnnounced(node, route));
  return { isGood: true, detail: `${led.length} of ${routes.length} have a leader` };
}

/** The replicas with keys that must keep up: those with a vote and a leader to follow. */
export const followingReplicas = (node: HostsView): Group[] =>
  routesWithKeys(node)
    .flatMap((route) => servingReplica(route) ?? [])
    .filter(({ raft }) => raft.leader !== NOBODY);

/**
 * A node need not vote in any group. But one that replaces a lost store is not ready while that
 * store still has a vote, so that an operator does not replace the next node too early.
 */
export function groupsVote(node: HostsView): Verdict {
  const self = node.self!;
  const catalog = currentConfiguration(catalogOf(node)!.raft);
  if (!includesMember(allMembers(catalog), self)) {
    return { isGood: false, detail: 'this store has no full vote yet' };
  }
  const hasLostStore = ({ voters, outgoing }: Configuration): boolean =>
    [...voters, ...outgoing].some(({ id, store }) => id === self.id && store !== self.store);
  const ids = routesWithKeys(node)
    .filter((route) => isAnnounced(node, route) && hasLostStore(route.heard!.configuration))
    .map(({ id }) => id as number);
  if (hasLostStore(catalog)) ids.unshift(0);
  if (ids.length === 0) return { isGood: true, detail: 'this store has all its votes' };
  const detail = `this store has no full vote yet in ${listText('group', ids)}`;
  return { isGood: false, detail };
}

/** A node that is cut off would call every group lost, so it says nothing. */
export function groupWarnings(node: HostsView): string[] {
  if (!hasSeveralGroups(node) || catalogOf(node)!.raft.leader === NOBODY) return [];
  return troublesOf(groupsView(node)).map(({ code, detail }) => `${code}: ${detail}`);
}
