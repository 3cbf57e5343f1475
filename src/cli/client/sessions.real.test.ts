/** The prompt, the script and the console, each against a real node. */

import { readFileSync, statSync } from 'node:fs';
import { join } from 'node:path';
import { PassThrough, Readable } from 'node:stream';
import { beforeEach, describe, expect, onTestFinished, test, vi } from 'vitest';
import { folderOfTest } from '../../runtime/testing/folders.ts';
import { stageOfAll } from '../../runtime/testing/stage.ts';
import { TEXT_ONLY } from './arguments.ts';
import { isBasicCommand } from './commands/table.ts';
import { type Client, ClusterConnector } from './connect.ts';
import { Console } from './console.ts';
import { COMMANDS } from './help.ts';
import { historyFile, loadHistory, saveHistory } from './history.ts';
import { Interpreter } from './interpreter.ts';
import type { Shell } from './listen.ts';
import { type Form, Printer } from './printer.ts';
import { runRepl } from './repl.ts';
import { runScript } from './script.ts';
import { firstDifference, TRANSCRIPT_COMMANDS } from './testing/transcript.ts';

const stage = stageOfAll(1);
let connector: ClusterConnector;
let client: Client;

beforeEach(async () => {
  connector = new ClusterConnector([stage.address()], 60_000);
  client = connector.client;
  onTestFinished(() => client.close());
  await client.call(['FLUSHALL']);
});

function shellOf(stdout: PassThrough, form: Form = 'text'): Shell {
  const printer = new Printer({ form, stdout, stderr: new PassThrough(), isOneShot: false });
  return { source: TEXT_ONLY, interpreter: new Interpreter(connector), printer };
}

async function runAs(form: Form, chunks: readonly (string | Uint8Array)[]) {
  const stdout = new PassThrough();
  const shell = shellOf(stdout, form);
  await runScript(Readable.from(chunks.map((chunk) => Buffer.from(chunk))), shell);
  return { lines: textOf(stdout).split('\n').slice(0, -1), exit: shell.printer.exit };
}

const run = (...chunks: (string | Uint8Array)[]) => runAs('text', chunks);

async function fill(count: number): Promise<string[]> {
  const keys = Array.from({ length: count }, (_, at) => `key:${at}`);
  await client.transaction(
    [],
    keys.map((key) => ({ op: 'put', key, value: 'v' })),
  );
  return keys.sort();
}

function textOf(stream: PassThrough): string {
  let text = '';
  for (let chunk = stream.read(); chunk !== null; chunk = stream.read()) text += chunk.toString();
  return text;
}

