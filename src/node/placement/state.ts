/** What a node tracks about the placement of several groups. */
import { type Millis, millis, type NodeId } from '../../base/units.ts';
import type { Presence } from '../../core/placement/codec.ts';
import type { Placement } from '../../core/placement/record.ts';
import type { Member } from '../../core/types.ts';

export interface Neighbour extends Presence {
  readonly member: Member;
  readonly at: Millis;
  /** Since when it has been present without a gap, and willing to lead. */
  readonly steadySince: Millis;
}

export interface PlacementState {
  /** As this node has applied it. Null: there is one group, or the cluster is still forming. */
  record: Placement | null;
  revision: number;
  /** The last presence of each node, this one included. */
  readonly nodes: Map<NodeId, Neighbour>;
  /** Since when SWIM has called a node dead, as far as this process has seen. */
  readonly deadSince: Map<NodeId, Millis>;
  nextUpdate: Millis;
}

export const newPlacementState = (): PlacementState => ({
  record: null,
  revision: 0,
  nodes: new Map(),
  deadSince: new Map(),
  nextUpdate: millis(0),
});
