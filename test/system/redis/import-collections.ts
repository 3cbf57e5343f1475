/** Runs `kv import` on small and large collections of a real Redis 7.2, and compares both sides. */
import assert from 'node:assert/strict';
import { EXIT } from '../../../src/base/exit.ts';
import { type Address, addressText } from '../../../src/client/address.ts';
import type { RespConnection } from '../../../src/client/resp-connection.ts';
import { type RespReply, textOf, type Word } from '../../../src/core/protocol/resp/client.ts';
import type { Cluster } from '../harness/cluster.ts';
import { LAUNCHER } from '../harness/node-process.ts';
import { run } from '../harness/programs.ts';
import { connect, referenceRedis, withRedis } from '../harness/redis-server.ts';

const LARGE = 6000;
const HOUR_MS = 3_600_000;
const BINARY = '\xff\0\r\n';
/** The import needs no more rights than these. */
export const READER = '--user reader on >secret ~* +@read +select'.split(' ');

const words = (line: string): string[] => line.split(' ');
const times = <Item>(count: number, make: (at: number) => Item): Item[] =>
  Array.from({ length: count }, (_, at) => make(at + 1));

/** Two groups, with pending entries that exist, were trimmed and were deleted. */
const stream = (key: string, count: number): Word[][] => [
  ...times(count, (at) => ['XADD', key, `${at}-1`, 'n', `${at}`, 'n', BINARY]),
  ...[
    `XGROUP CREATE ${key} workers 0`,
    `XGROUP CREATE ${key} audit 0`,
    `XGROUP CREATE ${key} fresh $`,
    `XGROUP CREATECONSUMER ${key} workers idle`,
    `XREADGROUP GROUP workers ada COUNT ${count / 2} STREAMS ${key} >`,
    `XREADGROUP GROUP workers bob COUNT ${count / 4} STREAMS ${key} >`,
    `XREADGROUP GROUP audit eve COUNT ${count / 4} STREAMS ${key} >`,
    `XACK ${key} workers 1-1 ${count / 2}-1`,
    `XCLAIM ${key} workers bob 0 9-1 IDLE ${HOUR_MS} RETRYCOUNT 7`,
    `XTRIM ${key} MINID 4`,
  ].map(words),
];

const DATA: Word[][] = [
  ['HSET', 'hash', 'z', '1', 'a', '', BINARY, BINARY],
  ['RPUSH', 'list', 'b', '', 'b', BINARY],
  ['SADD', 'set', '', BINARY],
  ['SADD', BINARY, '3', '-1'],
  words('ZADD zset -inf low inf high 0.1 tenth 1e300 far'),
  words('PEXPIREAT hash 4000000000123'),
  words('GEOADD places 13.361389 38.115556 Palermo 15.087269 37.502669 Catania'),
  ['PFADD', 'sparse', ...times(100, String)],
  ['PFADD', 'dense', ...times(LARGE, String)],
  words('PFCOUNT dense'),
  ...stream('stream', 20),
  ...stream('holes', 20),
  words('XDEL holes 6-1 15-1 20-1'),
  ...stream('drained', 20),
  words('XTRIM drained MAXLEN 0'),
  words('XADD empty MAXLEN 0 7-7 a b'),
  ['HSET', 'large:hash', ...times(LARGE, (at) => [`field ${at}`, `${at}`]).flat()],
  ['RPUSH', 'large:{list}', ...times(2 * LARGE, (at) => `${at % 1700}`)],
  ['SADD', 'large:}set{', ...times(2 * LARGE, (at) => `member ${at}`)],
  ['ZADD', 'large:zset', ...times(LARGE, (at) => [`${at / 7}`, `m${at}`]).flat()],
  ['RPUSH', 'large:long', ...times(3, (at) => new Uint8Array(1_500_000).fill(at))],
  ...stream('large:stream', 2400),
  words('XDEL large:stream 1000-1 1001-1 1004-1 1700-1'),
  words('PEXPIREAT large:zset 4000000000456'),
  words('PEXPIREAT large:}set{ 4000000000789'),
];

