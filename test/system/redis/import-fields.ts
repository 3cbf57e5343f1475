/** Runs `kv import` on hashes of a real Valkey 9.1 whose fields expire. */
import assert from 'node:assert/strict';
import { EXIT } from '../../../src/base/exit.ts';
import type { RespConnection } from '../../../src/client/resp-connection.ts';
import { textOf } from '../../../src/core/protocol/resp/client.ts';
import type { Cluster } from '../harness/cluster.ts';
import { connect, referenceValkey, withRedis } from '../harness/redis-server.ts';
import { kvImport, READER } from './import-collections.ts';

const FIELDS = Array.from({ length: 3000 }, (_, at) => `f${at}`);
const KEYS = ['plain', 'some', 'all', 'large'];

const DATA = [
  ...[
    'HSET plain f0 a',
    'HSET some f0 a f1 b',
    'HPEXPIREAT some 4000000000123 FIELDS 1 f1',
    'PEXPIREAT some 4000000000456',
    'HSETEX all EX 3600 FIELDS 2 f0 a f1 b',
  ].map((line) => line.split(' ')),
  ['HSET', 'large', ...FIELDS.flatMap((field) => [field, field.repeat(40)])],
  ...FIELDS.slice(9).map((field, at) =>
    `HPEXPIREAT large ${4e12 + at} FIELDS 1 ${field}`.split(' '),
  ),
];

async function contentOf(server: RespConnection, key: string): Promise<unknown> {
  const replies = await server.pipeline([
    ['HLEN', key],
    ['PEXPIRETIME', key],
    ['HMGET', key, ...FIELDS],
    ['HPEXPIRETIME', key, 'FIELDS', `${FIELDS.length}`, ...FIELDS],
  ]);
  return replies.map((reply) => [key, textOf(reply), ...reply.items.map(textOf)]);
}

export function importFields(cluster: Cluster): Promise<string> {
  const compare: Parameters<typeof withRedis<string>>[1] = async (address) => {
    const [valkey, ours] = [connect(address), connect(cluster.address(1))];
    try {
      assert.deepEqual(
        (await valkey.pipeline(DATA)).filter(({ kind }) => kind === '-'),
        [],
      );
      const { status, stdout, stderr } = await kvImport(address, cluster);
      assert.equal(status, EXIT.OK, stdout + stderr);
      for (const key of KEYS) {
        assert.deepEqual(await contentOf(ours, key), await contentOf(valkey, key));
      }
      await ours.call('FLUSHALL');
      return "the times of fields equal Valkey's";
    } finally {
      valkey.close();
      ours.close();
    }
  };
  return withRedis(READER, compare, referenceValkey());
}
