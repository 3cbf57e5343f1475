/** What the kernel says about the memory that this process may use. */
import { readFileSync } from 'node:fs';
import { freemem, totalmem } from 'node:os';
import { attempt } from '../../base/attempt.ts';

/** Without a limit, Node reports 0 or a number near 2^64. */
const containerBytes = (): number => process.constrainedMemory() || Number.POSITIVE_INFINITY;

/** The default of `--memory-limit`. `nodes` is how many are known to run on this machine. */
export const memoryLimitBytes = (nodes = 1): number =>
  Math.min(containerBytes(), Math.floor(totalmem() / nodes));

/** How much more the process can take before it reaches its limit, or its container or machine is full. */
export function spareMemoryBytes(limitBytes: number): number {
  const ownBytes = limitBytes - process.memoryUsage.rss();
  // Other systems do not count their file cache as available.
  if (process.platform !== 'linux') return ownBytes;
  const cacheBytes = containerBytes() < totalmem() ? containerCacheBytes() : null;
  const sharedBytes = cacheBytes === null ? ownBytes : process.availableMemory() + cacheBytes;
  return Math.min(ownBytes, sharedBytes, freemem());
}

const textOf = (path: string): string => attempt(() => readFileSync(path, 'latin1')) ?? '';

/** A cgroup counts the file cache as used, although the kernel drops it in time. Null: it is unknown. */
export function containerCacheBytes(read = textOf): number | null {
  const groups = read('/proc/self/cgroup');
  const [first, second] = [/^\d+:memory:(.*)/m.exec(groups), /^0::(.*)/m.exec(groups)];
  const [root, prefix] = first ? ['/sys/fs/cgroup/memory', 'total_'] : ['/sys/fs/cgroup', ''];
  // A container without a namespace of its own has its cgroup mounted at the root.
  const stat = read(`${root}${(first ?? second)?.[1]}/memory.stat`) || read(`${root}/memory.stat`);
  const rows = [...stat.matchAll(new RegExp(`^${prefix}(?:in)?active_file (\\d+)`, 'gm'))];
  return rows.length === 0 ? null : rows.reduce((sum, row) => sum + Number(row[1]), 0);
}
