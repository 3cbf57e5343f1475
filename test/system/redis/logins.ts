/** Real Redis clients at a closed cluster, with `rediss://USER:PASSWORD@HOST:PORT/DATABASE`. */
import assert from 'node:assert/strict';
import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { HOST } from '../../../src/runtime/testing/ports.ts';
import { asAdmin, setUser } from '../harness/closed-cluster.ts';
import { type Cluster, until } from '../harness/cluster.ts';
import type { Fixture } from '../harness/fixture.ts';
import { type CommandLine, run } from '../harness/programs.ts';
import { PATIENCE_MS } from '../harness/redis-server.ts';
import { configure, poolAt, withHaproxy } from './haproxy.ts';
import { CLIENTS, type Installed } from './install.ts';

/** Each character that means something in a URL, and two that are not ASCII. */
const PASSWORD = 'p@ss:w/o?r#d% +&="\'\\ü✓';
const RIGHTS = ['%RW2~app:*', '+@all', '-@admin'];
const NO_LEADER = /LOADING|CLUSTERDOWN|TRYAGAIN|UNCERTAIN|cluster is down/i;

/** Increments the key, and returns what the program says. */
type Client = (url: string, key: string) => Promise<string>;

const urlOf = (port: number, password: string): string =>
  `rediss://app:${encodeURIComponent(password)}@${HOST}:${port}/2`;

function clientsOf({ goLogin, python }: Installed, authority: string): Map<string, Client> {
  const said = async (command: CommandLine): Promise<string> => {
    const env = { PYTHONPATH: python };
    const { stdout, stderr } = await run(command, { cwd: CLIENTS, env });
    return stderr + stdout;
  };
  const cli = ['redis-cli', '--no-auth-warning', '--cacert', authority] as const;
  return new Map<string, Client>([
    ['redis-cli', (url, key) => said([...cli, '-u', url, 'INCR', key])],
    ['ioredis', (url, key) => said([process.execPath, 'login.mjs', url, authority, key])],
    ['redis-py', (url, key) => said(['python3', 'login.py', url, authority, key])],
    ['go-redis', (url, key) => said([goLogin, url, authority, key])],
  ]);
}

async function checkClient(name: string, client: Client, port: number): Promise<void> {
  let answer = '';
  await until(`${name} gets a verdict`, PATIENCE_MS, async () => {
    answer = await client(urlOf(port, PASSWORD), `app:${name}`);
    return !NO_LEADER.test(answer);
  });
  assert.match(answer, /^[1-9]\d*\n$/, `${name}: ${answer}`);
  const [wrong, forbidden] = await Promise.all([
    client(urlOf(port, `${PASSWORD}!`), `app:${name}`),
    client(urlOf(port, PASSWORD), 'other'),
  ]);
  // redis-py turns the first word into the class of its exception.
  assert.match(wrong, /WRONGPASS|^AuthenticationError/, `${name}: ${wrong}`);
  assert.match(forbidden, /NOPERM|^NoPermissionError/, `${name}: ${forbidden}`);
}

/** The recipe's line for a cluster with TLS. */
async function checkHaproxy(fixture: Fixture, cluster: Cluster, client: Client): Promise<void> {
  const folder = join(cluster.folder, 'tls');
  const ports = { clients: await fixture.port(), statistics: await fixture.port() };
  const path = configure(cluster, ports);
  const recipe = readFileSync(path, 'utf8').replace('# default-server', 'default-server');
  writeFileSync(path, recipe.replaceAll('/etc/haproxy', folder));
  const isFull = async () => (await poolAt(ports.statistics)).up.length === cluster.ids.length;
  await withHaproxy(fixture, path, async () => {
    await until('all nodes pass the check', PATIENCE_MS, isFull);
    await checkClient('haproxy', client, ports.clients);
  });
}

export async function logins(fixture: Fixture, installed: Installed): Promise<string> {
  const cluster = await fixture.cluster({ isClosed: true });
  const clients = clientsOf(installed, cluster.authority.ca);
  await setUser(cluster, 1, 'app', 'on', `>${PASSWORD}`, ...RIGHTS);
  for (const id of cluster.ids) await asAdmin(cluster, id, ['ACL', 'USERS'], /^app$/m);
  for (const [at, [name, client]] of [...clients].entries()) {
    await checkClient(name, client, cluster.member((at % cluster.ids.length) + 1).port);
  }
  await checkHaproxy(fixture, cluster, clients.get('redis-cli')!);
  for (const id of cluster.ids) {
    assert.match(cluster.output(id), /access\.login-failed/);
    assert.doesNotMatch(cluster.output(id), /p@ss/);
  }
  const names = [...clients.keys()].join(', ');
  return `${names} log in over TLS, and are refused a wrong password and a forbidden key`;
}