describe('a script', () => {
  test('the original example session prints the expected output', async () => {
    const { lines, exit } = await run(
      'PUT mykey hello world\nGET mykey\nDEL mykey\nGET mykey\nMETRICS\n',
    );
    const metrics = expect.stringMatching(/^ops_get=\d+ ops_put=\d+ p99_get=\d+µs p99_put=\d+µs$/);
    expect(lines).toEqual(['OK', 'hello world', 'OK', '(nil)', metrics]);
    expect(exit).toBe(0);
  });

  test('lines may be cut anywhere, and the last one needs no end', async () => {
    const { lines } = await run('PUT k', ' v\r', '\nGE', 'T k\n\n', 'PING');
    expect(lines).toEqual(['OK', 'v', 'PONG']);
  });

  const SCRIPT = 'PUT k é😀\u010a\r\nGET k\r\n';
  const utf16 = (text: string): Buffer => Buffer.from(text, 'utf16le');

  test.each([
    ['UTF-8', Buffer.from(`\ufeff${SCRIPT}`)],
    ['UTF-16LE', utf16(`\ufeff${SCRIPT}`)],
    ['UTF-16BE', utf16(`\ufeff${SCRIPT}`).swap16()],
  ])('%s with a byte-order mark is read, whole or byte by byte', async (_, bytes) => {
    const expected = { lines: ['OK', 'é😀\u010a'], exit: 0 };
    expect(await run(bytes)).toEqual(expected);
    expect(await run(...Array.from(bytes, (byte) => Uint8Array.of(byte)))).toEqual(expected);
  });

  test.each([
    ['without a byte-order mark', utf16(SCRIPT)],
    ['is UTF-32', Buffer.from('fffe000050000000', 'hex')],
    ['not valid UTF-16', utf16('\ufeffPUT k value').subarray(0, -1)],
  ])('an unreadable encoding is one error: %s', async (cause, bytes) => {
    expect(await run(bytes)).toEqual({ lines: [expect.stringContaining(cause)], exit: 2 });
  });

  test('one CR at the end belongs to the line end; any other is data', async () => {
    const values = ['abc\r', 'abc\r\r', 'a\rbc', '"abc\\r"\r'];
    const { lines } = await run(...values.map((value) => `PUT w ${value}\nGET w\n`));
    expect(lines.filter((line) => line !== 'OK')).toEqual(['abc', 'abc\r', 'a\rbc', 'abc\r']);
  });

  test.each(['PUT k 1\rGET k\r', 'PUT k 1\r\rget k', 'PUT k 1\rGTE k\r'])(
    'lines that end in CR alone are refused: %j',
    async (script) => {
      expect(await run(script)).toEqual({ lines: [expect.stringContaining('CR alone')], exit: 2 });
      expect((await run('GET k')).lines).toEqual(['(nil)']);
    },
  );

  test('a CR in a value stays data, with a note if a command follows it', async () => {
    const shell = shellOf(new PassThrough());
    const note = vi.spyOn(shell.printer, 'note');
    await runScript(Readable.from([Buffer.from('PUT k 1\rGET k\nPUT w a\rb')]), shell);
    expect(note.mock.calls).toEqual([[expect.stringContaining('CR alone')]]);
    expect((await run('GET k\nGET w')).lines).toEqual(['1\rGET k', 'a\rb']);
  });

  test('a syntax error is reported in order and does not stop the script', async () => {
    const { lines, exit } = await run('PUT k v\nPTU k w\nGET k\n');
    expect(lines).toEqual(['OK', 'UNKNOWN_COMMAND "PTU"; did you mean PUT?', 'v']);
    expect(exit).toBe(2);
  });

  test('input after QUIT is ignored', async () => {
    const { lines } = await run('PUT k v\nQUIT\nGET k\n');
    expect(lines).toEqual(['OK']);
  });

  test('more commands than may be in flight are answered in order', async () => {
    const puts = Array.from({ length: 500 }, (_, at) => `PUT k ${at}\nGET k\n`);
    const { lines } = await run(puts.join(''));
    expect(lines).toEqual(Array.from({ length: 500 }, (_, at) => ['OK', `${at}`]).flat());
  });

  test('an answer does not wait for the next line', async () => {
    const input = new PassThrough();
    const stdout = new PassThrough();
    const done = runScript(input, shellOf(stdout));
    input.write('PING\n');
    const [answer] = await new Promise<Buffer[]>((resolve) =>
      stdout.once('data', (chunk: Buffer) => resolve([chunk])),
    );
    expect(answer!.toString()).toBe('PONG\n');
    input.end();
    await done;
  });
});

