/** A move says early what it would refuse in its target, and its advice works. A node stands in for Redis. */
import { expect, onTestFinished, test, vi } from 'vitest';
import { LoneNode } from '../../backup/testing/backup-stage.ts';
import { ANONYMOUS } from '../../client/access.ts';
import { USUAL_NAMED } from '../../core/named-settings.ts';
import { textOf } from '../../core/protocol/resp/client.ts';
import { ClusterConnection } from '../../transfer/connection.ts';
import * as importing from '../import.ts';
import { runCaptured } from '../testing/captured.ts';

const MIB = 2 ** 20;
const JOB = 'j'.repeat(MIB / 2);
const WITH_HOME = { groupCount: 5, named: { ...USUAL_NAMED, spreadPrefixes: 'cache:' } };

async function send(node: LoneNode, line: string): Promise<string | null> {
  const connection = new ClusterConnection([node.address()], 60_000, ANONYMOUS);
  return textOf((await connection.send([line.split(' ')]).finally(() => connection.close()))[0]!);
}

const run = (url: string, target: LoneNode, ...flags: string[]) =>
  runCaptured([importing], ['import', url, '--to', target.hostPort, ...flags]);

async function followAdvice(target: LoneNode, text: string): Promise<void> {
  for (const [, words] of text.matchAll(/config set ((?:quota|maxmemory|cache-size) \w+)/gi))
    expect(await send(target, `CONFIG SET ${words}`)).toBe('OK');
}

async function withQueue(): Promise<LoneNode> {
  const source = await LoneNode.boot();
  await send(source, 'CONFIG SET maxmemory 3mb');
  for (let job = 0; job < 4; job++) await send(source, `RPUSH queue ${JOB}`);
  return source;
}

test.each(['redis', 'apex'])(
  'the check of %s:// knows which group gets a queue',
  async (scheme) => {
    const source = await withQueue();
    const target = await LoneNode.boot({ ...WITH_HOME, quotaBytes: 2 * MIB });
    const url = `${scheme}://${source.hostPort}`;
    const { status, text } = await run(url, target, '--check');
    expect([status, text]).toEqual([
      1,
      expect.stringMatching(/^refused .* its home group counts/m),
    ]);
    await followAdvice(target, text);
    expect(await run(url, target, '--check')).toMatchObject({ status: 0 });
    // Each group learns of a new limit a little after the command's reply.
    const copy = () => run(`redis://${source.hostPort}`, target);
    await expect.poll(copy, { timeout: 60_000 }).toMatchObject({ status: 0 });
  },
);

test('the check counts search indexes, which may need more room than their keys', async () => {
  const [source, target] = [await LoneNode.boot(), await LoneNode.boot({ quotaBytes: 2 * MIB })];
  const words = Array.from({ length: 1000 }, (_, at) => `w${at}`).join();
  await send(source, 'FT.CREATE i SCHEMA t TAG');
  for (let key = 0; key < 60; key++) await send(source, `HSET ${key} t ${words}`);
  const url = `redis://${source.hostPort}`;
  const { status, text } = await run(url, target, '--check');
  expect([status, text]).toEqual([1, expect.stringMatching(/^refused .* its keys count/m)]);
  await followAdvice(target, text);
  expect(await run(url, target)).toMatchObject({ status: 0 });
});

test.each(['redis://ops:crocus@', 'etcd://ops:crocus@', 'apex://ops@'])(
  'the check of %s says that an open target would be refused',
  async (start) => {
    const [source, target] = [await LoneNode.boot(), await LoneNode.boot()];
    vi.stubEnv('APEX_SOURCE_PASSWORD', 'crocus');
    onTestFinished(() => void vi.unstubAllEnvs());
    await source.run('ACL SETUSER ops on >crocus ~* &* +@all', 'ACL SETUSER default off');
    const url = start + source.hostPort;
    expect(await run(url, target, '--check')).toMatchObject({
      status: 1,
      text: expect.stringMatching(/^refused .* everybody could read the copy/m),
    });
    expect((await run(url, target, '--check', '--allow-open-copy')).text).not.toMatch(/^refused/m);
  },
);

test('at level 8, a home group takes five jobs with a maxmemory of six', async () => {
  const named = { ...WITH_HOME.named, maxmemory: 3 * MIB };
  const node = await LoneNode.boot({ ...WITH_HOME, named, featureLevel: 8 });
  for (const key of ['queue', 'cache:1'])
    for (let job = 0; job < 6; job++) await send(node, `RPUSH ${key} ${JOB}`);
  expect([await send(node, 'LLEN queue'), await send(node, 'LLEN cache:1')]).toEqual(['5', '1']);
});

test.each(['redis', 'apex'])('the check of %s:// knows the size of the cache', async (scheme) => {
  const [source, target] = [await LoneNode.boot(), await LoneNode.boot()];
  for (let key = 0; key < 4; key++) await send(source, `SET login:${key} ${JOB}`);
  await send(source, 'CONFIG SET maxmemory-policy allkeys-lru');
  await send(target, 'CONFIG SET cache-size 1MiB maxmemory-policy allkeys-lru');
  const url = `${scheme}://${source.hostPort}`;
  const { status, text } = await run(url, target, '--check');
  expect([status, text]).toEqual([1, expect.stringMatching(/^refused .* its cached keys count/m)]);
  if (scheme === 'redis') expect(await run(url, target)).toMatchObject({ status: 1 });
  await target.run('FLUSHALL');
  await followAdvice(target, text);
  expect(await run(url, target, '--check')).toMatchObject({ status: 0 });
});
