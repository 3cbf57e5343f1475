/** A cluster as a cache, as Redis clients see it. */

import { expect, test } from 'vitest';
import { latin1 } from '../../../src/core/commands/arguments.ts';
import { cacheOf, evictionOf } from '../../../src/core/features/eviction/eviction.ts';
import { hotKeys } from '../../../src/node/cache/hot-keys.ts';
import { fillOf } from '../../../src/node/storage/fill.ts';
import { MEMORY, noteMemoryReport } from '../../../src/node/storage/memory-room.ts';
import { memoryUseOf } from '../../../src/node/storage/memory-use.ts';
import { FAMILY } from '../../check/reference/scripts/family.ts';
import { CacheClients } from '../../workloads/redis/cache-clients.ts';
import { type Knobs, startScenario, startSettled } from '../directed.ts';
import { LentClient } from '../lent-client.ts';
import { ScriptedRedisClient, shown } from '../redis-client.ts';

const OK = '+OK\r\n';
/** With a name of six bytes, a key counts 100. */
const VALUE = 'v'.repeat(30);

const names = (prefix: string, from: number, to: number): string[] =>
  Array.from({ length: to - from }, (_, n) => `${prefix}:${1000 + from + n}`);

class CacheClient extends LentClient {
  say(...lines: string[]): string {
    this.send(lines);
    return shown(this.read(lines.length).at(-1)!);
  }

  /** Ten at a time. None may fail. */
  fill(keys: readonly string[], options = ''): void {
    for (let at = 0; at < keys.length; at += 10) {
      const sets = keys.slice(at, at + 10).map((key) => `SET ${key} ${VALUE}${options}`);
      expect(new Set(this.ask(...sets))).toEqual(new Set([OK]));
    }
  }

  count(keys: readonly string[]): number {
    return Number(this.say(`EXISTS ${keys.join(' ')}`));
  }

  info(field: string): number {
    return Number(new RegExp(`^${field}:(\\d+)`, 'm').exec(this.say('INFO'))![1]);
  }
}

function start(settings: string, knobs: Knobs = {}, nodes = 3) {
  const scenario = startSettled(nodes, knobs);
  const leader = scenario.awaitLeader();
  const connect = (node: number) => new CacheClient(scenario, node);
  const client = connect(scenario.others(leader)[0] ?? leader);
  expect(client.say(`CONFIG SET ${settings}`)).toBe('OK');
  return { scenario, leader, client, connect };
}

test('CONFIG SET changes all settings for all nodes, or none', () => {
  const { leader, client, connect } = start('maxmemory 1mb maxmemory-policy Volatile-TTL');
  const other = connect(leader);
  expect(client.ask(['CONFIG', 'SET', 'maxmemory-prefixes', 'a: b:'])).toEqual([OK]);
  for (const bad of ['maxmemory 2gb', 'maxmemory x', 'maxmemory-databases 16']) {
    expect(client.say(`CONFIG SET maxmemory-policy noeviction ${bad}`)).toMatch(/^ERR CONFIG SET/);
  }
  expect(other.say('EVICTION SET maxmemory-policy noeviction maxmemory 2000000000')).toMatch(
    /quota/,
  );
  expect(other.say('CONFIG GET maxmemory-policy maxmem*')).toBe(
    'maxmemory-policy volatile-ttl maxmemory 1048576 maxmemory-prefixes a: b: maxmemory-databases ',
  );
  expect(other.say('INFO memory')).toContain('maxmemory_policy:volatile-ttl');
});

test('without eviction, maxmemory refuses writes', () => {
  const { client } = start('maxmemory 1000', {}, 1);
  client.fill(names('c', 0, 10));
  expect(client.say('SET one more')).toBe(
    "OOM command not allowed when used memory > 'maxmemory'.",
  );
  expect(client.say('OBJECT IDLETIME c:1000')).toMatch(/not tracked/);
});

test.each(['allkeys-lru', 'allkeys-lfu', 'allkeys-random', 'volatile-lru', 'volatile-lfu'])(
  '%s keeps a steady writer within the quota',
  (policy) => {
    const settings = { quotaBytes: 10_000 };
    const { client } = start(`maxmemory-policy ${policy}`, { settings }, 1);
    client.fill(names('p', 0, 10));
    client.fill(names('c', 0, 250), ' EX 100');
    expect(client.info('used_memory')).toBeGreaterThan(7_000);
    expect(client.info('evicted_keys')).toBe(260 - Number(client.say('DBSIZE')));
    expect(client.count(names('p', 0, 10)) === 10).toBe(policy.startsWith('volatile'));
  },
);

