/** The prompt and the script, each against a server. */
import { mkdtempSync, readFileSync, rmSync, statSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { PassThrough, Readable } from 'node:stream';
import { afterEach, describe, expect, test } from 'vitest';
import { Client } from '../../client/client.ts';
import { TinyServer } from '../../client/testing/tiny-server.ts';
import { historyFile, loadHistory, saveHistory } from './history.ts';
import { Printer } from './printer.ts';
import { complete, runRepl } from './repl.ts';
import { runScript } from './script.ts';

const toClose: (() => unknown)[] = [];
afterEach(async () => {
  for (const close of toClose.splice(0).reverse()) await close();
});

async function connect(): Promise<Client> {
  const server = await TinyServer.open();
  const client = new Client({ addresses: [server.address], timeoutMs: 5000 });
  toClose.push(
    () => server.close(),
    () => client.close(),
  );
  return client;
}

function print(stdout: PassThrough): Printer {
  return new Printer({ form: 'text', stdout, stderr: new PassThrough(), isOneShot: false });
}

function textOf(stream: PassThrough): string {
  let text = '';
  for (let chunk = stream.read(); chunk !== null; chunk = stream.read()) text += chunk.toString();
  return text;
}

function temporaryFolder(): string {
  const folder = mkdtempSync(join(tmpdir(), 'apex-kv-'));
  toClose.push(() => rmSync(folder, { recursive: true }));
  return folder;
}

describe('a script', () => {
  async function run(...chunks: (string | Uint8Array)[]) {
    const stdout = new PassThrough();
    const printer = print(stdout);
    const input = Readable.from(chunks.map((chunk) => Buffer.from(chunk)));
    await runScript(input, await connect(), printer);
    return { lines: textOf(stdout).split('\n').slice(0, -1), exit: printer.exit };
  }

  test('the original example session prints the expected output', async () => {
    const { lines, exit } = await run(
      'PUT mykey hello world\nGET mykey\nDEL mykey\nGET mykey\nMETRICS\n',
    );
    const metrics = 'ops_get=12345 ops_put=6789 p99_get=234µs p99_put=1102µs';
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
    const done = runScript(input, await connect(), print(stdout));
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
    const done = runRepl({ input, output, historyFile: file }, await connect(), print(stdout));
    input.end(keys);
    await done;
    expect(textOf(output)).toContain('apex> ');
    return textOf(stdout);
  }

  test('answers line by line and saves the history', async () => {
    const file = join(temporaryFolder(), 'state', 'history');
    expect(await type('put k v\rGET k\r secret\rquit\r', file)).toBe(
      'OK\nv\nUNKNOWN_COMMAND "secret"; HELP lists the commands\n',
    );
    expect(readFileSync(file, 'utf8')).toBe('quit\nGET k\nput k v\n');
    expect(statSync(file).mode & 0o777).toBe(0o600);
    // Arrow up twice.
    expect(await type('\x1b[A\x1b[A\r', file)).toBe('(nil)\n');
  });

  test('Ctrl-C clears the line, and quits on an empty one', async () => {
    const file = join(temporaryFolder(), 'history');
    expect(await type('PUT k wrong\x03PING\r', file)).toBe('PONG\n');
    expect(await type('\x03', file)).toBe('');
  });

  test('a pasted Unicode separator does not end the line', async () => {
    const file = join(temporaryFolder(), 'history');
    const said = await type('PUT k a\u2028b\u2029c\rGET k\r', file);
    expect(said).toBe('OK\na\u2028b\u2029c\n');
  });

  test.each(['{\n\t"a": "\\"}é",\n\n  "b": [1]\n}', '[1,\n2]', '[{"a":\n1}]'])(
    'pasted JSON is one value: %j',
    async (json) => {
      const file = join(temporaryFolder(), 'history');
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
    expect(await type(keys, join(temporaryFolder(), 'history'))).toMatch(answers);
  });

  test('other values with brackets end with their line', async () => {
    const keys = ['"{"', '{"a":1}', '[draft', 'a {'].map((value) => `PUT k ${value}\r`).join('');
    expect(await type(keys, join(temporaryFolder(), 'history'))).toBe('OK\n'.repeat(4));
  });

  test('the first word is completed', () => {
    expect(complete('g')).toEqual([['GET '], 'g']);
    expect(complete('p')[0]).toEqual(['PUT ', 'PING ']);
    expect(complete('GET k')).toEqual([[], 'GET k']);
  });
});

test('the history is in the state folder, and its absence is no problem', () => {
  expect(historyFile({ XDG_STATE_HOME: '/state' })).toBe('/state/apex-kv/history');
  expect(historyFile({ XDG_STATE_HOME: 'relative' })).toMatch(/\.local\/state\/apex-kv\/history$/);
  expect(loadHistory('/nowhere/at/all')).toEqual([]);
  saveHistory('/dev/null/history', ['GET k']);
});
