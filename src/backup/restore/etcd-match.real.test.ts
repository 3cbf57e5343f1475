/** `kv restore` of some of etcd's keys, and `kv backup history` of one. */
import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { gunzipSync } from 'node:zlib';
import { expect, onTestFinished, test, vi } from 'vitest';
import * as backingUp from '../../cli/backup.ts';
import * as restoring from '../../cli/restore.ts';
import { runQuietly } from '../../cli/testing/captured.ts';
import { Changes } from '../../transfer/etcd/changes.ts';
import { EtcdClient } from '../../transfer/etcd/client.ts';
import { parseEtcdUrl } from '../../transfer/etcd/url.ts';
import { Folder } from '../places/folder.ts';
import { LoneNode } from '../testing/backup-stage.ts';
import { ALL, ask, list, pairsIn, put } from '../testing/etcd-keys.ts';
import { EtcdTarget } from './etcd-target.ts';

const CONFIG = { key: btoa('/c/'), range_end: btoa('/c0') };

const kv = (...args: string[]) => runQuietly([restoring, backingUp], args);

async function start(groupCount = 1) {
  const node = await LoneNode.boot({ groupCount });
  const folder = join(node.directory, 'backups');
  for (const key of ['/c/a', '/c/b', '/other']) await put(node, key, 'old');
  const restore = (flags: string) =>
    kv('restore', folder, `--nodes=${node.hostPort}`, ...flags.split(' '));
  return { node, folder, restore, backUp: () => node.backUp(new Folder(folder)) };
}

const revisionOf = async (node: LoneNode) => Number((await list(node)).header.revision);

test.each([1, 3])(
  'a deleted prefix comes back in one new revision that a watcher sees, in %d groups',
  async (groups) => {
    const { node, restore, backUp } = await start(groups);
    await node.run('SET /c/a redis');
    await backUp();
    await ask(node, 'kv/deleterange', ALL);
    await node.run('FLUSHALL');
    const after = await revisionOf(node);
    const client = new EtcdClient({
      ...parseEtcdUrl(`etcd://${node.hostPort}`)!,
      tls: null,
      timeoutMs: 30_000,
    });
    onTestFinished(() => client.close());
    const changes = await Changes.open(client, { after });
    expect((await restore('--prefix /c/ --dry-run')).listed).toContain('restore\tetcd\t/c/b\n');
    expect(await revisionOf(node)).toBe(after);
    expect(await restore('--prefix /c/')).toMatchObject({
      exit: 0,
      said: expect.stringContaining('restored 3 keys'),
    });
    await changes.wait(true);
    expect(changes.take().map(({ kv }) => kv!.modRevision)).toEqual([after + 1, after + 1]);
    expect([await pairsIn(node), await node.run('EXISTS /c/a')]).toEqual([
      ['/c/a=old', '/c/b=old'],
      1,
    ]);
    expect((await restore('--prefix /c/')).said).toContain('3 equal');
  },
);

test('changed and newer keys stay unless flags say otherwise, and a lock of today always stays', async () => {
  const { node, restore, backUp } = await start();
  await backUp();
  await ask(node, 'lease/grant', { ID: 7, TTL: 600 });
  for (const key of ['/c/a', '/c/new', '/elsewhere']) await put(node, key, 'new');
  await put(node, '/c/lock', 'held', { lease: 7 });
  const { exit, listed, said } = await restore('--prefix /c/');
  expect([exit, listed]).toEqual([4, 'conflict\tetcd\t/c/a\n']);
  expect(said).toContain("1 of etcd's keys was created since, such as /c/new");
  expect((await restore('--prefix /none/ --etcd --delete-newer')).said).toContain('no key matched');
  await restore('--prefix /c/a --to-prefix /copy');
  expect((await restore('--prefix /c/ --etcd --overwrite --delete-newer')).exit).toBe(0);
  expect(await pairsIn(node)).toEqual([
    '/c/a=old',
    '/c/b=old',
    '/c/lock=held',
    '/copy=old',
    '/elsewhere=new',
    '/other=old',
  ]);
});

