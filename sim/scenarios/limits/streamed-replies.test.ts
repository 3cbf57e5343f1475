/** Long replies that are written from one moment, as fast as their clients read (ADR 0133). */
import { expect, test } from 'vitest';
import { INITIAL_NAMED } from '../../../src/core/named-settings.ts';
import { PRESSURE } from '../../../src/node/clients/intake.ts';
import { NODE_DEFAULTS } from '../../../src/node/config.ts';
import { type Knobs, startThree } from '../directed.ts';
import { damage, JOBS, jobOf, useAt, withBacklog } from '../disks/backlog.ts';
import { bulk, type RedisCommand, ScriptedRedisClient } from '../redis-client.ts';
import type { Scenario } from '../scenario.ts';
import { SpreadCluster } from '../spread-cluster.ts';

const COUNT = 400;
const settings = { named: { ...INITIAL_NAMED, pieceThreshold: 1024 } };
const KNOBS = {
  turnWorkMax: 100_000,
  preimageBytesMax: 4_000_000,
  limits: { ...NODE_DEFAULTS.limits, unsentBytesMax: 8_000 },
} satisfies Knobs;

const numbers = Array.from({ length: COUNT }, (_, n) => n);
const textOf = (n: number): string => `item ${n} `.padEnd(n % 3 === 0 ? 40 : 1000, `${n}`);
const arrayOf = (texts: string[]): string => `*${texts.length}\r\n${texts.map(bulk).join('')}`;
const LIST = arrayOf(numbers.map(textOf));

function fill(client: ScriptedRedisClient, commandOf: (n: number) => RedisCommand): void {
  for (let n = 0; n < COUNT; n += 50) client.ask(...numbers.slice(n, n + 50).map(commandOf));
}

function startWithList(knobs: Knobs = {}) {
  const three = startThree({ ...KNOBS, settings, ...knobs });
  const writer = three.connect(three.leader);
  fill(writer, (n) => ['RPUSH', 'l', textOf(n)]);
  three.scenario.converge();
  return { ...three, writer };
}

/** Sends the commands, and returns once the first one's reply has begun and waits for the client. */
function beginSlowly(
  scenario: Scenario,
  id: number,
  commands: RedisCommand[],
  client = new ScriptedRedisClient(scenario, id),
) {
  const { connections } = scenario.state(id);
  client.connection.read(false);
  client.send(commands);
  scenario.until(() => [...connections.all()].some(({ outlet }) => outlet !== null));
  scenario.pass(50);
  expect(connections.outlets.all.size).toBeGreaterThan(0);
  return client;
}

function readOn(client: ScriptedRedisClient, count = 1): string[] {
  client.connection.read(true);
  return client.texts(count);
}

function expectNoMoments(scenario: Scenario): void {
  const isFree = ({ state }: { state: ReturnType<Scenario['state']> }): boolean =>
    state.streamed.served.size + state.streamed.remote.size === 0 &&
    state.groups.every(({ store }) => store.moments.all.length === 0);
  scenario.until(() => scenario.cluster.running().every(isFree));
}

const keys = numbers.map((n) => `k${n}`);
// biome-ignore format: a table
const READS: [RedisCommand, (n: number) => RedisCommand, (n: number) => RedisCommand][] = [
  ['LRANGE k 0 -1', (n) => ['RPUSH', 'k', textOf(n)], (n) => (n % 2 ? 'RPOP k' : `LSET k ${n >> 2} x`)],
  ['HGETALL k', (n) => ['HSET', 'k', `f${n}`, textOf(n)], (n) => (n % 2 ? `HDEL k f${n}` : `HSET k f${n} x`)],
  [['HMGET', 'k', ...keys], (n) => ['HSET', 'k', `k${n}`, textOf(n)], (n) => `HPEXPIRE k 1 FIELDS 1 k${n}`],
  ['SMEMBERS k', (n) => ['SADD', 'k', textOf(n)], () => 'SPOP k'],
  ['ZREVRANGE k 0 -1 WITHSCORES', (n) => ['ZADD', 'k', `${n}`, textOf(n)], (n) => ['ZADD', 'k', `${-n}`, textOf(n)]],
  ['XREAD STREAMS none k 0 0', (n) => ['XADD', 'k', `${n + 1}`, 'f', textOf(n)], (n) => `XDEL k ${n + 1}`],
  [['MGET', 'none', ...keys, 'k1'], (n) => ['SET', `k${n}`, textOf(n)], (n) => [`SET none x`, `APPEND k${n} x`, `RENAME k${n} k1`, `PEXPIRE k${n} 1`][n % 4]!],
  [['JSON.MGET', ...keys, '$'], (n) => ['JSON.SET', `k${n}`, '$', `"${textOf(n)}"`], (n) => `JSON.SET k${n} $ 1`],
];

