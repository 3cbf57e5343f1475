/** Samples of feature level 4, for a Redis client and a native one: bits, a database and a CALL. */
import { ApexClient, type ApexError } from '../../../clients/js/apex_kv.mjs';
import type { RespConnection } from '../../../src/client/resp-connection.ts';
import { textOf } from '../../../src/core/protocol/resp/client.ts';
import { type Cluster, until } from '../harness/cluster.ts';
import { connect, PATIENCE_MS } from '../harness/redis-server.ts';
import { demand } from '../harness/verdict.ts';

const TOO_LOW = 'FEATURE_LEVEL_TOO_LOW';
const DATABASE = 9;

async function withClients(
  cluster: Cluster,
  id: number,
  use: (redis: RespConnection, native: ApexClient) => Promise<void>,
): Promise<void> {
  const address = cluster.address(id);
  const redis = connect(address);
  const native = new ApexClient([address], { redirects: false, timeoutMs: PATIENCE_MS });
  try {
    await use(redis, native);
  } finally {
    redis.close();
    await native.close();
  }
}

const outcomeOf = (call: Promise<unknown>): Promise<string> =>
  call.then(
    () => 'it was served',
    ({ code }: ApexError) => code,
  );

export function demandLevel4Refused(cluster: Cluster, id: number): Promise<void> {
  return withClients(cluster, id, async (redis, native) => {
    const refusals = [
      ['SETBIT', textOf(await redis.call('SETBIT', 'bits', '0', '1')), TOO_LOW],
      ['SELECT', textOf(await redis.call('SELECT', `${DATABASE}`)), 'DB index is out of range'],
      ['a CALL', await outcomeOf(native.call(['SET', 'called', '1'])), TOO_LOW],
      ['a database', await outcomeOf(native.put('elsewhere', '1', { db: DATABASE })), TOO_LOW],
    ] as const;
    for (const [what, said, wanted] of refusals) {
      demand(said?.includes(wanted) === true, `below level 4, ${what} at node ${id}: ${said}`);
    }
  });
}

/** Each node sets its own bit of two keys, and counts once. */
export async function writeLevel4(cluster: Cluster): Promise<void> {
  for (const id of cluster.ids) {
    await withClients(cluster, id, async (redis, native) => {
      // The node may not have applied the raise yet, and an election may fail a command.
      await until(`node ${id} selects a database`, PATIENCE_MS, async () => {
        return textOf(await redis.call('SELECT', `${DATABASE}`)) === 'OK';
      });
      await until(`node ${id} sets a bit`, PATIENCE_MS, async () => {
        return (await redis.call('SETBIT', 'bits', `${id}`, '1')).kind === ':';
      });
      await native.call(['SETBIT', 'bits', 4 + id, 1]);
      await native.increment('count', 1, { db: DATABASE });
    });
  }
}

/** Every node finds what `writeLevel4` wrote, each key in its own database. */
export async function demandLevel4Written(cluster: Cluster): Promise<void> {
  for (const id of cluster.ids) {
    await withClients(cluster, id, async (_, native) => {
      const found = await Promise.all([
        native.call(['BITFIELD_RO', 'bits', 'GET', 'u8', 0], { db: DATABASE }),
        native.call(['BITFIELD_RO', 'bits', 'GET', 'u8', 0]),
        native.get('count', { db: DATABASE }),
        native.count({ db: DATABASE }),
      ]);
      const wanted = [0b0111_0000, 0b0000_0111, 3, 2];
      demand(`${found}` === `${wanted}`, `at level 4, node ${id} has ${found}, not ${wanted}`);
    });
  }
}
