/**
 * Types for log repair, which a node with a damaged log runs before it rejoins its groups.
 *
 *   damaged ─▶ request the missing entries from peers ─▶ repaired
 *          └▶ (unavailable or unknown) discard request ─▶ every group's leader approves ─▶ start empty
 */
import type { Failure } from '../../base/errors.ts';
import type { GroupId, Millis, NodeId } from '../../base/units.ts';
import type { MissingEntry } from '../types.ts';

export interface RepairConfig {
  /** Peers to ask, sorted. Without peers the node has only its own disk. */
  readonly peers: readonly NodeId[];
  /** This boot's nonce. An approval for an earlier boot does not count. */
  readonly nonce: number;
  /** Interval between rounds of requests. */
  readonly askMs: number;
  /** After this many rounds without an entry, the node also sends discard requests. */
  readonly failedRoundsMax: number;
  /** The node fails after this long without progress. */
  readonly timeoutMs: number;
  readonly missing: readonly MissingEntry[];
  /** False if the node cannot identify everything that it lost. */
  readonly isRepairable: boolean;
}

export type RepairEvent =
  | { readonly kind: 'tick' }
  /** Entries arrived. `missing` lists the remaining ones. */
  | { readonly kind: 'supplied'; readonly missing: readonly MissingEntry[] }
  /** A leader approves the discard: its group does not need this store. */
  | {
      readonly kind: 'discard-approval';
      readonly group: GroupId;
      readonly nonce: number;
      readonly groupCount: number;
    };

export interface RepairOut {
  /** Entries to ask one peer for. */
  ask: { readonly peer: NodeId; readonly wanted: readonly MissingEntry[] } | null;
  /** Peers to send a discard request to. */
  discardRequests: readonly NodeId[];
  /** Every group approved: the store may be discarded. */
  isDiscardApproved: boolean;
  failed: Failure | null;
}

export function newRepairOut(): RepairOut {
  return { ask: null, discardRequests: [], isDiscardApproved: false, failed: null };
}

export interface RepairState {
  readonly config: RepairConfig;
  missing: readonly MissingEntry[];
  askAt: Millis;
  /** Rounds so far, and rounds since the last entry arrived. */
  rounds: number;
  failedRounds: number;
  /** When each group's leader last approved the discard. */
  readonly approvals: Map<GroupId, Millis>;
  groupCount: number;
  failAt: Millis;
  isOver: boolean;
}
