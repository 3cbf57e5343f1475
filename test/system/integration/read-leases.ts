/** Turns read leases on or off, and counts the reads that used one. */
import type { Cluster } from '../harness/cluster.ts';
import { changeSettings } from '../harness/settings.ts';

export const setReadLeases = (cluster: Cluster, isOn: boolean): Promise<void> =>
  changeSettings(cluster, { readLeases: isOn ? 'on' : 'off' });

export const leaseReads = (cluster: Cluster): Promise<number> =>
  sumOf(cluster, 'apex_lease_reads_total', cluster.ids);

/** A counter of these nodes. Each counts from its last start. */
export async function sumOf(
  cluster: Cluster,
  name: string,
  ids: readonly number[],
): Promise<number> {
  const pages = await Promise.all(ids.map((id) => cluster.get(id, '/metrics')));
  const counts = pages.map(
    (page) => new RegExp(`^${name} (\\d+)$`, 'm').exec(page ?? '')?.[1] ?? 0,
  );
  return counts.reduce((sum: number, count) => sum + Number(count), 0);
}
