/** Nodes that keep every value on disk, and what their INFO says about that. */
import type { Cluster } from './cluster.ts';
import { ask } from './redis-server.ts';

/** With this budget, a value leaves memory within moments of its write, and never returns. */
export const COLD_FLAGS = ['--store-memory', '1', '--cold-value-min', '1'];

export interface ColdCounts {
  readonly keys: number;
  /** The values in files. Each key has one, and so has each large element. */
  readonly coldValues: number;
  /** The keys that reads have found, and the uses of cold values, since the node's start. */
  readonly hits: number;
  readonly coldReads: number;
}

export function coldCountsIn(info: string): ColdCounts {
  const field = (name: string): number => Number(new RegExp(`^${name}:(\\d+)`, 'm').exec(info)![1]);
  return {
    keys: [...info.matchAll(/^db\d+:keys=(\d+)/gm)].reduce(
      (sum, [, keys]) => sum + Number(keys),
      0,
    ),
    coldValues: field('apex_cold_values'),
    hits: field('keyspace_hits'),
    coldReads: field('apex_cold_reads'),
  };
}

export const COLD_INFO = ['INFO', 'memory', 'stats', 'keyspace'];

export const coldCountsOf = async (cluster: Cluster, id: number): Promise<ColdCounts> =>
  coldCountsIn(await ask(cluster.address(id), ...COLD_INFO));
