/** Collections and blocking commands at the prompt, against a real node. */
import { join } from 'node:path';
import { PassThrough, Readable } from 'node:stream';
import { afterEach, beforeEach, expect, test, vi } from 'vitest';
import { until } from '../../runtime/testing/cluster.ts';
import { stageOfAll } from '../../runtime/testing/stage.ts';
import * as clientCommand from '../client.ts';
import { newProgram, runProgram } from '../program.ts';
import { TEXT_ONLY } from './arguments.ts';
import { ClusterConnector } from './connect.ts';
import { Console } from './console.ts';
import { Interpreter } from './interpreter.ts';
import { Printer } from './printer.ts';
import { runRepl } from './repl.ts';
import { runScript } from './script.ts';

const stage = stageOfAll(1);
let connector: ClusterConnector;

beforeEach(async () => {
  connector = new ClusterConnector([stage.address()], 60_000);
  await connector.client.callAll([
    ['FLUSHALL'],
    ['HSET', 'h', 'f', 'v'],
    ['ZADD', 'z', '1.5', 'm'],
  ]);
});
afterEach(async () => {
  vi.unstubAllEnvs();
  vi.restoreAllMocks();
  await connector.client.close();
});

function open() {
  const said: string[] = [];
  const stdout = new PassThrough().on('data', (chunk) => said.push(`${chunk}`));
  const stderr = new PassThrough().resume();
  const printer = new Printer({ form: 'text', stdout, stderr, isOneShot: false });
  const shell = { interpreter: new Interpreter(connector), printer, source: TEXT_ONLY };
  return { shell, lines: () => said.join('').split('\n').slice(0, -1) };
}

async function piped(...lines: string[]): Promise<string[]> {
  const { shell, lines: said } = open();
  await runScript(Readable.from([Buffer.from(lines.join('\n'))]), shell);
  return said();
}

const untilBlocked = (count: number): Promise<void> =>
  vi.waitFor(
    async () =>
      expect(await connector.client.call(['INFO'])).toContain(`blocked_clients:${count}\r`),
    { timeout: 60_000, interval: 10 },
  );

test('the commands on any key know collections', async () => {
  const said = await piped('TYPE h', 'TYPE z', 'EXISTS h z x', 'MGET h', 'RENAME h g', 'DEL g');
  expect(said).toEqual(['hash', 'zset', '2', '(nil)', 'OK', 'OK']);
});

test.each([
  'GET h',
  'STRLEN h',
  'APPEND h x',
  'INCR h',
  'GETDEL h',
  'GETSET h x',
  'GETEX h EX 5',
  'SET h x GET',
  'MULTI\nGETDEL h\nEXEC',
  'MULTI\nRENAME h g\nGETDEL g\nRENAME g h\nEXEC',
])('%j is refused, and leaves the hash alone', async (line) => {
  const said = await piped(line, 'HGET h f', 'TTL h');
  expect(said.join('\n')).toMatch(/^WRONG_?TYPE /m);
  expect(said.slice(-2)).toEqual(['v', '-1']);
});

test('a terminal shows maps, scores and entries', async () => {
  const shown = async (line: string) => (await new Console(connector).run(line)).text;
  await piped('XADD s 1-1 a "\\xff"');
  expect(await shown('HGETALL h')).toBe('1# f => v');
  expect(await shown('ZRANGE z 0 -1 WITHSCORES')).toBe('1) 1) m\n   2) 1.5');
  expect(await shown('XRANGE s - +')).toBe('1) 1) 1-1\n   2) 1) a\n      2) "\\xff"');
});

test.each([
  ['BLPOP q 0', ['RPUSH', 'q', 'job'], ['q', 'job']],
  ['BZPOPMIN q 0', ['ZADD', 'q', '-inf', 'job'], ['q', 'job', '-inf']],
  ['XREAD BLOCK 0 STREAMS q $', ['XADD', 'q', '1-1', 'a', 'b'], ['q', '1-1', 'a', 'b']],
])('%s waits in its database, before the next line runs', async (line, push, reply) => {
  const said = piped('SELECT 2', line, 'PING');
  await untilBlocked(1);
  await connector.client.call(push, { db: 2 });
  expect(await said).toEqual(['OK', ...reply, 'PONG']);
});

test('a wait ends with its timeout, and MULTI does not wait', async () => {
  const said = await piped('BLPOP q 0.01', 'MULTI', 'BLPOP q 0', 'EXEC');
  expect(said).toEqual(['(nil)', 'OK', 'QUEUED', '(nil)']);
});

test('Ctrl-C ends a wait, and the prompt goes on', async () => {
  const { shell, lines } = open();
  const input = new PassThrough();
  const historyFile = join(stage.directory, 'history');
  const terminal = { input, output: new PassThrough().resume(), historyFile, address: 'a:1' };
  const done = runRepl(terminal, shell);
  input.write('BLPOP q 0\r');
  await untilBlocked(1);
  input.write('\x03');
  await untilBlocked(0);
  input.write('RPUSH q job\rLLEN q\r');
  await until(() => lines().length === 2);
  input.end();
  await done;
  expect(lines()).toEqual(['1', '1']);
});

test('APEX_NODES names the cluster, an argument overrides it, and -inf is no option', async () => {
  const write = vi.spyOn(process.stdout, 'write').mockReturnValue(true);
  const kv = (...words: string[]) => runProgram(newProgram([clientCommand]), ['client', ...words]);
  vi.stubEnv('APEX_NODES', stage.hostPort);
  await kv('ZRANGEBYSCORE', 'z', '-inf', '+inf');
  vi.stubEnv('APEX_NODES', 'no address');
  await kv(stage.hostPort, 'HGET', 'h', 'f');
  expect(write.mock.calls.map(([bytes]) => `${bytes}`)).toEqual(['m\n', 'v\n']);
});

test('a JSON document is indented for a person, and unchanged in a pipe', async () => {
  const text = '{"id":9007199254740993,"tags":["a\u009b"]}';
  await connector.client.call(['JSON.SET', 'j', '$', text]);
  expect(await piped('JSON.GET j')).toEqual([text]);
  const { text: shown } = await new Console(connector).run('JSON.GET j');
  expect(shown).toBe('{\n  "id": 9007199254740993,\n  "tags": [\n    "a\\u{9b}"\n  ]\n}');
});

test('a reply of JSON.GET that is no JSON, or is long, is shown as any string', async () => {
  await connector.client.call(['JSON.SET', 'j', '$', `{"a":[1],"b":[${'0,'.repeat(140_000)}0]}`]);
  const shown = async (line: string) => (await new Console(connector).run(line)).text;
  expect(await shown('JSON.GET j NEWLINE ] .a')).toBe('[]1]]');
  expect(await shown('JSON.GET j .b')).toMatch(/^\[0,0,0,/);
});
