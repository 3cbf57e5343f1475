/**
 * The cluster as clients of Sentinel and of Redis Cluster see it.
 *
 * 1. The master is the leader of group 0. All nodes agree on it, and it has a quorum.
 * 2. During an election a node names itself, unless it starts or stops. It holds requests until there
 *    is a leader, while a client that was sent to the dead one would use up its retries.
 * 3. A node that is cut off names none. Nor does the last leader, which may have just lost its quorum.
 */

import { NOBODY, type NodeId } from '../../base/units.ts';
import { classesText } from '../../core/event-classes.ts';
import type { Place, Topology } from '../../core/protocol/resp/directory.ts';
import { hasQuorum } from '../../core/raft/quorum.ts';
import { currentConfiguration } from '../../core/raft/state.ts';
import { clientAddressOf } from '../../core/roster/record.ts';
import type { Stores } from '../../core/setting-stores.ts';
import { isLive } from '../../core/swim/state.ts';
import { CATALOG_GROUP } from '../../core/types.ts';
import { findGroup } from '../common.ts';
import { notificationClasses } from '../feeds/entries.ts';
import { listMembers } from '../membership/changes.ts';
import { isCutOff } from '../metrics/leader-contact.ts';
import { redirectAddress } from '../requests/redirect-address.ts';
import type { DirectoryView, LivenessView, StoresView } from './view.ts';

/** The stores of the cluster's settings, as this node has applied them. Null: it has none yet. */
export function storesOf(node: StoresView): Stores | null {
  const settings = findGroup(node, CATALOG_GROUP)?.store.settings ?? null;
  if (settings === null) return null;
  const notifications = classesText(notificationClasses(node));
  return { settings, policy: node.placement.record, notifications };
}

/** NOBODY also if its link has broken, which shows a crash long before an election does. */
export function reachableLeader(node: LivenessView): NodeId {
  const leader = findGroup(node, CATALOG_GROUP)?.raft.leader ?? NOBODY;
  return leader === node.config.id || node.memberWatch.linksUp.has(leader) ? leader : NOBODY;
}

function addressOf(node: DirectoryView, id: NodeId): string {
  const { config, roster, directory } = node;
  if (id === config.id) return config.advertised ?? clientAddressOf(roster.addressOf(id) ?? '');
  return directory.addresses.get(id)?.address ?? redirectAddress(node, id) ?? '';
}

export function isUp(node: LivenessView, id: NodeId): boolean {
  if (id === node.config.id || id === reachableLeader(node)) return true;
  return node.memberWatch.linksUp.has(id) && isLive(node.swim?.members.get(id)?.state ?? 'alive');
}

export const reachesQuorums = (node: DirectoryView): boolean =>
  !isCutOff(node) &&
  node.routes.every(({ replica, heard }) => {
    const own = replica === null ? null : currentConfiguration(replica.raft);
    const configuration = own !== null && own.voters.length > 0 ? own : heard?.configuration;
    return configuration !== undefined && hasQuorum(configuration, ({ id }) => isUp(node, id));
  });

function offsetOf(node: DirectoryView, id: NodeId): number {
  const group = findGroup(node, CATALOG_GROUP);
  const applied = group?.store.appliedIndex ?? 0;
  const progress = group?.raft.leading?.progress.find(({ member }) => member.id === id);
  return id === node.config.id ? applied : Math.min(applied, progress?.matchIndex ?? applied);
}

export function placeOf(node: DirectoryView, id: NodeId): Place {
  const [, host = '', port = 0] = /^\[?(.*?)\]?:(\d+)$/.exec(addressOf(node, id)) ?? [];
  const name = `${node.cluster ?? ''}${id.toString(16).padStart(8, '0')}`.padStart(40, '0');
  return { id, host, port: Number(port), name, isUp: isUp(node, id), offset: offsetOf(node, id) };
}

function masterOf(node: DirectoryView): NodeId {
  if (isCutOff(node)) return NOBODY;
  const leader = reachableLeader(node);
  const isServing = node.stopping === null && !node.connections.outage.isStarting;
  const mayStandIn = isServing && node.directory.announced?.id !== node.config.id;
  return leader === NOBODY && mayStandIn ? node.config.id : leader;
}

export function topologyOf(node: DirectoryView): Topology {
  const group = findGroup(node, CATALOG_GROUP);
  const master = masterOf(node);
  const others = listMembers(node).filter(({ id, state }) => state === 'active' && id !== master);
  return {
    self: placeOf(node, node.config.id),
    master: master === NOBODY ? null : placeOf(node, master),
    replicas: others.map(({ id }) => placeOf(node, id as NodeId)),
    epoch: group?.raft.currentTerm ?? 0,
  };
}
