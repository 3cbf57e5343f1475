/** Groups, moves and healing as one node sees them, for operators. Any node can tell. */
import type { Move, Policy } from '../../core/placement/record.ts';
import { leaderOf, type Route, termOf } from '../route.ts';
import type { NodeState } from '../state.ts';

export interface GroupStatus {
  readonly id: number;
  /** Null: it has none that this node hears. */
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
  /** Null: unknown. */
  readonly capacityBytes: number | null;
  /** Null: it is not dead. */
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
  | 'idle'
  | 'waiting'
  | 'healing'
  | 'paused'
  | 'several-dead'
  | 'no-room'
  | 'no-quorum';

export interface PlacementStatus extends Policy {
  /** By id. Group 0 has only the catalog. */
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
export function placementStatus(node: NodeState): PlacementStatus | null {
  const { record } = node.placement;
  if (record === null) return null;
  const { replicas, healAfterMs, isPaused } = record;
  const groups = node.routes.map((route) => groupStatus(node, route));
  const rest = { nodes: [], move: null, movesLeft: 0, blocked: null, healing: 'idle' } as const;
  return { replicas, healAfterMs, isPaused, groups, ...rest };
}

function groupStatus(node: NodeState, route: Route): GroupStatus {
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
