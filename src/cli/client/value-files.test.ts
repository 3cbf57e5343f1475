/** `@file` and `-`, through the real command and a real node. */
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
  ['kv PUT k @photo', BYTES, 0, /read 4 bytes from the file "photo"/],
  ['kv --files SET k @photo XX', BYTES, 0, /^$/],
  ['kv PUT k @alice', '@alice', 0, /the value is this text/],
  ['kv --no-files PUT k @photo', '@photo', 0, /^$/],
  ['kv PUT k @./missing', 'old', 2, /does not exist; nothing was sent/],
  ['kv --files PUT k @missing', 'old', 2, /does not exist; nothing was sent/],
  ['kv PUT k @/dev/zero', 'old', 2, /over 8 MiB/],
  ['cat photo | kv PUT k -', BYTES, 0, /from standard input/],
  ['kv PUT k - < empty', '', 0, /from standard input/],
  ['kv PUT k -', '-', 0, /the value is this text/],
  ['true | kv PUT k -', '-', 0, /the value is this text/],
  ['echo PUT k @photo | kv', '@photo', 0, /--files would read that file/],
  ['echo PUT k @photo | kv --files', BYTES, 0, /^$/],
  ['echo PUT k - | kv --files', '-', 0, /^$/],
])('%s', async (line, value, exit, complaints) => {
  expect(await outcomeOf(line)).toEqual({
    value,
    exit,
    complaints: expect.stringMatching(complaints),
  });
});

test('at the prompt a file is read unless its name is quoted', () => {
  const source = valueSource({ input: 'prompt', hasFiles: null, note: () => {} });
  const name = `@${join(stage.directory, 'photo')}`;
  const holding = (text: string) => ({
    request: { value: new Uint8Array(Buffer.from(text, 'latin1')) },
  });
  expect(parseLine(`PUT k ${name}`, source).action).toMatchObject(holding(BYTES));
  expect(parseLine(`PUT k "${name}"`, source).action).toMatchObject(holding(name));
});
