/** Reads all keys of a server with plain commands. It shares no code with the importer or `--compare`. */
import assert from 'node:assert/strict';
import { isDeepStrictEqual } from 'node:util';
import type { Address } from '../../../src/client/address.ts';
import { type RespReply, textOf } from '../../../src/core/protocol/resp/client.ts';
import { DATABASES } from '../../../src/core/types.ts';
import { connect } from '../harness/redis-server.ts';

/** For Redis 6.2. Both readings of the clock must be of the same millisecond. */
const EXPIRY_SCRIPT = `
  local function now() local t = redis.call('TIME') return t[1] * 1000 + math.floor(t[2] / 1000) end
  while true do
    local before, left = now(), redis.call('PTTL', KEYS[1])
    if left < 0 then return left elseif now() == before then return before + left end
  end`;

type Value = string | null | Value[];

const valueIn = (reply: RespReply): Value =>
  reply.kind === '*' ? reply.items.map(valueIn) : textOf(reply);

const pairsIn = (values: Value): [string, Value][] =>
  (values as string[]).flatMap((name, at, all) => (at % 2 === 0 ? [[name, all[at + 1]!]] : []));

/** Each key as `DATABASE NAME`, and each library. */
export async function contentsOf(address: Address): Promise<Map<string, unknown>> {
  const connection = connect(address);
  const ask = async (...words: string[]) => valueIn(await connection.call(...words));
  const orNull = async (...words: string[]) => {
    const reply = await connection.call(...words);
    return reply.kind === '-' ? null : valueIn(reply);
  };
  const readers: Record<string, (key: string) => Promise<unknown>> = {
    // PFCOUNT may store its result in bytes 8 to 15.
    string: async (key) => `${await ask('GET', key)}`.replace(/^(HYLL.{4}).{8}/s, '$1'),
    list: (key) => ask('LRANGE', key, '0', '-1'),
    set: async (key) => ((await ask('SMEMBERS', key)) as string[]).sort(),
    zset: async (key) =>
      pairsIn(await ask('ZRANGE', key, '0', '-1', 'WITHSCORES')).map(([member, score]) => [
        member,
        Number(`${score}`.replace('inf', 'Infinity')) + 0,
      ]),
    hash: async (key) => {
      const pairs = pairsIn(await ask('HGETALL', key)).sort(([one], [other]) =>
        one < other ? -1 : 1,
      );
      const times = await orNull(
        'HPEXPIRETIME',
        key,
        'FIELDS',
        `${pairs.length}`,
        ...pairs.map(([it]) => it),
      );
      return pairs.map((pair, at) => [...pair, times?.[at] ?? '-1']);
    },
    stream: async (key) => {
      const groups = [];
      for (const fields of (await ask('XINFO', 'GROUPS', key)) as Value[]) {
        const group = new Map(pairsIn(fields));
        const name = group.get('name') as string;
        const pending = (await ask('XPENDING', key, name, '-', '+', '1000000')) as Value[][];
        groups.push([name, group.get('last-delivered-id'), pending.map((it) => it.slice(0, 2))]);
      }
      const last = new Map(pairsIn(await ask('XINFO', 'STREAM', key))).get('last-generated-id');
      return [await ask('XRANGE', key, '-', '+'), last, groups];
    },
  };
  const contents = new Map<string, unknown>();
  try {
    for (let database = 0; database < DATABASES; database++) {
      if ((await orNull('SELECT', `${database}`)) === null) break;
      for (const key of (await ask('KEYS', '*')) as string[]) {
        const type = (await ask('TYPE', key)) as string;
        const expiry =
          (await orNull('PEXPIRETIME', key)) ?? (await ask('EVAL', EXPIRY_SCRIPT, '1', key));
        const value = { type, value: await readers[type]?.(key), expiry };
        contents.set(`${database} ${JSON.stringify(key)}`, value);
      }
    }
    for (const library of ((await orNull('FUNCTION', 'LIST', 'WITHCODE')) ?? []) as Value[][]) {
      contents.set(`library ${library[1]}`, library.at(-1));
    }
    return contents;
  } finally {
    connection.close();
  }
}

/** Returns the number of keys and libraries. */
export async function demandEqual(masters: readonly Address[], node: Address): Promise<number> {
  const wanted = new Map((await Promise.all(masters.map(contentsOf))).flatMap((it) => [...it]));
  // Redis 6.2 keeps an empty hash after a refused HINCRBYFLOAT, and does not tell its replicas.
  const empty = { type: 'hash', value: [], expiry: '-1' };
  for (const [name, value] of wanted) if (isDeepStrictEqual(value, empty)) wanted.delete(name);
  const got = await contentsOf(node);
  for (const name of new Set([...wanted.keys(), ...got.keys()])) {
    assert.deepEqual({ [name]: got.get(name) }, { [name]: wanted.get(name) });
  }
  return wanted.size;
}
