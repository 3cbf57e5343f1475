/** Tells a tool that fills the cluster what it keeps once it is open (ADR 0130). */
import { sumOf } from '../../base/lists.ts';
import { SINCE } from '../../core/capabilities.ts';
import type { RoomLimit } from '../../core/capacity.ts';
import { logicalBytes, pinnedBytes } from '../../core/engine/totals.ts';
import { ceilingUnder, evictionOf } from '../../core/features/eviction/public.ts';
import { maxMemoryShare } from '../../core/settings.ts';
import { CATALOG_GROUP } from '../../core/types.ts';
import { findGroup } from '../common.ts';
import { type Group, isLeading } from '../group.ts';
import { figuresOf } from '../metrics/data-figures.ts';
import { roomOf, summedBytes, summedMaxmemory } from '../storage/room.ts';
import type { LogSpaceView } from '../storage/view.ts';
import { capacityOf } from './capacity.ts';

type Owners = readonly { readonly id: number }[];

/** The cache, the memory and the disks are this node's, and INFO adds those of the others. Null: the node has no settings yet. */
export function roomLimitsOf(node: LogSpaceView): RoomLimit[] | null {
  const settings = findGroup(node, CATALOG_GROUP)?.store.settings ?? null;
  if (settings === null || node.phase !== 'serving') return null;
  const { quotaBytes, groupCount, named } = settings;
  const evicts = named.maxmemoryPolicy !== 'noeviction';
  const routes = node.routes.filter(({ id }) => groupCount === 1 || id !== CATALOG_GROUP);
  const [quota, maxmemory, cache] = [quotaBytes * routes.length, named.maxmemory, named.cacheSize];
  const totals = { quota, maxmemory, cache, memory: 0, disk: 0 };
  const home = routes.find(({ id }) => groupCount === 1 || id === node.ring?.homeGroup);
  const limits: RoomLimit[] = [];
  const add = (name: RoomLimit['name'], of: Owners, usedBytes: number, limitBytes: number) => {
    const totalBytes = totals[name] || limitBytes;
    const groups = of.map(({ id }) => id);
    const isHome = (name === 'quota' || name === 'maxmemory') && of.length === 1 && of[0] === home;
    const traits = { groups, isHome, evicts: evicts && name !== 'disk' };
    limits.push({ name, usedBytes, limitBytes, totalBytes, ...traits });
  };
  for (const route of routes) {
    const { bytes } = figuresOf(route);
    add('quota', [route], bytes, evicts ? ceilingUnder(quotaBytes) : quotaBytes);
    if (maxmemory > 0) add('maxmemory', [route], bytes, maxMemoryShare(settings, route.id));
  }
  if (summedMaxmemory(node) > 0) add('maxmemory', routes, summedBytes(node), maxmemory);
  const own = node.groups.filter(({ store }) => store.settings !== null);
  const { cacheBytes, cacheLimitBytes } = capacityOf(node);
  if (cacheLimitBytes > 0) add('cache', own.filter(evictsAnyKey), cacheBytes, cacheLimitBytes);
  // A follower's disk stops no writes, so the leader answers for the disks if it can be asked.
  const decides = (group: Group) => isLeading(group) || settings.featureLevel < SINCE.askingForRoom;
  const spare = {
    memory: own.map((group) => roomOf(node, group).memoryBytes),
    disk: own.filter(decides).map((group) => roomOf(node, group).diskBytes),
  };
  for (const name of ['memory', 'disk'] as const) {
    const bytes = sumOf(own, ({ store }) => (name === 'disk' ? logicalBytes : pinnedBytes)(store));
    const limitBytes = bytes + Math.min(...spare[name]);
    add(name, own, bytes, Math.min(Math.max(0, Math.floor(limitBytes)), Number.MAX_SAFE_INTEGER));
  }
  return limits;
}

function evictsAnyKey({ store }: Group): boolean {
  const scope = evictionOf(store)?.scope;
  return scope?.hasAllNames === true && !scope.isVolatile;
}
