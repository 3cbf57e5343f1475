/** Reads all that a cluster holds, with the commands of its clients. It shares no code with the tools. */
import { createHash } from 'node:crypto';
import { type Client, Refused, type Reply, type Words } from './client.ts';

export interface Item {
  /** The part of a source that it belongs to, by its name in the list of what the paths carry. */
  readonly part: string;
  /** The name by which a message can refer to it. */
  readonly name: string;
  /** The type of a key, or else the kind of the item. */
  readonly type: string;
  readonly value: string;
  /** For a match of a search, the label of the key that was found. */
  readonly found?: string;
}

/** The items by their labels, which read like `key "a" in database 0`. */
export type Reading = Map<string, Item>;

/** The keys with this prefix change while a tool runs. */
export const BUSY = '{w}';
/** No command lists the loaded scripts, so the generator loads only these. */
export const SCRIPTS = [0, 1, 2, 3].map((n) => `return {${n}, KEYS[1], '\xff'}`);
export const ALIASES = ['{a}alias', '{a}other'];
/** Every item of a Bloom filter that the generators add in bulk is one of these. */
export const SERIALS = Array.from({ length: 400 }, (_, n) => n);
export const SETTINGS = {
  'notify-keyspace-events': ['KEA', 'Ex'],
  'script-budget': ['30000000', '5000000'],
  'sentinel-names': ['main', 'a b'],
  'etcd-max-txn-ops': ['64', '256'],
};

const COPIED_SETTINGS = [...Object.keys(SETTINGS), 'maxmemory-policy', 'redeliver-prefixes'];
const DATABASES = Array.from({ length: 16 }, (_, n) => n);
export const HOUR_MS = 3_600_000;
const QUERIES = ['*', 'red', 'run*', '@tags:{green}', '@n:[0 3]'];

export const keyLabel = (database: number, key: string): string =>
  `key ${JSON.stringify(key)} in database ${database}`;

function pairsOf(reply: Reply | undefined): [string, Reply][] {
  const items = reply as Reply[];
  return items.flatMap((name, at) =>
    at % 2 === 0 ? [[`${name}`, items[at + 1]!] as const] : [],
  ) as [string, Reply][];
}

const fieldsOf = (reply: Reply | undefined) => new Map(pairsOf(reply));
const sorted = (items: readonly unknown[]): string[] =>
  items.map((it) => JSON.stringify(it)).sort();

/** These figures of XINFO describe the layout in memory, or when a consumer was last seen. */
const UNKEPT = /^(radix-tree-(keys|nodes)|(seen|active)-time)$/;

const withoutUnkept = (reply: Reply): Reply =>
  Array.isArray(reply)
    ? reply.filter((_, at) => !UNKEPT.test(`${reply[at - (at % 2)]}`)).map(withoutUnkept)
    : reply;

// biome-ignore format: a table
const READS: Readonly<Record<string, (key: string) => Words[]>> = {
  string: (key) => [['GET', key]],
  hash: (key) => [['HGETALL', key]],
  list: (key) => [['LRANGE', key, 0, -1]],
  set: (key) => [['SMEMBERS', key]],
  zset: (key) => [['ZRANGE', key, 0, -1, 'WITHSCORES']],
  stream: (key) => [['XINFO', 'STREAM', key, 'FULL', 'COUNT', 0]],
  lease: (key) => [['LEASE', 'INFO', key], ['LEASE', 'KEYS', key, '']],
  'ReJSON-RL': (key) => [['JSON.GET', key]],
  'MBbloom--': (key) => [['BF.INFO', key], ['BF.DEBUG', key], ['BF.MEXISTS', key, ...SERIALS]],
};

