/** A redis-server of our own on a free port, which keeps nothing on disk. */
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import type { Address } from '../../../src/client/address.ts';
import { RespConnection } from '../../../src/client/resp-connection.ts';
import { freePort, HOST } from '../../../src/runtime/testing/ports.ts';
import { until } from './cluster.ts';

/** Only catches hangs. */
export const PATIENCE_MS = 120_000;

export const connect = (address: Address): RespConnection =>
  new RespConnection(address, { timeoutMs: PATIENCE_MS });

export async function withRedis(
  flags: readonly string[],
  use: (address: Address) => Promise<string>,
): Promise<string> {
  const address = { host: HOST, port: await freePort(new Set()) };
  const args = ['--bind', HOST, '--port', `${address.port}`, '--save', '', ...flags];
  const server = spawn('redis-server', args, { stdio: 'ignore' });
  const ended = once(server, 'exit');
  try {
    await until('redis-server listens', PATIENCE_MS, async () => {
      const connection = connect(address);
      const reply = await connection.call('PING').catch(() => null);
      connection.close();
      return reply !== null;
    });
    return await use(address);
  } finally {
    server.kill('SIGKILL');
    await ended;
  }
}
