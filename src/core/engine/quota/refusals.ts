/**
 * The last write that a replica has refused for lack of quota. A write that does not fit is refused
 * whole, so the fill alone does not show whether clients are refused.
 *
 * This is no part of the replicated state, and apply never reads it. node/storage/quota-alarm.ts does.
 */
import type { StoreState } from '../state.ts';

export interface QuotaRefusal {
  /** What the write would have added. 0: no write is remembered. */
  neededBytes: number;
  logTime: number;
}

/** etcd's keys may have a reserve, so they are counted apart from the other keys. */
export type QuotaRefusals = Readonly<Record<'keys' | 'etcd', QuotaRefusal>>;

export function noteRefusal(state: StoreState, of: keyof QuotaRefusals, neededBytes: number): void {
  const refusal = state.quotaRefusals[of];
  refusal.neededBytes = Math.max(1, neededBytes);
  refusal.logTime = state.logTime;
  state.takenJobs.isNearlyFull = true;
}
