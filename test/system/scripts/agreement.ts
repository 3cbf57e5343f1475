/** Helpers that outlast an election. */
import { type RespReply, textOf, type Word } from '../../../src/core/protocol/resp/client.ts';
import { type Cluster, until } from '../harness/cluster.ts';
import { connect, PATIENCE_MS } from '../harness/redis-server.ts';
import { demand } from '../harness/verdict.ts';

/** The error blames the cluster, and not the command. */
export const isUnavailable = (reply: RespReply): boolean =>
  reply.kind === '-' && /^(LOADING|CLUSTERDOWN|TRYAGAIN|REFUSED|UNCERTAIN) /.test(textOf(reply)!);

/** Sends a command that may run twice, until it succeeds. */
export async function insist(cluster: Cluster, id: number, ...words: Word[]): Promise<RespReply> {
  const connection = connect(cluster.address(id));
  let reply: RespReply | undefined;
  await until(`node ${id} serves ${words[0]}`, PATIENCE_MS, async () => {
    reply = await connection.call(...words);
    return !isUnavailable(reply);
  }).finally(() => connection.close());
  demand(reply!.kind !== '-', `${words[0]} at node ${id}: ${textOf(reply!)}`);
  return reply!;
}

/** Waits until all nodes have applied the same entries, and compares their state hashes. */
export async function demandSameState(cluster: Cluster): Promise<void> {
  await until('all nodes have applied the log', 10 * PATIENCE_MS, async () => {
    const groups = (await cluster.healthOf(cluster.ids)).map((health) => health?.groups[0]);
    const newest = Math.max(...groups.map((group) => group?.commitIndex ?? 1));
    if (groups.some((group) => group?.appliedIndex !== newest)) return false;
    const hashes = new Set(groups.map((group) => group!.stateHash));
    demand(hashes.size === 1, `the states differ at index ${newest}`);
    return true;
  });
}
