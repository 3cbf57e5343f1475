/** The keys that a node uses most. The node counts them only while somebody asks. */

import type { StoreState } from '../../core/engine/state.ts';
import { recordKeyAt, recordKeyBytes } from '../../core/engine/table/record.ts';
import { shardOf } from '../../core/engine/table/shard.ts';
import {
  cacheOf,
  type HotCount,
  HotCounts,
  renewUses,
} from '../../core/features/eviction/public.ts';
import { takeDirectReads } from './step.ts';
import type { HotKeysView } from './view.ts';

const COUNTING_MS = 30_000;
const WINDOW_MS = 10_000;

export interface HotKey {
  readonly database: number;
  readonly key: Uint8Array;
  /** The rate of the key's reads on this node, including direct reads. */
  readonly readsPerSecond: number;
  /**
   * The rate of the key's uses in log entries, which every replica applies: writes, and reads
   * within them.
   */
  readonly writesPerSecond: number;
}

/**
 * Returns the most used keys, hottest first. Call it between turns. The first call only starts the
 * counting, which goes on for 30 s after the last. Keys that do not exist are left out.
 */
export function hotKeys(node: HotKeysView, most: number): HotKey[] {
  const { cache, groups, now } = node;
  cache.hot ??= { since: now, until: 0 };
  cache.hot.until = now + COUNTING_MS;
  cache.isOn = true;
  for (const { store } of groups) {
    if ((cacheOf(store).uses?.hot ?? null) === null) renewUses(store, new HotCounts());
  }
  takeDirectReads(node);
  const elapsedMs = now - cache.hot.since;
  if (elapsedMs <= 0) return [];
  const counts = groups.flatMap(({ store }) =>
    cacheOf(store)
      .uses!.hot!.list()
      .map((count) => ({ store, count })),
  );
  if (elapsedMs > WINDOW_MS) {
    for (const { store } of groups) cacheOf(store).uses!.hot!.fade(WINDOW_MS / elapsedMs);
    cache.hot.since = now - WINDOW_MS;
  }
  counts.sort((left, right) => usesOf(right.count) - usesOf(left.count));
  const found: HotKey[] = [];
  for (const { store, count } of counts) {
    if (found.length >= most) break;
    const key = nameOf(store, count);
    const readsPerSecond = (1000 * count.reads) / elapsedMs;
    const writesPerSecond = (1000 * count.writes) / elapsedMs;
    if (key !== null)
      found.push({ database: count.database, key, readsPerSecond, writesPerSecond });
  }
  return found;
}

const usesOf = ({ reads, writes }: HotCount): number => reads + writes;

/** Finds a key's name by its hash. It avoids `locate`, whose last result a paused entry may still need. */
function nameOf({ tables, slab }: StoreState, { database, hashHigh }: HotCount): Uint8Array | null {
  const shard = tables.find((table) => table.database === database)?.shards[shardOf(hashHigh)];
  const address = shard?.addressOf(hashHigh) ?? 0;
  if (address === 0) return null;
  const [bytes, record] = [slab.bytesAt(address), slab.offsetAt(address)];
  const keyAt = recordKeyAt(bytes, record);
  return Uint8Array.from(bytes.subarray(keyAt, keyAt + recordKeyBytes(bytes, record)));
}
