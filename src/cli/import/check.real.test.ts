/** The advice of `kv import --check`. A node stands in for Redis, since it answers the same commands. */
import { expect, test } from 'vitest';
import { LoneNode } from '../../backup/testing/backup-stage.ts';
import { put } from '../../backup/testing/etcd-keys.ts';
import { ANONYMOUS } from '../../client/access.ts';
import { textOf } from '../../core/protocol/resp/client.ts';
import { ClusterConnection } from '../../transfer/connection.ts';
import { adviseQuota } from '../../transfer/quota-advice.ts';
import { entriesIn } from '../configuration/entries.ts';
import { translate } from '../configuration/translate.ts';
import * as importing from '../import.ts';
import { runCaptured } from '../testing/captured.ts';

const MIB = 2 ** 20;
const GIB = 2 ** 30;

/** Sends the lines in Redis' protocol, and returns the texts of the last reply. */
async function send(node: LoneNode, ...lines: string[]) {
  const connection = new ClusterConnection([node.address()], 60_000, ANONYMOUS);
  const texts: (string | null)[][] = [];
  for (const line of lines) {
    const [reply] = await connection.send([line.split(' ')]);
    expect(reply!.kind, line).not.toBe('-');
    texts.push(reply!.items.map(textOf));
  }
  connection.close();
  return texts.at(-1);
}

const check = async (url: string, ...flags: string[]): Promise<string> =>
  (await runCaptured([importing], ['import', url, '--check', ...flags])).text;

test('the check advises the settings that the translation has, and only ever a higher quota', async () => {
  const [source, target] = [await LoneNode.boot({ quotaBytes: 3 * GIB }), await LoneNode.boot()];
  const url = `redis://${source.hostPort}`;
  expect(await check(url)).toMatch(/^quota .*; the default quota of 1GiB is enough$/m);

  const lines = ['maxmemory 2gb', 'timeout 300', 'maxclients 500', 'notify-keyspace-events AK'];
  await send(source, ...lines.map((line) => `CONFIG SET ${line}`));
  expect(await check(url)).toMatch(/^quota .* 2048 MiB or more$/m);
  const report = await check(url, '--to', target.hostPort);
  const [, quota] = /`kv config set quota (\S+) /.exec(report)!;
  await send(target, `CONFIG SET quota ${quota}`, ...report.match(/CONFIG SET .*/g)!);
  const { text } = translate({ path: 'redis.conf', text: lines.join('\n') }).finish();
  const advised = await send(target, 'CONFIG GET *');
  expect(advised).toContain('2147483648');
  for (const { key, value } of entriesIn({ path: 'kv.yaml', text })) {
    if (key !== 'listen' && key !== 'port') await send(target, `CONFIG SET ${key} ${value}`);
  }
  expect(await send(target, 'CONFIG GET *')).toEqual(advised);

  await send(target, 'CONFIG SET quota 4GiB');
  for (const from of [url, `etcd://${source.hostPort}`]) {
    const enough = await check(from, '--to', target.hostPort);
    expect(enough).toMatch(/^quota .* has a quota of 4GiB, which is enough$/m);
  }
  expect(await check(`etcd://${source.hostPort}`)).toMatch(/^quota .* 3072 MiB or more$/m);
});

test.each([
  [{ groups: 1, usedBytes: 900 * MIB }, false, 'quota 1400MiB'],
  [{ groups: 3, usedBytes: 2900 * MIB }, false, 'quota 1134MiB'],
  [{ groups: 3, usedBytes: 2900 * MIB }, true, 'is enough'],
])('the advice for %j counts the keys that share the quota', (held, isOneGroup, advice) => {
  const need = { keyBytes: 500 * MIB, limitBytes: 0, isOneGroup };
  expect(adviseQuota(need, { name: 'new:7001', quota: GIB, ...held }).text).toContain(advice);
});

test('the advised maxmemory holds the keys of both APIs, whichever moves second', async () => {
  const [source, target] = [await LoneNode.boot(), await LoneNode.boot()];
  await send(source, 'CONFIG SET maxmemory 2mb', 'SET cart book');
  for (const key of ['a', 'b', 'c']) await put(target, key, 'v'.repeat(MIB));
  const to = ['--to', target.hostPort];
  const advice = `CONFIG SET maxmemory ${4 * MIB}`;
  expect(await check(`redis://${source.hostPort}`, ...to)).toContain(advice);

  await send(target, advice);
  await put(source, 'd', 'v'.repeat(MIB));
  const url = `etcd://${source.hostPort}`;
  const [, size] = /`kv config set maxmemory (\w+)/.exec(await check(url, ...to))!;
  await send(target, `CONFIG SET maxmemory ${size}`);
  expect(await check(url, ...to)).not.toContain('maxmemory');
});

test("the check does not pass over etcd's quota of 2 GiB, which its file may name", async () => {
  const source = await LoneNode.boot({ quotaBytes: 2 * GIB });
  expect(await check(`etcd://${source.hostPort}`)).toContain('quota-backend-bytes, keep that');
});

test("several groups divide the default quota, and etcd's keys get one share", () => {
  const need = { keyBytes: 500 * MIB, limitBytes: 0, isOneGroup: true };
  expect(adviseQuota(need, null).text).toContain('With --groups, give each 500 MiB');
});
