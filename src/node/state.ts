/**
 * The whole state of one node. Inside src/node, only the files that build the node and run the turn
 * see it. A folder has its own part of it, in its view.ts (ADR 0052).
 */

import type { NodeEvent } from './contract.ts';
import type { DirectView } from './direct/view.ts';
import type { EtcdView } from './etcd/view.ts';
import type { LifecycleView } from './lifecycle/view.ts';

interface OwnedByTurn {
  readonly inputs: NodeEvent[];
  /** The place of the group whose jobs run first. It advances when a turn spends its budget. */
  firstGroup: number;
  /** The stores have ended a long slice, so the next turn runs no job (apply.ts). */
  mustStoresRest: boolean;
  /** The earliest timer that housekeeping serves, as of the end of the last turn (housekeeping.ts). */
  timersAt: number;
}

/** The other views are a part of these. */
export type NodeState = OwnedByTurn & LifecycleView & DirectView & EtcdView;
