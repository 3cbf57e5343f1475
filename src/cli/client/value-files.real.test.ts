/** Values such as `@file`, `-` and `--help`, through the real command and a real node. */
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { beforeAll, expect, test } from 'vitest';
import { MAIN } from '../../runtime/testing/main-file.ts';
import { stageOfAll } from '../../runtime/testing/stage.ts';
import { openClient } from './connect.ts';
import { parseLine } from './grammar.ts';
import { valueSource } from './value-files.ts';

const BYTES = '\x00\xff\r\n';
const stage = stageOfAll(1);

beforeAll(() => {
  writeFileSync(join(stage.directory, 'photo'), BYTES, 'latin1');
  writeFileSync(join(stage.directory, 'empty'), '');
  writeFileSync(join(stage.directory, 'set.lua'), "return redis.call('set', 'k', ARGV[1])");
});

/** `kv` in the shell line is the client. Returns what the key `k` holds afterwards. */
async function outcomeOf(line: string) {
  const { port } = stage.ports;
  const client = openClient([{ host: '127.0.0.1', port }], 60_000);
  await client.put('k', 'old');
  const script = `kv() { "$0" "$MAIN" client 127.0.0.1:${port} "$@"; }; ${line}`;
  const child = spawn('sh', ['-c', script, process.execPath], {
    cwd: stage.directory,
    env: { ...process.env, MAIN },
    stdio: ['ignore', 'ignore', 'pipe'],
  });
  const [complaints, [exit]] = await Promise.all([child.stderr.toArray(), once(child, 'close')]);
  const value = (await client.getBytes('k'))?.toString('latin1');
  await client.close();
  return { value, exit, complaints: complaints.join('') };
}

test.each([
  ['kv PUT k @photo', '@photo', 0, /is taken as text; with --files it names a file/],
  ['kv SET k @./missing', '@./missing', 0, /is taken as text/],
  ['kv --no-files PUT k @photo', '@photo', 0, /^$/],
  ['kv --files SET k @photo XX', BYTES, 0, /^$/],
  ['kv PUT k @photo --files', BYTES, 0, /^$/],
  ['kv --files PUT k @missing', 'old', 2, /does not exist; nothing was sent/],
  ['kv --files PUT k @/dev/zero', 'old', 2, /over 512 MiB/],
  ['kv EVAL @set.lua 0 @photo', '@photo', 0, /^$/],
  ['kv EVAL @missing 0', 'old', 2, /does not exist; nothing was sent/],
  ['kv --no-files EVAL @set.lua 0 v', 'old', 2, /no file is read here/],
  ['cat photo | kv PUT k -', '-', 0, /with --files it names standard input/],
  ['cat photo | kv --files PUT k -', BYTES, 0, /^$/],
  ['kv --files PUT k - < empty', '', 0, /^$/],
  ['echo PUT k @photo | kv', '@photo', 0, /is taken as text/],
  ['echo PUT k @photo | kv --files', BYTES, 0, /^$/],
  ['echo PUT k - | kv --files', '-', 0, /^$/],
  ['kv SET k --help', '--help', 0, /^$/],
  ['kv SET k --version', '--version', 0, /^$/],
  ['kv --db 0 PUT k --files', '--files', 0, /^$/],
  ['kv SET k --', '--', 0, /^$/],
  ['kv SET k -inf', '-inf', 0, /^$/],
  ['kv SET k -5 EX 600 --db 0 -o json', '-5', 0, /^$/],
  ['kv SET k --files @photo', 'old', 2, /could be a flag or a value/],
  ['kv MSET k v other --db=1', 'old', 2, /could be a flag or a value/],
  ['kv MGET k --nodes=127.0.0.1:1', 'old', 2, /could be a flag or a value/],
  ['kv PING --output=json', 'old', 0, /^$/],
  ['kv SETEX k 600 --help --db 0', 'old', 2, /could be a flag or a value/],
  ['kv SETEX k 600 new --db=0', 'new', 0, /^$/],
  ['kv -- MSET other v k --db=1', '--db=1', 0, /^$/],
  ['kv SET k -- -x', '-x', 0, /^$/],
])('%s', async (line, value, exit, complaints) => {
  expect(await outcomeOf(line)).toEqual({
    value,
    exit,
    complaints: expect.stringMatching(complaints),
  });
});

test('at the prompt a file is read only with --files, and unless its name is quoted', () => {
  const sourceWith = (hasFiles: boolean | null) =>
    valueSource({ input: 'prompt', hasFiles, note: () => {} });
  const source = sourceWith(true);
  const name = `@${join(stage.directory, 'photo')}`;
  const holding = (text: string) => ({
    request: { value: new Uint8Array(Buffer.from(text, 'latin1')) },
  });
  expect(parseLine(`PUT k ${name}`, sourceWith(null)).action).toMatchObject(holding(name));
  expect(parseLine(`PUT k ${name}`, source).action).toMatchObject(holding(BYTES));
  expect(parseLine(`PUT k "${name}"`, source).action).toMatchObject(holding(name));
});
