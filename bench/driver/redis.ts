/** Valkey or Redis as a contestant. Unless its settings say otherwise, it syncs every write. */
import { mkdirSync } from 'node:fs';
import { join } from 'node:path';
import { ANONYMOUS } from '../../src/client/access.ts';
import { TestAuthority } from '../../src/runtime/testing/certificates.ts';
import { freePort, HOST } from '../../src/runtime/testing/ports.ts';
import { CannotRun } from './benchmark.ts';
import { addressOf, type Contestant, call, callAt, connect, type Redis } from './contestant.ts';
import { Daemon, flagsOf, isInstalled, untilReady } from './processes.ts';

type Settings = Readonly<Record<string, string | number>>;

export interface RedisOptions extends Pick<Contestant, 'fill'> {
  /** Such as `valkey-server`. */
  readonly program: string;
  /** The primary has so many replicas, and answers without waiting for them. Default: 0. */
  readonly replicas?: number;
  /** As in its configuration file, such as `{ appendfsync: 'everysec' }`. */
  readonly settings?: Settings;
  readonly hasTls?: boolean;
}

const DEFAULTS = {
  bind: HOST,
  appendonly: 'yes',
  appendfsync: 'always',
  save: '',
  'repl-diskless-sync-delay': 0,
};

/** Returns the program, if it can be started. */
export function installed(program: string): string {
  if (isInstalled(program)) return program;
  throw new CannotRun(
    `${program} was not found. Install Valkey 9.1, for example with\n` +
      '  micromamba create -p DIR -c conda-forge valkey-server=9.1\n' +
      'Then put DIR/bin on PATH.',
  );
}

export function redis(name: string, options: RedisOptions): Contestant<Redis> {
  const { replicas = 0, settings, hasTls, fill } = options;
  const program = installed(options.program);
  const boot: Contestant<Redis>['boot'] = async (folder, cleanup) => {
    const server: Redis = { kind: 'redis', folder, access: ANONYMOUS, ports: [], pids: [] };
    const add = async (own: Settings): Promise<void> => {
      const [port, dir] = [await freePort(new Set()), join(folder, `${server.pids.length}`)];
      mkdirSync(dir);
      const daemon = new Daemon(program, flagsOf('--', { ...DEFAULTS, port, dir, ...own }));
      cleanup.defer(() => daemon.stop());
      await untilReady(program, [daemon], () => callAt({ ...server, ports: [port] }, 'PING'));
      server.ports = [...server.ports, port];
      server.pids = [...server.pids, daemon.pid];
    };
    const tls = hasTls ? await tlsOf(folder) : null;
    await add({ ...settings, ...tls?.settings });
    const replicaof = `${HOST} ${server.ports[0]}`;
    while (server.pids.length <= replicas) await add({ ...settings, replicaof });
    if (replicas > 0) await untilReady('replication', [], () => isReplicating(server, replicas));
    if (tls === null) return server;
    return { ...server, access: tls.access, ports: server.ports.with(0, tls.settings['tls-port']) };
  };
  return { name, boot, fill };
}

/**
 * A replica that has loaded its first snapshot gets no writes for up to a second. WAIT alone would
 * count it already, so a write goes first.
 */
async function isReplicating(server: Redis, replicas: number): Promise<boolean> {
  using cleanup = new DisposableStack();
  const connection = cleanup.adopt(connect(addressOf(server)), (it) => it.close());
  await call(connection, 'SET', 'replicated', '');
  await call(connection, 'DEL', 'replicated');
  return (await call(connection, 'WAIT', `${replicas}`, '100')) === `${replicas}`;
}

async function tlsOf(folder: string) {
  const { cert, key, ca } = await (await TestAuthority.create(join(folder, 'tls'))).server();
  const files = { 'tls-cert-file': cert, 'tls-key-file': key };
  return {
    settings: { ...files, 'tls-port': await freePort(new Set()), 'tls-auth-clients': 'no' },
    access: { tls: { caFile: ca, certFile: null, keyFile: null, serverName: null }, login: null },
  };
}
