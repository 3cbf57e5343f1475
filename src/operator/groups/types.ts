/**
 * The JSON of /api/v1/groups, shared with the dashboard. docs/reference/api.md lists the route.
 */
import type {
  GroupStatus,
  HealingState,
  MoveStatus,
  NodeStatus,
} from '../../node/placement/status.ts';

export interface GroupPlace extends GroupStatus {
  /** False: it has had no leader for longer than an election takes. */
  readonly isAvailable: boolean;
}

export type NodePlace = NodeStatus;

/** How far the cluster is from the wanted placement. */
export interface Moves {
  readonly move: MoveStatus | null;
  /** The planned moves, including the one that runs. */
  readonly movesLeft: number;
}

export interface GroupsView extends Moves {
  readonly self: number;
  /** The quota of each group, in bytes. */
  readonly quota: number;
  readonly replicas: number;
  /** A cluster of one group has no healing. */
  readonly healing: HealingState | 'off';
  readonly healAfterMs: number | null;
  /** Why a leaving node keeps its groups, or groups have fewer replicas than `replicas`. */
  readonly blocked: string | null;
  /** The group that has the keys without a spread prefix. Missing: there is none. */
  readonly homeGroup?: number;
  /** The groups with keys, by id. */
  readonly groups: readonly GroupPlace[];
  readonly nodes: readonly NodePlace[];
}

export const GROUPS_PATH = '/api/v1/groups';
