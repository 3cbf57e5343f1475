/** A name with several addresses. The first accepts connections and never serves. */
import dns from 'node:dns';
import { once } from 'node:events';
import net from 'node:net';
import { beforeEach, expect, onTestFinished, test, vi } from 'vitest';
import { ANONYMOUS } from '../client/access.ts';
import { stageOfAll } from '../runtime/testing/stage.ts';
import { Target } from '../transfer/redis/target.ts';
import * as client from './client.ts';
import * as config from './config.ts';
import { newProgram, runProgram } from './program.ts';

const NAME = 'cluster.test';
const IPS = ['127.0.0.2', '127.0.0.1'].map((address) => ({ address, family: 4 }));

const stage = stageOfAll(1);

beforeEach(async () => {
  const real = dns.lookup as (...args: unknown[]) => void;
  const lookup = (host: string, ...rest: unknown[]): void => {
    if (host === NAME) setImmediate(rest.at(-1) as (...args: unknown[]) => void, null, IPS);
    else real(host, ...rest);
  };
  vi.spyOn(dns, 'lookup').mockImplementation(lookup as typeof dns.lookup);
  for (const port of [stage.ports.port, stage.ports.httpPort]) {
    const server = net.createServer((socket) => socket.destroy()).listen(port, IPS[0]!.address);
    onTestFinished(() => void server.close());
    await once(server, 'listening');
  }
  return () => {
    vi.restoreAllMocks();
    process.exitCode = undefined;
  };
});

async function printedBy(...args: string[]): Promise<string> {
  const write = vi.spyOn(process.stdout, 'write').mockReturnValue(true);
  await runProgram(newProgram([client, config]), args);
  return write.mock.calls.map(([text]) => Buffer.from(text)).join('');
}

test('kv client reaches the node at the second address', async () => {
  expect(await printedBy('client', `${NAME}:${stage.ports.port}`, 'PING')).toBe('PONG\n');
});

test('kv config does', async () => {
  const printed = await printedBy('config', 'get', '--http', `${NAME}:${stage.ports.httpPort}`);
  expect(printed).toContain('durability\tdurable');
});

test('kv import does', async () => {
  const target = await Target.open([{ host: NAME, port: stage.ports.port }], 60_000, ANONYMOUS);
  onTestFinished(() => target.close());
  const parts = [{ type: 'string', value: Buffer.from('v') }] as const;
  await target.write([{ key: Buffer.from('k'), parts, expiry: null }], () => {});
  expect(await printedBy('client', stage.hostPort, 'GET', 'k')).toBe('v\n');
});
