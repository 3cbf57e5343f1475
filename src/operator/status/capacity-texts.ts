/** The words in which `kv memory`, `kv status`, `kv doctor` and the dashboard show a node's capacity. */
import { byShare, type Capacity, type Limit, shareOf } from '../../core/capacity.ts';
import { FILL_WARNING, fillText, RESIDENT_WARNING } from '../health/fill-texts.ts';
import type { ClusterView, NodeFigures } from './types.ts';

type SizeText = (bytes: number) => string;

export const limitText = (limit: Limit, size: SizeText): string =>
  `${limit.name}, ${fillText(shareOf(limit))} of ${size(limit.limitBytes)}`;

/** Returns the limit with the highest used share on any node, or null if no node serves. */
export function firstLimitOf({ nodes }: Pick<ClusterView, 'nodes'>): Limit | null {
  const limits = nodes.flatMap(({ figures }) => figures?.capacity?.limits[0] ?? []);
  return limits.sort(byShare)[0] ?? null;
}

/** A node warns of its quota by itself. The texts have no exact figures, so that those of several nodes merge. */
export function shortagesOf({ capacity, memoryBytes }: NodeFigures): string[] {
  const isHigh = (name: string): boolean =>
    capacity?.limits.some((it) => it.name === name && shareOf(it) > FILL_WARNING) ?? false;
  const share = `more than ${fillText(FILL_WARNING)} of its room`;
  return [
    isHigh('memory') &&
      `MEMORY_NEARLY_FULL: data that must stay in memory takes ${share}, and writes fail at 100 %`,
    isHigh('disk') && `DISK_NEARLY_FULL: the data takes ${share} on the disk`,
    memoryBytes > RESIDENT_WARNING * (capacity?.memoryLimitBytes || Number.POSITIVE_INFINITY) &&
      `MEMORY_NEARLY_FULL: the process takes more than ${fillText(RESIDENT_WARNING)} of its memory limit`,
  ].filter((text) => text !== false);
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
