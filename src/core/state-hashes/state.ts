/**
 * Types for comparing state hashes. The leader sends its hash chain at an applied index, and each
 * replica responds with its own at that index. The majority of all voters decides.
 *
 *   leader: CHAIN(index) ─▶ replicas: ANSWER(index) ─▶ leader: majority? ─▶ VERDICT to responders
 *
 * A *hash check* is one such round. A chain covers the whole history up to its index.
 */
import type { LogIndex, Millis } from '../../base/units.ts';
import type { Configuration, Member } from '../types.ts';

export interface ChainAt {
  readonly index: LogIndex;
  readonly low: number;
  readonly high: number;
}

export interface HashesConfig {
  readonly self: Member;
  /** Interval between a leader's hash checks. */
  readonly askMs: number;
}

export interface HashResponse {
  readonly member: Member;
  readonly chain: ChainAt;
  /** Whether the verdict was sent to this member. */
  isVerdictSent: boolean;
}

export type HashesEvent =
  /** Leader only. `applied` is null while our chain is not comparable. */
  | {
      readonly kind: 'tick';
      readonly applied: ChainAt | null;
      readonly configuration: Configuration;
    }
  /** This node stepped down. */
  | { readonly kind: 'deposed' }
  /** The entry that `awaited` names was applied. */
  | { readonly kind: 'applied'; readonly chain: ChainAt }
  /** Requests an early check of our state. `leader` is null if it is this node or unknown. */
  | { readonly kind: 'early-check'; readonly chain: ChainAt; readonly leader: Member | null }
  /** Our state was replaced by one that a majority had. */
  | { readonly kind: 'installed'; readonly chain: ChainAt }
  | {
      readonly kind: 'message';
      readonly from: Member;
      readonly type: number;
      readonly chain: ChainAt;
      /** Our current chain; null while it is not comparable. */
      readonly applied: ChainAt | null;
      readonly configuration: Configuration;
    };

export interface OutgoingChain {
  readonly to: Member;
  readonly type: number;
  readonly chain: ChainAt;
}

export interface HashesOut {
  messages: OutgoingChain[];
  /** Set if our state differs from the majority's at this chain's index. */
  minority: ChainAt | null;
  /** Number of chains found to differ from the majority's, or from each other. */
  mismatches: number;
}

export function newHashesOut(): HashesOut {
  return { messages: [], minority: null, mismatches: 0 };
}

export interface HashesState {
  readonly config: HashesConfig;
  askAt: Millis;
  /** As leader: the latest hash check and its responses, including our own. */
  hashCheck: {
    readonly chain: ChainAt;
    readonly responses: HashResponse[];
    isDecided: boolean;
  } | null;
  /** The leader's pending request. We respond when we reach the index of its chain. */
  awaited: { readonly chain: ChainAt; readonly from: Member } | null;
  /** Our last response. */
  answered: ChainAt | null;
  /** The index at which voters differ and none has a majority; 0: none. */
  tiedIndex: LogIndex;
  /** Our newest chain that a majority is known to have had. */
  confirmed: ChainAt | null;
  /**
   * The index at which a peer's chain differed from ours, until a majority confirms ours; else 0.
   */
  disputedIndex: LogIndex;
}

export const sameChain = (left: ChainAt, right: ChainAt): boolean =>
  left.low === right.low && left.high === right.high;

/** Whether a majority had our state as of `chain`. A confirmation covers all earlier indices. */
export function isConfirmed({ confirmed }: HashesState, chain: ChainAt): boolean {
  if (confirmed === null || confirmed.index < chain.index) return false;
  return confirmed.index > chain.index || sameChain(confirmed, chain);
}
