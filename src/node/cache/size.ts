/**
 * How much the keys that may be evicted can take (ADR 0068). Only leaders act on it, and apply
 * refuses no write for it.
 *
 * 1. `cache-size` is for all groups together. A node that holds only some of them has their part of it.
 * 2. Without that setting and `maxmemory`, the size follows from the node's memory. Otherwise a cache
 *    would fill the quota on disk, and most of its hits would be slow.
 * 3. The groups of a node share the size, and the largest caches shrink first. So a cache whose keys
 *    lie in one group, such as the home group, gets the room that the others do not use.
 * 4. While a member is short of memory, its groups shrink step by step, whatever the settings say.
 *    Only that member's next poll tells how much memory a step has freed.
 * 5. With a home group, the shares of `maxmemory` add up to twice as much. Above it, all groups shrink in proportion.
 */
import { evictionOf } from '../../core/features/eviction/public.ts';
import { dataGroupCount } from '../../core/router/ring.ts';
import type { Settings } from '../../core/types.ts';
import type { CommonView } from '../common.ts';
import type { Group } from '../group.ts';
import { MEMORY, memoryLevelOf } from '../storage/memory-room.ts';
import { summedBytes, summedMaxmemory } from '../storage/room.ts';
import type { LogSpaceView } from '../storage/view.ts';
import type { Evictor } from './state.ts';

/** The rest of the stores' memory is for waste, and for the keys that must stay. */
const MEMORY_SHARE = 7 / 8;
/** A step of rule 4 takes this long, and evicts this share of a group's part of the memory. */
const STEP_MS = 100;
const STEP_SHARE = 1 / 128;

/** What so many replicas with caches may hold together on this node (rules 1 and 2). */
export function sharedBytes({ config }: CommonView, settings: Settings, replicas: number): number {
  const { named, groupCount } = settings;
  if (named.cacheSize > 0) return (named.cacheSize * replicas) / dataGroupCount(groupCount);
  return named.maxmemory === 0
    ? MEMORY_SHARE * config.storeMemoryBytesMax
    : Number.POSITIVE_INFINITY;
}

/** The size above which a group's cache must shrink now (rule 3). */
export function cacheLimitBytes(node: CommonView, settings: Settings): number {
  const sizes: number[] = [];
  for (const { store } of node.groups) {
    const eviction = evictionOf(store);
    if (eviction !== null) sizes.push(eviction.census.meteredBytes);
  }
  sizes.sort((left, right) => left - right);
  let leftBytes = sharedBytes(node, settings, sizes.length);
  let sharers = sizes.length;
  for (const bytes of sizes) {
    if (sharers === 1 || bytes * sharers > leftBytes) break;
    leftBytes -= bytes;
    sharers--;
  }
  return leftBytes / sharers;
}

/** The size to which a group that holds `storedBytes` must shrink for lack of memory (rules 4 and 5). */
export function pressedBytes(
  node: LogSpaceView,
  group: Group,
  evictor: Evictor,
  storedBytes: number,
): number {
  const { memory } = node.space;
  if (memory.worstLevel === MEMORY.AMPLE || memoryLevelOf(node, group) === MEMORY.AMPLE) {
    evictor.pressure = null;
    const limitBytes = node.routes.length > 1 ? summedMaxmemory(node) : 0;
    return limitBytes === 0
      ? Number.POSITIVE_INFINITY
      : storedBytes * (limitBytes / Math.max(1, summedBytes(node)));
  }
  if (evictor.pressure === null || node.now >= evictor.pressure.until) {
    const step = Math.min(storedBytes, memory.fullBytes / node.groups.length) * STEP_SHARE;
    const bytes = Math.min(evictor.pressure?.bytes ?? storedBytes, storedBytes) - step;
    evictor.pressure = { bytes, until: node.now + STEP_MS };
  }
  return evictor.pressure.bytes;
}
