/**
 * One generator for each feature of apply's list. The commands on keys come from the simulator's
 * templates, so a new command is drawn here as soon as it has one.
 */
import { ALL_TEMPLATES } from '../../../sim/workloads/draws/random-calls.ts';
import { CREATIONS, drawKeyChange } from '../../../sim/workloads/draws/random-searches.ts';
import { FEATURES } from '../../../src/core/apply/features.ts';
import { COMMAND } from '../../../src/core/commands/row.ts';
import type { Feature } from '../../../src/core/features/feature.ts';
import { Refused, type Words } from './client.ts';
import { PAGE, TERMS_MAX } from './edits.ts';
import { passwordOf } from './hazards.ts';
import { ALIASES, SCRIPTS, SERIALS, SETTINGS } from './reading.ts';
import { FAR, type Pen } from './store.ts';

type Write = (pen: Pen) => Promise<unknown>;

export interface Generator {
  readonly name: string;
  readonly feature: Feature;
  /** The types of the keys that it can leave. */
  readonly types: readonly string[];
  /** Writes what each store with this feature has, such as a collection of several pages. */
  readonly fill: Write;
  /** Makes one random change. It is null if the feature's writes would disturb a running tool. */
  readonly step: Write | null;
  /** Whether a step is one atomic request, which changes only keys with the pen's tags. */
  readonly staysInTags: boolean;
}

/** Search indexes over these names cannot follow their keys into every layout of groups. */
export const UNTAGGED_INDEX = 'goods';
export const PREFIXLESS_INDEX = 'everything';

/** The databases of the random commands on keys. The simulator's MOVE and COPY name no others. */
export const DATABASES = [0, 0, 0, 1, 15];
const MANY = SERIALS.slice(0, 3 * PAGE);
const ALL_TYPES = ['string', 'hash', 'list', 'set', 'zset', 'stream'];

const featureWith = (command: string): Feature =>
  FEATURES.find(({ commands }) => commands.some(({ name }) => name === command))!;

/** The templates of a feature's writes that name their keys. */
function templatesOf({ commands }: Feature): string[] {
  const writes = new Set(commands.filter((it) => it.flags & COMMAND.WRITES).map((it) => it.name));
  return ALL_TEMPLATES.filter((template) => {
    const [first, second] = template.toLowerCase().split(' ');
    return (writes.has(first!) || writes.has(`${first}|${second}`)) && /[ -]key/.test(template);
  });
}

/** `command` is any command of the feature. */
function ofKeys(name: string, command: string, types: readonly string[], fill: Write): Generator {
  const feature = featureWith(command);
  const templates = templatesOf(feature);
  const step: Write = (pen) => {
    const { stream, tags } = pen;
    const [tag, database] = [stream.pick(tags), stream.pick(DATABASES)];
    // The keys of a pen with one tag are busy, and must stay within one page.
    const isLarge = tags.length > 1 && stream.permille(150);
    const draw = () => pen.expand(stream.pick(templates), tag, isLarge);
    return stream.permille(200)
      ? pen.transact([draw(), draw(), draw()], database)
      : pen.send(draw(), database);
  };
  return { name, feature, types, fill, step, staysInTags: true };
}

function other(name: string, command: string, fill: Write, step: Write | null = fill): Generator {
  return { name, feature: featureWith(command), types: [], fill, step, staysInTags: false };
}

const oneOf =
  (...commands: (string | Words)[]): Write =>
  (pen) =>
    pen.send(pen.stream.pick(commands));
const allOf =
  (...commands: (string | Words)[]): Write =>
  (pen) =>
    pen.sendAll(...commands);

/** With a low `piece-threshold`, these values are stored in pieces. One string is sparse, and one has only zeros. */
const LARGE = SERIALS.join('-').repeat(2);
const LARGE_VALUES: readonly Words[] = [
  ['SET', '{k}dense', LARGE, 'PXAT', FAR],
  ['SETBIT', '{k}sparse', 70_000, 1],
  ['SETRANGE', '{k}zeros', 3000, '\0'],
  ['HSET', '{k}wide-hash', 'large', LARGE],
  ['RPUSH', '{k}wide-list', 'small', LARGE],
  ['XADD', '{k}wide-stream', '*', 'large', LARGE],
];

