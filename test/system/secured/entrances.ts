/**
 * Each way to read a node's data. An entrance answers `data` only if it has delivered the known value, and
 * `refused` only for an error about a login. Any other answer throws, so a broken request cannot pass for a refusal.
 */
import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import { setTimeout as sleep } from 'node:timers/promises';
import { ApexClient } from '../../../clients/js/apex_kv.mjs';
import type { Address } from '../../../src/client/address.ts';
import { textOf } from '../../../src/core/protocol/resp/client.ts';
import type { LogPosition } from '../../../src/operator/backup/types.ts';
import type { Cluster, Health } from '../harness/cluster.ts';
import { run } from '../harness/programs.ts';
import { connect, PATIENCE_MS } from '../harness/redis-server.ts';
import type { Login } from '../harness/site.ts';

export const KEY = 'card:7';
export const VALUE = '4111-1111-1111-1111';
/** The core lends a connection to the native reader only after its first reads. */
const READS = 20;

export type Answer = 'data' | 'refused';
export type Api = 'redis' | 'etcd';

/** A node, or a server of etcd that has only its client port. */
export interface Door {
  readonly address: Address;
  readonly http: string;
  /** A folder for files. */
  readonly folder: string;
}

export const doorOf = (cluster: Cluster, id = 1): Door => ({
  address: cluster.address(id),
  http: cluster.httpAddress(id),
  folder: cluster.folder,
});

export interface Entrance {
  readonly name: string;
  /** The API that must have the key. Null: either will do. */
  readonly api: Api | null;
  read(door: Door, login: Login | null): Promise<Answer>;
}

function judge(text: string, refusal: RegExp, data = VALUE): Answer {
  if (text.includes(data)) return 'data';
  assert.match(text, refusal);
  return 'refused';
}

async function overRedis({ address }: Door, login: Login | null): Promise<Answer> {
  const connection = connect(address);
  try {
    if (login !== null) await connection.call('AUTH', login.user, login.password);
    const texts = [];
    while (texts.length < READS) texts.push(textOf(await connection.call('GET', KEY)));
    return judge(texts.join(), /^NOAUTH/);
  } finally {
    connection.close();
  }
}

async function overLibrary({ address }: Door, login: Login | null): Promise<Answer> {
  const options = { ...login, environment: false, timeoutMs: PATIENCE_MS };
  const client = new ApexClient(address.host, address.port, options);
  const text = await client.get(KEY).then(String, ({ code }) => code);
  await client.close();
  return judge(text, /^AUTH_REQUIRED$/);
}

export function etcdctl({ host, port }: Address, login: Login | null, ...words: string[]) {
  const flags = ['--endpoints', `${host}:${port}`, '--dial-timeout=60s', '--command-timeout=60s'];
  if (login !== null) flags.push('--user', `${login.user}:${login.password}`);
  return run(['etcdctl', ...flags, ...words]);
}

const NO_USER = /user name is empty/;

async function overGrpc({ address }: Door, login: Login | null): Promise<Answer> {
  return judge((await etcdctl(address, login, 'get', KEY)).output, NO_USER);
}

async function overGateway({ address: { host, port } }: Door, login: Login | null) {
  const post = async (path: string, body: object, headers = {}): Promise<string> => {
    const request = { method: 'POST', body: JSON.stringify(body), headers };
    return await (await fetch(`http://${host}:${port}/v3/${path}`, request)).text();
  };
  const granted =
    login && (await post('auth/authenticate', { name: login.user, password: login.password }));
  const headers = granted === null ? {} : { authorization: JSON.parse(granted).token };
  return judge(await post('kv/range', { key: btoa(KEY) }, headers), NO_USER, btoa(VALUE));
}

export const snapshotOf = ({ folder }: Door): string => `${folder}/etcd.db`;

async function bySnapshot(door: Door, login: Login | null): Promise<Answer> {
  const saved = await etcdctl(door.address, login, 'snapshot', 'save', snapshotOf(door));
  return judge(
    saved.status === 0 ? readFileSync(snapshotOf(door), 'latin1') : saved.output,
    NO_USER,
  );
}

function request({ http }: Door, login: Login | null, path: string, method = 'GET') {
  const authorization = login && `Basic ${btoa(`${login.user}:${login.password}`)}`;
  const headers = { 'x-apex-kv': 'backup', ...(authorization && { authorization }) };
  return fetch(`http://${http}/api/v1/${path}`, { method, headers });
}

