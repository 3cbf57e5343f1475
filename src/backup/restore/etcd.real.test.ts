import { expect, test } from 'vitest';
import { defaultQuotaBytes } from '../../core/default-quota.ts';
import { archiveIn, LoneNode, MemoryPlace, Transcript } from '../testing/backup-stage.ts';
import { ALL, ask, list, put } from '../testing/etcd-keys.ts';
import { planAt, planLatest } from '../timeline.ts';
import { verifyArchive } from '../verify.ts';

test.each([1, 4])("etcd's keys come back with their numbers, in %d groups", async (groupCount) => {
  const [source, target] = [await LoneNode.boot(), await LoneNode.boot({ groupCount })];
  await ask(source, 'lease/grant', { ID: 7, TTL: 600 });
  await put(source, 'leased', 'v', { lease: 7 });
  for (const key of ['a', 'b', 'a', 'gone', 'c', 'd']) await put(source, key, key.repeat(100_000));
  await ask(source, 'kv/deleterange', { key: btoa('gone') });
  await source.run('SET a redis');
  const [before, plan] = [await list(source), await source.backUp()];
  expect(plan.archive.fulls[0]!.manifest.groups[0]!.keys).toBe(6);
  expect(await target.restore(plan)).toMatchObject({ keys: 6, leased: 0 });
  const after = await list(target);
  expect(after.kvs).toEqual(before.kvs);
  const revision = Number(after.header.revision);
  expect(revision).toBeGreaterThan(2 ** 40);
  expect(revision).toBeLessThan(1e14);
  expect((await list(target, { revision: revision - 1 })).message).toMatch(/has been compacted/);
  await put(target, 'a');
  expect((await list(target, { revision })).kvs).toEqual(after.kvs);
  const [changed] = (await list(target)).kvs!;
  expect(changed).toMatchObject({
    create_revision: '3',
    mod_revision: `${revision + 1}`,
    version: '3',
  });
});

test.each([1, 4])('leases come back with their keys and TTLs, in %d groups', async (groupCount) => {
  const [source, target] = [await LoneNode.boot(), await LoneNode.boot({ groupCount })];
  const [held, empty] = ['9223372036854775807', '-8'];
  for (const ID of [held, empty]) await ask(source, 'lease/grant', { ID, TTL: 600 });
  for (const key of ['a', 'c']) await put(source, key, 'v', { lease: held });
  await put(source, 'b');
  await source.run('SET a redis');
  const report = await target.restore(await source.backUp());
  expect(report).toMatchObject({ keys: 4, leased: 0 });
  expect((await list(target)).kvs).toEqual((await list(source)).kvs);
  for (const ID of [held, empty])
    expect(await ask(target, 'lease/timetolive', { ID })).toMatchObject({ grantedTTL: '600' });
  await ask(target, 'lease/revoke', { ID: held });
  expect((await list(target)).kvs).toMatchObject([{ key: btoa('b') }]);
  await expect(target.run('BACKUP ETCDLEASE 0 other 7 600')).rejects.toThrow(/RESTORING/);
});

test('an archive verifies, and gives the keys of an earlier moment', async () => {
  const [source, target, place] = [await LoneNode.boot(), await LoneNode.boot(), new MemoryPlace()];
  const { stop, untilStored } = await source.follow(place);
  await put(source, 'a', 'first');
  await untilStored();
  const [before, moment] = [await list(source), planLatest(await archiveIn(place)).groups[0]!.time];
  const { store } = source.members[0]!.daemon.node.state.groups[0]!;
  while (store.logTime <= moment) await source.run('SET tick 1');
  await put(source, 'a', 'second');
  await stop();
  const archive = await archiveIn(place);
  expect(await verifyArchive(archive, new Transcript())).toEqual([]);
  await target.restore(planAt(archive, moment, null));
  expect((await list(target)).kvs).toEqual(before.kvs);
});

test("a cluster with etcd's keys is not empty, and a new attempt drops those of the last", async () => {
  const [source, target] = [await LoneNode.boot(), await LoneNode.boot()];
  await source.run('SET a 1');
  const plan = await source.backUp();
  await put(target, 'own');
  await expect(target.restore(plan)).rejects.toMatchObject({ code: 'CLUSTER_NOT_EMPTY' });
  await ask(target, 'kv/deleterange', ALL);
  await target.run('BACKUP BEGIN 0 first 9', 'BACKUP ETCDBEGIN 0 first 9');
  await target.run('BACKUP ETCDFILL 0 first key value 2 3 2');
  await expect(target.run('BACKUP ETCDFILL 0 first key value 2 3 2')).rejects.toThrow(/twice/);
  await expect(target.run('BACKUP ETCDFILL 0 other more value 2 3 2')).rejects.toThrow(/RESTORING/);
  for (const reply of [await list(target), await put(target, 'a')])
    expect(reply.message).toMatch(/restored/);
  await target.restore(plan);
  expect((await list(target)).kvs).toBeUndefined();
});

test('a cluster that its reserve has taken beyond the quota gets a quota that fits, or keeps an equal one', async () => {
  const source = await LoneNode.boot({ quotaBytes: 100_000 });
  const target = await LoneNode.boot({ quotaBytes: defaultQuotaBytes(1) });
  await source.run('SETRANGE backlog 90000 v');
  await source.run('SETTINGS SET etcd-reserve 50000');
  await put(source, 'a', 'v'.repeat(40_000));
  const report = await target.restore(await source.backUp(), { isDryRun: true });
  expect(report).toMatchObject({ keys: 2, settings: { quota: 1024 * 1024 } });
  const equal = await LoneNode.boot({ quotaBytes: 100_000 });
  expect(await equal.restore(await source.backUp())).toMatchObject({ keys: 2 });
});
