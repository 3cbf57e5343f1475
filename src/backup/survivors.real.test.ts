/** What `kv recover` tells an operator about a real node's directory, and about wrong paths. */
import { cpSync, readdirSync, readFileSync, symlinkSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import * as inspect from '../cli/inspect/command.ts';
import * as recover from '../cli/recover.ts';
import { runCaptured } from '../cli/testing/captured.ts';
import { groupCountFor } from '../core/router/ring.ts';
import { until } from '../runtime/testing/cluster.ts';
import { markSetBack } from '../runtime/testing/set-back.ts';
import { LoneNode, QUICK_ELECTIONS } from './testing/backup-stage.ts';

const kv = (...args: string[]) => runCaptured([recover, inspect], args);

/** It uses Redis' protocol, because the session of our library would write to every group. */
async function stoppedAfter(groups: number, ...commands: string[]): Promise<LoneNode> {
  const node = await LoneNode.boot({ groupCount: groupCountFor(groups) });
  const redis = node.connect();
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

test('an older copy is named, and needs the flag unless intact directories make up for it', async () => {
  const node = await stoppedAfter(1, 'SET a 1');
  const [copy, file] = [join(node.directory, 'copy'), join(node.directory, 'recovered.apexkv')];
  cpSync(node.path, copy, { recursive: true });
  markSetBack(copy);
  expect((await kv('inspect', copy)).text).toContain('is an older copy');
  const refused = await kv('recover', copy, '--to', file);
  expect(refused.status).not.toBe(0);
  expect(refused.text).toMatch(/SOURCE_INCOMPLETE .* older copy.*--allow-incomplete/);
  const allowed = await kv('recover', copy, '--to', file, '--allow-incomplete');
  expect(allowed).toEqual({ status: 0, text: expect.stringMatching(/; incomplete.* older copy/) });
  const both = await kv('recover', copy, node.path, '--to', file, '--force');
  expect(both).toEqual({ status: 0, text: expect.stringContaining(`note: ${copy} was put back`) });
  expect(both.text).not.toContain('incomplete');
});

test('a warning names a longer log that the later term of an older copy hides', async () => {
  const node = await LoneNode.boot();
  const putBack = await node.copy();
  await node.run(...Array.from({ length: 20 }, (_, key) => `SET ${key} 1`));
  const intact = join(node.directory, 'intact');
  cpSync(node.path, intact, { recursive: true });
  await putBack();
  await node.start({}, QUICK_ELECTIONS);
  await node.run('SET other 1');
  await node.stop();
  markSetBack(node.path);
  const { text } = await kv('recover', intact, node.path);
  expect(text).toMatch(/warning: that older copy has a later term, but \S+intact has the log/);
});
