import { expect, test, vi } from 'vitest';
import { until } from '../../runtime/testing/cluster.ts';
import { archiveIn, LoneNode, MemoryPlace, Transcript } from '../testing/backup-stage.ts';
import { dump, EVERY_TYPE } from '../testing/every-type.ts';
import { recover } from './survivors.ts';
import { Target } from './target.ts';
import { planLatest } from './timeline.ts';

const boot = () => Promise.all([LoneNode.boot(), LoneNode.boot()]);
const code = (name: string): unknown => expect.objectContaining({ code: name });

test('a restore brings back every type, the scripts and the users, but not the members', async () => {
  const [source, target] = await boot();
  await source.run(...EVERY_TYPE, 'ACL SETUSER ann on >secret ~a:* +@read', [
    'EVAL',
    'return 2',
    0,
  ]);
  const sha = await source.run(['SCRIPT', 'LOAD', 'return 1']);
  await target.run('ACL SETUSER bob on nopass', 'ACL SETUSER ann off');
  const members = () => target.members[0]!.daemon.node.state.groups[0]!.store.configuration;
  const before = structuredClone(members());
  const report = await target.restore(await source.backUp());
  expect(report).toMatchObject({ keys: 12, expired: 0, leased: 0, scripts: 2, users: 2 });
  expect(report!.settings).toEqual({});
  expect(await dump(target.client)).toEqual(await dump(source.client));
  expect(await target.run(`EVALSHA ${sha} 0`)).toBe(1);
  const users = [
    ...((await source.run('ACL LIST')) as string[]),
    expect.stringMatching(/^user bob/),
  ];
  expect(await target.run('ACL LIST')).toEqual(expect.arrayContaining(users));
  expect(members()).toEqual(before);
});

test('collections that need many requests keep their order', async () => {
  const [source, target] = await boot();
  const items = Array.from({ length: 1500 }, (_, at) => `${at}`.padEnd(300, '.'));
  const pairs = items.flatMap((item, at) => [at, item]);
  await source.run(['RPUSH', 'list', ...items], ['SADD', 'set', ...items]);
  await source.run(['HSET', 'hash', ...pairs], ['ZADD', 'zset', ...pairs]);
  await source.client.callAll(items.map((item) => ['XADD', 'stream', '*', 'item', item]));
  await source.run('XGROUP CREATE stream all 0', 'XREADGROUP GROUP all ann STREAMS stream >');
  await target.restore(await source.backUp());
  expect(await dump(target.client)).toEqual(await dump(source.client));
});

test.each([2, 1000])('a lease and its %d keys are left out', async (count) => {
  const [source, target] = await boot();
  const keys = Array.from({ length: count }, (_, at) => `service/${at}`);
  await source.lease('lease', 'left', ...keys);
  await source.run('SET left 2', 'SET plain 1');
  expect(await target.restore(await source.backUp())).toMatchObject({ keys: 2, leased: count + 1 });
  expect(((await target.run('KEYS *')) as string[]).sort()).toEqual(['left', 'plain']);
});

test.each([1, 4])('indexes and notifications come back in %d groups', async (groupCount) => {
  const [source, target] = [await LoneNode.boot(), await LoneNode.boot({ groupCount })];
  await source.run('MSET a/3 c a/1 a a/2 b', 'INDEX ADD a/', 'NOTIFICATIONS SET Ex');
  await source.client.call(['INDEX', 'ADD', 'b/'], { db: 3 });
  await target.run('INDEX ADD own/');
  expect(await target.restore(await source.backUp())).toMatchObject({ indexes: 2 });
  const list = async () => (await target.run('INDEX LIST')) as Map<string, unknown>[];
  await until(async () => (await list()).every((index) => index.get('percent') === 100));
  const rows = (await list()).map((it) => ['prefix', 'database', 'keys'].map((at) => it.get(at)));
  expect(rows.map(String).sort()).toEqual(['a/,0,3', 'b/,3,0', 'own/,0,0']);
  expect(await target.run('NOTIFICATIONS GET')).toBe('xE');
});

