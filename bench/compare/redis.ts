/** One redis-server that syncs every write (`appendfsync always`), in a folder of its own. */
import { mkdir } from 'node:fs/promises';
import { join } from 'node:path';
import type { Addon } from '../../src/runtime/native/addon.ts';
import { freePorts, HOST } from '../ports.ts';
import { fillBy, type LocalContestant, loadBy } from './contestant.ts';
import { answers, Daemon, isInstalled, PEER_PORTS, untilReady } from './processes.ts';

const PROGRAM = 'redis-server';

/** Names the missing tool, or returns null. */
export const redisMissing = (program = PROGRAM): string | null =>
  isInstalled(program) ? null : `${program} is not installed`;

/** Resolves when so many replicas have the primary's data. */
export async function untilReplicating(port: number, replicas: number): Promise<void> {
  const wait = `WAIT ${replicas} 100\r\n`;
  await untilReady('replication', [], () => answers(port, wait, `:${replicas}\r\n`));
}

/** Resolves when it answers. */
export async function spawnRedis(
  program: string,
  directory: string,
  moreFlags: readonly string[] = [],
): Promise<{ daemon: Daemon; port: number }> {
  await mkdir(directory, { recursive: true });
  const [port] = (await freePorts(1, PEER_PORTS)) as [number];
  const settings = {
    bind: HOST,
    port: `${port}`,
    dir: directory,
    appendonly: 'yes',
    appendfsync: 'always',
    save: '',
    'repl-diskless-sync-delay': '0',
  };
  const flags = Object.entries(settings).flatMap(([name, value]) => [`--${name}`, value]);
  const daemon = new Daemon(program, [...flags, ...moreFlags]);
  await untilReady(program, [daemon], () => answers(port, 'PING\r\n', '+PONG'));
  return { daemon, port };
}

export async function startRedis(
  addon: Addon,
  folder: string,
  program = PROGRAM,
): Promise<LocalContestant> {
  const directory = join(folder, 'redis');
  const { daemon, port } = await spawnRedis(program, directory);
  const target = { port, wire: 'resp' } as const;
  return {
    name: 'redis',
    folder: directory,
    pids: [daemon.pid],
    target: async () => target,
    cpuTicks: () => daemon.cpuTicks(),
    fill: (shape) => fillBy(addon, target, shape),
    run: (operation, shape, operations) => loadBy(addon, target, shape, { operation, operations }),
    stop: () => daemon.stop(),
  };
}
