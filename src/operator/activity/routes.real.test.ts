import { expect, test } from 'vitest';
import { textOf } from '../../core/protocol/resp/client.ts';
import { HTTP_ADDRESS } from '../../node/config.ts';
import { until } from '../../runtime/testing/cluster.ts';
import { stageOfAll } from '../../runtime/testing/stage.ts';
import type { NodeActivity } from './types.ts';

const stage = stageOfAll(1);

async function activity(): Promise<NodeActivity> {
  const response = await fetch(stage.url('/api/v1/activity'));
  return (await response.json()) as NodeActivity;
}

test('a client has the id that CLIENT KILL takes, and long names and commands are cut', async () => {
  const connection = stage.connect();
  const long = '%'.repeat(5000);
  await connection.call('CLIENT', 'SETNAME', long);
  await connection.call('CONFIG', 'SET', 'slowlog-log-slower-than', '0');
  await connection.call('AUTH', 'ada', 'sesame');
  await connection.call('MSET', ...Array<string>(40).fill(long));
  const { clients, slow } = await activity();
  expect(slow[0]).toMatchObject({ isCut: true, words: ['MSET', expect.any(String)] });
  expect(JSON.stringify([clients[0], slow[0]]).length).toBeLessThan(2000);
  expect(JSON.stringify(slow)).not.toContain('sesame');
  expect(textOf(await connection.call('CLIENT', 'INFO'))).toMatch(`id=${clients[0]!.id} `);
});

test("the slow log has the writes of the dashboard's pages, but not their reads", async () => {
  const connection = stage.connect();
  const api = async (path: string, init: RequestInit = {}): Promise<void> => {
    const url = stage.url(`/api/v1/${path}`);
    const response = await fetch(url, { headers: { 'x-apex-kv': '1' }, ...init });
    expect(response.ok, `${path}: ${await response.text()}`).toBe(true);
  };
  await connection.call('CONFIG', 'SET', 'slowlog-log-slower-than', '0');
  await api('kv/page', { method: 'PUT', body: 'value' });
  const before = (await activity()).slow;
  expect(before[0]!.address).toBe(HTTP_ADDRESS);
  for (const path of ['databases', 'keys', 'kv/page', 'indexes', 'audit', 'memory', 'etcd/keys']) {
    await api(path);
  }
  expect((await activity()).slow).toEqual(before);
});

test('a key with a tenth of the reads is the hottest', async () => {
  const connection = stage.connect();
  const keys = Array.from({ length: 900 }, (_, at) => `cold:${at}`);
  await connection.call('MSET', ...['hot one', ...keys].flatMap((key) => [key, '']));
  const reads = keys.flatMap((key, at) => (at % 9 === 0 ? [key, 'hot one'] : [key]));
  await until(async () => {
    await connection.pipeline(reads.map((key) => ['GET', key]));
    return (await activity()).hotKeys.some(({ reads }) => reads > 0);
  });
  expect((await activity()).hotKeys[0]).toMatchObject({ db: 0, key: 'hot%20one' });
});

test('an admin who is denied the slow log does not get it here', async () => {
  await stage
    .connect()
    .call('ACL', 'SETUSER', 'ops', 'on', 'nopass', '~*', '&*', '+@all', '-slowlog');
  const url = stage.url('/api/v1/cluster/activity');
  const response = await fetch(url, { headers: { authorization: `Basic ${btoa('ops:x')}` } });
  expect(response.status).toBe(403);
  expect(await response.text()).toContain('slowlog|get');
});
