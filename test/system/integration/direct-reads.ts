/** The native reader in the scenarios: which nodes run it on its own thread, and what it answers. */
import { loadAddon } from '../../../src/runtime/native/load.ts';
import type { Cluster } from '../harness/cluster.ts';
import type { NodeProcess } from '../harness/node-process.ts';
import { sumOf } from './read-leases.ts';

export const hasReader = loadAddon().addon !== null;

/** Without a choice, a cluster has nodes of both kinds. */
export function netThreadFlags(chosen: string | null, id: number): readonly string[] {
  if (chosen === null && !hasReader) return [];
  return ['--net-thread', chosen ?? (id % 2 === 1 ? 'on' : 'off')];
}

/** Returns a function that counts the direct reads since now. Those of ended processes are lost. */
export async function countDirectReads(cluster: Cluster): Promise<() => Promise<number>> {
  const countAt = (id: number): Promise<number> => sumOf(cluster, 'apex_direct_reads_total', [id]);
  const before = new Map<NodeProcess | null, number>();
  for (const { id, process } of cluster.members) before.set(process, await countAt(id));
  return async () => {
    let reads = 0;
    for (const { id, process } of cluster.members) {
      reads += (await countAt(id)) - (before.get(process) ?? 0);
    }
    return reads;
  };
}
