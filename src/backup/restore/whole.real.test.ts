import { expect, test, vi } from 'vitest';
import { dump, EVERY_TYPE } from '../../cli/testing/every-type.ts';
import { defaultQuotaBytes } from '../../core/default-quota.ts';
import { USUAL_NAMED } from '../../core/named-settings.ts';
import { groupCountFor } from '../../core/router/ring.ts';
import { restoreWarnings } from '../../operator/standby/own-view.ts';
import { openDataDirectory } from '../../runtime/disk/data-directory.ts';
import { good, until } from '../../runtime/testing/cluster.ts';
import { HOST } from '../../runtime/testing/ports.ts';
import { recover } from '../survivors.ts';
import { archiveIn, LoneNode, MemoryPlace, Transcript } from '../testing/backup-stage.ts';
import { planAt, planLatest } from '../timeline.ts';
import { Target } from './target.ts';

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

test('fields keep their expiry, and a hash whose fields have all expired is left out', async () => {
  const [source, target] = await boot();
  const fields = Array.from({ length: 1500 }, (_, at) => at);
  await source.run(['HSET', 'h', ...fields.flatMap((at) => [at, 'v'])]);
  await source.client.callAll(
    fields.slice(9).map((at) => ['HPEXPIREAT', 'h', 4e12 + at, 'FIELDS', 1, at]),
  );
  await source.run(
    'HSETEX ends PXAT 4000000000000 FIELDS 1 a 1',
    'HSETEX gone PX 300 FIELDS 1 a 1',
  );
  const plan = await source.backUp();
  await expect.poll(() => source.run('EXISTS gone'), { timeout: 60_000 }).toBe(0);
  expect(await target.restore(plan)).toMatchObject({ keys: 2 });
  expect(await dump(target.client)).toEqual(await dump(source.client));
  const times = ['HPEXPIRETIME', 'h', 'FIELDS', fields.length, ...fields] as const;
  expect(await target.run([...times])).toEqual(fields.map((at) => (at < 9 ? -1 : 4e12 + at)));
});
test.each([1, 4])(
  'the libraries replace those of the cluster, in %d groups',
  async (groupCount) => {
    const [source, target] = [
      await LoneNode.boot({ groupCount: 3 }),
      await LoneNode.boot({ groupCount }),
    ];
    const library = (name: string) =>
      `#!lua name=${name}\nredis.register_function('f', function() return '${name}' end)`;
    await source.run(['FUNCTION', 'LOAD', library('restored')]);
    await target.run(['FUNCTION', 'LOAD', library('own')]);
    const plan = await source.backUp();
    expect(await target.restore(plan)).toMatchObject({ libraries: 1 });
    for (const key of 'abcdefgh') expect(await target.run(`FCALL f 1 ${key}`)).toBe('restored');
  },
);

test.each([2, 1000])('a lease stays taken for nobody, without its %d keys', async (count) => {
  const [source, target] = await boot();
  const keys = Array.from({ length: count }, (_, at) => `service/${at}`);
  const token = await source.lease('lease', 'left', ...keys);
  await source.run('SET left 2', 'SET plain 1');
  expect(await target.restore(await source.backUp())).toMatchObject({ keys: 2, leased: count + 1 });
  expect(((await target.run('KEYS *')) as string[]).sort()).toEqual(['lease', 'left', 'plain']);
  expect(await target.lease('lease')).toBeNull();
  await expect(target.run(`LEASE RENEW lease ${token} 1`)).rejects.toThrow(/NOLEASE/);
  expect(await target.run('TTL lease')).toBeGreaterThan(400);
});

