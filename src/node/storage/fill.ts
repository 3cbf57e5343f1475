/**
 * The one figure that says how close a group is to refusing writes (ADR 0068). Metrics, alerts,
 * `kv status`, `kv doctor` and the dashboard all take it from here. Apply never reads it.
 */

import { isClosed } from '../../core/engine/fence.ts';
import type { StoreState } from '../../core/engine/state.ts';
import { logicalBytes } from '../../core/engine/totals.ts';
import { etcdOf, etcdShareOf } from '../../core/features/etcd/public.ts';
import { evictionOf } from '../../core/features/eviction/public.ts';

export interface Fill {
  /** The data that the group can neither evict nor compact to make room for a write. */
  readonly pinnedBytes: number;
  /** Writes that add data are refused once the pinned data has this size. */
  readonly limitBytes: number;
}

/** Returns how full the group is. The store must have been formed. */
export function fillOf(state: StoreState): Fill {
  const isHeld = isClosed(state);
  const limitBytes = isHeld ? state.settings!.quotaBytes : state.targetBytes;
  const freeable = (isHeld ? 0 : evictableBytes(state)) + compactableBytes(state, limitBytes);
  return {
    pinnedBytes: Math.max(0, logicalBytes(state) - freeable),
    limitBytes: Math.min(limitBytes, Math.max(1, etcdShareOf(state).unreservedQuotaBytes)),
  };
}

/** The census counts only keys. Search indexes are assumed to shrink in the same proportion. */
function evictableBytes(state: StoreState): number {
  const eviction = evictionOf(state);
  const indexBytes = state.hooks.derived?.bytes ?? 0;
  if (eviction === null || eviction.isExhausted) return 0;
  const keyBytes = eviction.census.evictableBytes;
  const share = Math.min(1, keyBytes / Math.max(1, logicalBytes(state) - indexBytes));
  return keyBytes + Math.floor(share * indexBytes);
}

/** Below level 6, only the quota makes a store compact etcd's history. A lower `maxmemory` does not. */
const compactableBytes = (state: StoreState, limitBytes: number): number =>
  limitBytes === state.settings!.quotaBytes
    ? (etcdOf(state)?.historyBytes ?? 0)
    : etcdShareOf(state).uncountedHistoryBytes;