async function readKey(client: Client, database: number, key: string) {
  const ask = (...words: Words) => client.call(words);
  let [type, deadline] = await Promise.all([ask('TYPE', key), ask('PEXPIRETIME', key)]);
  const reads = READS[`${type}`];
  if (reads === undefined) throw new Error(`${keyLabel(database, key)} has the type ${type}.`);
  const replies = await Promise.all(reads(key).map((words) => client.call(words)));
  let value: unknown = replies;
  if (type === 'set') value = sorted(replies[0] as Reply[]);
  // Redis keeps a score of −0 in a large set. It equals 0.
  if (type === 'zset')
    value = pairsOf(replies[0]).map(([member, score]) => [member, score === '-0' ? '0' : score]);
  if (type === 'stream') value = withoutUnkept(replies);
  if (type === 'lease') {
    // A lease runs on the clock of its cluster, so a copy starts its remaining time a little later.
    const info = fieldsOf(replies[0]);
    [deadline, value] = [null, [...info.set('ttl', Math.round(Number(info.get('ttl')) / HOUR_MS))]];
  }
  if (type === 'hash') {
    const pairs = pairsOf(replies[0]).sort(([left], [right]) => (left < right ? -1 : 1));
    const names = pairs.map(([name]) => name);
    const times = (await ask('HPEXPIRETIME', key, 'FIELDS', names.length, ...names)) as Reply[];
    value = pairs.map((pair, at) => (times[at] === -1 ? pair : [...pair, { until: times[at] }]));
  }
  const item = {
    part: 'keys',
    name: key,
    type: `${type}`,
    value: JSON.stringify([type, deadline, value]),
  };
  return { item, leased: type === 'lease' ? [key, ...(replies[1] as string[])] : [] };
}

/** Reads the keys that match a pattern. Nothing else may use the client meanwhile. */
export async function readKeys(
  client: Client,
  pattern = '*',
  databases = DATABASES,
): Promise<Reading> {
  const reading: Reading = new Map();
  const listing = databases.map((it) => client.callIn<string[]>(it, ['KEYS', pattern]));
  for (const [at, names] of (await Promise.all(listing)).entries()) {
    const database = databases[at]!;
    if (names.length === 0) continue;
    await client.call(['SELECT', database]);
    const keys = await Promise.all(names.map((key) => readKey(client, database, key)));
    const leased = new Set(keys.flatMap((it) => it.leased));
    for (const { item } of keys) {
      const part = leased.has(item.name) ? 'leased keys' : item.part;
      reading.set(keyLabel(database, item.name), { ...item, part });
    }
  }
  await client.call('SELECT 0');
  return reading;
}

type Add = (part: string, type: string, name: string, value?: unknown) => void;

const DEFINING = ['index_options', 'index_definition', 'attributes', 'stopwords_list'];

/** Returns the matches of some queries, which show what the indexes cover. */
async function readSearch(client: Client, add: Add): Promise<Reading> {
  const matches: Reading = new Map();
  for (const alias of ALIASES) {
    const [info] = await client.offer([['FT.INFO', alias]]);
    if (!(info instanceof Refused))
      add('search indexes', 'alias', alias, fieldsOf(info).get('index_name'));
  }
  for (const name of await client.call<string[]>('FT._LIST')) {
    const info = fieldsOf(await client.call(['FT.INFO', name]));
    for (const [term, groups] of fieldsOf(await client.call(['FT.SYNDUMP', name])))
      add('search indexes', 'synonym', `${name} ${term}`, (groups as string[]).toSorted());
    add(
      'search indexes',
      'search index',
      name,
      DEFINING.map((it) => info.get(it)),
    );
    const options = ['NOCONTENT', 'LIMIT', 0, 10_000, 'DIALECT', 2];
    const replies = await client.offer(QUERIES.map((it) => ['FT.SEARCH', name, it, ...options]));
    if (replies[0] instanceof Refused) throw new Error(`FT.SEARCH ${name}: ${replies[0].text}`);
    // An index refuses a query about an attribute that it lacks.
    const results = replies.map((it) => (Array.isArray(it) ? (it.slice(1) as string[]) : []));
    for (const key of results[0]!.filter((it) => !it.startsWith(BUSY))) {
      const value = QUERIES.filter((_, at) => results[at]!.includes(key)).join();
      const item = { part: 'search indexes', name, type: 'match', value, found: keyLabel(0, key) };
      matches.set(`match ${JSON.stringify(key)} of the search index ${name}`, item);
    }
  }
  return matches;
}

interface EtcdKey {
  readonly key: string;
  readonly value?: string;
  readonly lease?: string;
  readonly create_revision: string;
  readonly mod_revision: string;
  readonly version: string;
}

