/** A key of each type and shape, and how to read them all. The fixture of format 1 has these too. */
import type { ApexClient } from '../../../clients/js/apex_kv.mjs';

export const FAR = Date.UTC(2090, 0);

export const EVERY_TYPE = [
  'SET text value',
  ['SET', Buffer.from([0, 255, 10]), Buffer.from([255, 0])],
  ['SET', 'empty', ''],
  `SET expiring value PXAT ${FAR}`,
  'HSET hash a 1 b 2',
  `PEXPIREAT hash ${FAR + 1}`,
  'RPUSH list a b a',
  'SADD set a b 3',
  'ZADD zset -inf a 0.1 b 1e300 c',
  ...[1, 2, 3, 4, 5, 6].map((id) => `XADD stream ${id}-0 field ${id} field again`),
  'XGROUP CREATE stream workers 0',
  'XGROUP CREATE stream idle $',
  'XGROUP CREATECONSUMER stream workers lazy',
  'XREADGROUP GROUP workers ann COUNT 3 STREAMS stream >',
  'XREADGROUP GROUP workers bob COUNT 2 STREAMS stream >',
  'XCLAIM stream workers bob 0 2-0',
  // Two pending entries are gone: one is trimmed, and one deleted.
  'XTRIM stream MINID 2-0',
  'XDEL stream 4-0 6-0',
  'XGROUP CREATE unused workers $ MKSTREAM',
  'XADD drained 7-7 a b',
  'XGROUP CREATE drained workers 0',
  'XREADGROUP GROUP workers ann STREAMS drained >',
  'XTRIM drained MAXLEN 0',
  'SET moved value',
  'MOVE moved 15',
] as const;

const READS: Readonly<Record<string, readonly [string, ...string[]]>> = {
  string: ['GET'],
  hash: ['HGETALL'],
  list: ['LRANGE', '0', '-1'],
  set: ['SMEMBERS'],
  zset: ['ZRANGE', '0', '-1', 'WITHSCORES'],
  stream: ['XINFO STREAM', 'FULL', 'COUNT', '0'],
  'ReJSON-RL': ['JSON.GET'],
};

/** A restore does not keep when a consumer was last seen. */
function plain(reply: unknown): unknown {
  if (reply instanceof Uint8Array) return Buffer.from(reply).toString('latin1');
  if (typeof reply === 'bigint') return `${reply}`;
  if (reply instanceof Set) return [...reply].map(plain).sort();
  if (Array.isArray(reply)) return reply.map(plain);
  if (!(reply instanceof Map)) return typeof reply === 'number' ? `${reply}` : reply;
  const fields = [...reply].map(([name, value]) => [`${name}`, plain(value)] as const);
  return Object.fromEntries(fields.filter(([name]) => !/^(seen|active)-time$/.test(name)));
}

/** By `database key`: the type, the deadline and the value. */
export async function dump(client: ApexClient): Promise<Record<string, unknown>> {
  const all: Record<string, unknown> = {};
  for (const db of [0, 15]) {
    const ask = (...words: (string | Buffer)[]) => client.call(words, { db, raw: true });
    for await (const key of client.scanBytes({ db })) {
      const type = `${await ask('TYPE', key)}`;
      const [command, ...rest] = READS[type]!;
      const replies = [
        await ask('PEXPIRETIME', key),
        await ask(...command.split(' '), key, ...rest),
      ];
      all[`${db} ${plain(key)}`] = plain([type, ...replies]);
    }
  }
  return all;
}
