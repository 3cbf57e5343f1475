/** Large keys, which grow under another name. */
import { expect, onTestFinished, test } from 'vitest';
import { ApexClient } from '../../clients/js/apex_kv.mjs';
import { LoneNode } from '../backup/testing/backup-stage.ts';
import { until } from '../runtime/testing/cluster.ts';
import { HOST } from '../runtime/testing/ports.ts';
import { KeyWriter, Upload } from './writer.ts';

const to = { db: 0, key: Buffer.from('large') };
const elements = Array.from({ length: 8 }, (_, n) => Buffer.alloc(100_000, n));

async function begin(node: LoneNode, client = node.client) {
  const upload = new Upload(client, node.long, to);
  await upload.add({ type: 'list', elements });
  const [staged] = ((await node.run('KEYS *:partial:*')) as string[]).sort();
  return { upload, staged: staged! };
}

test('eviction spares a staged key, and the end of its lease removes it', async () => {
  const node = await LoneNode.boot();
  await node.run('SETTINGS SET maxmemory 2000000 maxmemory-policy volatile-ttl');
  const { upload } = await begin(node);
  for (let n = 0; n < 30; n++) await node.run(['SET', `cache:${n}`, elements[0]!, 'EX', 9000 + n]);
  await until(async () => ((await node.run('DBSIZE')) as number) < 20);
  expect(await upload.finish({})).toBe(true);
  expect([await node.run('LLEN large'), await node.run('TTL large')]).toEqual([8, -1]);
  expect(await node.run('KEYS large*')).toEqual(['large']);

  const second = await begin(node);
  await node.run(['DEL', `${second.staged}:lease`]);
  await expect(second.upload.finish({})).rejects.toThrow(/before it was complete/);
  expect([await node.run('KEYS large*'), await node.run('LLEN large')]).toEqual([['large'], 8]);
});

test('eviction spares a staged hash with expiring fields', async () => {
  const node = await LoneNode.boot();
  await node.run('SETTINGS SET maxmemory 6000000 maxmemory-policy volatile-ttl');
  const upload = new Upload(node.client, node.long, to);
  for (let round = 0; round < 3; round++) {
    const pairs = elements.flatMap((value, n) => [Buffer.from(`${round}:${n}`), value]);
    await upload.add({ type: 'hash', elements: pairs, expiresAt: Array(8).fill(4e12) });
    const value = Buffer.alloc(1_000_000);
    for (let n = 0; n < 7; n++) await node.run(['SET', `cache:${round}:${n}`, value, 'EX', 9000]);
    await until(async () => ((await node.run('KEYS cache:*')) as string[]).length < 6);
  }
  await upload.finish({});
  expect([await node.run('HLEN large'), await node.run('TTL large')]).toEqual([24, -1]);
  expect(await node.run('HPEXPIRETIME large FIELDS 2 0:0 2:7')).toEqual([4e12, 4e12]);
  expect(await node.run('KEYS large*')).toEqual(['large']);
});

test('a hash may get expiring fields after its first request', async () => {
  const node = await LoneNode.boot({ groupCount: 3 });
  const upload = new Upload(node.client, node.long, to);
  await upload.add({ type: 'hash', elements });
  await upload.add({
    type: 'hash',
    elements: elements.toReversed(),
    expiresAt: Array(4).fill(4e12),
  });
  await upload.finish({});
  expect([await node.run('HLEN large'), await node.run('TTL large')]).toEqual([8, -1]);
  expect(await node.run('DBSIZE')).toBe(1);
});

test.each(['~* -lease', '~* -rename', '~large'])('a user with %s can write one', async (rules) => {
  const node = await LoneNode.boot();
  await node.run(`ACL SETUSER ann on nopass +@read +@write ${rules}`);
  const login = { user: 'ann', password: 'any', environment: false };
  const client = new ApexClient(HOST, node.ports.port, login);
  onTestFinished(() => client.close());
  await (await begin(node, client)).upload.finish({});
  expect([await node.run('KEYS *'), await node.run('LLEN large')]).toEqual([['large'], 8]);
});

test.each([
  ['one group', 1, '+@all'],
  ['several groups', 3, '+@all'],
  ['a user who may not run MSET', 1, '+@all -mset'],
])('all keys of a batch are written and counted once, with %s', async (_, groupCount, rules) => {
  const node = await LoneNode.boot({ groupCount });
  await node.run(`ACL SETUSER ann on nopass ~* ${rules}`);
  await node.run('RPUSH k0 replaced');
  await node.run('SET k2 replaced EX 9000');
  const access = { tls: null, login: { user: 'ann', password: 'any' } };
  const writer = await KeyWriter.open([{ host: HOST, port: node.ports.port }], 30_000, access);
  onTestFinished(() => writer.close());
  const keys = Array.from({ length: 40 }, (_, n) => ({
    to: { db: n % 2, key: Buffer.from(`k${n}`) },
    part: { type: 'string', value: Buffer.from(`${n}`) } as const,
    expiry: n === 4 ? { expiresAtMs: 4e12 } : {},
  }));
  let written = 0;
  await writer.writeAll(keys, (count) => {
    written += count;
  });
  expect([written, await node.run('DBSIZE')]).toEqual([40, 20]);
  expect(await node.run('MGET k0 k1 k2 k4 k38')).toEqual(['0', null, '2', '4', '38']);
  expect([await node.run('TTL k2'), await node.run('PEXPIRETIME k4')]).toEqual([-1, 4e12]);
});