async function readEtcd(client: Client, add: Add): Promise<void> {
  const ask = async <Result>(path: string, body: object): Promise<Result> => {
    const reply = await client.etcd<Result>(path, body);
    if (reply instanceof Refused) throw new Error(`${path}: ${reply.text}`);
    return reply;
  };
  const all = { key: btoa('\0'), range_end: btoa('\0') };
  for (const it of (await ask<{ kvs?: EtcdKey[] }>('kv/range', all)).kvs ?? []) {
    const lease = it.lease
      ? await ask<{ grantedTTL: string }>('lease/timetolive', { ID: it.lease })
      : null;
    const value = [atob(it.value ?? ''), it.lease, lease?.grantedTTL];
    add("etcd's keys", 'etcd key', atob(it.key), value);
    add("etcd's keys", 'revisions of', atob(it.key), [
      it.create_revision,
      it.mod_revision,
      it.version,
    ]);
  }
}

const addingTo =
  (reading: Reading): Add =>
  (part, type, name, value = null) =>
    reading.set(`${type} ${JSON.stringify(name)}`, {
      part,
      type,
      name,
      value: JSON.stringify(value),
    });

export async function readIndexes(client: Client): Promise<Reading> {
  const reading: Reading = new Map();
  for (const index of (await client.call<Reply[]>('INDEX LIST')).map(fieldsOf))
    addingTo(reading)(
      'indexes',
      `index of database ${index.get('database')} over`,
      `${index.get('prefix')}`,
    );
  return reading;
}

export async function readLibraries(client: Client): Promise<Reading> {
  const reading: Reading = new Map();
  const add = addingTo(reading);
  for (const library of (await client.call<Reply[]>('FUNCTION LIST WITHCODE')).map(fieldsOf))
    add('functions', 'library', `${library.get('library_name')}`, library.get('library_code'));
  return reading;
}

export async function readAll(client: Client): Promise<Reading> {
  const reading = new Map([...(await readKeys(client)), ...(await readIndexes(client))]);
  const add = addingTo(reading);
  for (const [label, match] of await readSearch(client, add)) reading.set(label, match);
  await readEtcd(client, add);
  for (const [label, library] of await readLibraries(client)) reading.set(label, library);
  const digests = SCRIPTS.map((it) => createHash('sha1').update(it, 'latin1').digest('hex'));
  for (const [at, exists] of (
    await client.call<Reply[]>(['SCRIPT', 'EXISTS', ...digests])
  ).entries())
    if (exists === 1) add('loaded scripts', 'script', digests[at]!);
  for (const line of await client.call<string[]>('ACL LIST'))
    add('users', 'user', line.split(' ')[1]!, line);
  for (const [name, value] of pairsOf(await client.call(['CONFIG', 'GET', ...COPIED_SETTINGS])))
    add('settings', 'setting', name, value);
  return reading;
}

/**
 * An import sets how long a pending entry has been idle, so its time is exact only up to the delay of
 * that request. The drawn idle times are whole hours, and this rounds them to hours again.
 */
export function roundDeliveries(readings: readonly Reading[]): void {
  const now = Date.now();
  const hoursOf = (time: string) => `${Math.round((now - Number(time)) / HOUR_MS)}`;
  for (const reading of readings) {
    for (const [label, item] of reading) {
      if (item.type !== 'stream') continue;
      reading.set(label, {
        ...item,
        value: item.value.replace(/(?<=",)\d+(?=,\d+\])/g, hoursOf),
      });
    }
  }
}

/**
 * A cut-over compares no counters and no idle consumers of a stream. Redis does not tell its replicas when a consumer
 * reads a pending entry again, or claims nothing. And Redis 8.8 lowers a group's ENTRIESREAD to the number of added
 * entries, which Valkey and we do not.
 */
export function dropStreamCounters(reading: Reading): void {
  for (const [label, item] of reading) {
    if (item.type !== 'stream') continue;
    const value = item.value
      .replace(/(?<=",-?\d+,)\d+(?=\])/g, '0')
      .replace(/"entries-read",[^,]+,"lag",[^,]+,/g, '')
      .replace(/,?\["name","[^"]*","pel-count",0,"pending",\[\]\]/g, '')
      .replaceAll('"consumers",[,', '"consumers",[');
    reading.set(label, { ...item, value });
  }
}
