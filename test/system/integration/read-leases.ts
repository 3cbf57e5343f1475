/** Turns read leases on or off, and counts the reads that used one. */
import { type Cluster, until } from '../harness/cluster.ts';

const SET_WITHIN_MS = 30_000;

export async function setReadLeases(cluster: Cluster, isOn: boolean): Promise<void> {
  const body = JSON.stringify({ readLeases: isOn ? 'on' : 'off' });
  await until('the setting read-leases', SET_WITHIN_MS, async () => {
    const url = `http://${cluster.httpAddress(await cluster.untilLeader())}/api/v1/config`;
    const request = { method: 'POST', headers: { 'x-apex-kv': 'config' }, body };
    const answer = await fetch(url, request).catch(() => null);
    await answer?.arrayBuffer();
    return answer?.ok === true;
  });
}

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
