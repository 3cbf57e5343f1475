/** Lua scripts and subscriptions at the prompt, from a pipe, and as a single command. */
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { PassThrough, Readable } from 'node:stream';
import { describe, expect, onTestFinished, test } from 'vitest';
import { splitCommands } from '../../client/command-text.ts';
import { until } from '../../runtime/testing/cluster.ts';
import { MAIN } from '../../runtime/testing/main-file.ts';
import { stageOfAll } from '../../runtime/testing/stage.ts';
import { ClusterConnector } from './connect.ts';
import { parseLine } from './grammar.ts';
import { Interpreter } from './interpreter.ts';
import { runAndPrint } from './listen.ts';
import { type Form, Printer } from './printer.ts';
import { runRepl } from './repl.ts';
import { runScript } from './script.ts';
import { valueSource } from './value-files.ts';

const stage = stageOfAll(1);

function open(form: Form = 'text', input: 'prompt' | 'script' = 'script', isTTY = false) {
  const connector = new ClusterConnector([stage.address()], 60_000);
  onTestFinished(() => connector.client.close());
  const said = { out: '', err: '' };
  const [stdout, stderr] = (['out', 'err'] as const).map((name) =>
    new PassThrough().on('data', (chunk: Buffer) => {
      said[name] += chunk.toString('latin1');
    }),
  );
  const streams = { stdout: Object.assign(stdout!, { isTTY }), stderr: stderr! };
  const printer = new Printer({ form, ...streams, isOneShot: false });
  const source = valueSource({
    input,
    hasFiles: input === 'prompt' ? null : false,
    note: () => {},
  });
  return {
    said,
    client: connector.client,
    shell: { interpreter: new Interpreter(connector), printer, source },
  };
}

async function piped(text: string): Promise<string> {
  const { said, shell } = open();
  await runScript(Readable.from([Buffer.from(text)]), shell);
  return said.out;
}

function atPrompt() {
  const opened = open('text', 'prompt');
  const input = new PassThrough();
  const historyFile = join(stage.directory, `history-${expect.getState().currentTestName!.length}`);
  const terminal = { input, output: new PassThrough().resume(), historyFile, address: 'a:1' };
  return { ...opened, input, historyFile, done: runRepl(terminal, opened.shell) };
}

test.each(['', 'replace '])('FUNCTION LOAD %stakes a library of several lines', async (option) => {
  const code = "redis.register_function('twice', function(_, args) return 2 * args[1] end)";
  const lines = ['FUNCTION FLUSH', `FUNCTION LOAD ${option}\`#!lua name=math`, `${code}\``];
  expect(await piped([...lines, 'FCALL twice 0 21'].join('\n'))).toMatch(/math.*\n.*42\n$/);
});

describe('a script', () => {
  test.each([
    ['"return \\"a\\" .. \'b\'"', 'ab'],
    ["'return \"a\\tb\" .. \\'c\\''", 'a\tbc'],
    ['`return "a\\\\" .. \'b\'`', 'a\\b'],
    ['`-- it\'s "one"\r\nlocal FLUSHALL = 2\r\n\r\nreturn\r\nFLUSHALL`', '2'],
    ['"return [[a\nb]]"', 'a\nb'],
    ['`redis.setresp(3) return {true, {double = 1.5}, {big_number = "7"}}`', 'true\n1.5\n7'],
  ])('may be written %j', async (script, answer) => {
    expect(await piped(`EVAL ${script} 0\nPING\n`)).toBe(`${answer}\nPONG\n`);
  });

  test('other arguments take single quotes too, but not backticks', async () => {
    expect(await piped("EVAL_RO 'return ARGV[1]' 0 'a'\nPUT k `b\nGET k\n")).toBe('a\nOK\n`b\n');
  });

  test('one that is not closed sends nothing', async () => {
    expect(await piped('SCRIPT LOAD `return 1\nPUT k v\n')).toMatch(
      /^MALFORMED .* no closing `.*\n$/,
    );
  });

  test('the console cuts pasted text only between commands', () => {
    expect(splitCommands('GET `a\neval `a\r\nb` 0\nEVAL "\\"\nc')).toEqual([
      'GET `a',
      'eval `a\nb` 0',
      'EVAL "\\"\nc',
    ]);
  });

  test('at the prompt it is recalled as one line, and Ctrl-C drops it', async () => {
    const { said, input, done, historyFile } = atPrompt();
    input.end('EVAL `-- é\r\treturn ARGV[1]` 0 "a b"\r\x1b[A\rEVAL `return\r\x03PING\r');
    await done;
    expect(said.out).toMatch(/^a b\na b\nMALFORMED .*\nPONG\n$/);
    expect(readFileSync(historyFile, 'utf8')).toContain(
      '\nEVAL "-- é\\n\\treturn ARGV[1]" 0 "a b"\n',
    );
  });

  test('a file is read, except with --no-files', async () => {
    const file = join(stage.directory, 'a.lua');
    writeFileSync(file, '-- a comment\nreturn ARGV[1] .. "!"\n');
    const { said, input, done } = atPrompt();
    input.end(`EVAL @${file} 0 a\r`);
    await done;
    expect(said.out).toBe('a!\n');
    expect(await piped(`EVAL @${file} 0 a\n`)).toMatch(/^MALFORMED .* no file is read here/);
  });
});