describe('the prompt', () => {
  async function type(keys: string, file: string): Promise<string> {
    const input = new PassThrough();
    const output = new PassThrough();
    const stdout = new PassThrough();
    const done = runRepl({ input, output, historyFile: file, address: 'a:1' }, shellOf(stdout));
    input.end(keys);
    await done;
    expect(textOf(output)).toContain('apex> ');
    return textOf(stdout);
  }

  test('answers line by line and saves the history', async () => {
    const file = join(folderOfTest(), 'state', 'history');
    expect(await type('put k v\rGET k\r secret\rquit\r', file)).toBe(
      'OK\nv\nUNKNOWN_COMMAND "secret"; HELP lists the commands\n',
    );
    expect(readFileSync(file, 'utf8')).toBe('quit\nGET k\nput k v\n');
    expect(statSync(file).mode & 0o777).toBe(0o600);
    // Arrow up twice.
    expect(await type('\x1b[A\x1b[A\r', file)).toBe('v\n');
  });

  test('Ctrl-C clears the line, and quits on an empty one', async () => {
    const file = join(folderOfTest(), 'history');
    expect(await type('PUT k wrong\x03PING\r', file)).toBe('PONG\n');
    expect(await type('\x03', file)).toBe('');
  });

  test('a pasted Unicode separator does not end the line', async () => {
    const file = join(folderOfTest(), 'history');
    const said = await type('PUT k a\u2028b\u2029c\rGET k\r', file);
    expect(said).toBe('OK\na\u2028b\u2029c\n');
  });

  test.each(['{\n\t"a": "\\"}é",\n\n  "b": [1]\n}', '[1,\n2]', '[{"a":\n1}]'])(
    'pasted JSON is one value: %j',
    async (json) => {
      const file = join(folderOfTest(), 'history');
      const keys = `PUT k ${json}\nGET k\n`.replaceAll('\n', '\r');
      expect(await type(keys, file)).toBe(`OK\n${json}\n`);
      expect(loadHistory(file)).toHaveLength(2);
    },
  );

  test.each([
    ['PUT k {\ra: 1\r}\rGET k\r', /^MALFORMED .* must be valid JSON.*\n\(nil\)\n$/],
    ['PUT k {\r\x03GET k\r', /^MALFORMED .* not closed.*\n\(nil\)\n$/],
    ['PUT k {\r', /^MALFORMED .* not closed.*\n$/],
  ])('broken JSON stores nothing: %j', async (keys, answers) => {
    expect(await type(keys, join(folderOfTest(), 'history'))).toMatch(answers);
  });

  test('other values with brackets end with their line', async () => {
    const keys = ['"{"', '{"a":1}', '[draft', 'a {'].map((value) => `PUT k ${value}\r`).join('');
    expect(await type(keys, join(folderOfTest(), 'history'))).toBe('OK\n'.repeat(4));
  });

  test('a transaction that is left open is reported', async () => {
    const said = await type('MULTI\rPUT k v\r', join(folderOfTest(), 'history'));
    expect(said).toMatch(/^OK\nQUEUED\nMALFORMED MULTI without EXEC/);
  });
});

