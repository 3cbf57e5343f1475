/** What a node tracks about changes of members, beside its roster. */

import { type Millis, millis, type NodeId } from '../../base/units.ts';
import type { StoreState } from '../../core/engine/state.ts';
import { Callers } from './callers.ts';

export class MemberWatch {
  /** The store whose catalog was read, and its count of changes then. */
  store: StoreState | null = null;
  changes = 0;
  /** The revision of the record that each peer is known to have. */
  readonly told = new Map<NodeId, number>();
  nextTelling = millis(0);
  readonly linksUp = new Set<NodeId>();
  /** Since when each leaving member has had no vote. Only the catalog's leader tracks it. */
  readonly drainingSince = new Map<NodeId, Millis>();
  /** When this node learned of its own removal. */
  removedAt: Millis | null = null;
  /** When this node first refused a removed node, since its start. */
  firstRefusalAt: Millis | null = null;
  /** This node has caught up with a leader of the catalog at least once since its start. */
  hasCaughtUp = false;
  readonly callers = new Callers();
}