describe('a subscription', () => {
  const JSON_LINE =
    '{"command":"PSUBSCRIBE","pattern":"c*","channel":"ch","messageBase64":"G/8="}\n';

  test.each([
    ['text', false, 'SUBSCRIBE other ch', 'PUBLISH', 'ch\t\x1b\xff\n'],
    ['text', true, 'SUBSCRIBE ch', 'PUBLISH', 'ch\t"\\u{1b}\\xff"\n'],
    ['raw', false, 'SSUBSCRIBE ch', 'SPUBLISH', '\x1b\xff\n'],
    ['jsonl', false, 'PSUBSCRIBE c*', 'PUBLISH', JSON_LINE],
  ] as const)('prints %s (terminal: %s) for %s', async (form, isTTY, line, publish, printed) => {
    const { said, client, shell } = open(form, 'script', isTTY);
    const stop = new AbortController();
    const done = runAndPrint(parseLine(line), shell, stop.signal);
    await until(() => said.err.includes('subscribed to'));
    await client.call([publish, 'ch', Uint8Array.of(0x1b, 0xff)]);
    await until(() => said.out !== '');
    stop.abort();
    await done;
    expect([said.out, shell.printer.exit]).toEqual([printed, 0]);
  });

  test('Ctrl-C ends it, and the prompt goes on', async () => {
    const { said, client, input, done } = atPrompt();
    input.write('SUBSCRIBE ch\r');
    await until(() => said.err.includes('subscribed to ch'));
    await client.publish('ch', 'one');
    await until(() => said.out !== '');
    input.end('\x03PING\rMULTI\rSUBSCRIBE ch\rDISCARD\r');
    await done;
    expect(said.out).toMatch(/^ch\tone\nPONG\nOK\nMALFORMED SUBSCRIBE cannot .*\nOK\n$/);
  });

  test('a lost connection is an error, never a silent gap', async () => {
    const { said, client, shell } = open();
    const done = runAndPrint(parseLine('SUBSCRIBE ch'), shell, new AbortController().signal);
    await until(() => said.err.includes('subscribed to'));
    await client.call(['CLIENT', 'KILL', 'TYPE', 'pubsub']);
    await done;
    expect([said.out.split(' ')[0], shell.printer.exit]).toEqual(['UNAVAILABLE', 5]);
  });

  test('as a single command, SIGINT closes the JSON array', async () => {
    const words = ['client', stage.hostPort, '-o', 'json', '--timeout', '1m', 'SUBSCRIBE', 'ch'];
    const child = spawn(process.execPath, [MAIN, ...words]);
    onTestFinished(() => void child.kill('SIGKILL'));
    let printed = '';
    child.stdout.on('data', (chunk) => {
      printed += chunk;
    });
    await until(async () => `${(await once(child.stderr, 'data'))[0]}`.includes('subscribed to'));
    await open().client.publish('ch', 'one');
    await until(() => printed.includes('one'));
    child.kill('SIGINT');
    expect(await once(child, 'close')).toEqual([130, null]);
    expect(JSON.parse(printed)).toEqual([{ command: 'SUBSCRIBE', channel: 'ch', message: 'one' }]);
  });
});
