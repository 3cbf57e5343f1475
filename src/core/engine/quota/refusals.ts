/**
 * The last write that a replica has refused for lack of quota. A write that does not fit is refused
 * whole, so the fill alone does not show whether clients are refused.
 *
 * This is no part of the replicated state, and apply never reads it. node/storage/quota-alarm.ts does.
 */

import { STATUS } from '../../types.ts';

export interface QuotaRefusal {
  /** What the write would have added. 0: no write is remembered. */
  neededBytes: number;
  logTime: number;
}

export function noteRefusal(
  state: { readonly logTime: number; isNearlyFull: boolean },
  refusal: QuotaRefusal,
  neededBytes: number,
): void {
  refusal.neededBytes = Math.max(1, neededBytes);
  refusal.logTime = state.logTime;
  state.isNearlyFull = true;
}

/** Call it for a write of keys that the quota or a ceiling has refused. Returns its status. */
export function noteRefused(
  state: Parameters<typeof noteRefusal>[0] & { readonly quotaRefusals: { keys: QuotaRefusal } },
  status: number,
  neededBytes: number,
): number {
  if (status === STATUS.QUOTA_EXCEEDED) noteRefusal(state, state.quotaRefusals.keys, neededBytes);
  state.isNearlyFull = true;
  return status;
}