test('a write between the read and the Txn is not overwritten', async () => {
  const { node, restore, backUp } = await start();
  await backUp();
  await ask(node, 'kv/deleterange', CONFIG);
  const { commit } = EtcdTarget.prototype;
  const racing = vi.spyOn(EtcdTarget.prototype, 'commit');
  onTestFinished(() => racing.mockRestore());
  racing.mockImplementationOnce(async function (this: EtcdTarget, writes) {
    await put(node, '/c/b', 'raced');
    return await commit.call(this, writes);
  });
  expect((await restore('--prefix /c/')).listed).toBe('conflict\tetcd\t/c/b\n');
  expect(await pairsIn(node, CONFIG)).toEqual(['/c/a=old', '/c/b=raced']);
});

test('keys with a lease come back only on request, whether the lease has ended or not', async () => {
  const { node, restore, backUp } = await start();
  for (const ID of [7, 8]) {
    await ask(node, 'lease/grant', { ID, TTL: 600 });
    await put(node, `/l/${ID}`, 'v', { lease: ID });
  }
  await backUp();
  expect((await restore('--prefix /l/')).exit).toBe(0);
  await ask(node, 'kv/deleterange', ALL);
  await ask(node, 'lease/revoke', { ID: 8 });
  expect(await restore('--prefix /l/')).toMatchObject({
    exit: 1,
    said: expect.stringMatching(/only --keep-etcd-leases restores it.*leased keys \(2\)/s),
  });
  expect((await restore('--prefix /l/ --allow-missing leased-keys')).exit).toBe(0);
  expect(await pairsIn(node)).toEqual([]);
  expect((await restore('--prefix /l/ --keep-etcd-leases')).exit).toBe(0);
  expect((await list(node)).kvs).toMatchObject([{ lease: '7' }, { lease: '8' }]);
});

test("a restore of '*' leaves etcd's keys alone, and those that the cluster lacks are a gap", async () => {
  const { node, restore, backUp } = await start();
  await node.run('SET job 1');
  await backUp();
  expect((await restore('--match *')).exit).toBe(0);
  await put(node, '/other', 'new');
  expect((await restore('--match *')).said).toContain("etcd's keys (1)");
  await ask(node, 'kv/deleterange', ALL);
  expect(await restore('--match *')).toMatchObject({
    exit: 1,
    said: expect.stringMatching(/also matched 3 of etcd's keys.*etcd's keys \(3\)/s),
  });
  for (const flag of ['--db 0', '--allow-missing etcd-keys'])
    expect((await restore(`--match * ${flag}`)).exit).toBe(0);
  expect((await restore('--match */a')).said).toContain(
    "no Redis key matched the pattern, but 1 of etcd's",
  );
  expect(await pairsIn(node)).toEqual([]);
  await restore('--match * --etcd');
  expect(await pairsIn(node)).toHaveLength(3);
});

test("a large prefix comes back within the cluster's lower limits of a Txn", async () => {
  const { node, restore, backUp } = await start();
  for (let from = 0; from < 300; from += 100) {
    const puts = Array.from({ length: 100 }, (_, n) => ({ key: btoa(`/c/${from + n}`) }));
    await ask(node, 'kv/txn', { success: puts.map((request_put) => ({ request_put })) });
  }
  for (const key of ['/c/x', '/c/y']) await put(node, key, 'v'.repeat(900_000));
  const before = await pairsIn(node);
  await backUp();
  await ask(node, 'kv/deleterange', CONFIG);
  await node.run('SETTINGS SET etcd-max-txn-ops 50');
  expect((await restore('--prefix /c/')).said).toContain('restored 304 keys');
  expect(await pairsIn(node)).toEqual(before);
});

test("a user needs only the rights on the prefix of etcd's keys", async () => {
  const { node, restore, backUp } = await start();
  await backUp();
  await ask(node, 'kv/deleterange', ALL);
  const perm = { ...CONFIG, permType: 'READWRITE' };
  for (const name of ['root', 'app'])
    await ask(node, 'auth/user/add', { name, password: 'secret' });
  await ask(node, 'auth/user/grant', { user: 'root', role: 'root' });
  await ask(node, 'auth/role/add', { name: 'config' });
  await ask(node, 'auth/role/grant', { name: 'config', perm });
  await ask(node, 'auth/user/grant', { user: 'app', role: 'config' });
  await ask(node, 'auth/enable', {});
  expect((await restore('--prefix /c/')).said).toContain('AUTH_REQUIRED');
  vi.stubEnv('APEX_PASSWORD', 'secret');
  expect((await restore('--prefix /other --user app')).said).toContain('FORBIDDEN');
  expect((await restore('--prefix /c/ --user app')).said).toContain('restored 2 keys');
});

