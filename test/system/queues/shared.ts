/** What the tests of queues share. */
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

/** Both count from 0 to 1. */
export interface Work {
  progress(): number;
  /** The producers may go on up to this point. */
  allow(share: number): void;
}

/** Kills the leader at even steps of the work, which waits if it gets ahead of the kills. */
export async function killLeaders(cluster: Cluster, kills: number, work: Work): Promise<void> {
  const step = 1 / (kills + 1);
  for (let kill = 1; kill <= kills; kill++) {
    work.allow((kill + 0.5) * step);
    await until('the work goes on', PATIENCE_MS, async () => work.progress() >= kill * step);
    const leader = await cluster.untilLeader();
    await cluster.end(leader, 'SIGKILL');
    await cluster.untilLeader(cluster.others(leader));
    await cluster.bringBack(leader);
  }
  work.allow(1);
}