test('volatile-ttl evicts the keys that would expire first', () => {
  const { client } = start('maxmemory-policy volatile-ttl', {}, 1);
  client.fill(names('l', 0, 30), ' EX 900');
  client.fill(names('s', 0, 30), ' EX 100');
  client.say('CONFIG SET maxmemory 4000', 'SET one more');
  expect(client.count(names('l', 0, 30))).toBe(30);
  expect(client.count(names('s', 0, 30))).toBeLessThan(10);
});

test('keys outside the scope push the cache out, and then get an error that says so', () => {
  const scope = 'maxmemory-prefixes c: maxmemory-databases 0';
  const { client, connect, leader } = start(`maxmemory 5000 maxmemory-policy allkeys-lru ${scope}`);
  const other = connect(leader);
  other.say('SELECT 1');
  other.fill(names('c', 0, 10));
  client.fill(names('c', 0, 100));
  client.fill(names('j', 0, 41));
  expect(client.say('SET one more')).toMatch(/^OOM .*eviction cannot make room/);
  expect([client.say('DBSIZE'), other.say('DBSIZE')]).toEqual(['41', '10']);
  client.say(`DEL ${names('j', 0, 30).join(' ')}`);
  client.fill(names('c', 0, 100));
  expect(client.count(names('j', 30, 41))).toBe(11);
});

test.each([
  ['maxmemory-prefixes c:', 'job'],
  ['maxmemory 0', 'bull:q'],
])(
  'with %s, cache-size holds beside a growing backlog, also under the next leader',
  (scope, jobs) => {
    const { scenario, leader, client, connect } = start(`maxmemory-policy allkeys-lru ${scope}`);
    const cache = names('c', 0, 200);
    client.fill(cache.slice(0, 80));
    expect(client.say('CONFIG SET cache-size 5kb', 'CONFIG GET cache-size')).toBe(
      'cache-size 5120',
    );
    client.fill(names(jobs, 0, 200));
    expect(client.count(cache)).toBeOneOf([50, 51]);
    const successor = scenario.others(leader)[1]!;
    scenario.transfer(leader, successor);
    scenario.until(() => scenario.leader() === successor);
    scenario.converge();
    const other = connect(successor);
    other.fill([...cache.slice(80), ...names(jobs, 200, 300)]);
    expect(other.count(cache)).toBeOneOf([50, 51]);
    expect(other.count(names(jobs, 0, 300))).toBe(300);
  },
);

test('a narrower scope evicts nothing for the keys that have left it, and a flush starts again', () => {
  const { client } = start('maxmemory-policy allkeys-lru cache-size 5000', {}, 1);
  client.fill([...names('c', 0, 20), ...names('d', 0, 29)]);
  client.say('CONFIG SET maxmemory-prefixes c: cache-size 3000');
  client.fill(names('c', 20, 29));
  expect(client.info('evicted_keys')).toBe(0);
  client.say('FLUSHALL');
  client.fill(names('c', 0, 29));
  expect(client.info('evicted_keys')).toBe(0);
  client.fill(names('c', 29, 60));
  expect(client.count(names('c', 0, 60))).toBeOneOf([29, 30]);
});

test.each([
  ['are spread', 'c', 100],
  ['share a tag', '{c}', 102],
])('cache-size is for all groups together, if the keys %s', (_, prefix, keyBytes) => {
  const settings = { groupCount: 4 };
  const { scenario, client } = start('maxmemory-policy allkeys-lru cache-size 6000', { settings });
  scenario.pass(1_000);
  client.fill(names(prefix, 0, 150));
  scenario.pass(1_000);
  const bytes = keyBytes * Number(client.say('DBSIZE'));
  expect(bytes).toBeGreaterThan(5_500);
  expect(bytes).toBeLessThanOrEqual(6_000);
});

test('a cache that has only a policy stays within the memory, and one with maxmemory need not', () => {
  const { scenario, leader, client } = start('maxmemory-policy allkeys-lru', {}, 1);
  // The slab's smallest pages would fill so small a memory, so only the cache is told of it.
  const node = scenario.state(leader);
  Object.assign(node, { config: { ...node.config, storeMemoryBytesMax: 8_000 } });
  client.fill(names('c', 0, 150));
  expect(client.count(names('c', 0, 150))).toBeOneOf([69, 70]);
  client.say('CONFIG SET maxmemory 20000');
  client.fill(names('d', 0, 100));
  expect(Number(client.say('DBSIZE'))).toBeGreaterThan(168);
});

