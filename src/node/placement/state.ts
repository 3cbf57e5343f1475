/** What a node tracks about the placement of several groups. */
import { type GroupId, type Millis, millis, type NodeId } from '../../base/units.ts';
import type { Presence } from '../../core/placement/codec.ts';
import type { Placement } from '../../core/placement/record.ts';
import type { SnapshotsState } from '../../core/snapshots/state.ts';
import type { StoreState } from '../../core/store/state.ts';
import type { Member, RecoveredGroup } from '../../core/types.ts';

export interface Neighbour extends Presence {
  readonly member: Member;
  readonly at: Millis;
  /** Since when it has been present without a gap, and willing to lead. */
  readonly steadySince: Millis;
}

/** A group of which this node has no replica. */
export interface Vacancy {
  /** What the WAL keeps of the replica that was dropped. Null: there has been none. */
  readonly tombstone: RecoveredGroup | null;
  /** The WAL's append that makes the drop durable. 0: it is. */
  ticket: number;
  /** The machine that removes the group's snapshot files. Null: it has not started. */
  files: SnapshotsState | null;
}

export interface PlacementState {
  /** As this node has applied it. Null: there is one group, or the cluster is still forming. */
  record: Placement | null;
  /** The number of groups, if a leader has announced it before this node knew it. */
  groups: number;
  /** When this process first had a record. */
  recordSince: Millis;
  /** The store whose catalog was read, and its count of changes then. */
  store: StoreState | null;
  changes: number;
  /** The last presence of each node, this one included. */
  readonly nodes: Map<NodeId, Neighbour>;
  /** Since when SWIM has called a node dead, as far as this process has seen. */
  readonly deadSince: Map<NodeId, Millis>;
  readonly vacancies: Map<GroupId, Vacancy>;
  /** When this node's catalog was last known to be current. */
  currentAt: Millis;
  /** When the catalog's leader last saw that the move can go on. */
  viableAt: Millis;
  nextUpdate: Millis;
  nextTelling: Millis;
  nextBalance: Millis;
}

export const newPlacementState = (): PlacementState => ({
  record: null,
  groups: 0,
  recordSince: millis(0),
  store: null,
  changes: 0,
  nodes: new Map(),
  deadSince: new Map(),
  vacancies: new Map(),
  currentAt: millis(0),
  viableAt: millis(0),
  nextUpdate: millis(0),
  nextTelling: millis(0),
  nextBalance: millis(0),
});
