/** A redis-server of our own on a free port, which keeps nothing on disk. */
import { spawn, spawnSync } from 'node:child_process';
import { once } from 'node:events';
import { existsSync } from 'node:fs';
import { fileURLToPath } from 'node:url';
import type { Address } from '../../../src/client/address.ts';
import { RespConnection } from '../../../src/client/resp-connection.ts';
import { textOf } from '../../../src/core/protocol/resp/client.ts';
import { freePort, HOST } from '../../../src/runtime/testing/ports.ts';
import { until } from './cluster.ts';
import { demand } from './verdict.ts';

/** Only catches hangs. */
export const PATIENCE_MS = 120_000;

/** The server whose replies ours must equal. Other versions answer some commands otherwise. */
function reference(title: 'Redis' | 'Valkey', wanted: string, suffix = ''): string {
  const name = title.toLowerCase();
  const [server, folder] = [`${name}-server`, `build/${name}-${wanted}`];
  const variable = `REFERENCE_${title.toUpperCase()}${suffix}`;
  const url = new URL(`../../../${folder}/bin/${server}`, import.meta.url);
  const program = process.env[variable] || (existsSync(url) ? fileURLToPath(url) : server);
  const { stdout } = spawnSync(program, ['--version'], { encoding: 'utf8' });
  const version = new RegExp(`^${title} server v=(\\S+)`).exec(stdout ?? '')?.[1];
  demand(
    version?.startsWith(`${wanted}.`) === true,
    `the reference is ${title} ${wanted}, but ${program} is ${version ?? `missing or no ${title}`}. ` +
      `Run "micromamba create -y -p ./${folder} -c conda-forge ${server}=${wanted}" ` +
      `in the repository, or set ${variable} to the path of such a ${server}.`,
  );
  return program;
}

export const referenceRedis = (): string => reference('Redis', '7.2');

/** For the commands that Redis 7.2 lacks. */
export const referenceValkey = (): string => reference('Valkey', '9.1');

/** For the commands and options that only Redis 8 has. */
export const latestRedis = (): string => reference('Redis', '8.8', '_LATEST');

/** The oldest that an import follows. */
export const oldRedis = (): string => reference('Redis', '6.2', '_OLD');

export const connect = (address: Address): RespConnection =>
  new RespConnection(address, { timeoutMs: PATIENCE_MS });

/** Sends one command on a connection of its own, and returns the reply's text. */
export async function ask(address: Address, ...words: string[]): Promise<string> {
  const connection = connect(address);
  return textOf(await connection.call(...words).finally(() => connection.close())) ?? '';
}

export async function withRedis<Result>(
  flags: readonly string[],
  use: (address: Address) => Promise<Result>,
  program = 'redis-server',
): Promise<Result> {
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
