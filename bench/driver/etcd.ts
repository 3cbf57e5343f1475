/** Three etcd nodes as a contestant, and the Go programs that load them (bench/etcd-load). */
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { ANONYMOUS } from '../../src/client/access.ts';
import { freePort, HOST } from '../../src/runtime/testing/ports.ts';
import { CannotRun } from './benchmark.ts';
import { type Contestant, type Etcd, type Server, scratchFolder } from './contestant.ts';
import {
  Daemon,
  flagsOf,
  type GeneratorFigures,
  isInstalled,
  lastJsonOf,
  outputOf,
  untilReady,
} from './processes.ts';

const SOURCE = fileURLToPath(new URL('../etcd-load', import.meta.url));
/** A port that `freePort` returns is also free at this offset. */
const PEER_PORT_OFFSET = 2000;

const findGo = (): string | undefined =>
  ['go', '/usr/local/go/bin/go'].find((place) => isInstalled(place, 'version'));

/** Names the missing tool, or returns null. */
export function etcdMissing(): string | null {
  if (!isInstalled('etcd')) return 'etcd is not installed';
  return findGo() === undefined ? 'go is not installed, and the etcd load needs it' : null;
}

function settingsOf(folder: string, ports: readonly number[], at: number) {
  const peerUrl = (node: number) => `http://${HOST}:${ports[node]! + PEER_PORT_OFFSET}`;
  return {
    name: `node${at}`,
    'data-dir': join(folder, `etcd${at}`),
    'listen-client-urls': `http://${HOST}:${ports[at]}`,
    'advertise-client-urls': `http://${HOST}:${ports[at]}`,
    'listen-peer-urls': peerUrl(at),
    'initial-advertise-peer-urls': peerUrl(at),
    'initial-cluster': ports.map((_, node) => `node${node}=${peerUrl(node)}`).join(','),
    'quota-backend-bytes': 8 * 2 ** 30,
  };
}

const isHealthy = async (port: number) => (await fetch(`http://${HOST}:${port}/health`)).ok;

export function etcd(name: string, { fill }: Pick<Contestant, 'fill'> = {}): Contestant<Etcd> {
  const missing = etcdMissing();
  if (missing !== null) throw new CannotRun(missing);
  const boot: Contestant<Etcd>['boot'] = async (folder, cleanup) => {
    const taken = new Set<number>();
    const ports = [await freePort(taken), await freePort(taken), await freePort(taken)];
    let daemons: Daemon[] = [];
    const stop = async () => void (await Promise.all(daemons.map((daemon) => daemon.stop())));
    const restart = async () => {
      await stop();
      daemons = ports.map(
        (_, at) => new Daemon('etcd', flagsOf('--', settingsOf(folder, ports, at))),
      );
      server.pids = daemons.map(({ pid }) => pid);
      const areHealthy = async () => (await Promise.all(ports.map(isHealthy))).every(Boolean);
      await untilReady('etcd', daemons, areHealthy);
    };
    const server: Etcd = { kind: 'etcd', folder, access: ANONYMOUS, ports, pids: [], restart };
    cleanup.defer(stop);
    await restart();
    return server;
  };
  return { name, boot, fill };
}

/** Runs a Go program against all ports, and returns its figures. Rejects if a call failed. */
export type GoLoad = (
  server: Pick<Server, 'ports'>,
  flags: Readonly<Record<string, string | number>>,
) => Promise<GeneratorFigures>;

/** Builds a package of bench/etcd-load. `cleanup` removes the program. */
export async function buildGoLoad(source: string, cleanup: AsyncDisposableStack): Promise<GoLoad> {
  const go = findGo();
  if (go === undefined) throw new CannotRun('go is not installed, and the etcd load needs it');
  const program = join(scratchFolder(cleanup), 'etcd-load');
  await outputOf(go, ['build', '-o', program, source], SOURCE);
  return async ({ ports }, flags) => {
    const endpoints = ports.map((port) => `${HOST}:${port}`).join(',');
    return await lastJsonOf(program, flagsOf('-', { endpoints, ...flags }));
  };
}
