/** The words in which `kv memory`, `kv doctor` and the dashboard show a node's capacity. */
import type { Capacity, Limit } from '../../core/capacity.ts';
import { fillText } from '../health/fill-texts.ts';

type SizeText = (bytes: number) => string;

export const limitText = ({ name, usedBytes, limitBytes }: Limit, size: SizeText): string =>
  `${name}, ${fillText(usedBytes / Math.max(1, limitBytes))} of ${size(limitBytes)}`;

/** The columns of a table that has a row for each node. */
export const CAPACITY_COLUMNS: Record<string, (it: Capacity, size: SizeText) => string> = {
  'In memory': (it, size) => `${size(it.memoryBytes)} of ${size(it.budgetBytes)}`,
  'On disk': (it, size) => size(it.coldBytes),
  'Value files': ({ fileBytes, damagedFiles }, size) =>
    size(fileBytes) + (damagedFiles > 0 ? `, ${damagedFiles} damaged` : ''),
  'Cold reads': (it) => `${it.coldReads}`,
  Blocking: (it) => `${it.blockingReads}`,
  Cache: ({ cacheBytes, cacheLimitBytes }, size) =>
    size(cacheBytes) + (cacheLimitBytes > 0 ? ` of ${size(cacheLimitBytes)}` : ''),
  'First limit': ({ limits: [first] }, size) => (first ? limitText(first, size) : '-'),
};
