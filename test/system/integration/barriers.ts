/** Old and new nodes ask for the barrier in different ways, and each leader must answer both. */
import { type RespReply, textOf } from '../../../src/core/protocol/resp/client.ts';
import { type Cluster, until } from '../harness/cluster.ts';
import { connect } from '../harness/redis-server.ts';

const WITHIN_MS = 60_000;

const wordsOf = (reply: RespReply | undefined): string[] =>
  reply === undefined ? [] : [textOf(reply) ?? '', ...reply.items.flatMap(wordsOf)];

/** Every node starts a subscription and a watch of all groups. An election only delays that. */
export async function demandBarriers(cluster: Cluster): Promise<void> {
  for (const id of cluster.ids) {
    await until(`a subscription and a watch at node ${id}`, WITHIN_MS, async () => {
      const connection = connect(cluster.address(id));
      try {
        await connection.call('HELLO', '3');
        if (!wordsOf(await connection.call('SUBSCRIBE', 'news')).includes('news')) return false;
        await connection.call('CHANGES', 'WATCH', 'w', 'PREFIX', 'watched');
        return wordsOf((await connection.read(1))[0]).includes('start');
      } finally {
        connection.close();
      }
    });
  }
}
