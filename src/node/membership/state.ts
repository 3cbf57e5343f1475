/** What a node tracks about changes of members, beside its roster. */

import type { Millis, NodeId } from '../../base/units.ts';
import type { StoreState } from '../../core/engine/state.ts';
import { type Callers, newCallers } from './callers.ts';

export interface MemberWatch {
  /** The store whose catalog was read, and its count of changes then. */
  store: StoreState | null;
  changes: number;
  /** The revision of the record that each peer is known to have. */
  readonly told: Map<NodeId, number>;
  nextTelling: Millis;
  readonly linksUp: Set<NodeId>;
  /** Since when each leaving member has had no vote. Only the catalog's leader tracks it. */
  readonly drainingSince: Map<NodeId, Millis>;
  /** When this node learned of its own removal. */
  removedAt: Millis | null;
  /** When this node first refused a removed node, since its start. */
  firstRefusalAt: Millis | null;
  /** This node has caught up with a leader of the catalog at least once since its start. */
  hasCaughtUp: boolean;
  readonly callers: Callers;
}

export const newMemberWatch = (): MemberWatch => ({
  store: null,
  changes: 0,
  told: new Map(),
  nextTelling: 0 as Millis,
  linksUp: new Set(),
  drainingSince: new Map(),
  removedAt: null,
  firstRefusalAt: null,
  hasCaughtUp: false,
  callers: newCallers(),
});
