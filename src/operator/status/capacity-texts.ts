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

export const DAMAGE_REMEDIES = {
  VALUE_FILE_DAMAGED:
    'The node fetches a good copy from any member, so start those that are down. Test or replace the disk.',
  VALUE_LOST:
    'A backup names the keys. Drop or replace those values, or restore them from an older backup with --match and --overwrite.',
} as const;

/** The damage that a node's values have now. */
export function damageOf({ damagedFiles, lostValues }: Capacity) {
  const found: [code: keyof typeof DAMAGE_REMEDIES, detail: string][] = [];
  const files = damagedFiles === 1 ? '1 value file has' : `${damagedFiles} value files have`;
  const values = lostValues === 1 ? '1 value is' : `${lostValues} values are`;
  if (damagedFiles > 0) found.push(['VALUE_FILE_DAMAGED', `${files} a damaged value`]);
  if (lostValues > 0) found.push(['VALUE_LOST', `${values} lost`]);
  return found;
}

/** A node warns of its quota by itself. The texts of shortages have no exact figures, so that those of several nodes merge. */
export function capacityWarningsOf({ capacity, memoryBytes }: NodeFigures): string[] {
  const isHigh = (name: string): boolean =>
    capacity?.limits.some((it) => it.name === name && shareOf(it) > FILL_WARNING) ?? false;
  const share = `more than ${fillText(FILL_WARNING)} of its room`;
  return [
    ...(capacity ? damageOf(capacity) : []).map(([code, detail]) => `${code}: ${detail}`),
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