/** Changes a few blocks of a long string, empties them, or replaces a large value. */
function changeLarge(pen: Pen): Promise<unknown> {
  const { stream } = pen;
  const [key, at] = [stream.pick(['{k}dense', '{k}sparse']), stream.below(9000)];
  return oneOf(
    ['SETBIT', key, 8 * at, 1],
    ['SETRANGE', key, at, stream.pick(['\0', 'x']).repeat(200)],
    ['APPEND', key, 'more'],
    ['SET', key, LARGE.slice(at / 4)],
    ['HSET', '{k}wide-hash', 'large', LARGE.slice(at / 4)],
    ['LSET', '{k}wide-list', -1, LARGE.slice(at / 4)],
  )(pen);
}

const fillGroups = allOf(
  ...MANY.map((n) => `XADD {k}large-x0 1-${n + 1} n ${n}`),
  'XGROUP CREATE {k}large-x0 G 0',
  'XGROUP CREATECONSUMER {k}large-x0 G idle',
  `XREADGROUP GROUP G C COUNT ${2 * PAGE} STREAMS {k}large-x0 >`,
  'XCLAIM {k}large-x0 G C2 0 1-5',
  'XDEL {k}large-x0 1-4',
  'XTRIM {k}large-x0 MINID 1-3',
  'XGROUP CREATE unused G $ MKSTREAM',
  'XADD released 1-1 a b',
  'XGROUP CREATE released G 0',
  'XNACK released G FAIL IDS 1 1-1 FORCE',
);

async function fillStream(pen: Pen): Promise<void> {
  await fillGroups(pen);
  if (pen.stream.permille(500)) await pen.send('XADD produced IDMP P M * a b');
}

async function copyByDump(pen: Pen): Promise<void> {
  await pen.send('SET {k}dumped value');
  const payload = await pen.send('DUMP {k}dumped');
  if (typeof payload === 'string')
    await pen.send(['RESTORE', 'restored', FAR, payload, 'ABSTTL', 'REPLACE']);
}

async function changeLease(pen: Pen): Promise<void> {
  const { stream } = pen;
  const lease = `{k}e${stream.below(3)}`;
  const token = await pen.send(`LEASE GRANT ${lease} 3600000 OWNER me VALUE ${stream.below(9)}`);
  if (token instanceof Refused || token === null) return;
  if (stream.permille(150)) return void (await pen.send(`LEASE REVOKE ${lease} ${token}`));
  const key = `${lease}:${stream.below(3)}`;
  const write = stream.pick([
    ['SET', key, 'leased'],
    ['HSET', key, 'tags', 'green'],
  ]);
  await pen.transact([['LEASE', 'ATTACH', lease, `${token}`, 1, key], ['DEL', key], write]);
}

/** Two such documents exceed the indexing of one request, and so does one in three indexes. */
const longText = (words: number, from = 0): string =>
  Array.from({ length: words }, (_, n) => `w${from + n}`).join(' ');

/** The simulator's deadlines of 20 and 300 ms would pass during a reading. Its other numbers are smaller. */
const changeOfDocument = (stream: Pen['stream']): string[] =>
  drawKeyChange(stream).map((word) => (word === '20' || word === '300' ? '3600000' : word));

