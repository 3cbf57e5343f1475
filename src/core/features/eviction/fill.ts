/**
 * The one figure that says how close a group is to refusing writes (ADR 0068). Metrics, alerts,
 * `kv status`, `kv doctor` and the dashboard all take it from here. Apply never reads it.
 */

import { logicalBytes, type StoreState } from '../../engine/state.ts';
import { uncountedHistoryBytes, unreservedQuotaBytes } from '../etcd/share.ts';
import { isEvictionHeld } from './evict.ts';

export interface Fill {
  /** The data that the group can neither evict nor compact to make room for a write. */
  readonly pinnedBytes: number;
  /** Writes that add data are refused once the pinned data has this size. */
  readonly limitBytes: number;
}

/** Returns how full the group is. The store must have been formed. */
export function fillOf(state: StoreState): Fill {
  const isHeld = isHeldNow(state);
  const limitBytes = isHeld ? state.settings!.quotaBytes : usualLimitBytes(state);
  const freeable = (isHeld ? 0 : evictableBytes(state)) + compactableBytes(state, limitBytes);
  return {
    pinnedBytes: Math.max(0, logicalBytes(state) - freeable),
    limitBytes: Math.min(limitBytes, Math.max(1, unreservedQuotaBytes(state))),
  };
}

/** The catalog must not be read in the middle of an entry, so what was read last counts then. */
const isHeldNow = (state: StoreState): boolean =>
  state.paused === null
    ? isEvictionHeld(state)
    : state.fence.refusesWrites || state.restore.attempt !== null;

const usualLimitBytes = ({ eviction, limitBytes }: StoreState): number =>
  eviction?.shareBytes ?? limitBytes;

/** The census counts only keys. Search indexes are assumed to shrink in the same proportion. */
function evictableBytes(state: StoreState): number {
  const { eviction, search } = state;
  if (eviction === null || eviction.isExhausted) return 0;
  const keyBytes = eviction.census.evictableBytes;
  const share = Math.min(1, keyBytes / Math.max(1, logicalBytes(state) - search.bytes));
  return keyBytes + Math.floor(share * search.bytes);
}

/** Below level 6, only the quota makes a store compact etcd's history. A lower `maxmemory` does not. */
const compactableBytes = (state: StoreState, limitBytes: number): number =>
  limitBytes === state.settings!.quotaBytes
    ? (state.etcd?.historyBytes ?? 0)
    : uncountedHistoryBytes(state);
