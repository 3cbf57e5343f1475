/** The Redis and the etcd that copies.real.test.ts imports from. */
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { type Address, addressText } from '../../client/address.ts';
import { RespConnection } from '../../client/resp-connection.ts';
import { textOf } from '../../core/protocol/resp/client.ts';
import { removeDirectory, temporaryDirectory, until } from '../../runtime/testing/cluster.ts';
import { freePort, HOST } from '../../runtime/testing/ports.ts';
import { keysOfBatch, PATIENCE_MS, Site, STATES, takenPorts } from './copy-site.ts';

export type Api = 'redis' | 'etcd';

export interface Server {
  readonly api: Api;
  readonly url: string;
  readonly directory: string;
  /** The sorted keys that an import must bring. */
  keys(): string[];
  write(name: string): Promise<void>;
  /** Redis then loads its data, and etcd has no quorum. */
  stopServing(): Promise<void>;
  close(): Promise<void>;
}

async function ask(address: Address, line: string): Promise<string> {
  const connection = new RespConnection(address, { timeoutMs: PATIENCE_MS });
  const reply = await connection.call(...line.split(' ')).finally(() => connection.close());
  if (reply.kind === '-') throw new Error(textOf(reply)!);
  return textOf(reply) ?? '';
}

/** A real Redis 7 or later from the PATH. Its directory has an append-only file. */
export async function openRedis(): Promise<Server> {
  const address = { host: HOST, port: await freePort(takenPorts) };
  const directory = await temporaryDirectory();
  const settings = {
    bind: HOST,
    port: address.port,
    dir: directory,
    save: '',
    appendonly: 'yes',
    rdbcompression: 'no',
    'repl-diskless-sync-delay': 0,
    'enable-debug-command': 'yes',
    'loading-process-events-interval-bytes': 1024,
  };
  const args = Object.entries(settings).flatMap(([name, value]) => [`--${name}`, `${value}`]);
  const child = spawn('redis-server', args, { stdio: 'ignore' });
  await once(child, 'spawn');
  const ended = once(child, 'exit');
  const ping = () => ask(address, 'PING').catch(({ message }: Error) => message);
  await until(async () => (await ping()) === 'PONG');
  const keys: string[] = [];
  return {
    api: 'redis',
    url: `redis://${addressText(address)}`,
    directory,
    keys: () => keys.toSorted(),
    async write(name) {
      await ask(address, `MSET ${keysOfBatch(name).join(' 1 ')} 1`);
      keys.push(...keysOfBatch(name));
    },
    async stopServing() {
      // Redis answers between two of these keys, and needs a minute for all of them.
      await ask(address, 'DEBUG POPULATE 3000 padding 1100');
      await ask(address, 'CONFIG SET key-load-delay 20000');
      ask(address, 'DEBUG RELOAD').catch(() => {});
      await until(async () => (await ping()).startsWith('LOADING'));
    },
    async close() {
      child.kill('SIGKILL');
      await ended;
      await removeDirectory(directory);
    },
  };
}

/** Our own nodes play etcd. It takes two of them to lose a quorum. */
export async function openEtcd(size = 1): Promise<Server> {
  const site = await Site.open(1, size);
  return {
    api: 'etcd',
    url: `etcd://${addressText(site.nodes[0]!)}`,
    directory: site.directory,
    keys: () => site.keys.filter((key) => key.startsWith('/')),
    write: (name) => site.write(name),
    stopServing: () => STATES['without a quorum'](site),
    close: () => site.close(),
  };
}