async function fillSearch(pen: Pen): Promise<void> {
  const { stream, store } = pen;
  const long = (n: number): Words => ['HSET', `{a}long:${n}`, 'text', longText(TERMS_MAX - 100, n)];
  await pen.sendAll(...CREATIONS, ...Array.from({ length: 20 }, () => changeOfDocument(stream)));
  await pen.sendAll(...[0, 1, 2, 3].map(long));
  // An index takes such a document only if it was there first.
  await pen.send(['HSET', '{a}huge:1', 'tags', 'green', 'body', longText(TERMS_MAX + 1)]);
  await pen.send('FT.CREATE {a}huge PREFIX 1 {a}huge: SCHEMA body TEXT tags TAG');
  await pen.transact([4, 5, 6, 7].map(long));
  await pen.send(`FT.ALIASUPDATE ${ALIASES[0]} {a}hashes`);
  await pen.send('FT.SYNUPDATE {a}hashes colors Green blue');
  for (let n = stream.pick([0, 1, 3]); n > 0; n--)
    await pen.send(
      `FT.CREATE {a}later${n} PREFIX 1 {a}long: SCORE 0.5 LANGUAGE german LANGUAGE_FIELD lang STOPWORDS 1 w9 SCHEMA text TEXT WEIGHT 2 NOSTEM`,
    );
  const info = await pen.send('FT.INFO {a}huge');
  if (Array.isArray(info) && JSON.stringify(info).includes('{a}huge:1'))
    store.notes.limits.add('the words of one document');
}

function changeSearch(pen: Pen): Promise<unknown> {
  const { stream } = pen;
  if (stream.permille(750)) return pen.send(changeOfDocument(stream));
  if (stream.permille(200)) return pen.sendAll(...[0, 1, 2, 3].map((n) => `DEL {a}long:${n}`));
  const changes = [
    ...CREATIONS,
    `FT.ALIASUPDATE ${ALIASES[1]} {a}${stream.pick(['hashes', 'json'])}`,
    `FT.ALIASDEL ${ALIASES[1]}`,
    `FT.SYNUPDATE {a}${stream.pick(['hashes', 'json'])} g${stream.below(2)} red w${stream.below(4)}`,
    `FT.ALTER {a}hashes SCHEMA ADD more${stream.below(3)} TAG SEPARATOR ; SORTABLE`,
    `FT.DROPINDEX {a}json${stream.pick(['', ' DD'])}`,
    'FT.DROPINDEX {a}later1',
  ];
  return pen.send(stream.pick(changes));
}

/** Declares the indexes whose names have no tag, if the site's groups allow them. */
export async function addUntaggedIndexes(pen: Pen): Promise<void> {
  await pen.sendAll('HSET good:1 tags green', 'HSET spread:good tags green');
  if (pen.stream.permille(600))
    await pen.send(`FT.CREATE ${UNTAGGED_INDEX} PREFIX 1 good: SCHEMA tags TAG`);
  if (pen.stream.permille(600) && pen.store.site.layout === 'one')
    await pen.send(`FT.CREATE ${PREFIXLESS_INDEX} SCHEMA tags TAG`);
}

function changeUser(pen: Pen): Promise<unknown> {
  const { stream } = pen;
  const name = `user${stream.below(4)}`;
  const rules = [
    'on',
    'off',
    '~app:*',
    '%R~shop:*',
    '&news',
    '+@read',
    '+set',
    '-get',
    'resetkeys',
  ];
  const password = passwordOf(stream.below(10));
  if (stream.permille(200)) return pen.send(['ACL', 'DELUSER', name]);
  return pen.send([
    'ACL',
    'SETUSER',
    name,
    'resetpass',
    password,
    stream.pick(rules),
    stream.pick(rules),
  ]);
}

async function fillEtcd(pen: Pen): Promise<void> {
  for (const ID of [1, 2]) await pen.etcd('lease/grant', { ID, TTL: 3600 * ID });
  const puts = SERIALS.slice(0, 10).map((n) => ({
    request_put: { key: btoa(`/etcd/${n}\xff`), value: btoa(`${n}`), lease: n === 9 ? 1 : 0 },
  }));
  await pen.etcd('kv/txn', { success: puts });
}