test.each(READS)(
  'read %# shows none of the writes that run while its client is slow',
  (read, add, change) => {
    const { scenario, leader, one, connect } = startThree({ ...KNOBS, settings });
    const [writer, reader] = [connect(leader), connect(one)];
    fill(writer, add);
    for (const client of [writer, reader]) client.ask('HELLO 3');
    const expected = writer.ask('MULTI', read, 'EXEC')[2]!.slice('*1\r\n'.length);
    beginSlowly(scenario, one, [read], reader);
    fill(writer, change);
    scenario.pass(100);
    expect(readOn(reader)).toEqual([expected]);
    expectNoMoments(scenario);
  },
);

test.each(['DEL l', 'FLUSHALL', 'SWAPDB 0 1', 'PEXPIRE l 1', 'SET l x'])(
  'a reply outlasts %s',
  (command) => {
    const { scenario, leader, writer } = startWithList();
    fill(writer, (n) => ['SET', `k${n}`, textOf(n)]);
    const readers = [
      ['LRANGE', 'l', '0', '-1'],
      ['MGET', ...keys],
    ].map((read) => beginSlowly(scenario, leader, [read]));
    writer.ask(command);
    scenario.pass(500);
    expect(readers.map((reader) => readOn(reader)[0])).toEqual([LIST, LIST]);
  },
);

test.each(['leader', 'one'] as const)(
  'a pipeline at the %s keeps its order, and pushes wait for the end of a reply',
  (place) => {
    const three = startWithList();
    const client = three.connect(three[place]);
    client.ask('HELLO 3', 'SUBSCRIBE news');
    const pipeline = [
      'RPUSH l last',
      'LRANGE l 0 -1',
      'RPOP l',
      'LRANGE l 0 -1',
      'DEL l',
      'LRANGE l 0 -1',
    ];
    client.send(pipeline.slice(0, 1));
    client.read(1);
    beginSlowly(three.scenario, three[place], ['SET a b', ...pipeline.slice(1)], client);
    three.writer.ask('PUBLISH news hello');
    three.scenario.pass(100);
    expect(readOn(client, 7)).toEqual([
      '+OK\r\n',
      arrayOf([...numbers.map(textOf), 'last']),
      `>3\r\n${['message', 'news', 'hello'].map(bulk).join('')}`,
      ...[bulk('last'), LIST, ':1\r\n', '*0\r\n'],
    ]);
    expectNoMoments(three.scenario);
  },
);

test('a client that writes its whole pipeline before it reads gets its replies', () => {
  const { scenario, leader } = startWithList();
  const writes = numbers.map((n) => ['SET', 'k', textOf(n).repeat(4)]);
  const client = beginSlowly(scenario, leader, ['LRANGE l 0 -1', ...writes]);
  scenario.until(() => scenario.state(leader).connections.outlets.all.size === 0);
  expect(readOn(client, 1 + COUNT)[0]).toBe(LIST);
});

test.each([50, 70])('a reply goes on while the %i that wait behind it fill the node', (count) => {
  const { scenario, leader, writer } = startWithList({
    limits: { ...KNOBS.limits, unsentTotalBytesMax: 40_000 },
  });
  writer.ask(['SET', 'k', textOf(1)]);
  const client = new ScriptedRedisClient(scenario, leader);
  client.send(['LRANGE l 0 -1', ...Array<string>(count).fill('GET k')]);
  scenario.until(() => scenario.state(leader).connections.intake.pressure !== PRESSURE.NONE);
  expect(client.texts(1 + count)).toEqual([LIST, ...Array(count).fill(bulk(textOf(1)))]);
});

test('only the reader whose moment keeps too much is closed', () => {
  const { scenario, leader, writer } = startWithList({ preimageBytesMax: 100_000 });
  fill(writer, (n) => ['SET', `k${n}`, textOf(n)]);
  const [ofList, ofKeys] = [
    ['LRANGE', 'l', '0', '-1'],
    ['MGET', ...keys],
  ].map((read) => beginSlowly(scenario, leader, [read]));
  writer.ask('DEL l');
  scenario.pass(500);
  expect([readOn(ofList!), ofList!.isClosed, readOn(ofKeys!)]).toEqual([[], true, [LIST]]);
  expectNoMoments(scenario);
});

