/** The words in which `kv memory`, `kv doctor` and the dashboard show a node's capacity. */
import { byShare, type Capacity, type Limit, shareOf } from '../../core/capacity.ts';
import { fillText } from '../health/fill-texts.ts';
import type { ClusterView } from './types.ts';

type SizeText = (bytes: number) => string;

export const limitText = (limit: Limit, size: SizeText): string =>
  `${limit.name}, ${fillText(shareOf(limit))} of ${size(limit.limitBytes)}`;

/** Returns the limit with the highest used share on any node, or null if no node serves. */
export function firstLimitOf({ nodes }: Pick<ClusterView, 'nodes'>): Limit | null {
  const limits = nodes.flatMap(({ figures }) => figures?.capacity?.limits[0] ?? []);
  return limits.sort(byShare)[0] ?? null;
}

const ofMemory = (figure: 'usedBytes' | 'limitBytes') => (it: Capacity, size: SizeText) => {
  const memory = it.limits.find(({ name }) => name === 'memory');
  return memory === undefined ? '-' : size(memory[figure]);
};

/** The columns of a table that has a row for each node. */
export const CAPACITY_COLUMNS: Record<string, (it: Capacity, size: SizeText) => string> = {
  'Memory limit': (it, size) => (it.memoryLimitBytes ? size(it.memoryLimitBytes) : '-'),
  'Room for data': ofMemory('limitBytes'),
  'In memory': (it, size) => size(it.memoryBytes),
  'Must stay': ofMemory('usedBytes'),
  'On disk': (it, size) => size(it.coldBytes),
  'Value files': ({ fileBytes, damagedFiles, lostValues }, size) =>
    size(fileBytes) +
    (damagedFiles > 0 ? `, ${damagedFiles} damaged` : '') +
    (lostValues > 0 ? `, ${lostValues} lost` : ''),
  'Cold reads': (it) => `${it.coldReads}`,
  Blocking: (it) => `${it.blockingReads}`,
  Cache: ({ cacheBytes, cacheLimitBytes }, size) =>
    size(cacheBytes) + (cacheLimitBytes > 0 ? ` of ${size(cacheLimitBytes)}` : ''),
  'First limit': ({ limits: [first] }, size) => (first ? limitText(first, size) : '-'),
};