test.each([1, 4])('indexes and notifications come back in %d groups', async (groupCount) => {
  const source = await LoneNode.boot({ groupCount: groupCount === 1 ? 3 : 1 });
  const target = await LoneNode.boot({ groupCount });
  await source.run('SET a/3 c', 'SET a/1 a', 'SET a/2 b', 'INDEX ADD a/', 'NOTIFICATIONS SET Ex');
  await source.client.call(['INDEX', 'ADD', 'b/'], { db: 3 });
  await target.run('INDEX ADD own/');
  expect(await target.restore(await source.backUp())).toMatchObject({ indexes: 2 });
  const list = async () => (await target.run('INDEX LIST')) as Map<string, unknown>[];
  await until(async () => (await list()).every((index) => index.get('percent') === 100));
  const rows = (await list()).map((it) => ['prefix', 'database', 'keys'].map((at) => it.get(at)));
  expect(rows.map(String).sort()).toEqual(['a/,0,3', 'b/,3,0', 'own/,0,0']);
  expect(await target.run('NOTIFICATIONS GET')).toBe('xE');
});

test('a setting comes from the backup only where the cluster has the default', async () => {
  const source = await LoneNode.boot({ quotaBytes: 5000, scriptBudget: 200_000 });
  const target = await LoneNode.boot({ quotaBytes: 9000 });
  const changeSettings = vi.fn(async () => {});
  await target.restore(await source.backUp(), { changeSettings });
  expect(changeSettings.mock.calls).toEqual([[{ scriptBudget: 200_000 }]]);
});

test('so does a named setting', async () => {
  const maxmemoryPrefixes = ['größe:', 'a b'];
  const source = await LoneNode.boot({
    named: { ...USUAL_NAMED, maxmemory: 5e6, maxmemoryPrefixes },
  });
  const target = await LoneNode.boot({ named: { ...USUAL_NAMED, maxmemory: 9e6 } });
  const changeSettings = vi.fn(async () => {});
  await target.restore(await source.backUp(), { changeSettings });
  expect(changeSettings.mock.calls).toEqual([[{ maxmemoryPrefixes }]]);
});

const MIB = 1024 * 1024;

test('a maxmemory above the quota is a gap', async () => {
  const source = await LoneNode.boot({ named: { ...USUAL_NAMED, maxmemory: 9 * MIB } });
  const target = await LoneNode.boot({ groupCount: groupCountFor(2), quotaBytes: 4 * MIB });
  const progress = new Transcript();
  const report = await target.restore(await source.backUp(), {
    account: progress.account,
    isDryRun: true,
  });
  expect(report!.settings).toEqual({});
  expect(progress.lines).toContain(
    'a maxmemory of 9.0 MiB is left out, because the quota is lower',
  );
  expect(progress.account.verdict()).toContain('settings (1)');
});

test('maxmemory does not limit a restore, but the writes after it', async () => {
  const source = await LoneNode.boot();
  const target = await LoneNode.boot({ named: { ...USUAL_NAMED, maxmemory: 1000 } });
  await source.run(['SET', 'large', 'v'.repeat(2000)]);
  expect(await target.restore(await source.backUp())).toMatchObject({ keys: 1 });
  await expect(target.run('SET more v')).rejects.toEqual(code('QUOTA_EXCEEDED'));
});

test('maxmemory does not limit the scripts of a restore either', async () => {
  const source = await LoneNode.boot();
  const target = await LoneNode.boot({ named: { ...USUAL_NAMED, maxmemory: 1000 } });
  const load = (n: number) => ['SCRIPT', 'LOAD', `return ${n} --${'x'.repeat(600_000)}`];
  await source.run(load(1), load(2));
  expect(await target.restore(await source.backUp())).toMatchObject({ scripts: 2 });
});

/** Returns the quota that a restore into that many groups asks for, and its note on it. */
async function quotaAfter(
  source: LoneNode,
  groups: number,
  quotaBytes = defaultQuotaBytes(groups),
) {
  const target = await LoneNode.boot({ groupCount: groupCountFor(groups), quotaBytes });
  const progress = new Transcript();
  const report = await target.restore(await source.backUp(), {
    account: progress.account,
    isDryRun: true,
  });
  return [report!.settings.quota, ...progress.lines.filter((line) => line.includes('quota'))];
}