test("a follower's lack of memory evicts before it refuses a write", () => {
  const { scenario, leader, client } = start(
    'maxmemory-policy allkeys-lru maxmemory-prefixes c: cache-size 1mb',
  );
  const [cache, jobs] = [names('c', 0, 30), names('j', 0, 170)];
  client.fill([...cache, ...jobs]);
  const node = scenario.state(leader);
  const follower = scenario.state(scenario.others(leader)[0]!).self!;
  const report = (level: number): void =>
    noteMemoryReport(node, follower, { level, requestMemoryBytes: node.config.requestMemoryBytes });
  report(MEMORY.FULL);
  scenario.pass(500);
  expect(client.count(cache)).toBeLessThan(30);
  expect(client.say('SET j:new v')).toBe('OK');
  report(MEMORY.AMPLE);
  scenario.pass(300);
  const left = client.count(cache);
  scenario.pass(500);
  expect([client.count(cache), left > 0]).toEqual([left, true]);
  for (let round = 0; round < 5; round++) {
    report(MEMORY.FULL);
    scenario.pass(1_000);
  }
  expect([client.count(cache), client.count(jobs)]).toEqual([0, 170]);
  expect(client.say('SET j:last v')).toMatch(/^OOM/);
});

test('eviction reads no value that has left the memory', () => {
  const settings = 'maxmemory-policy allkeys-lru cache-size 1mb';
  const { scenario, leader, client } = start(settings, { storeMemoryBytesMax: 1 }, 1);
  const value = 'v'.repeat(400);
  client.ask(...names('s', 0, 20).map((key) => `SET ${key} ${value}`));
  client.ask(...names('h', 0, 20).map((key) => `HSET ${key} f ${value}`));
  const use = () => memoryUseOf(scenario.state(leader));
  scenario.until(() => use().coldValues >= 40);
  client.say('CONFIG SET cache-size 1');
  scenario.pass(300);
  expect([client.say('DBSIZE'), use().coldReads]).toEqual(['0', 0]);
});

test('a lease and its keys stay, also those from before eviction was on', () => {
  const { client } = start('maxmemory 0', {}, 1);
  const token = client.say('LEASE GRANT lock 600000');
  const attach = (key: string) => client.say(`SET ${key} v`, `LEASE ATTACH lock ${token} 1 ${key}`);
  attach('early');
  client.say('CONFIG SET maxmemory 3000 maxmemory-policy allkeys-lru');
  attach('late');
  client.fill(names('c', 0, 100));
  client.say('CONFIG SET maxmemory 1', 'SET one more');
  client.say('SET one more');
  expect(client.count(['lock', 'early', 'late'])).toBe(3);
  expect(client.count(names('c', 0, 100))).toBe(0);
});

test('under LFU, keys that are read at one follower outlive a scan, also under the next leader', () => {
  const { scenario, leader, client, connect } = start(
    'maxmemory 10000 maxmemory-policy allkeys-lfu',
  );
  const warm = names('w', 0, 20);
  client.fill(warm);
  client.awaitLoan();
  for (let round = 0; round < 5; round++) client.askDirectly(...warm.map((key) => `GET ${key}`));
  scenario.pass(250);
  client.fill(names('c', 0, 200));
  expect(client.count(warm)).toBe(20);
  const successor = scenario.others(leader)[1]!;
  scenario.transfer(leader, successor);
  scenario.until(() => scenario.leader() === successor);
  scenario.converge();
  connect(successor).fill(names('c', 200, 350));
  expect(client.count(warm)).toBe(20);
});

test('under LRU, new keys displace those that were read often and are now idle', () => {
  const { scenario, client } = start('maxmemory 10000 maxmemory-policy allkeys-lru', {}, 1);
  const [pages, sessions] = [names('p', 0, 100), names('s', 0, 50)];
  client.fill(pages);
  for (let round = 0; round < 3; round++) client.say(`TOUCH ${pages.join(' ')}`);
  scenario.pass(250);
  client.fill(sessions);
  expect(client.count(sessions)).toBe(50);
});

const LARGE = 'v'.repeat(1000);
const OVERWRITES = [
  'SET k _',
  'SET k _ EX 99',
  'SETEX k 99 _',
  'MSET k _',
  'HSET h f _',
  'PUBLISH c _',
];