describe('the commands', () => {
  test('answer as in the transcript, which has all with answers of their own', async () => {
    const { lines } = await run(TRANSCRIPT_COMMANDS.join('\n'));
    expect(firstDifference(lines.join('\n'))).toBeNull();
    const used = new Set(TRANSCRIPT_COMMANDS.map((command) => command.split(' ')[0]));
    const unused = COMMANDS.map(({ name }) => name).filter(
      (name) => isBasicCommand(name) && !used.has(name),
    );
    expect(unused).toEqual(['SELECT', 'METRICS', 'HELP', 'QUIT', 'EXIT']);
  });

  test('each print one JSON object', async () => {
    const { lines } = await runAs('json', [[...TRANSCRIPT_COMMANDS, 'HELP'].join('\n')]);
    const objects: { command: string }[] = JSON.parse(lines.join('\n'));
    expect(objects).toHaveLength(TRANSCRIPT_COMMANDS.length + 1);
    expect(objects.find(({ command }) => command === 'MGET')).toMatchObject({
      results: [{ key: 'x', value: '1' }, { key: 'y' }, { key: 'z', status: 'NOT_FOUND' }],
    });
  });

  test('a digest admits one write', async () => {
    const [, digest] = (await run('PUT k a\nDIGEST k')).lines;
    const { lines } = await run(`SET k b IFDEQ ${digest}\nDELEX k IFDEQ ${digest}\nGET k`);
    expect(lines).toEqual(['OK', '0', 'b']);
  });

  test('a revision admits one write', async () => {
    const [, revision] = (await run('PUT k a\nREVISION k')).lines;
    const { lines, exit } = await run(
      `SET k b IFREV ${revision}\nDELEX k IFREV ${revision}\nGET k`,
    );
    expect([lines, exit]).toEqual([['OK', '0', 'b'], 4]);
  });

  test('KEYS reads all pages before a later command runs', async () => {
    const keys = await fill(10_000);
    const { lines } = await run('PING\nKEYS key:*\nFLUSHALL');
    expect([lines[0], lines.slice(1, -1).sort(), lines.at(-1)]).toEqual(['PONG', keys, 'OK']);
  });

  test('SCAN continues from the cursor that it printed', async () => {
    const keys = await fill(300);
    const seen: string[] = [];
    let cursor = '0';
    do {
      const [next, ...page] = (await run(`SCAN ${cursor} COUNT 50`)).lines;
      cursor = next!;
      seen.push(...page);
    } while (cursor !== '0');
    expect(seen.sort()).toEqual(keys);
  });

  test('a script stops at an invalid SELECT, and flushes no other database', async () => {
    const { exit } = await run('PUT k v\nSELECT 16\nFLUSHDB\n');
    expect([exit === 0, await client.count()]).toEqual([false, 1]);
  });

  const large = `PUT large ${'x'.repeat(8 * 2 ** 20)}\n`;

  test.each([
    ['a mistyped command', 'MULTI\nPUT k v\nPTU j v\nEXEC\n'],
    ['a command that cannot be queued', 'MULTI\nPUT k v\nKEYS *\nEXEC\n'],
    ['SELECT in it', 'MULTI\nSELECT 1\nPUT k v\nEXEC\n'],
    ['SELECT since WATCH', 'SELECT 1\nWATCH k\nSELECT 0\nMULTI\nPUT k v\nEXEC\n'],
    ['REVISION beside a call', 'MULTI\nPUT k v\nREVISION k\nMOVE j 1\nEXEC\n'],
    ['a nested MULTI', 'MULTI\nMULTI\nPUT k v\nEXEC\n'],
    ['an invalid WATCH', 'WATCH "k\nMULTI\nPUT k v\nEXEC\n'],
    ['a refused WATCH', `WATCH ${'k'.repeat(70_000)}\nMULTI\nPUT k v\nEXEC\n`],
    ['over 16 MiB', `MULTI\nPUT k v\n${large}${large}EXEC\n`],
    ['a missing EXEC', 'MULTI\nPUT k v\n'],
  ])('a transaction sends nothing after %s', async (_, script) => {
    const { lines, exit } = await run(script);
    expect(lines.at(-1)).toMatch(/^MALFORMED (EXEC sent nothing|MULTI without EXEC)/);
    expect([exit === 0, await client.count()]).toEqual([false, 0]);
  });
});