test('a follower that installs a snapshot closes its reader, and one that leaves frees its moment', () => {
  const { scenario, leader, one, writer } = startWithList({
    trailingEntries: 0,
    snapshotLogEntries: 50,
  });
  beginSlowly(scenario, leader, ['LRANGE l 0 -1']).connection.close(true);
  const reader = beginSlowly(scenario, one, ['LRANGE l 0 -1']);
  scenario.isolate(one);
  for (let n = 0; n < 400; n++) writer.ask(`LSET l ${n} x`);
  scenario.pass(3_000);
  scenario.snapshot(leader);
  scenario.pass(1_000);
  scenario.heal();
  scenario.until(() => scenario.replica(one)!.install.lastIndex > 0);
  expect([readOn(reader), reader.isClosed]).toEqual([[], true]);
  expectNoMoments(scenario);
});

test('a node without the group pulls pieces over a lossy link, and joins those of several groups', () => {
  const cluster = new SpreadCluster(KNOBS, settings);
  const { scenario, outsider, tag } = cluster;
  const writer = cluster.connect();
  fill(writer, (n) => ['RPUSH', tag, textOf(n)]);
  fill(writer, (n) => ['SET', `k${n}`, textOf(n)]);
  const readers = [
    ['LRANGE', tag, '0', '-1'],
    ['MGET', ...keys],
  ].map((read) => beginSlowly(scenario, outsider, [read]));
  expect(scenario.state(outsider).streamed.remote.size).toBe(2);
  writer.ask('FLUSHALL');
  scenario.pass(3 * scenario.state(outsider).config.requestTimeoutMs);
  scenario.loseFrames(50);
  expect(readers.map((reader) => readOn(reader)[0])).toEqual([LIST, LIST]);
  expectNoMoments(scenario);
});

test('a reader is closed when the node that has its moment dies', () => {
  const cluster = new SpreadCluster(KNOBS, settings);
  fill(cluster.connect(), (n) => ['RPUSH', cluster.tag, textOf(n)]);
  const reader = beginSlowly(cluster.scenario, cluster.outsider, [`LRANGE ${cluster.tag} 0 -1`]);
  cluster.scenario.kill(cluster.leader);
  expect([readOn(reader), reader.isClosed]).toEqual([[], true]);
});

test('replies of writes and transactions that exceed a frame reach a node without the group', () => {
  const cluster = new SpreadCluster({ ...KNOBS, forwardReplyBytesMax: 40_000 }, settings);
  const [client, { tag }] = [cluster.connect(), cluster];
  fill(client, (n) => ['RPUSH', tag, textOf(n)]);
  cluster.scenario.loseFrames(50);
  expect(client.ask('MULTI', `LRANGE ${tag} 0 -1`, 'EXEC')[2]).toBe(`*1\r\n${LIST}`);
  expect(client.ask(`LPOP ${tag} ${COUNT}`)).toEqual([LIST]);
});

const jobs = Array.from({ length: JOBS }, (_, n) => jobOf(n));
const COLD = { ...KNOBS, settings };

test('cold values are read ahead, and their files stay while a moment needs them', () => {
  const { scenario, leader, redis } = withBacklog(3, COLD);
  const { cold } = scenario.replica(leader)!.store.slab;
  const reader = beginSlowly(scenario, leader, ['LRANGE queue 0 -1']);
  redis.ask('DEL queue');
  scenario.until(() => useAt(scenario, leader).coldValues === 0);
  scenario.pass(2_000);
  expect(cold.files.size).toBeGreaterThan(0);
  expect(readOn(reader)).toEqual([arrayOf(jobs)]);
  scenario.until(() => cold.files.size === 0);
});

test.each(['ahead', 'at once'])(
  'a reply outlasts the repair of a value that it reads %s',
  (way) => {
    const { scenario, leader, redis } = withBacklog(3, { ...COLD, valueSettleMs: 600_000 });
    const fields = jobs.map((_, n) => `f${n}`);
    const texts = jobs.map((job) => `field of ${job.slice(4)}`);
    for (const [n, text] of texts.entries()) redis.ask(['HSET', 'h', `f${n}`, text]);
    scenario.until(() => useAt(scenario, leader).coldValues === 2 * JOBS);
    scenario.pass(5_000);
    const { cold } = scenario.replica(leader)!.store.slab;
    const [read, expected] =
      way === 'ahead' ? ['LRANGE queue 0 -1', jobs] : [['HMGET', 'h', ...fields], texts];
    const { blockingReads } = cold;
    damage(scenario, leader, expected.at(-2)!);
    expect(redis.ask(read)).toEqual([arrayOf(expected)]);
    expect(scenario.state(leader).values.repairs).toBe(1);
    if (way === 'ahead') expect(cold.blockingReads - blockingReads).toBeLessThan(10);
  },
);
