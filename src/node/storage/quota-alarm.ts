/**
 * Whether a replica refuses writes for lack of quota (ADR 0006).
 *
 * 1. The alarm begins with a refused write, and lasts until such a write would fit.
 * 2. One oversized write must not raise it for good. So it also ends after a minute without a
 *    refusal, if a tenth of the limit is free.
 */

import type { QuotaRefusal } from '../../core/engine/quota/refusals.ts';
import type { StoreState } from '../../core/engine/state.ts';
import { etcdOf, FULL_BYTES } from '../../core/features/etcd/public.ts';
import { evictionOf } from '../../core/features/eviction/public.ts';
import { fillOf } from './fill.ts';
import type { StorageView } from './view.ts';

/** A refusal is remembered at least this long, so that the log and the metrics see it. */
const REMEMBERED_MS = 5000;
const OVERSIZED_MS = 60_000;
const ROOMY_SHARE = 0.1;

/** What a write could add, after eviction and compaction. */
function roomOf(store: StoreState): number {
  const { limitBytes, pinnedBytes } = fillOf(store);
  return limitBytes - pinnedBytes;
}

function etcdRoomOf(store: StoreState): number {
  const etcd = etcdOf(store);
  return etcd === null ? Number.POSITIVE_INFINITY : etcd.roomBytes + etcd.historyBytes;
}

/** Whether the replica has refused a write lately, or the last refused one would still not fit. */
export const remembersRefusal = ({ quotaRefusals: { keys, side: etcd } }: StoreState): boolean =>
  keys.neededBytes > 0 || etcd.neededBytes > 0;

export const lacksEtcdQuota = (store: StoreState): boolean =>
  etcdRoomOf(store) < Math.max(FULL_BYTES, store.quotaRefusals.side.neededBytes);

/** A restart forgets the refusals, so a store with hardly any room counts without one. */
export function lacksQuota(store: StoreState): boolean {
  if (store.settings === null) return false;
  const { keys, side: etcd } = store.quotaRefusals;
  // A sound cache is always at its limit, and refuses writes only while eviction falls behind.
  const eviction = evictionOf(store);
  if (eviction !== null) return eviction.isExhausted || remembersRefusal(store);
  return (
    roomOf(store) < Math.max(FULL_BYTES, keys.neededBytes) || etcdRoomOf(store) < etcd.neededBytes
  );
}

export function forgetRefusals({ groups, wall }: StorageView): void {
  for (const { store } of groups) {
    if (!remembersRefusal(store) || store.settings === null) continue;
    const { keys, side: etcd } = store.quotaRefusals;
    const forgetIfOver = (refusal: QuotaRefusal, roomBytes: number): void => {
      const ageMs = wall + store.clockOffset - refusal.logTime;
      const isRoomy = roomBytes >= ROOMY_SHARE * fillOf(store).limitBytes;
      const wouldFit = roomBytes >= refusal.neededBytes;
      if (wouldFit ? ageMs > REMEMBERED_MS : isRoomy && ageMs > OVERSIZED_MS)
        refusal.neededBytes = 0;
    };
    forgetIfOver(keys, roomOf(store));
    forgetIfOver(etcd, Math.max(roomOf(store), etcdRoomOf(store)));
  }
}
