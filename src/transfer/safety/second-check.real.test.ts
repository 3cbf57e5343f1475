/** Each tool meets a result that its own bookkeeping takes for a success. A node plays Redis. */

import { mkdtempDisposableSync, readFileSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, onTestFinished, test, vi } from 'vitest';
import { Folder } from '../../backup/places/folder.ts';
import { cutOverFrom } from '../../backup/standby/switch-over.ts';
import { LoneNode, Transcript } from '../../backup/testing/backup-stage.ts';
import { numbers, start, TIMEOUT_MS } from '../../backup/testing/standby-stage.ts';
import * as exporting from '../../cli/export.ts';
import * as importing from '../../cli/import.ts';
import * as restoring from '../../cli/restore.ts';
import { runCaptured } from '../../cli/testing/captured.ts';
import { ANONYMOUS } from '../../client/access.ts';
import { encodeCommands } from '../../core/protocol/resp/client.ts';
import { ClusterConnection } from '../connection.ts';
import { withOutput } from '../files/output-file.ts';
import { CommandSink } from '../follow/sink.ts';
import { findMismatch, findShortfall } from './counts.ts';
import { demandKeysInFile } from './read-back.ts';
import { WrittenKeys } from './written-keys.ts';

const EVICTING = 'EVICTION SET maxmemory 300000 maxmemory-policy allkeys-lru';
/** The names fill more than one page of WrittenKeys. */
const SETS = numbers(1200).map((n) => ['SET', `${n}`.padEnd(1000, 'k'), 'v']);

async function kv(node: LoneNode, ...words: string[]) {
  const line = [...words, '--nodes', node.hostPort];
  return await runCaptured([exporting, importing, restoring], line);
}

test('no import or restore is silent about a cluster that evicts its keys', async () => {
  const [source, target] = [await LoneNode.boot(), await LoneNode.boot()];
  const pathOf = (name: string) => join(source.directory, name);
  await source.client.callAll(SETS);
  await source.backUp(new Folder(pathOf('backups')));
  await kv(source, 'export', pathOf('keys.jsonl'));
  writeFileSync(pathOf('keys.aof'), encodeCommands(SETS));
  await target.run(EVICTING);
  for (const words of [
    ['import', `redis://${source.hostPort}`],
    ['import', pathOf('keys.jsonl')],
    ['restore', pathOf('backups'), '--match', '*'],
    ['import', pathOf('keys.aof')],
  ]) {
    const text = expect.stringMatching(/no longer has \d+ of the 1200 written|evicts keys as soon/);
    expect(await kv(target, ...words), words.join(' ')).toEqual({ status: 1, text });
    await target.run('FLUSHALL');
  }
  const restore = [
    'restore',
    pathOf('backups'),
    '--http',
    `127.0.0.1:${target.address(1, 'httpPort').port}`,
  ];
  expect(await kv(target, ...restore)).toEqual({
    status: 1,
    text: expect.stringContaining('the cluster evicts keys'),
  });
  await expect(target.run('SET early 1')).rejects.toThrow(/RESTORING/);
  expect(await kv(target, ...restore, '--allow-missing=keys')).toMatchObject({ status: 0 });
});

test('neither a key that a client has removed nor a missing TMPDIR fails an import', async () => {
  const [node, progress, written] = [await LoneNode.boot(), new Transcript(), new WrittenKeys()];
  const connection = new ClusterConnection([node.address()], TIMEOUT_MS, ANONYMOUS);
  onTestFinished(() => {
    connection.close();
    vi.unstubAllEnvs();
  });
  await written.add(0, Buffer.from('consumed'), null);
  await written.demandPresent(connection, progress.account);
  await node.run(EVICTING);
  await written.demandPresent(connection, progress.account);
  vi.stubEnv('TMPDIR', join(node.directory, 'missing'));
  for (const [, key] of SETS) await written.add(0, Buffer.from(key!), null);
  await written.demandPresent(connection, progress.account);
  expect(progress.lines.join()).toMatch(/(clients have removed.*){2}/);
  expect(progress.account.verdict()).toBeNull();
});

test.each(['jsonl', 'csv'])(
  'an export as %s of no keys or of odd ones passes its check',
  async (format) => {
    const node = await LoneNode.boot();
    const exported = () => kv(node, 'export', join(node.directory, `keys.${format}`));
    expect(await exported()).toMatchObject({ status: 0 });
    const odd = ['', ' ', '#', '=1', 'key', '"', '\r\n', '\0', '\ufeff', '\ufffd', Buffer.of(255)];
    await node.run(...odd.map((it) => ['SET', it, it]), 'SET far 1 PXAT 9007199254740000');
    expect(await exported()).toEqual({ status: 0, text: expect.stringContaining('12 keys') });
  },
);

test('a cut-over refuses a target whose fullest group would evict, until its advice is taken', async () => {
  const { source, target, sides, progress, follow } = await start(1, 4);
  await source.run(['SET', 'large', 'v'.repeat(200_000)]);
  await source.run('EVICTION SET maxmemory-policy allkeys-lru');
  await target.run(EVICTING);
  await follow();
  await expect(cutOverFrom(sides, progress.account, TIMEOUT_MS)).rejects.toThrow(
    /set maxmemory 1MiB/,
  );
  await source.run('SET open 1');
  await target.run(`EVICTION SET maxmemory ${3 << 20}`);
  await cutOverFrom(sides, progress.account, TIMEOUT_MS);
  expect(await target.run('DBSIZE')).toBe(2);
});

test('a standby that lacks a key does not catch up', async () => {
  const { source, sides, progress, follow, miss, ended } = await start(1, 1);
  await source.run('MSET kept 1 lost 1');
  await follow();
  await miss(async () => {
    const sink = await CommandSink.begin(sides.fence);
    sink.write(0, ['DEL', 'lost'], 0);
    await sink.drain();
  });
  const said = progress.lines.length;
  await follow();
  await expect(ended()).rejects.toThrow(/counts 2 keys in database 0, and .* counts 1/);
  expect(progress.lines.slice(said).join()).not.toContain('caught up');
});

test.each([
  ['jsonl', '{"key":"a","value":"1"}\n', /it has 1 key, not 2/],
  ['csv', 'key,value\na,1\nb,"2', /never closed/],
  ['rdb', 'REDIS0011', /fails its check/],
] as const)('a faulty export as %s leaves the older file', async (format, text, message) => {
  using folder = mkdtempDisposableSync(join(tmpdir(), 'apex-kv-export-'));
  const path = join(folder.path, 'keys');
  writeFileSync(path, 'older');
  const writing = withOutput(
    path,
    (write) => write(text),
    (file) => demandKeysInFile(file, { format, keys: 2 }, new Transcript().account),
  );
  await expect(writing).rejects.toThrow(message);
  expect(readFileSync(path, 'utf8')).toBe('older');
});

test('a difference is certain only while no client writes', async () => {
  let calls = 100;
  const countOf = (keys: number) => async () => new Map([[3, keys]]);
  const sides = { source: countOf(5), target: countOf(4) };
  const found = await Promise.all([
    findMismatch({ ...sides, writes: async () => '' }),
    findMismatch({ ...sides, writes: async () => `${calls++}` }),
    findShortfall(
      async () => 5,
      async () => 4,
    ),
    findShortfall(
      async () => calls++,
      async () => 4,
    ),
  ]);
  expect(found.map((it) => it?.isCertain)).toEqual([true, false, true, false]);
});
