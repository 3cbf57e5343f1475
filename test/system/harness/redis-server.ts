/** A redis-server of our own on a free port, which keeps nothing on disk. */
import { spawn, spawnSync } from 'node:child_process';
import { once } from 'node:events';
import { existsSync } from 'node:fs';
import { fileURLToPath } from 'node:url';
import type { Address } from '../../../src/client/address.ts';
import { RespConnection } from '../../../src/client/resp-connection.ts';
import { freePort, HOST } from '../../../src/runtime/testing/ports.ts';
import { until } from './cluster.ts';
import { demand } from './verdict.ts';

/** Only catches hangs. */
export const PATIENCE_MS = 120_000;

const REFERENCE_VERSION = '7.2';
const REFERENCE_FOLDER = `build/redis-${REFERENCE_VERSION}`;

/** The redis-server whose replies ours must equal. Other versions answer some commands otherwise. */
export function referenceRedis(): string {
  const url = new URL(`../../../${REFERENCE_FOLDER}/bin/redis-server`, import.meta.url);
  const { REFERENCE_REDIS } = process.env;
  const program = REFERENCE_REDIS || (existsSync(url) ? fileURLToPath(url) : 'redis-server');
  const { stdout } = spawnSync(program, ['--version'], { encoding: 'utf8' });
  const version = /^Redis server v=(\S+)/.exec(stdout ?? '')?.[1];
  demand(
    version?.startsWith(`${REFERENCE_VERSION}.`) === true,
    `the reference is Redis ${REFERENCE_VERSION}, but ${program} is ${version ?? 'missing or no Redis'}. ` +
      `Run "micromamba create -y -p ./${REFERENCE_FOLDER} -c conda-forge redis-server=${REFERENCE_VERSION}" ` +
      'in the repository, or set REFERENCE_REDIS to the path of such a redis-server.',
  );
  return program;
}

export const connect = (address: Address): RespConnection =>
  new RespConnection(address, { timeoutMs: PATIENCE_MS });

export async function withRedis(
  flags: readonly string[],
  use: (address: Address) => Promise<string>,
  program = 'redis-server',
): Promise<string> {
  const address = { host: HOST, port: await freePort(new Set()) };
  const args = ['--bind', HOST, '--port', `${address.port}`, '--save', '', ...flags];
  const server = spawn(program, args, { stdio: 'ignore' });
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