test.each([
  ['maxmemory', 2 ** 20, [...OVERWRITES, 'SETRANGE k 0 _']],
  ['the quota', 20_000, OVERWRITES],
])('within %s, a burst evicts only if it adds data, and no write fails', (_, quotaBytes, lines) => {
  const settings = { quotaBytes };
  const { client } = start('maxmemory 20000 maxmemory-policy allkeys-lru', { settings }, 1);
  const burst = (all: string[]) =>
    expect(client.ask(...all).filter((reply) => reply.startsWith('-'))).toEqual([]);
  const setAll = (keys: string[]) => burst(keys.map((key) => `SET ${key} ${LARGE}`));
  for (let round = 0; round < 2; round++) setAll(names('c', 0, 12));
  for (const line of lines) burst(Array(20).fill(line.replace('_', LARGE)));
  expect(client.info('evicted_keys')).toBe(0);
  setAll(names('c', 8, 22));
  burst(Array(10).fill(`RPUSH list ${LARGE}`));
  expect(client.info('evicted_keys')).toBeGreaterThan(4);
});

test.each([
  ['scripts', (value: string) => [['EVAL', FAMILY.call.source, '0', 'SET', 'k', value]]],
  ['transactions', (value: string) => [['MULTI'], ['SETRANGE', 'k', '0', value], ['EXEC']]],
])('at the quota, a burst of %s that add nothing evicts little', (_, linesOf) => {
  const settings = { quotaBytes: 400_000 };
  const { client } = start('maxmemory-policy allkeys-lru', { settings });
  const value = 'v'.repeat(4000);
  client.ask(...names('c', 0, 90).map((key) => `SET ${key} ${value}`), ...linesOf(value));
  const replies = client.ask(...Array.from({ length: 100 }, () => linesOf(value)).flat());
  expect(replies.filter((reply) => /^-/m.test(reply))).toEqual([]);
  // That is 32 KiB and one request.
  expect(client.info('evicted_keys')).toBeLessThanOrEqual(10);
});

test('every replica knows how much of a full cache cannot be evicted', () => {
  const { scenario, leader, client } = start(
    'maxmemory 5000 maxmemory-policy allkeys-lru maxmemory-prefixes c:*',
  );
  client.fill([...names('c', 0, 60), ...names('j', 0, 20)]);
  scenario.pass(1_300);
  for (const node of [leader, ...scenario.others(leader)]) {
    const { store } = scenario.state(node).groups[0]!;
    expect(fillOf(store)).toEqual({ pinnedBytes: 2000, limitBytes: 5000 });
  }
});

test('subscribers, watchers and tracking clients learn of an eviction', () => {
  const { scenario, leader, client } = start(
    'maxmemory-policy allkeys-lru notify-keyspace-events Ee',
  );
  client.fill(['c:1000']);
  const listen = (...lines: string[]) => {
    const listener = new ScriptedRedisClient(scenario, scenario.others(leader)[1]!);
    listener.ask('HELLO 3', ...lines);
    return listener;
  };
  const subscriber = listen('SUBSCRIBE __keyevent@0__:evicted');
  const tracker = listen('CLIENT TRACKING ON', 'GET c:1000');
  const watcher = listen('CHANGES WATCH w KEY c:1000');
  watcher.read(1);
  client.say('CONFIG SET maxmemory 50');
  expect(shown(subscriber.read(1)[0]!)).toBe('message __keyevent@0__:evicted c:1000');
  expect(shown(tracker.read(1)[0]!)).toBe('invalidate c:1000');
  let news = ' progress ';
  while (news.includes(' progress ')) news = shown(watcher.read(1)[0]!);
  expect(news).toMatch(/ delete .*c:1000/);
});

test('OBJECT tells of uses at any node, but not in a script or transaction', () => {
  const { scenario, leader, client, connect } = start('maxmemory-policy allkeys-lfu');
  const other = connect(leader);
  other.say('HSET h f v');
  scenario.pass(3_100);
  expect(Number(client.say('TYPE h', 'TTL h', 'OBJECT IDLETIME h'))).toBeOneOf([3, 4]);
  other.say('HGET h f', 'TOUCH h');
  scenario.pass(250);
  expect(client.say('OBJECT FREQ h')).toBe('3');
  expect(Number(client.say('OBJECT IDLETIME h'))).toBeLessThan(2);
  expect(client.say('OBJECT FREQ missing')).toBe('null');
  expect(client.say('MULTI', 'SET k v', 'OBJECT FREQ h', 'EXEC')).toMatch(/^OK ERR Only one node/);
  expect(client.say("EVAL_RO return(redis.pcall('object','freq','h')) 0")).toMatch(/Only one node/);
});