function changeEtcd(pen: Pen): Promise<void> {
  const { stream } = pen;
  const key = btoa(`/etcd/${stream.below(12)}\xff`);
  const value = btoa(stream.pick(['', 'a', '\0\xff', 'e'.repeat(900)]));
  const calls = [
    ['kv/put', { key, value }],
    ['kv/put', { key, value, lease: stream.between(1, 3) }],
    ['kv/deleterange', { key }],
    ['lease/grant', { ID: 3, TTL: 7200 }],
    ['lease/revoke', { ID: 3 }],
  ] as const;
  const [path, body] = stream.pick(calls);
  return pen.etcd(path, body);
}

/** Leaves the records of a switch-over that was abandoned. */
async function sealAndReopen(pen: Pen): Promise<void> {
  const { groups } = pen.store.site;
  for (const verb of ['SEAL', 'UNSEAL'])
    await pen.sendAll(...groups.map((group) => `FOLLOW ${verb} ${group} abandoned_1`));
}

/** Each call makes a new queue. Some pops empty it, and one element needs several records. */
async function holdPops(pen: Pen): Promise<void> {
  const { stream, store } = pen;
  const [key, database] = [`jobs:${stream.word().toString(36)}`, stream.pick([0, 0, 2])];
  const isLarge = stream.permille(150);
  const [write, ...pops] = stream.pick([
    [`RPUSH ${key} 1 2 3 4 5`, `BLPOP ${key} 1`, `LPOP ${key}`, `RPOP ${key} 2`],
    [`RPUSH ${key} a ${'b'.repeat(isLarge ? 140_000 : 1)}`, `RPOP ${key} 9`],
    [`RPUSH ${key} ${MANY.join(' ')}`, `BRPOP ${key} 1`],
    [`ZADD ${key} 0.1 a 2 b 3 c`, `BZPOPMIN ${key} 1`, `ZPOPMAX ${key} 2`],
  ]);
  await store.site.client.offer(['CONFIG SET redeliver-prefixes jobs:']);
  if ((await pen.send(write!, database)) instanceof Refused) return;
  if (stream.permille(400)) await pen.send(`PEXPIREAT ${key} ${FAR}`, database);
  await store.hold(database, key, pops);
  if (write!.length > 140_000) store.notes.limits.add('a held pop of several records');
}

async function evict(pen: Pen): Promise<void> {
  const { client } = pen.store.site;
  await pen.sendAll(...SERIALS.slice(0, 12).map((n) => `SET cache:${n} ${'c'.repeat(500)}`));
  await pen.send('CONFIG SET maxmemory-prefixes cache: maxmemory-policy allkeys-lru');
  await pen.send(`CONFIG SET maxmemory ${(await client.figure('memory', 'used_memory')) - 2000}`);
  await pen.send('SET cache:last 1');
  await pen.send('CONFIG SET maxmemory 0');
  if (pen.store.isTight) await pen.send('CONFIG SET maxmemory-policy noeviction');
  if ((await client.figure('stats', 'evicted_keys')) > 0) pen.store.notes.limits.add('maxmemory');
}

function changeSetting(pen: Pen): Promise<unknown> {
  const [name, values] = pen.stream.pick(Object.entries(SETTINGS));
  return pen.send(['CONFIG', 'SET', name, pen.stream.pick(values)]);
}

const libraryOf = (n: number, version: number): Words => [
  ...['FUNCTION', 'LOAD', 'REPLACE'],
  `#!lua name=lib${n}\nredis.register_function('set${n}', function(keys) return redis.call('SET', keys[1], ${version}) end)`,
];

function changeScripts(pen: Pen): Promise<unknown> {
  const { stream } = pen;
  const n = stream.below(3);
  return oneOf(
    ['SCRIPT', 'LOAD', stream.pick(SCRIPTS)],
    libraryOf(n, stream.below(9)),
    `FUNCTION DELETE lib${n}`,
    `FCALL set${n} 1 called`,
    ['EVAL', "redis.call('SET', KEYS[1], redis.call('TIME')[2])", 1, 'evaluated'],
  )(pen);
}