describe('a row of the table', () => {
  const printed = async (script: string) =>
    (await run(script.replaceAll('; ', '\n'))).lines.join('|');

  test.each([
    ['PUT k 1; OBJECT ENCODING k; object encoding j; ECHO "a b"; PING c', 'OK|int|(nil)|a b|c'],
    ['CONFIG GET databases; SLOWLOG GET 0; MOVE k 16', 'databases|16|ERR DB index is out of range'],
    ['PUT k v; MOVE k 3; GET k; SELECT 3; GET k; KEYS *; DBSIZE', 'OK|1|(nil)|OK|v|k|1'],
    ['PUT k v; COPY k j DB 2; FLUSHDB; SELECT 2; SCAN 0 TYPE string', 'OK|1|OK|OK|0|j'],
    ['SELECT 1; PUT k v; SELECT 0; FLUSHALL; SELECT 1; DBSIZE', 'OK|OK|OK|OK|OK|0'],
    [
      'SELECT 1; PUT k v; SELECT 0; MULTI; FLUSHALL; EXEC; SELECT 1; DBSIZE',
      'OK|OK|OK|OK|QUEUED|OK|OK|0',
    ],
    ['SETEX k 0100 007; GETRANGE k 00 -01; PEXPIRE k 9223372036854775807', 'OK|007|1'],
    ['MULTI; DEL k; ECHO a; EXEC', 'OK|QUEUED|QUEUED|(nil)|a'],
  ])('%s', async (script, expected) => {
    expect(await printed(script)).toBe(expected);
  });

  test("shares a transaction with the prompt's own commands", async () => {
    const queue =
      'CHECK c IFEQ 1; PUT k a b; CAS k x y; INCR n 2; SET e v EX 90; ECHO hi; MOVE k 1; TTL e';
    const script = `SELECT 2; PUT c 1; WATCH w; MULTI; ${queue}; EXEC; PUT n 0; SELECT 1; GET k`;
    expect((await printed(script)).split('QUEUED|').at(-1)).toBe(
      'OK|OK|CONDITION_FAILED the key was not set|2|OK|hi|1|90|OK|OK|a b',
    );
  });

  test.each([
    ['WATCH k; PUT k w; MULTI', 'changed after WATCH'],
    ['PUT k w; MULTI; CHECK k IFEQ v', 'holds another value'],
  ])('does not run after %s', async (start, why) => {
    expect(await printed(`${start}; MOVE k 1; EXEC; GET k`)).toContain(`${why}; no command ran|w`);
  });

  test('prints nested replies in every form', async () => {
    const script = ['CONFIG GET databases\nCOMMAND INFO get nothing\nINFO cluster'];
    expect((await runAs('raw', ['CONFIG GET databases'])).lines).toEqual(['databases', '16']);
    const [map, array, text] = (await runAs('jsonl', script)).lines.map((line) => JSON.parse(line));
    expect(map).toEqual({ command: 'CONFIG GET', status: 'VALUE', values: { databases: '16' } });
    expect([array.values[0].slice(0, 2), array.values[1]]).toEqual([['get', 2], null]);
    expect(text.value).toBe('# Cluster\r\ncluster_enabled:0\r\n');
    const console = new Console(connector);
    const shown = async (line: string) => (await console.run(line)).text;
    expect(await shown('CONFIG GET databases save')).toBe('1# databases => 16\n2# save => ""');
    expect(await shown('COMMAND INFO get')).toMatch(/^1\) {2}1\) get\n {4}2\) 2\n {4}3\) 1\) /);
    expect(await shown('INFO cluster')).toBe('# Cluster\ncluster_enabled:0');
    expect(await console.run('SELECT 5')).toMatchObject({ prompt: 'apex[5]> ' });
  });
});

describe('the console', () => {
  test('holds a transaction between lines, and reads no file', async () => {
    const console = new Console(connector);
    const text = `@${import.meta.filename}`;
    expect(await console.run('MULTI')).toMatchObject({ text: 'OK', prompt: 'apex(tx)> ' });
    for (const line of [`PUT k ${text}`, 'GET k', 'INCR k']) await console.run(line);
    const answer = await console.run('EXEC');
    expect(answer).toMatchObject({ isError: true, prompt: 'apex> ', remedy: expect.any(String) });
    expect(answer.text).toContain(`1) OK\n2) ${text}\n3) NOT_AN_INTEGER`);
  });

  test('cuts a long answer, and says so', async () => {
    await fill(5000);
    await client.put('large', 'x'.repeat(2 ** 20));
    const console = new Console(connector);
    expect((await console.run('KEYS none')).text).toBe('(empty)');
    for (const line of ['KEYS *', 'GET large']) {
      const { text } = await console.run(line);
      expect(text).toMatch(/cut here.*$/);
      expect([text.split('\n').length <= 1001, text.length < 300_000]).toEqual([true, true]);
    }
  });
});

test('the history is in the state folder, and its absence is no problem', () => {
  expect(historyFile({ XDG_STATE_HOME: '/state' })).toBe('/state/apex-kv/history');
  expect(historyFile({ XDG_STATE_HOME: 'relative' })).toMatch(/\.local\/state\/apex-kv\/history$/);
  expect(loadHistory('/nowhere/at/all')).toEqual([]);
  saveHistory('/dev/null/history', ['GET k']);
});