/** The copies of counters and places go on as in Redis. */
const AFTERWARDS = [
  ...['PFCOUNT dense', 'PFADD dense a b c d e f', 'PFADD sparse a', 'PFCOUNT sparse dense'],
  ...['GET sparse', 'GET dense', 'GEOSEARCH places FROMLONLAT 15 37 BYRADIUS 200 KM WITHDIST'],
].map(words);

type Tree = string | null | Tree[];

const treeOf = (reply: RespReply): Tree =>
  reply.kind === '*' ? reply.items.map(treeOf) : textOf(reply);

/** Consumers' times are not copied, and those of deliveries only to within the round trips. */
const UNCOMPARED = /^(radix-tree-.*|seen-time|active-time)$/;

function comparable(tree: Tree): Tree {
  if (!Array.isArray(tree)) return /^\d{13}$/.test(tree ?? '') ? 'a time' : tree;
  return tree.map((item, at) => (UNCOMPARED.test(`${tree[at - 1]}`) ? null : comparable(item)));
}

async function contentOf(server: RespConnection, key: string): Promise<unknown> {
  const ask = async (...command: string[]) => treeOf(await server.call(...command));
  const type = await ask('TYPE', key);
  const content: Record<string, () => Promise<unknown>> = {
    hash: async () => {
      const all = (await ask('HGETALL', key)) as string[];
      const pairs = all.flatMap((field, at) => (at % 2 === 0 ? `${field}=${all[at + 1]}` : []));
      return pairs.length > 100 ? pairs.sort() : pairs;
    },
    string: () => ask('GET', key),
    list: () => ask('LRANGE', key, '0', '-1'),
    set: async () => ((await ask('SMEMBERS', key)) as string[]).sort(),
    zset: () => ask('ZRANGE', key, '0', '-1', 'WITHSCORES'),
    stream: async () => comparable(await ask('XINFO', 'STREAM', key, 'FULL', 'COUNT', '0')),
  };
  return [key, type, await ask('PEXPIRETIME', key), await content[`${type}`]?.()];
}

export const kvImport = (redis: Address, cluster: Cluster) => {
  const to = cluster.ids.map((id) => addressText(cluster.address(id))).join(',');
  return run([LAUNCHER, 'import', `redis://reader:secret@${addressText(redis)}`, '--to', to]);
};

export const importCollections = (cluster: Cluster): Promise<string> =>
  withRedis(
    READER,
    async (address) => {
      const [redis, ours] = [connect(address), connect(cluster.address(1))];
      try {
        const errors = (await redis.pipeline(DATA)).filter(({ kind }) => kind === '-');
        assert.deepEqual(errors.map(textOf), []);
        // What the import must replace: another type, more elements, and an expiry.
        const old = ['FLUSHALL', 'SET hash x', 'RPUSH list x', 'SET large:hash x EX 9999'];
        await ours.pipeline([...old, 'RPUSH large:{list} x'].map(words));
        const keys = (treeOf(await redis.call('KEYS', '*')) as string[]).sort();
        const { status, stdout, stderr } = await kvImport(address, cluster);
        assert.equal(status, EXIT.OK, stdout + stderr);
        assert.match(stderr, new RegExp(`copied ${keys.length} keys, skipped 0\n$`));
        assert.deepEqual((treeOf(await ours.call('KEYS', '*')) as string[]).sort(), keys);
        for (const key of keys) {
          assert.deepEqual(await contentOf(ours, key), await contentOf(redis, key));
        }
        const [wanted, got] = await Promise.all([redis, ours].map((it) => it.pipeline(AFTERWARDS)));
        assert.deepEqual(got!.map(treeOf), wanted!.map(treeOf));
        const old9 = await ours.call(
          ...words(`XPENDING stream workers IDLE ${HOUR_MS - 60_000} - + 9`),
        );
        assert.deepEqual(
          old9.items.map(({ items }) => textOf(items[0]!)),
          ['9-1'],
        );
        await ours.call('FLUSHALL');
        return `${keys.length} collections equal Redis'`;
      } finally {
        redis.close();
        ours.close();
      }
    },
    referenceRedis(),
  );
