import { once } from 'node:events';
import http from 'node:http';
import net from 'node:net';
import { describe, expect, onTestFinished, test } from 'vitest';
import { failureText, refusalText } from '../core/commands/failures.ts';
import { CLAIMED } from '../core/features/follow/phases.ts';
import { RespReader, textOf } from '../core/protocol/resp/client.ts';
import { ANONYMOUS } from './access.ts';
import { HttpCaller } from './http-caller.ts';
import { readRefusal } from './refusals.ts';
import { RespCaller } from './resp-caller.ts';

const HOST = '127.0.0.1';
const PATIENCE_MS = 60_000;

/** What a node does with a request. A real one cannot be made to fail at these points. */
type Fate = 'serves' | 'hangs up' | 'UNAVAILABLE' | 'UNCERTAIN';

async function listen(server: net.Server) {
  await once(server.listen(0, HOST), 'listening');
  onTestFinished(() => void server.close());
  return { host: HOST, port: (server.address() as net.AddressInfo).port };
}

const respNode = (answer: (line: string) => Fate) =>
  net.createServer((socket) => {
    const reader = new RespReader();
    socket.on('error', () => socket.destroy());
    socket.on('data', (bytes: Buffer) => {
      for (const { items } of reader.receive(bytes)) {
        const line = items.map((it) => textOf(it)).join(' ');
        const fate = line === 'ECHO ' ? 'serves' : answer(line);
        if (fate === 'hangs up') socket.destroy();
        else socket.write(fate === 'serves' ? '+OK\r\n' : `-${failureText(fate)}\r\n`);
      }
    });
  });

const httpNode = (answer: () => Fate, addresses: string[] = []) =>
  http.createServer(({ socket }, response) => {
    const code = answer();
    if (code === 'hangs up') return void socket.destroy();
    const status = { serves: 200, UNAVAILABLE: 503, UNCERTAIN: 504 }[code];
    response.writeHead(status).end(JSON.stringify({ code, detail: 'why', addresses }));
  });

const OPTIONS = { access: ANONYMOUS, timeoutMs: PATIENCE_MS, tool: 'test' };
const outcomeOf = (call: Promise<unknown>) =>
  call.then(
    () => 'served',
    ({ code }) => code,
  );

describe.each(['RESP', 'HTTP'])('over %s', (protocol) => {
  // biome-ignore format: a table
  test.each<[Fate[], boolean, number, string, number[]]>([
    [['hangs up', 'serves'], true, 0, 'served', [0, 1]],
    [['UNCERTAIN', 'serves'], true, 0, 'served', [0, 1]],
    [['hangs up'], false, PATIENCE_MS, 'UNCERTAIN', [0]],
    [['UNCERTAIN'], false, PATIENCE_MS, 'UNCERTAIN', [0]],
    [['UNAVAILABLE', 'serves'], false, 0, 'served', [0, 1]],
    [['hangs up', 'hangs up'], true, 0, 'UNAVAILABLE', [0, 1]],
    [['UNAVAILABLE', 'UNAVAILABLE', 'serves'], false, PATIENCE_MS, 'served', [0, 1, 1]],
  ])('%j, repeatable: %s, retries for %d ms: %s', async (fates, isRepeatable, retryForMs, outcome, order) => {
    const asked: number[] = [];
    const nodeOf = protocol === 'RESP' ? respNode : httpNode;
    const open = (id: number) => listen(nodeOf(() => fates[asked.push(id) - 1] ?? 'serves'));
    const nodes = await Promise.all([0, 1].map(open));
    const resp = new RespCaller(nodes, ANONYMOUS, PATIENCE_MS);
    onTestFinished(() => resp.close());
    const rules = { isRepeatable, retryForMs };
    const call = protocol === 'RESP'
      ? resp.call([['INCR', 'n']], rules)
      : new HttpCaller(nodes, OPTIONS).call({ path: '/', body: {}, ...rules });
    expect([await outcomeOf(call), asked]).toEqual([outcome, order]);
  });
});

test('a pipeline that ran in part goes on only if it is repeatable, and keeps its database', async () => {
  const lines: string[] = [];
  const first = respNode((line) => (line === 'DEL b' ? 'UNAVAILABLE' : 'serves'));
  const second = respNode((line) => {
    lines.push(line);
    return 'serves';
  });
  const caller = new RespCaller(
    [await listen(first), await listen(second)],
    ANONYMOUS,
    PATIENCE_MS,
  );
  onTestFinished(() => caller.close());
  caller.database = 3;
  const commands = ['a', 'b'].map((key) => ['DEL', key]);
  expect(await outcomeOf(caller.call(commands, { isRepeatable: false }))).toBe('UNCERTAIN');
  await caller.call(commands, { isRepeatable: true });
  expect(lines).toEqual(['SELECT 3', 'DEL a', 'DEL b']);
});

test('a call goes to the member that a refusal names, unless it stays at the given nodes', async () => {
  const { port } = await listen(httpNode(() => 'serves'));
  const given = await listen(httpNode(() => 'UNAVAILABLE', [`${HOST}:${port - 2000}`]));
  const ask = (staysAtGiven: boolean) =>
    new HttpCaller([given], { ...OPTIONS, staysAtGiven }).call({ path: '/', isRepeatable: true });
  expect([await outcomeOf(ask(false)), await outcomeOf(ask(true))]).toEqual([
    'served',
    'UNAVAILABLE',
  ]);
});

test.each([
  ['UNAVAILABLE', refusalText('NO_LEADER')],
  ['UNAVAILABLE', failureText('OVERLOADED')],
  ['UNCERTAIN', failureText('APPLIED_RESULT_DROPPED')],
  ['FORBIDDEN', failureText('FORBIDDEN')],
  ['KEY_TOO_LARGE', failureText('KEY_TOO_LARGE')],
  ['SEAL_CLAIMED', CLAIMED],
  ['OTHER', `ERR a script quotes: ${CLAIMED}`],
])('%s is the code of "%s"', (code, text) => {
  expect(readRefusal(text).code).toBe(code);
});
