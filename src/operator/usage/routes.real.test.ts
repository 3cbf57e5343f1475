/** Three nodes with four groups of keys, each on two of them. */
import { afterAll, beforeAll, expect, test } from 'vitest';
import { ApexClient } from '../../../clients/js/apex_kv.mjs';
import { DEFAULT_SETTINGS } from '../../core/settings.ts';
import { closeCluster, until } from '../../runtime/testing/cluster.ts';
import { Stage } from '../../runtime/testing/stage.ts';
import { addedUp } from './sums.ts';
import type { UsagePage } from './types.ts';
import { HASHES, walk } from './walk.ts';

const stage = new Stage();
const names = Array.from({ length: 2000 }, (_, at) => `app:${at}`);
let client: ApexClient;

async function ask(query: string, login = '') {
  const headers = login === '' ? {} : { authorization: `Basic ${btoa(login)}` };
  const response = await fetch(stage.url(`/api/v1/${query}`), { headers });
  return { status: response.status, ...((await response.json()) as UsagePage) };
}

const isComplete = async () => (await ask('memory')).prefixes?.length === 5;
const appKeys = async () => (await ask('memory?prefix=app:&db=0')).prefixes?.[0]?.keys;

beforeAll(async () => {
  await stage.open();
  const settings = { ...DEFAULT_SETTINGS, groupCount: 5, quotaBytes: 2 ** 22 };
  await stage.boot(3, { hasUsualPorts: true, knobs: { settings, replicas: 2 } });
  client = new ApexClient(stage.hostPort, { timeoutMs: 60_000 });
  await Promise.all(names.map((name) => client.put(name, 'x')));
  await client.call(['RPUSH', 'jobs:<b>', ...names]);
  await client.call(['SET', 'jobs:lock', 'x', 'EX', 3600]);
  await client.call(['HSET', 'h', 'goes', 'x', 'stays', 'y'], { db: 3 });
  await client.call(['HEXPIRE', 'h', 3600, 'FIELDS', 1, 'goes'], { db: 3 });
  await client.call(['HSETEX', 'short:h', 'EX', 3600, 'FIELDS', 1, 'goes', 'x'], { db: 3 });
  await until(async () => (await isComplete()) && (await appKeys()) === names.length);
});
afterAll(async () => {
  await client.close();
  await stage.close();
});

test('each key of every group counts once, as MEMORY USAGE has it', async () => {
  const usage = async (key: string, db = 0) =>
    Number(await client.call(['MEMORY', 'USAGE', key], { db }));
  const [list, lock, hash] = [
    await usage('jobs:<b>'),
    await usage('jobs:lock'),
    await usage('h', 3),
  ];
  const app = names.reduce((sum, name) => sum + name.length + 65, 0);
  const rowOf = async (db: number, prefix: string) =>
    (await ask('memory')).prefixes.find((row) => row.db === db && row.prefix === prefix);
  await expect
    .poll(() => rowOf(0, ''), { timeout: 60_000 })
    .toMatchObject({ keys: 2002, bytes: app + list + lock });
  expect(await rowOf(0, 'jobs:')).toMatchObject({
    lastingBytes: list,
    typeBytes: { list, string: lock },
  });
  await expect
    .poll(() => rowOf(3, ''), { timeout: 60_000 })
    .toMatchObject({ keys: 2, lastingBytes: hash });
  const { largest, covered, cursor } = await ask('memory');
  expect(largest[0]).toMatchObject({ key: 'jobs:%3Cb%3E', type: 'list', bytes: list });
  expect([covered, cursor]).toEqual([1, null]);
});

test('ranges of hashes divide the keys without a gap or an overlap', async () => {
  const stores = stage.members[0]!.daemon.node.state.groups.map(
    ({ store }) =>
      () =>
        store,
  );
  const range = async (from: number, to: number) =>
    (await walk(stores, { db: 0, prefix: Buffer.from('app:'), by: 'bytes', from, to }))!;
  const cuts = [0, 12_345, 2 ** 26, 1_000_000_007, 3_000_000_019, HASHES];
  const parts = await Promise.all(cuts.slice(1).map((to, at) => range(cuts[at]!, to)));
  expect(parts.filter(({ prefixes }) => prefixes.length > 0).length).toBeGreaterThan(2);
  expect(addedUp(parts, 10, 'bytes').prefixes).toEqual((await range(0, HASHES)).prefixes);
});

test('a user sees only what it may list', async () => {
  await client.call(['ACL', 'SETUSER', 'app', 'on', '>pw', '%R0~app:*', '+@all', '-@admin']);
  await until(async () => (await ask('memory?prefix=app:&db=0', 'app:pw')).status === 200);
  const own = await ask('memory?prefix=app:&db=0', 'app:pw');
  expect(JSON.stringify(own)).not.toContain('jobs');
  for (const query of ['db=0', 'prefix=app&db=0', 'prefix=app:', 'prefix=app:&db=3']) {
    expect((await ask(`memory?${query}`, 'app:pw')).status).toBe(403);
  }
  for (const rules of [['-scan'], ['+scan', '-memory']]) {
    await client.call(['ACL', 'SETUSER', 'app', ...rules]);
    await until(async () => (await ask('memory?prefix=app:&db=0', 'app:pw')).status === 403);
  }
  expect((await ask(`peer/memory?groups=1&to=${HASHES}`)).status).toBe(403);
});

test.each(['cursor=-1', `cursor=${HASHES}`, 'db=16', 'by=keys', `prefix=${'x'.repeat(201)}`])(
  'a wrong parameter is refused: %s',
  async (query) => expect((await ask(`memory?${query}`)).status).toBe(400),
);

test('another replica counts the groups of a node that has stopped', async () => {
  await closeCluster(stage.members.splice(2));
  await until(async () => (await appKeys()) === names.length);
});
