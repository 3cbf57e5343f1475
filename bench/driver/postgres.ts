/** PostgreSQL as a contestant. It has its default settings, with which it syncs every commit. */
import { execFileSync } from 'node:child_process';
import { chownSync, writeFileSync } from 'node:fs';
import { createRequire } from 'node:module';
import { join } from 'node:path';
import { ANONYMOUS } from '../../src/client/access.ts';
import { freePort, HOST } from '../../src/runtime/testing/ports.ts';
import { CLIENTS, installPackages } from '../../test/system/redis/install.ts';
import { CannotRun } from './benchmark.ts';
import type { Contestant, Postgres } from './contestant.ts';
import { Daemon, flagsOf, isInstalled, untilReady } from './processes.ts';

const USER = 'bench';
/** PostgreSQL refuses to run as root, so root runs it as `nobody`. */
const NOBODY = { uid: 65534, gid: 65534 };
const SYNCHRONOUS_REPLICAS = "SELECT 1 FROM pg_stat_replication WHERE sync_state = 'sync'";

export const urlOf = ({ ports }: Pick<Postgres, 'ports'>): string =>
  `postgres://${USER}@${HOST}:${ports[0]}/postgres`;

function versionOfInstalled(): string {
  if (isInstalled('postgres') && isInstalled('initdb')) {
    return /\d+/.exec(`${execFileSync('postgres', ['--version'])}`)![0];
  }
  throw new CannotRun(
    'postgres or initdb was not found. Install PostgreSQL, for example with\n' +
      '  micromamba create -p DIR -c conda-forge postgresql=18\n' +
      'Then put DIR/bin on PATH. Debian has them in /usr/lib/postgresql/*/bin.',
  );
}

/** Whether the query returns a row. */
async function hasRow(port: number, query: string): Promise<boolean> {
  const { Client } = createRequire(join(CLIENTS, 'package.json'))('pg');
  const client = new Client({ connectionString: urlOf({ ports: [port] }) });
  try {
    await client.connect();
    return (await client.query(query)).rowCount > 0;
  } finally {
    await client.end();
  }
}

/** With a replica, a commit is answered once both have synced it. */
export function postgres({ hasReplica }: { readonly hasReplica: boolean }): Contestant<Postgres> {
  const name = `PostgreSQL ${versionOfInstalled()}${hasReplica ? ' with a replica' : ''}`;
  const boot: Contestant<Postgres>['boot'] = async (folder, cleanup) => {
    await installPackages();
    const isRoot = process.getuid!() === 0;
    const options = { cwd: folder, ...(isRoot && NOBODY) };
    if (isRoot) chownSync(folder, NOBODY.uid, NOBODY.gid);
    const initdb = {
      pgdata: 'primary',
      username: USER,
      auth: 'trust',
      encoding: 'UTF8',
      locale: 'C',
    };
    execFileSync('initdb', flagsOf('--', initdb), options);
    // The copy of a server that has never run is as good as a base backup.
    if (hasReplica) execFileSync('cp', ['-a', 'primary', 'replica'], options);
    const server: Postgres = { kind: 'postgres', folder, access: ANONYMOUS, ports: [], pids: [] };
    const add = async (data: string, ...own: string[]): Promise<void> => {
      const port = await freePort(new Set());
      const settings = [
        `port=${port}`,
        `listen_addresses=${HOST}`,
        'unix_socket_directories=',
        ...own,
      ];
      const args = ['-D', data, ...settings.flatMap((setting) => ['-c', setting])];
      const daemon = new Daemon('postgres', args, options);
      cleanup.defer(() => daemon.stop());
      await untilReady('postgres', [daemon], () => hasRow(port, 'SELECT 1'));
      server.ports = [...server.ports, port];
      server.pids = [...server.pids, daemon.pid];
    };
    await add('primary', `synchronous_standby_names=${hasReplica ? '*' : ''}`);
    if (!hasReplica) return server;
    writeFileSync(join(folder, 'replica/standby.signal'), '');
    await add('replica', `primary_conninfo=${urlOf(server)}`);
    await untilReady('replication', [], () => hasRow(server.ports[0]!, SYNCHRONOUS_REPLICAS));
    return server;
  };
  return { name, boot };
}