const overHttp =
  (path: string, data = VALUE) =>
  async (door: Door, login: Login | null): Promise<Answer> =>
    judge(await (await request(door, login, path)).text(), /AUTH_REQUIRED/, data);

/** A stranger may know the cluster's id, because /health shows it. */
async function groupOf({ http }: Door): Promise<string> {
  const { cluster } = (await (await fetch(`http://${http}/health`)).json()) as { cluster: string };
  return `cluster=${cluster}&group=0`;
}

/** Reads a stream until it has the value, or ends. */
async function untilValue(response: Response): Promise<string> {
  let text = '';
  for await (const chunk of response.body!) {
    text += Buffer.from(chunk).toString('latin1');
    if (text.includes(VALUE)) break;
  }
  return text;
}

const judgeStream = async (response: Response): Promise<Answer> =>
  judge(await untilValue(response), /AUTH_REQUIRED/);

const logFrom = async (door: Door, login: Login | null, { index = 0, term = 0 } = {}) =>
  await request(door, login, `backup/log?${await groupOf(door)}&after=${index}&term=${term}`);

/** A node that has restarted lacks the entries before its snapshot, so it gets the value again. */
async function byLog(door: Door, login: Login | null): Promise<Answer> {
  const text = await untilValue(await logFrom(door, login));
  if (login === null || !text.includes('BACKUP_GAP')) return judge(text, /AUTH_REQUIRED/);
  const position = await (
    await request(door, login, `backup/position?${await groupOf(door)}`)
  ).json();
  const connection = connect(door.address);
  await connection
    .pipeline([
      ['AUTH', login.user, login.password],
      ['SET', KEY, VALUE],
    ])
    .finally(() => connection.close());
  return await judgeStream(await logFrom(door, login, position as LogPosition));
}

/** Demands that a new copy was closed before it got the value. Its log shows the order of the two. */
export async function demandClosedFirst(door: Door, login: Login): Promise<void> {
  const text = await untilValue(await logFrom(door, login));
  assert.match(
    text.slice(0, text.indexOf(VALUE) + 1),
    /SETUSER.{0,16}default/s,
    'the copy was open when it got the value',
  );
}

async function byBackup(door: Door, login: Login | null): Promise<Answer> {
  const { groups } = (await (await fetch(`http://${door.http}/health`)).json()) as Health;
  const path = `backup/snapshot?${await groupOf(door)}&index=${groups[0]!.appliedIndex}`;
  for (; ; await sleep(25)) {
    const response = await request(door, login, path, 'POST');
    if (response.status !== 202) return await judgeStream(response);
    await response.arrayBuffer();
  }
}

export const REDIS: Entrance = { name: "Redis' protocol", api: 'redis', read: overRedis };
export const ETCD_API: readonly Entrance[] = [
  { name: "etcd's gRPC", api: 'etcd', read: overGrpc },
  { name: "etcd's JSON gateway", api: 'etcd', read: overGateway },
  { name: "etcd's snapshot", api: 'etcd', read: bySnapshot },
];

/** The log comes before the backup, whose snapshot may compact it. */
export const ENTRANCES: readonly Entrance[] = [
  REDIS,
  { name: "the libraries' protocol", api: 'redis', read: overLibrary },
  ...ETCD_API,
  { name: 'keys over HTTP', api: 'redis', read: overHttp(`kv/${KEY}`) },
  {
    name: "etcd's keys over HTTP",
    api: 'etcd',
    read: overHttp(`etcd/history?key=${KEY}`, btoa(VALUE)),
  },
  { name: 'the route of the log', api: null, read: byLog },
  { name: 'the route of backups', api: null, read: byBackup },
];

/** Demands that each entrance refuses a stranger, and gives the value to `login`. Returns the number of cells. */
export async function demandSecured(
  what: string,
  door: Door,
  login: Login,
  entrances: readonly Entrance[] = ENTRANCES,
): Promise<number> {
  for (const { name, read } of entrances) {
    const answers = [await read(door, null), await read(door, login)];
    assert.deepEqual(
      answers,
      ['refused', 'data'],
      `${what}, by ${name}: without a login and with one`,
    );
  }
  return entrances.length;
}

export const entrancesOf = (api: Api): Entrance[] =>
  ENTRANCES.filter((it) => (it.api ?? api) === api);
