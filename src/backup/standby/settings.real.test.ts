/** A standby behaves like its source, or the tools name the difference. */
import { expect, test } from 'vitest';
import { LoneNode } from '../testing/backup-stage.ts';
import { allOfEtcd, numbers, putEtcd, start, TIMEOUT_MS } from '../testing/standby-stage.ts';
import { cutOverFrom, promote } from './switch-over.ts';

const QUOTA = { quotaBytes: 256 * 1024 };
const LRU = 'SETTINGS SET maxmemory-policy allkeys-lru';

test('the scope of eviction comes along, also if it has changed while no importer ran', async () => {
  const { source, target, sides, progress, follow, miss } = await start(1, 3);
  await source.run(`${LRU} maxmemory-databases 3`, 'NOTIFICATIONS SET Ex');
  await follow();
  await miss(() => source.run(['SETTINGS', 'SET', 'maxmemory-databases', '']));
  await follow();
  await source.run(['SETTINGS', 'SET', 'maxmemory-prefixes', Buffer.from('caché:')]);
  await cutOverFrom(sides, progress.account, TIMEOUT_MS);
  for (const name of ['policy', 'prefixes', 'databases']) {
    const get = `SETTINGS GET maxmemory-${name}`;
    expect(await target.run(get)).toEqual(await source.run(get));
  }
  expect(await target.run('NOTIFICATIONS GET')).toBe('xE');
});

test("the importer warns of a standby below its source's feature level, and names the remedy", async () => {
  const { progress, follow, caughtUp } = await start(1, await LoneNode.boot({ featureLevel: 8 }));
  await follow();
  await caughtUp();
  expect(progress.lines.join('\n')).toMatch(
    /^warning: .* has a lower feature level .* `kv config set feature-level \d+ --\S+ \S+` there/m,
  );
});

test('a switch-over stops for a standby that protects less, until the operator accepts that', async () => {
  const { source, target, sides, progress, follow } = await start(1, 1);
  await target.run(`${LRU} durability unsafe timeout 900`);
  await follow();
  await expect(cutOverFrom(sides, progress.account, TIMEOUT_MS)).rejects.toThrow(
    /set durability durable --\S+ \S+` and `kv config set maxmemory-policy noeviction --\S+ \S+` there.*--accept-settings/,
  );
  await source.run('SET still open');
  progress.lines.length = 0;
  await cutOverFrom({ ...sides, acceptsSettings: true }, progress.account, TIMEOUT_MS);
  expect(progress.lines.join('\n')).toMatch(/differ: timeout \(.*\nwarning: .* durability \(/);
});

test('a switch-over stops for the prefix *, which evicts the queues that no scope spares', async () => {
  const { source, target, sides, progress, follow } = await start(1, 1);
  await source.run(LRU);
  await target.run(`${LRU} maxmemory-prefixes *`);
  await follow();
  await expect(cutOverFrom(sides, progress.account, TIMEOUT_MS)).rejects.toThrow(
    /maxmemory-prefixes.*--accept-settings/,
  );
  await source.run('SETTINGS SET maxmemory-prefixes *');
  await cutOverFrom(sides, progress.account, TIMEOUT_MS);
});

test("a promotion names the differences from the source's last settings", async () => {
  const { source, target, sides, progress, follow, caughtUp, ended } = await start(1, 1);
  await follow();
  await source.run(LRU, ['SETTINGS', 'SET', 'maxmemory-prefixes', Buffer.from('caché:')]);
  await caughtUp();
  await target.run('SETTINGS SET maxmemory-prefixes c');
  progress.lines.length = 0;
  const importer = ended();
  await promote({ ...sides, isForced: true }, progress.account);
  await importer;
  expect(progress.lines.filter((line) => line.includes('in the source'))).toEqual([
    expect.stringMatching(
      /^warning: .*: maxmemory-prefixes \(caché: in the source, c in the target\)\./,
    ),
  ]);
});

test("a standby with its source's quota holds a full source, also when that uses its margin", async () => {
  const stage = await start(await LoneNode.boot(QUOTA), await LoneNode.boot(QUOTA));
  const { source, sides, progress, follow, differences } = stage;
  const isStored = (write: Promise<unknown>) =>
    write.then(
      () => true,
      () => false,
    );
  await source.run(...numbers(100).map((n) => `RPUSH jobs ${n}`));
  for (const n of numbers(40)) await putEtcd(source, `key${n}`, 'a'.repeat(2000));
  await follow();
  let keys = 0;
  for (const bytes of [20_000, 1000, 1])
    while (await isStored(source.run(['SET', `key${keys++}`, 'v'.repeat(bytes)])));
  for (const n of numbers(90)) await source.run(`LMOVE jobs worker${n} LEFT LEFT`);
  expect(await differences()).toEqual([]);
  await stage.miss(async () => {
    await source.run('DEL key0');
    for (const n of numbers(40)) await putEtcd(source, `key${n}`, 'b'.repeat(2000));
  });
  await follow();
  await cutOverFrom(sides, progress.account, TIMEOUT_MS);
  expect(await stage.target.run('DBSIZE')).toBe(await source.run('DBSIZE'));
  expect((await allOfEtcd(stage.target)).kvs).toEqual((await allOfEtcd(source)).kvs);
});

test('a standby above its lower quota stops a switch-over, and a promotion says that it is full', async () => {
  const { source, sides, progress, follow, ended } = await start(1, await LoneNode.boot(QUOTA));
  await source.run(['SET', 'job', 'v'.repeat(QUOTA.quotaBytes)]);
  await follow();
  await expect
    .poll(() => progress.lines.join('\n'), { timeout: TIMEOUT_MS })
    .toMatch(/^warning: a cut-over would be refused\. \S+ refuses new data/m);
  await expect(cutOverFrom(sides, progress.account, TIMEOUT_MS)).rejects.toThrow(
    /no cut-over: \S+ refuses new data .*`kv config set quota 1MiB /,
  );
  const importer = ended();
  await promote({ ...sides, isForced: true }, progress.account);
  await importer;
  expect(progress.lines.join('\n')).toMatch(/^note: \S+ refuses new data/m);
});

test('a cache at its limit switches over to a standby with the same limit', async () => {
  const { source, target, sides, progress, follow } = await start(1, 1);
  await source.run(['SET', 'job', 'v'.repeat(100_000)]);
  for (const node of [source, target])
    await node.run(`${LRU} maxmemory-prefixes cache: maxmemory 100000`);
  await follow();
  await cutOverFrom(sides, progress.account, TIMEOUT_MS);
  expect(await target.run('DBSIZE')).toBe(1);
});

test('a first copy leaves no flush in the audit trail, and an emptied copy is no success', async () => {
  const { source, target, sides, progress, follow } = await start(1, 1);
  await source.run('SET a 1');
  await follow();
  await cutOverFrom(sides, progress.account, TIMEOUT_MS);
  for (const kind of ['flush', 'functions'])
    expect(await target.run(`AUDIT READ 0 9 ${kind}`)).toHaveLength(1);
  await cutOverFrom(sides, progress.account, TIMEOUT_MS);
  await target.run('FLUSHALL');
  await expect(cutOverFrom(sides, progress.account, TIMEOUT_MS)).rejects.toThrow(
    /has none of the 1 key/,
  );
});
