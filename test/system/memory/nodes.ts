/** Starts three nodes for a check of their memory, and reads their figures. */
import type { NodeStatus } from '../../../src/operator/status/types.ts';
import type { Cluster } from '../harness/cluster.ts';
import type { Fixture } from '../harness/fixture.ts';
import { demand } from '../harness/verdict.ts';

export const MIB = 2 ** 20;
/** This node runs without the native helper. */
const PLAIN_NODE = 2;

export const inMib = (bytes: number): number => Math.ceil(bytes / MIB);

/** What a node may take while all of its quota is in memory: a quarter for free space, and the rest of the process. */
export const peakBytesOf = (quotaBytes: number): number => 1.25 * quotaBytes + 512 * MIB;

export const pidOf = (cluster: Cluster, id: number): number => cluster.member(id).process!.pid;

export function bootNodes(fixture: Fixture, quotaBytes: number): Promise<Cluster> {
  console.log(
    `  the quota is ${inMib(quotaBytes)} MiB, and node ${PLAIN_NODE} runs without the native helper`,
  );
  const plain = ['--disk', 'node', '--net', 'node'];
  return fixture.cluster({
    flags: (id) => ['--quota', `${quotaBytes}`, ...(id === PLAIN_NODE ? plain : [])],
  });
}

async function read(cluster: Cluster, id: number, path: string): Promise<string> {
  // A node that was paused closes the idle connection that the first attempt reuses.
  const text = (await cluster.get(id, path)) ?? (await cluster.get(id, path));
  demand(text !== null, `node ${id} does not answer ${path}`);
  return text;
}

export const statusOf = async (cluster: Cluster, id: number): Promise<NodeStatus> =>
  JSON.parse(await read(cluster, id, '/api/v1/status'));

export async function snapshotIndexOf(cluster: Cluster, id: number): Promise<number> {
  return Number(/^apex_raft_snapshot_index (\d+)/m.exec(await read(cluster, id, '/metrics'))![1]);
}

export async function showPurposes(cluster: Cluster): Promise<void> {
  for (const id of cluster.ids) {
    const { memory, memoryBytes } = await statusOf(cluster, id);
    const parts = Object.entries(memory!).map(([name, bytes]) => `${name} ${inMib(bytes)}`);
    console.log(`  node ${id} has ${inMib(memoryBytes)} MiB: ${parts.join(', ')}`);
  }
}