// biome-ignore format: a table
export const GENERATORS: readonly Generator[] = [
  ofKeys('strings', 'get', ['string'], allOf(['SET', '\0\xff\n', '\xff\0'], ['SET', 'empty', ''], `SET expiring 007 PXAT ${FAR}`, 'PFADD {k}p0 a b')),
  ofKeys('keys', 'del', [], allOf('SET moved value', 'MOVE moved 7')),
  ofKeys('dump', 'dump', ALL_TYPES, copyByDump),
  ofKeys('hashes', 'hset', ['hash'], allOf(['HSET', '{k}large-h0', ...MANY.flatMap((n) => [n, n])],
    `HPEXPIREAT {k}large-h0 ${FAR} FIELDS 2 7 99`, 'HSET timed a 1 b 2', `HPEXPIREAT timed ${FAR} FIELDS 1 a`)),
  ofKeys('lists', 'lpush', ['list'], allOf(['RPUSH', '{k}large-l0', ...MANY], 'RPUSH {k}l0 a b a')),
  ofKeys('blocking', 'blpop', ['list'], allOf('RPUSH {k}from a b', 'BLMOVE {k}from {k}to LEFT RIGHT 0')),
  ofKeys('sets', 'sadd', ['set'], allOf(['SADD', '{k}large-s0', ...MANY], 'SADD {k}s0 a b 3')),
  ofKeys('sort', 'sort', ['list'], allOf('RPUSH {k}unsorted 3 1 2', 'SORT {k}unsorted STORE {k}sorted')),
  ofKeys('zsets', 'zadd', ['zset'], allOf(['ZADD', '{k}large-z0', ...MANY.flatMap((n) => [n / 7, n])], 'ZADD {k}z0 -inf a 0.1 b 1e300 c')),
  ofKeys('geo', 'geoadd', ['zset'], allOf('GEOADD places 10.75 59.91 oslo -0.002 0.001 origin')),
  ofKeys('streams', 'xadd', ['stream'], fillStream),
  ofKeys('json', 'json.set', ['ReJSON-RL'], allOf('JSON.SET {k}j0 $ {"n":2.0,"l":[1e2,null],"s":"\\u00e9"}', `JSON.SET document $ [${MANY.map((n) => `"${'j'.repeat(n)}"`)}]`)),
  ofKeys('bloom', 'bf.reserve', ['MBbloom--'], allOf('BF.RESERVE {k}large-b0 0.01 5000', ['BF.MADD', '{k}large-b0', ...MANY], 'BF.RESERVE unfilled 0.1 2')),
  { ...other('leases', 'lease|grant', changeLease), types: ['lease', 'string', 'hash'] },
  other('ranges', 'range', allOf('INDEX ADD {k}'), (pen) => pen.send(pen.expand(pen.stream.pick(['INDEX ADD indexed', 'INDEX REMOVE indexed']), ''), pen.stream.pick(DATABASES))),
  { ...other('search', 'ft.create', fillSearch, changeSearch), types: ['hash', 'ReJSON-RL'] },
  other('pubsub', 'publish', oneOf('PUBLISH news message', 'SPUBLISH {k}news message')),
  other('users', 'acl|setuser', changeUser),
  other('cluster', 'groups|set', oneOf('GROUPS SET heal-after 700000', 'GROUPS SET heal-after 800000')),
  other('etcd', 'etcdauth|enable', fillEtcd, changeEtcd),
  other('follow', 'follow|seal', sealAndReopen, null),
  { ...other('redelivery', 'redeliver|confirm', holdPops, null), types: ['list', 'zset'] },
  { ...other('pieces', 'pieces|add', allOf(...LARGE_VALUES), changeLarge), types: ['string', 'hash', 'list', 'stream'] },
  other('audit', 'audit|note', oneOf('AUDIT NOTE backup by hand')),
  other('settings', 'settings|set', changeSetting),
  other('eviction', 'eviction|set', evict, oneOf('GET cache:3', 'SET cache:4 used')),
  other('scripts', 'eval', allOf(['SCRIPT', 'LOAD', SCRIPTS[0]!], libraryOf(3, 0)), changeScripts),
];
