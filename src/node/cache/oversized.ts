/** Finds the long words that would evict a whole cache and then be refused all the same. */

import { Scope } from '../../core/features/eviction/public.ts';
import type { StringPlace } from '../../core/protocol/upload.ts';
import { maxMemoryShare } from '../../core/settings.ts';
import { CATALOG_GROUP, VALUE_BYTES_MAX } from '../../core/types.ts';
import { type CommonView, findGroup } from '../common.ts';

/** Names the limit that a word of so many bytes exceeds, or returns null. */
export function exceededLimit(
  node: CommonView,
  group: number,
  bytes: number,
  string: StringPlace | null,
): string | null {
  const settings = findGroup(node, CATALOG_GROUP)?.store.settings;
  // Blocks of zeros take no room, so only apply can tell whether a word fits. Without eviction, trying costs no key.
  if (bytes <= VALUE_BYTES_MAX || !settings || settings.named.maxmemoryPolicy === 'noeviction')
    return null;
  const isCached = string !== null && new Scope(settings).takesString(string.database, string.key);
  const limits = [
    ['cache-size', isCached ? settings.named.cacheSize : 0],
    ["the group's share of maxmemory", maxMemoryShare(settings, group)],
    ["the group's quota", settings.quotaBytes],
  ] as const;
  const limit = limits.find(([, bytesMax]) => bytesMax > 0 && bytes > bytesMax);
  return limit ? `${limit[0]} is ${limit[1]} bytes, and the value has ${bytes}` : null;
}
