/** Many clients connect at once. All must be served, and the leader must stay. */
import { once } from 'node:events';
import { readFileSync } from 'node:fs';
import tls from 'node:tls';
import { Cluster } from '../harness/cluster.ts';
import { demand } from '../harness/verdict.ts';

const CLIENTS = 1000;

export async function crowd(folder: string): Promise<string> {
  const cluster = await Cluster.boot({ name: 'crowd', folder, tls: 'require' }, false);
  const sockets: tls.TLSSocket[] = [];
  try {
    // A node's certificate is verified like a user's, and needs no user in the cluster.
    const files = Object.entries(await cluster.authority.node(9));
    const secureContext = tls.createSecureContext(
      Object.fromEntries(files.map(([name, path]) => [name, readFileSync(path)])),
    );
    const leader = await cluster.untilLeader();
    const before = { terms: await termsOf(cluster), mib: peakMib(cluster, leader) };
    const beganAt = performance.now();
    const replies = await Promise.allSettled(
      Array.from({ length: CLIENTS }, async () => {
        const socket = tls.connect({ ...cluster.address(leader), secureContext });
        sockets.push(socket);
        socket.write('PING\r\n');
        return `${(await once(socket, 'data'))[0]}`;
      }),
    );
    const seconds = (performance.now() - beganAt) / 1000;
    const wrong = replies.filter((one) => one.status === 'rejected' || one.value !== '+PONG\r\n');
    demand(wrong.length === 0, `${wrong.length} clients failed: ${JSON.stringify(wrong[0])}`);
    const terms = await termsOf(cluster);
    demand(terms === before.terms, `the terms went from ${before.terms} to ${terms}`);
    const memory = `peak memory grew by ${peakMib(cluster, leader) - before.mib} MiB`;
    return `${CLIENTS} clients served in ${seconds.toFixed(1)} s, no election; ${memory}`;
  } finally {
    for (const socket of sockets) socket.destroy();
    await cluster.close();
  }
}

const termsOf = async (cluster: Cluster): Promise<string> =>
  (await cluster.healthOf(cluster.ids)).map((health) => health?.groups[0]?.term).join();

function peakMib(cluster: Cluster, id: number): number {
  const status = readFileSync(`/proc/${cluster.member(id).process!.pid}/status`, 'utf8');
  return Math.round(Number(/^VmHWM:\s+(\d+)/m.exec(status)![1]) / 1024);
}