test.each([1, 3])(
  'the history of a key names the revision that --before undoes, in %d groups',
  async (groups) => {
    const { node, folder, restore } = await start(groups);
    const { stop } = await node.follow(new Folder(folder));
    await put(node, '/c/a', 'new');
    await ask(node, 'kv/deleterange', CONFIG);
    await ask(node, 'lease/grant', { ID: 7, TTL: 600 });
    await put(node, '/c/a', 'leased', { lease: 7 });
    await ask(node, 'lease/revoke', { ID: 7 });
    await node.run('SET /c/b redis');
    await stop();
    const history = async (...words: string[]) =>
      (await kv('backup', 'history', folder, ...words)).listed
        .trimEnd()
        .split('\n')
        .map((line) => line.split('\t').slice(1).join(' '));
    expect(await history('/c/a')).toEqual([
      'snapshot string old etcd revision 2',
      'write string new etcd revision 5',
      'delete etcd revision 6',
      'write string leased leased etcd revision 7',
      'expire etcd revision 8',
    ]);
    expect(await history('/c/b')).toHaveLength(4);
    expect(await history('/c/b', '--db', '0')).toEqual(['snapshot missing', 'write string redis']);
    expect(await history('/none')).toEqual(['snapshot missing']);
    await node.backUp(new Folder(folder));
    expect((await restore('--prefix /c/ --etcd --before 99')).said).toContain(
      'only up to revision 8',
    );
    expect((await restore('--prefix /c/ --etcd --before 6')).exit).toBe(0);
    expect(await pairsIn(node, CONFIG)).toEqual(['/c/a=new', '/c/b=old']);
  },
);

test('--before names --etcd if only etcd has reached that revision', async () => {
  const { node, restore, backUp } = await start();
  for (let count = 0; count < 20; count++) await put(node, '/c/a');
  await backUp();
  const adviceAt = async (revision: number) =>
    (await restore(`--prefix /c/ --before ${revision}`)).said;
  expect(await adviceAt(20)).toMatch(/only up to revision .* add --etcd/);
  expect(await adviceAt(99)).not.toContain('--etcd');
});

test('--before names --etcd if the archive begins after that revision', async () => {
  const { node, restore, backUp } = await start();
  await node.run('SET job 1');
  await backUp();
  expect((await restore('--prefix /c/ --before 1')).said).toMatch(/no backup from .* add --etcd/);
});

test("another tool's file is named with the command that loads it, and is not called damaged", async () => {
  const { node } = await start();
  const gzipped = readFileSync(
    new URL('../../transfer/etcd-file/testdata/etcd-3.7.db.gz', import.meta.url),
  );
  for (const [name, bytes, kind] of [
    ['nightly.db', gunzipSync(gzipped), 'a snapshot of etcd'],
    ['nightly.db.gz', gzipped, 'a snapshot of etcd'],
    ['dump.rdb', 'REDIS0011', 'an RDB file'],
    ['a.aof', '*2\r\n$6\r\nSELECT\r\n$1\r\n0\r\n', "Redis' append-only file"],
    ['a.jsonl', '{"db":0,"key":"a","value":"b"}\n', 'an export in JSON lines'],
  ] as const) {
    const path = join(node.directory, name);
    writeFileSync(path, bytes);
    const { said } = await kv('restore', path, `--nodes=${node.hostPort}`);
    expect(said).toContain(`${path} is ${kind}. Run \`kv import ${path} `);
    expect(said).not.toContain('DAMAGED');
  }
  const { said } = await kv('restore', node.directory, `--nodes=${node.hostPort}`);
  expect(said).toContain('nightly.db.gz is a snapshot of etcd');
});
