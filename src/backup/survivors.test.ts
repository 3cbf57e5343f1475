/** What `kv recover` tells an operator about a real node's directory, and about wrong paths. */
import { readdirSync, readFileSync, symlinkSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import * as inspect from '../cli/inspect/command.ts';
import * as recover from '../cli/recover.ts';
import { runToExit } from '../cli/testing/captured.ts';
import { RespConnection } from '../client/resp-connection.ts';
import { groupCountFor } from '../core/router/ring.ts';
import { until } from '../runtime/testing/cluster.ts';
import { HOST } from '../runtime/testing/ports.ts';
import { LoneNode } from './testing/backup-stage.ts';

const kv = (...args: string[]) => runToExit([recover, inspect], args);

/** It uses Redis' protocol, because the session of our library would write to every group. */
async function stoppedAfter(groups: number, ...commands: string[]): Promise<LoneNode> {
  const node = await LoneNode.boot({ groupCount: groupCountFor(groups) });
  const { port } = node.members[0]!.listeners.ports;
  const redis = new RespConnection({ host: HOST, port }, { timeoutMs: 60_000 });
  for (const command of commands) {
    // Each write gets a later time than the one before it.
    const now = Date.now();
    await until(() => Date.now() > now + 2);
    expect((await redis.call(...command.split(' '))).kind).toBe('+');
  }
  redis.close();
  await node.stop();
  return node;
}

const refusal = (cause: string) => ({ status: 2, text: expect.stringContaining(cause) });

test('with several groups, a note names the idle group that dates the report', async () => {
  const one = await kv('recover', (await stoppedAfter(1, 'SET a 1')).path);
  expect(one).toEqual({ status: 0, text: expect.stringMatching(/writes after 2\S+ may be/) });
  expect(one.text).not.toContain('note: that time');

  const unused = await kv('recover', (await stoppedAfter(3, 'SET a 1')).path);
  expect(unused.text).toContain('writes after 1970-');
  expect(unused.text).toMatch(/the log of group \d has no write. The latest entry .* is from 2/);

  const writes = Array.from({ length: 30 }, (_, key) => `SET ${key} 1`);
  const used = await stoppedAfter(3, 'ACL SETUSER ann on >secret', ...writes);
  const { text } = await kv('recover', used.path);
  const [, reported, latest] = /after (2\S+) may .* idle since.* is from (\S+)/s.exec(text)!;
  expect(Date.parse(latest!)).toBeGreaterThan(Date.parse(reported!));
});

test('a path that is no directory is named as a mistake, not as a failing disk', async () => {
  const node = await stoppedAfter(1, 'SET a 1');
  const file = join(node.directory, 'file');
  writeFileSync(file, '');
  for (const command of ['recover', 'inspect']) {
    for (const path of [join(node.directory, 'missing'), file, join(file, 'below')]) {
      expect(await kv(command, path)).toEqual(refusal(`BAD_PLACE there is no directory ${path}`));
    }
  }
});

test('an existing file is refused before the replay, and stays as it is', async () => {
  const node = await stoppedAfter(1, 'SET a 1');
  const file = join(node.directory, 'taken.apexkv');
  writeFileSync(file, 'earlier');
  const result = await kv('recover', node.path, '--to', file);
  expect(result).toEqual(refusal('exists; --force replaces it'));
  expect(result.text).not.toContain('has the log through');
  expect(readFileSync(file, 'utf8')).toBe('earlier');
});

test('a symbolic link does not let the backup go into the data directory', async () => {
  const node = await stoppedAfter(1, 'SET a 1');
  const link = join(node.directory, 'link');
  symlinkSync(node.path, link);
  const before = readdirSync(node.path);
  for (const [directory, to] of [
    [node.path, join(link, 'recovered.apexkv')],
    [node.path, join(link, 'new/folder')],
    [link, join(node.path, 'recovered.apexkv')],
  ] as const) {
    expect(await kv('recover', directory, '--to', to)).toEqual(refusal('--to is inside'));
  }
  expect(readdirSync(node.path)).toEqual(before);
});