test('a backup goes from one group to four, and back', async () => {
  const [[source, target], split] = [await boot(), await LoneNode.boot({ groupCount: 5 })];
  await source.run(...EVERY_TYPE);
  await split.restore(await source.backUp());
  const plan = await split.backUp();
  const keys = plan.archive.fulls[0]!.manifest.groups.map((group) => group.keys);
  expect(keys.filter((count) => count > 0).length).toBeGreaterThan(1);
  await target.restore(plan);
  expect(await dump(target.client)).toEqual(await dump(source.client));
});

test('a setting comes from the backup only where the cluster has the default', async () => {
  const source = await LoneNode.boot({ quotaBytes: 5000, scriptBudget: 200_000 });
  const target = await LoneNode.boot({ quotaBytes: 9000 });
  const changeSettings = vi.fn(async () => {});
  await target.restore(await source.backUp(), { changeSettings });
  expect(changeSettings.mock.calls).toEqual([[{ scriptBudget: 200_000 }]]);
});

test('a dry run, a cluster with keys and a small quota leave the cluster as it was', async () => {
  const [source, target] = [await LoneNode.boot(), await LoneNode.boot({ quotaBytes: 1000 })];
  await source.run('SET a 1');
  const plan = await source.backUp();
  await expect(source.restore(plan)).rejects.toEqual(code('CLUSTER_NOT_EMPTY'));
  expect(await target.restore(plan, { isDryRun: true })).toMatchObject({ keys: 1 });
  await source.run(['SET', 'b', 'x'.repeat(2000)]);
  await expect(target.restore(await source.backUp())).rejects.toEqual(code('QUOTA_EXCEEDED'));
  expect(await target.run('DBSIZE')).toBe(0);
});

test('a key that has expired since the backup is left out', async () => {
  const [source, target] = await boot();
  await source.run('SET brief 1 PX 150', 'SET lasting 1');
  const plan = await source.backUp();
  await until(async () => (await source.run('EXISTS brief')) === 0);
  expect(await target.restore(plan)).toMatchObject({ keys: 1 });
  expect(await target.run('KEYS *')).toEqual(['lasting']);
});

test('an interrupted restore keeps clients out, and can be repeated', async () => {
  const [source, target] = await boot();
  await source.run(...EVERY_TYPE);
  const plan = await source.backUp();
  class Interrupted extends Target {
    override write(...args: Parameters<Target['write']>) {
      return args[0] === 15 ? Promise.reject(new Error('killed')) : super.write(...args);
    }
  }
  const interrupted = target.restore(plan, { target: new Interrupted(target.client) });
  await expect(interrupted).rejects.toThrow('killed');
  await expect(target.client.get('text')).rejects.toEqual(code('RESTORING'));
  await expect(target.run('SET text other')).rejects.toEqual(code('RESTORING'));
  await target.restore(plan);
  expect(await dump(target.client)).toEqual(await dump(source.client));
});

test('fencing tokens rise over two restores of one backup into different clusters', async () => {
  const [[source, first], second] = [await boot(), await LoneNode.boot()];
  await source.lease('lock');
  const plan = await source.backUp();
  await source.run('DEL lock');
  let token = await source.lease('lock');
  for (const target of [first, second]) {
    await target.restore(plan);
    const next = await target.lease('lock');
    expect(next).toBeGreaterThan(token);
    token = next;
  }
});

test('recover makes a backup from a snapshot and the log after it', async () => {
  const [source, target] = await boot();
  await source.run(...EVERY_TYPE);
  await source.backUp();
  await source.run(['EVAL', "return redis.call('SET', KEYS[1], 'by a script')", 1, 'late']);
  const expected = await dump(source.client);
  await source.client.close();
  await source.stop();
  const place = new MemoryPlace();
  const destination = async () => ({ place, name: 'recovered.apexkv' });
  await recover({ paths: [source.path], progress: new Transcript(), destination });
  await target.restore(planLatest(await archiveIn(place)));
  expect(await dump(target.client)).toEqual(expected);
});