test('12 groups share the quota of one, and one gets that of four', async () => {
  const one = await LoneNode.boot({ quotaBytes: 2048 * MIB });
  await one.run(...EVERY_TYPE);
  expect(await quotaAfter(one, 12)).toEqual([
    Math.ceil((2048 * MIB) / 12),
    'note: the quota stays 2.0 GiB in all, 170.7 MiB for each of 12 groups',
  ]);
  expect(await quotaAfter(one, 2, 100 * MIB)).toEqual([
    undefined,
    'note: the quota goes from 2.0 GiB to 200.0 MiB in all, 100.0 MiB for each of 2 groups, because the cluster keeps its own',
  ]);
  const four = await LoneNode.boot({ groupCount: groupCountFor(4), quotaBytes: 100 * MIB });
  expect(await quotaAfter(four, 1)).toEqual([400 * MIB, 'note: the quota stays 400.0 MiB in all']);
});

test.each([1, 2])('keys of %d groups that exceed a share raise the quota', async (groups) => {
  const quotaBytes = (4 * MIB) / groups;
  const source = await LoneNode.boot({ groupCount: groupCountFor(groups), quotaBytes });
  for (const at of [1, 2, 3]) await source.run(['SET', `{tag}${at}`, 'x'.repeat(MIB / 2)]);
  expect(await quotaAfter(source, 4)).toEqual([
    2 * MIB,
    'note: the quota goes from 4.0 MiB to 8.0 MiB in all, 2.0 MiB for each of 4 groups, because the fullest group needs 1.5 MiB',
  ]);
});

test("a restore counts collections by the target's feature level", async () => {
  const source = await LoneNode.boot({ featureLevel: 5 });
  await source.run(['RPUSH', 'list', ...Array.from({ length: 5000 }, () => 'v')]);
  const plan = await source.backUp();
  const newer = await LoneNode.boot({ quotaBytes: 60_000 });
  expect(await newer.restore(plan)).toMatchObject({ keys: 1 });
});

test('a restore to an earlier moment also takes the later revocations', async () => {
  const [[source, target], place] = [await boot(), new MemoryPlace()];
  const all = ['own', 'early', 'late'].map((label, at) => [`${at}`.repeat(64), label]);
  const [own, early, late] = all.map((it) => `CERTIFICATE REVOKE ${it.join(' ')}`);
  await target.run(own!);
  await source.run(early!);
  const { time } = await source.backUp(place, 'early.apexkv');
  await until(async () => (await source.asTarget().status(0)).time > time);
  await source.run(late!);
  await source.backUp(place, 'late.apexkv');
  await target.restore(planAt(await archiveIn(place), time, null));
  expect(await target.run('CERTIFICATE REVOKED')).toEqual(all);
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
    override async send(...batch: Parameters<Target['send']>) {
      await super.send(...batch);
      throw new Error('killed');
    }
  }
  const interrupted = target.restore(plan, { target: new Interrupted(target.client, target.long) });
  await expect(interrupted).rejects.toThrow('killed');
  await expect(target.client.get('text')).rejects.toEqual(code('RESTORING'));
  await expect(target.run('SET text other')).rejects.toEqual(code('RESTORING'));
  await target.restore(plan);
  expect(await dump(target.client)).toEqual(await dump(source.client));
});

test.each([1, 4])('%d groups that await a restore refuse clients until it ends', async (groups) => {
  const source = await LoneNode.boot();
  const target = await LoneNode.boot({ groupCount: groupCountFor(groups), awaitsRestore: true });
  await source.run(...EVERY_TYPE);
  const token = await source.lease('lock');
  const plan = await source.backUp();
  const { client } = target;
  const { daemon, listeners } = target.members[0]!;
  const calls = [
    () => client.get('text'),
    () => client.get('text', { stale: true }),
    () => client.put('text', 'early'),
    () => client.count(),
    () => client.tryLock('lock'),
    () => client.publish('news', 'early'),
    () => target.run(['EVAL', 'return 1', 1, 'text']),
    () => target.run('BLPOP list 1'),
  ];
  for (const call of calls) await expect(call(), `${call}`).rejects.toEqual(code('RESTORING'));
  for (const path of ['kv/text', 'keys']) {
    const page = await fetch(`http://${HOST}:${listeners.ports.httpPort}/api/v1/${path}`);
    expect(await page.json()).toMatchObject({ code: 'RESTORING' });
  }
  await target.restore(plan, { isDryRun: true });
  expect(restoreWarnings(daemon.node.state)).toHaveLength(1);

  await target.restore(plan);
  expect(restoreWarnings(daemon.node.state)).toEqual([]);
  expect(await target.run('DEL lock')).toBe(1);
  expect(await target.lease('lock')).toBeGreaterThan(token);
  const third = await LoneNode.boot();
  await third.restore(await target.backUp());
  for (const node of [source, third]) await node.run('DEL lock');
  expect(await dump(third.client)).toEqual(await dump(source.client));
});

