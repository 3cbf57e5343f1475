/** Gathers a node's `Capacity`, from which INFO, metrics, the CLI and the dashboard take their figures. */
import { sumOf } from '../../base/lists.ts';
import { byShare, type Capacity, type Limit } from '../../core/capacity.ts';
import type { StoreState } from '../../core/engine/state.ts';
import { memoryBytesOf } from '../../core/engine/table/footprint.ts';
import { logicalBytes } from '../../core/engine/totals.ts';
import { evictionOf } from '../../core/features/eviction/public.ts';
import { sharedBytes } from '../cache/size.ts';
import type { CommonView } from '../common.ts';
import { spareDiskBytes } from '../storage/disk-space.ts';
import { fillOf } from '../storage/fill.ts';
import { memoryUseOf } from '../storage/memory-use.ts';
import type { LogSpaceView } from '../storage/view.ts';

type CapacityView = CommonView & Pick<LogSpaceView, 'space'>;

export function capacityOf(node: CapacityView): Capacity {
  const { isExhausted, ...use } = memoryUseOf(node);
  const stores = node.groups.map(({ store }) => store).filter(({ settings }) => settings !== null);
  const caches = stores.filter((store) => evictionOf(store) !== null);
  const cacheLimit = caches[0] ? sharedBytes(node, caches[0].settings!, caches.length) : 0;
  const isServing = node.phase === 'serving' && stores.length > 0;
  return {
    ...use,
    memoryLimitBytes: node.config.memoryLimitBytes,
    budgetBytes: node.space.memory.budgetBytes,
    cacheBytes: sumOf(caches, (store) => evictionOf(store)!.census.evictableBytes),
    cacheLimitBytes: Number.isFinite(cacheLimit) ? Math.floor(cacheLimit) : 0,
    limits: isServing ? limitsOf(node, stores, isExhausted).sort(byShare) : [],
  };
}

function limitsOf(node: CapacityView, stores: StoreState[], isExhausted: boolean): Limit[] {
  const { usedBytes, fullBytes } = node.space.memory;
  const yieldingBytes = sumOf(stores, (store) => yieldingBytesOf(node, store, isExhausted));
  const dataBytes = sumOf(stores, logicalBytes);
  const spareBytes = Math.max(0, spareDiskBytes(node));
  return [
    stores.map(settingLimitOf).sort(byShare)[0]!,
    { name: 'memory', usedBytes: Math.max(0, usedBytes - yieldingBytes), limitBytes: fullBytes },
    { name: 'disk', usedBytes: dataBytes, limitBytes: dataBytes + spareBytes },
  ];
}

function settingLimitOf(store: StoreState): Limit {
  const { pinnedBytes, limitBytes } = fillOf(store);
  const name = limitBytes < store.settings!.quotaBytes ? 'maxmemory' : 'quota';
  return { name, usedBytes: pinnedBytes, limitBytes };
}

/**
 * Estimates the memory that a store can free, by moving values to disk or by evicting. Without this,
 * every node with a backlog or a cache would seem nearly full, because it uses its whole budget.
 */
function yieldingBytesOf(node: CapacityView, store: StoreState, isExhausted: boolean): number {
  const largeBytes = isExhausted ? 0 : store.slab.bytesOfRecordsFrom(node.config.coldValueBytesMin);
  const eviction = evictionOf(store);
  const evictableBytes = eviction?.isExhausted === false ? eviction.census.evictableBytes : 0;
  const share = Math.min(1, evictableBytes / Math.max(1, logicalBytes(store)));
  return largeBytes + Math.floor(share * (memoryBytesOf(store) - largeBytes));
}