test('the hottest key comes first while somebody looks, and then the counting ends', () => {
  const { scenario, leader, client } = start('maxmemory 0', {}, 1);
  const node = scenario.state(leader);
  const keys = names('c', 0, 90);
  client.fill(keys);
  client.awaitLoan();
  expect(hotKeys(node, 3)).toEqual([]);
  client.askDirectly(...[...keys, ...Array(10).fill(keys[7])].map((key) => `GET ${key}`));
  client.say('HSET h f 1', 'HSET h f 2', 'HSET h f 3');
  const hot = hotKeys(node, 2);
  expect(hot.map(({ key }) => latin1(key))).toEqual([keys[7], 'h']);
  expect(hot[0]!.readsPerSecond / hot[1]!.writesPerSecond).toBeCloseTo(11 / 3);
  scenario.pass(31_000);
  expect([node.cache.isOn, cacheOf(node.groups[0]!.store).uses]).toEqual([false, null]);
});

test('several groups share maxmemory', () => {
  const settings = { groupCount: 4 };
  const { scenario, client } = start('maxmemory 9000 maxmemory-policy allkeys-lru', { settings });
  scenario.pass(1_000);
  client.fill(names('c', 0, 250));
  expect(Number(client.say('DBSIZE'))).toBeGreaterThan(60);
  expect(Number(client.say('DBSIZE'))).toBeLessThanOrEqual(90);
});

test('replicas evict as the reference does while policies change, and nodes catch up by snapshots', () => {
  const knobs = { snapshotLogBytes: 20_000, trailingEntries: 8, trailingBytesMax: 4_000 };
  const scenario = startScenario(3, knobs, { clients: 0 });
  const clients = new CacheClients(scenario);
  clients.start(7);
  let evicted = 0;
  for (let round = 0; round < 2; round++) {
    scenario.pass(900);
    const leader = scenario.awaitLeader();
    evicted = Math.max(evicted, cacheOf(scenario.state(leader).groups[0]!.store).evictedKeys);
    scenario.kill(leader);
    scenario.pass(700);
    scenario.start(leader);
  }
  clients.end();
  scenario.finish();
  expect(evicted).toBeGreaterThan(5);
});

test('a policy without a scope spares job queues, and the prefix * does not', () => {
  const { client } = start('maxmemory 20000 maxmemory-policy allkeys-lru');
  const writes = [
    'RPUSH mail job',
    'ZADD schedule 1 job',
    'ZADD shop_database_queues:default:delayed 1 job',
    'SET arq:job:1 job EX 9999',
    'XADD events * job 1',
    'HSET rq:job:1 data job',
    'HSET unacked 1 job',
    'HSET {shop}:mail:meta version 5',
    'HSET {shop}:mail:1 data job',
    'SET {shop}:mail:1:lock token EX 9999',
    'SET {shop}:mail:id 1',
    'SET locks:report token EX 9999',
  ];
  const jobs = writes.map((line) => line.split(' ')[1]!);
  client.ask(
    ...writes,
    'HSET user:7:page html text',
    'SET block:7 html EX 9999',
    'RPUSH recent page',
    'EXPIRE recent 9999',
  );
  client.fill(names('a', 0, 1500));
  expect([client.count(jobs), client.count(['user:7:page', 'block:7', 'recent'])]).toEqual([
    jobs.length,
    0,
  ]);
  expect(client.say('CONFIG SET maxmemory-prefixes *')).toBe('OK');
  client.fill(names('b', 0, 1500));
  expect(client.count(jobs)).toBe(0);
});

test('a backlog that fills a cache without a scope is refused, and none of it is evicted', () => {
  const { client } = start('maxmemory 5000 maxmemory-policy allkeys-lru');
  let pushed = 0;
  while (pushed < 500 && !client.say(`RPUSH mail ${VALUE}`).startsWith('OOM')) pushed++;
  expect(pushed).toBeLessThan(500);
  expect(client.say('LLEN mail')).toBe(`${pushed}`);
});

test('a cache without a scope takes any number of tags, in sets and in sorted sets', () => {
  const { client } = start('maxmemory 5000 maxmemory-policy allkeys-lfu');
  for (const name of names('tag', 0, 150)) {
    const writes = [`ZADD ${name}:entries -1 ${VALUE}`, `SADD ${name}:keys ${VALUE}`];
    expect(client.ask(...writes)).toEqual([':1\r\n', ':1\r\n']);
  }
});

test('the census recognises a queue of BullMQ in any database', () => {
  const { scenario, leader, client } = start('maxmemory 20000 maxmemory-policy allkeys-lru', {}, 1);
  client.ask('SELECT 5', 'HSET shop:mail:meta version 5', 'SET shop:mail:id 1');
  expect(client.say('HSET shop:mail:1 data job')).toBe('1');
  const { census } = evictionOf(scenario.state(leader).groups[0]!.store)!;
  scenario.until(() => census.hasFoundNone);
});
