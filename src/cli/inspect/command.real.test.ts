import { hash as hashOf } from 'node:crypto';
import fs from 'node:fs';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { LoneNode } from '../../backup/testing/backup-stage.ts';
import { runCaptured } from '../testing/captured.ts';
import * as command from './command.ts';

/** A stopped node with a snapshot, and entries after it. */
async function stopped() {
  const node = await LoneNode.boot();
  await node.run('SET early 1');
  await node.backUp();
  await node.run(
    'ACL SETUSER ann on >hunter2',
    ['HSET', 'a b', 'field', 'private'],
    ['RPUSH', '\x1b[2J\u202e', Buffer.of(0xff)],
    ['SADD', 'k'.repeat(200), ...'abcdefghijklmnopqrst'],
  );
  const hash = /ann on (\S+)/.exec(`${await node.run('ACL LIST')}`)![1]!.slice(-20);
  await node.client.close();
  await node.stop();
  const inspect = async (...flags: string[]): Promise<string> => {
    const { text } = await runCaptured([command], ['inspect', node.path, ...flags]);
    return text;
  };
  return { path: node.path, hash, inspect };
}

const contentsOf = (path: string): string[] =>
  fs
    .readdirSync(path)
    .map((name) => `${name} ${hashOf('sha1', fs.readFileSync(join(path, name)))}`);

test('it shows the identity, the snapshot and the keys, and changes nothing', async () => {
  const { path, inspect } = await stopped();
  const before = contentsOf(path);
  const text = await inspect();
  expect(text).toMatch(/: node 1, store \w{32}, cluster \w{32}\ngroup 0: term \d+, /);
  expect(text).toMatch(/\.snapshot: through entry \d+ .* 1 key, .* voters 1\n/);
  expect(text).toContain('HSET "a b" <5 bytes> <7 bytes>\n');
  expect(text).toMatch(/SADD k{128}<72 more bytes>( <1 byte>){15} <5 more words>\n/);
  expect(contentsOf(path)).toEqual(before);
});

test('values appear only on request, and secrets and control characters never', async () => {
  const { hash, inspect } = await stopped();
  for (const flags of [[], ['--json'], ['--values'], ['--json', '--values']]) {
    const text = await inspect(...flags);
    expect(text).toContain('ACL SETUSER');
    expect(text.includes('private')).toBe(flags.includes('--values'));
    for (const hidden of [hash, 'hunter2', '\x1b', '\u202e']) expect(text).not.toContain(hidden);
  }
});

test('flags choose the entries, and JSON keeps every byte', async () => {
  const { inspect } = await stopped();
  const entries = async (...flags: string[]) =>
    (await inspect('--json', ...flags))
      .trimEnd()
      .split('\n')
      .map((line) => JSON.parse(line))
      .filter(({ type }) => type === 'entry');
  const all = await entries('--from', '1');
  expect(await entries('--limit', '2')).toEqual(all.slice(-2));
  expect(await entries('--from', `${all[1].index}`, '--limit', '2')).toEqual(all.slice(1, 3));
  const { index } = all.find(({ requests }) => requests[0]?.commands[0].name === 'RPUSH');
  const words = [
    { kind: 'key', bytes: 7, text: '\x1b[2J\u202e' },
    { kind: 'value', bytes: 1, base64: '/w==' },
  ];
  expect(await entries('--entry', `0:${index}`, '--values')).toMatchObject([
    { requests: [{ commands: [{ words }] }] },
  ]);
  expect(await inspect('--entry', '0:999')).toMatch(/BAD_FLAG .* has no entry 0:999/);
  expect(await inspect('--group', '4')).toMatch(/BAD_FLAG .* has no log of group 4/);
});

test('it names a snapshot that cannot be used, and still shows the entries', async () => {
  const { path, inspect } = await stopped();
  const file = join(path, fs.readdirSync(path).find((name) => name.endsWith('.snapshot'))!);
  fs.truncateSync(file, 200);
  expect(await inspect()).toMatch(/snapshot is cut short\n.*HSET/s);
  fs.rmSync(file);
  expect(await inspect()).toMatch(/snapshot is missing\n.*HSET/s);
});
