/** What the parts of this test share. */
import type { Address } from '../../../src/client/address.ts';
import { textOf } from '../../../src/core/protocol/resp/client.ts';
import { type Cluster, until } from '../harness/cluster.ts';
import { connect, PATIENCE_MS } from '../harness/redis-server.ts';

export async function untilBlocked(address: Address, count: number): Promise<void> {
  const connection = connect(address);
  await until(`${count} clients are blocked`, PATIENCE_MS, async () => {
    const info = textOf(await connection.call('INFO', 'clients'));
    return info?.includes(`blocked_clients:${count}\r`) === true;
  }).finally(() => connection.close());
}

/** Kills the leader at even steps of the work. `progress` goes from 0 to 1. */
export async function killLeaders(cluster: Cluster, kills: number, progress: () => number) {
  for (let kill = 1; kill <= kills; kill++) {
    await until('the work goes on', PATIENCE_MS, async () => progress() >= kill / (kills + 1));
    const leader = await cluster.untilLeader();
    await cluster.end(leader, 'SIGKILL');
    await cluster.untilLeader(cluster.others(leader));
    await cluster.bringBack(leader);
  }
}