test.each([1, 4])(
  '%d groups await their restore over restarts, whatever the flag',
  async (groups) => {
    const [source, groupCount] = [await LoneNode.boot(), groupCountFor(groups)];
    const target = await LoneNode.boot({ groupCount, awaitsRestore: true });
    await source.run('SET text restored');
    for (const awaitsRestore of [true, false]) {
      await target.start({ groupCount, awaitsRestore });
      for (const stale of [true, false]) {
        await expect(target.client.get('text', { stale })).rejects.toEqual(code('RESTORING'));
      }
      await expect(target.run('SET text early')).rejects.toEqual(code('RESTORING'));
      expect(restoreWarnings(target.members[0]!.daemon.node.state)).toHaveLength(1);
    }
    await target.restore(await source.backUp());
    await target.start({ groupCount, awaitsRestore: true });
    expect(await target.run('GET text')).toBe('restored');
  },
);

test.each([
  [4, 8],
  [5, 9],
  [7, 8],
  [9, 8],
])('an archive of feature level %d restores into level %d', async (from, to) => {
  const [source, place] = [await LoneNode.boot({ featureLevel: from }), new MemoryPlace()];
  const target = await LoneNode.boot({ featureLevel: to, awaitsRestore: to > from });
  const { stop } = await source.follow(place);
  await source.run(...EVERY_TYPE, 'ACL SETUSER ann on nopass ~a:* +@read +@write', 'INDEX ADD a');
  await source.run(['HSET', 'wide', ...Array.from({ length: 400 }, (_, at) => 999 - at)]);
  await source.lease('lock', 'leased');
  await stop();
  const report = await target.restore(planLatest(await archiveIn(place)));
  expect(report).toMatchObject({ leased: 2, indexes: 1 });
  for (const node of [source, target]) await node.run('DEL lock');
  expect(await dump(target.client)).toEqual(await dump(source.client));
  expect(await target.run('ACL LIST')).toEqual(await source.run('ACL LIST'));
  expect(target.members[0]!.daemon.node.state.groups[0]!.store.settings!.featureLevel).toBe(to);
});

test('fencing tokens rise over two restores of one backup into different clusters', async () => {
  const [[source, first], second] = [await boot(), await LoneNode.boot()];
  await source.lease('lock');
  const plan = await source.backUp();
  await source.run('DEL lock');
  let token = await source.lease('lock');
  for (const target of [first, second]) {
    await target.restore(plan);
    await target.run('DEL lock');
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
  await recover({ paths: [source.path], account: new Transcript().account, destination });
  await target.restore(planLatest(await archiveIn(place)));
  expect(await dump(target.client)).toEqual(expected);
});

test('recover warns of a directory that a node holds, and leaves a free one free', async () => {
  const source = await LoneNode.boot();
  await source.client.close();
  await source.stop();
  const warnings = async (): Promise<string[]> => {
    const progress = new Transcript();
    await recover({
      paths: [source.path],
      account: progress.account,
      destination: async () => null,
    });
    return progress.lines.filter((line) => line.startsWith('warning'));
  };
  const held = good(openDataDirectory(source.directory, 1));
  expect(await warnings()).toEqual([expect.stringContaining(`in use by process ${process.pid}`)]);
  held.release();
  expect(await warnings()).toEqual([]);
  good(openDataDirectory(source.directory, 1)).release();
});
