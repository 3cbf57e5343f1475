/** What this node knows of the others: who is present, who is dead, and the planner's input. */

import type { NodeId } from '../../base/units.ts';
import type { Host, Layout } from '../../core/placement/planner.ts';
import { allMoves, type Homes, withMove } from '../../core/placement/planner.ts';
import type { Move, Placement } from '../../core/placement/record.ts';
import { lineOf, type MemberRecord } from '../../core/roster/record.ts';
import { KEY_OVERHEAD_BYTES } from '../../core/types.ts';
import type { Neighbour } from '../cluster/placement.ts';
import { catalogMembers } from '../common.ts';
import { freshAnnouncement } from '../route.ts';
import type { HostsView } from './view.ts';

/** A node without a leader has a turn in every two election timeouts at least. */
export const PRESENT_TIMEOUTS = 4;
/** A node that has been without the catalog's leader for this long may itself be cut off. */
const CUT_OFF_TIMEOUTS = 10;

/** The node's last announcement, or null if it has been silent for too long. */
export function presenceOf({ placement, now, config }: HostsView, id: NodeId): Neighbour | null {
  const presence = placement.nodes.get(id);
  if (presence === undefined) return null;
  const isFresh = now - presence.at <= PRESENT_TIMEOUTS * config.electionTimeoutMs;
  return isFresh || id === config.id ? presence : null;
}

export const isCutOff = ({ placement, now, config }: HostsView): boolean =>
  now - placement.currentAt > CUT_OFF_TIMEOUTS * config.electionTimeoutMs;

/** Every node keeps the times, so a new leader of the catalog does not start them again. */
export function watchDeaths(node: HostsView): void {
  const { placement, roster, swim, now, config } = node;
  const { deadSince, nodes, record } = placement;
  const ids = [...new Set([...roster.ids, ...(record?.homes.flat() ?? [])])];
  for (const known of [deadSince, nodes]) {
    for (const id of known.keys()) if (!ids.includes(id)) known.delete(id);
  }

  for (const id of ids) {
    // SWIM forgets the dead after a day.
    const state = swim?.members.get(id)?.state ?? 'dead';
    // Of a node that is connected, only the datagrams are blocked.
    const isThere = id === config.id || presenceOf(node, id)?.isConnected === true;
    if (isCutOff(node) || isThere || state === 'alive' || state === 'suspect') deadSince.delete(id);
    else if (!deadSince.has(id)) deadSince.set(id, now);
  }
}

/** The dead nodes that hold groups with keys, or that a running move still takes one from. */
export function deadHolders({ placement }: HostsView, { homes, move }: Placement): NodeId[] {
  const holders = [...homes.slice(1).flat(), move?.from];
  const dead = [...placement.deadSince.keys()].filter((id) => holders.includes(id));
  return dead.sort((left, right) => left - right);
}

export const isOverdue = ({ placement, now }: HostsView, record: Placement, id: NodeId): boolean =>
  now - (placement.deadSince.get(id) ?? now) >= record.healAfterMs;

/** Several dead nodes are more likely a fault of the network, and copying could fill the rest. */
function isLost(node: HostsView, record: Placement, id: NodeId): boolean {
  if (record.isPaused || !isOverdue(node, record, id)) return false;
  return deadHolders(node, record).every((other) => other === id);
}

/** The members of the catalog's group, and the nodes that the record names. */
export function hostsOf(node: HostsView, record: Placement | null): Host[] {
  const members = catalogMembers(node);
  const ids = new Set([...members.map(({ id }) => id), ...(record?.homes.flat() ?? [])]);
  const { wanted } = node.roster;
  return [...ids]
    .sort((left, right) => left - right)
    .map((id) => {
      const presence = presenceOf(node, id);
      const isUp =
        presence !== null && members.some(({ store }) => store === presence.member.store);
      const isLeaving = wanted !== null && lineOf(wanted, id)?.role !== 'voter';
      const isAway = !isUp || !(isLeaving ? presence.isConnected : presence.mayLead);
      return {
        id,
        zone: presence?.zone ?? record?.zones.get(id) ?? '',
        state: record !== null && isLost(node, record, id) ? 'lost' : isAway ? 'away' : 'up',
        isLeaving,
        capacityBytes: presence?.capacityBytes ?? 0,
      };
    });
}

export function layoutOf(node: HostsView, record: Placement): Layout {
  const { routes } = node;
  return {
    hosts: hostsOf(node, record),
    replicas: record.replicas,
    homes: record.homes,
    bytes: routes.map(({ heard }) => (heard === null ? 0 : memoryNeededBy(node, heard))),
    busy: routes
      .filter((route) => freshAnnouncement(node, route)?.isSettled !== true)
      .map(({ id }) => id),
  };
}

/** A node that joins or restarts is silent at first. Its moves are still to come, unless it is dead. */
export function expectedLayout(node: HostsView, record: Placement): Layout {
  const layout = layoutOf(node, record);
  const isDue = ({ id }: Host): boolean =>
    presenceOf(node, id)?.isConnected !== true && !node.placement.deadSince.has(id);
  const hosts = layout.hosts.map((host): Host => (isDue(host) ? { ...host, state: 'up' } : host));
  return { ...layout, hosts };
}

/**
 * What would follow if `members` became the record of members. A new node counts as a zone of its
 * own. Null: there is one group.
 */
export function plannedMoves(
  node: HostsView,
  members: MemberRecord,
): { readonly moves: readonly Move[]; readonly homes: Homes } | null {
  const { record } = node.placement;
  if (record === null) return null;
  const layout = expectedLayout(node, record);
  const ids = new Set([...layout.hosts, ...members.members].map(({ id }) => id));
  const hosts = [...ids]
    .sort((left, right) => left - right)
    .map((id): Host => {
      const known = layout.hosts.find((host) => host.id === id);
      const isLeaving = lineOf(members, id)?.role !== 'voter';
      return { id, zone: '', state: 'up', capacityBytes: 0, ...known, isLeaving };
    });
  const moves = allMoves({ ...layout, hosts, busy: [] });
  return { moves, homes: moves.reduce(withMove, record.homes) };
}

/** Estimates what a replica must keep in memory. Where values may leave, that is its keys and a stub for each KiB. */
function memoryNeededBy(node: HostsView, { keys, bytes }: { keys: number; bytes: number }): number {
  const hasFiles = node.config.memoryLimitBytes > 0;
  return hasFiles ? Math.min(bytes, 2 * KEY_OVERHEAD_BYTES * keys + bytes / 16) : bytes;
}
