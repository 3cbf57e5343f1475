/** Groups, moves and healing as one node sees them, for operators. Any node can tell. */

import { NOBODY } from '../../base/units.ts';
import {
  allMoves,
  type Host,
  type Layout,
  replicasMax,
  withMove,
  zoneCount,
} from '../../core/placement/planner.ts';
import type { Move, Placement } from '../../core/placement/record.ts';
import { CATALOG_GROUP, type Policy } from '../../core/types.ts';
import { deadHolders, expectedLayout, isOverdue } from '../membership/hosts.ts';
import type { HostsView } from '../membership/view.ts';
import { leaderOf, type Route, termOf } from '../route.ts';

export interface GroupStatus {
  readonly id: number;
  /** The group's leader, or null if this node hears none. */
  readonly leader: number | null;
  readonly term: number;
  readonly commitIndex: number;
  /** The wanted voters. */
  readonly homes: readonly number[];
  /** As the last leader announced them, like the figures below. */
  readonly voters: readonly number[];
  readonly learners: readonly number[];
  /** The voters that respond and have caught up. */
  readonly able: readonly number[];
  readonly keys: number;
  readonly bytes: number;
  /** Counters of the leader's process: they jump when the leader changes. */
  readonly reads: number;
  readonly writes: number;
}

export interface NodeStatus {
  readonly id: number;
  readonly zone: string | null;
  /** The groups with keys in which it votes, those that it leads, and the sum of their bytes. */
  readonly groups: readonly number[];
  readonly leads: readonly number[];
  readonly bytes: number;
  /** The node's capacity, or null if it is unknown. */
  readonly capacityBytes: number | null;
  /** For how long the node has been dead, or null if it is not. */
  readonly deadMs: number | null;
}

export interface MoveStatus extends Move {
  readonly step: 'copying' | 'swapping';
  readonly bytesSent: number;
  readonly bytesTotal: number;
}

/**
 * idle: no dead node holds a group. waiting: one does, but not yet for the set time. The last three
 * need an operator.
 */
export type HealingState =
  'idle' | 'waiting' | 'healing' | 'paused' | 'several-dead' | 'no-room' | 'no-quorum';

export interface PlacementStatus extends Policy {
  /** The groups, ordered by id. Group 0 has only the catalog. */
  readonly groups: readonly GroupStatus[];
  readonly nodes: readonly NodeStatus[];
  readonly move: MoveStatus | null;
  /** The moves that the planner sees ahead, the running one included. */
  readonly movesLeft: number;
  /** Why a leaving node keeps its groups, or groups have fewer replicas than the setting. */
  readonly blocked: string | null;
  readonly healing: HealingState;
}

/** Null: there is one group, or the record is not known yet. */
export function placementStatus(node: HostsView): PlacementStatus | null {
  const { record } = node.placement;
  if (record === null) return null;
  const { replicas, healAfterMs, isPaused } = record;
  const groups = node.routes.map((route) => groupStatus(node, route));
  const layout = expectedLayout(node, record);
  const led = groups.filter(({ leader }) => leader !== null).map(({ id }) => id);
  const moves = allMoves({ ...layout, busy: layout.busy.filter((id) => !led.includes(id)) });
  const goal = moves.reduce(withMove, record.homes);
  return {
    replicas,
    healAfterMs,
    isPaused,
    groups,
    nodes: layout.hosts.map((host) => nodeStatus(node, host, groups.slice(1))),
    move: record.move === null ? null : moveStatus(node, record.move),
    movesLeft: moves.length + Number(record.move !== null),
    blocked: whyBlocked({ ...layout, homes: goal }),
    healing: healingOf(node, record, { moves, led }),
  };
}

function nodeStatus(node: HostsView, host: Host, groups: readonly GroupStatus[]): NodeStatus {
  const { id } = host;
  const held = groups.filter(({ voters }) => voters.includes(id));
  const deadSince = node.placement.deadSince.get(id);
  return {
    id,
    zone: host.zone || null,
    groups: held.map((group) => group.id),
    leads: groups.filter(({ leader }) => leader === id).map((group) => group.id),
    bytes: held.reduce((sum, { bytes }) => sum + bytes, 0),
    capacityBytes: host.capacityBytes || null,
    deadMs: deadSince === undefined ? null : node.now - deadSince,
  };
}

function moveStatus({ routes }: HostsView, move: Move): MoveStatus {
  const { heard } = routes[move.group]!;
  const votes = heard?.configuration.voters.some(({ id }) => id === move.to) === true;
  const step = votes || move.to === NOBODY ? 'swapping' : 'copying';
  return { ...move, step, bytesSent: heard?.bytesSent ?? 0, bytesTotal: heard?.bytesTotal ?? 0 };
}

/** `homes` are those after all moves. */
function whyBlocked({ hosts, homes, replicas }: Layout): string | null {
  const cause = 'no other node is up in a free zone and has the memory, or the group has no quorum';
  for (const { id } of hosts.filter(({ isLeaving }) => isLeaving)) {
    const group = homes.findIndex((ids) => ids.includes(id));
    if (group >= 0) return `group ${group} cannot leave node ${id}: ${cause}`;
  }
  const staying = hosts.filter(({ isLeaving }) => !isLeaving);
  const zones = zoneCount(staying);
  for (const [group, ids] of [...homes.entries()].slice(1)) {
    if (zones > 1 && zoneCount(hosts.filter(({ id }) => ids.includes(id))) < ids.length) {
      return `group ${group} has two replicas in one zone: ${cause}`;
    }
    if (ids.length >= replicas) continue;
    const why =
      replicasMax(staying) < replicas ? 'there are no more nodes in different zones' : cause;
    return `group ${group} has ${ids.length} of ${replicas} replicas: ${why}`;
  }
  return null;
}

function healingOf(
  node: HostsView,
  record: Placement,
  { moves, led }: { readonly moves: readonly Move[]; readonly led: readonly number[] },
): HealingState {
  const [dead, ...others] = deadHolders(node, record);
  if (dead === undefined) return 'idle';
  if (others.length > 0) return 'several-dead';
  if (record.move?.from === dead) return 'healing';
  if (record.isPaused) return 'paused';
  if (!isOverdue(node, record, dead)) return 'waiting';
  if (!led.includes(CATALOG_GROUP)) return 'no-quorum';
  if (moves.some(({ from }) => from === dead)) return 'healing';
  const isLeaderless = record.homes.some(
    (ids, group) => ids.includes(dead) && !led.includes(group),
  );
  return isLeaderless ? 'no-quorum' : 'no-room';
}

function groupStatus(node: HostsView, route: Route): GroupStatus {
  const { id, heard } = route;
  const leader = leaderOf(node, route)?.id ?? null;
  return {
    id,
    leader,
    term: termOf(route),
    commitIndex: heard?.commitIndex ?? 0,
    homes: node.placement.record!.homes[id] ?? [],
    voters: heard?.configuration.voters.map((it) => it.id) ?? [],
    learners: heard?.configuration.learners.map((it) => it.id) ?? [],
    able: leader === null ? [] : (heard?.able ?? []),
    keys: heard?.keys ?? 0,
    bytes: heard?.bytes ?? 0,
    reads: heard?.reads ?? 0,
    writes: heard?.writes ?? 0,
  };
}
