/** A long word is replicated in pieces, and its request commits once (ADR 0132). */
import { expect, test } from 'vitest';
import { latin1 } from '../../../src/core/commands/arguments.ts';
import { logicalBytes } from '../../../src/core/engine/totals.ts';
import { INITIAL_NAMED } from '../../../src/core/named-settings.ts';
import { encodeCommands } from '../../../src/core/protocol/resp/client.ts';
import type { Settings } from '../../../src/core/types.ts';
import { stagedParts } from '../../check/protocols/pieces.ts';
import { FAMILY } from '../../check/reference/scripts/family.ts';
import { NODE_FAULTS, startThree } from '../directed.ts';
import { bulk, type ScriptedRedisClient } from '../redis-client.ts';

const OK = '+OK\r\n';
const MIB = 1024 * 1024;
const LONG = Array.from({ length: 1_000 }, (_, n) => n).join();

function start(
  settings: Partial<Settings> = {},
  named: Partial<Settings['named']> = {},
  redeliverMs = 500,
) {
  const all = { ...settings, named: { ...INITIAL_NAMED, pieceThreshold: 64, ...named } };
  const three = startThree({ settings: all, redeliverMs });
  const { scenario } = three;
  const parts = () => scenario.replicas().reduce((sum, { store }) => sum + stagedParts(store), 0);
  const used = () => scenario.replicas().reduce((sum, { store }) => sum + logicalBytes(store), 0);
  /** Sends most of the command, and returns the function that sends the rest and reads the reply. */
  const begin = (client: ScriptedRedisClient, words = ['SET', 'k', LONG]) => {
    const text = latin1(encodeCommands([words]));
    client.sendRaw(text.slice(0, -1_000));
    scenario.until(() => parts() >= 3);
    return (): string => {
      client.sendRaw(text.slice(-1_000));
      return client.texts(1)[0]!;
    };
  };
  return { ...three, parts, used, begin };
}

test.each([{}, { groupCount: 4 }])('any write takes long words at a follower (%j)', (settings) => {
  const { connect, one, other, parts, scenario } = start(settings);
  const [client, subscriber] = [connect(one), connect(other)];
  subscriber.ask('SUBSCRIBE news');
  const json = JSON.stringify([LONG]);
  // biome-ignore format: a table
  const cases = [
    [['SET', 's', LONG, 'EX', '100'], 'GET s', LONG],
    [['APPEND', 's', LONG], 'GET s', LONG + LONG],
    [['SETRANGE', 'r', '0', LONG], 'GET r', LONG],
    [['MSET', '{m}1', LONG, '{m}2', `${LONG}!`], 'GET {m}2', `${LONG}!`],
    [['HSET', 'h', 'a', LONG, 'b', `!${LONG}`], 'HGET h b', `!${LONG}`],
    [['RPUSH', 'l', ...Array(50).fill(LONG.slice(0, 40)), LONG], 'LINDEX l 50', LONG],
    [['XADD', 'x', '1', 'f', LONG], 'XRANGE x - +', LONG],
    [['JSON.SET', 'j', '$', json], 'JSON.GET j', json],
    [['EVAL', FAMILY.call.source, '1', 'e', 'SET', 'e', LONG], 'GET e', LONG],
    [['SET', LONG, LONG], ['GET', LONG], LONG],
    [['SADD', 'set', LONG], 'SRANDMEMBER set', LONG],
    [['PUBLISH', 'news', LONG], ['ECHO', LONG], LONG],
  ] as const;
  for (const [write, read, value] of cases) {
    const [written, shown] = client.ask(write, read);
    expect(written).not.toMatch(/^-/);
    expect(shown).toContain(bulk(value));
  }
  const result = [
    ['SETEX', 'result', '60', LONG],
    ['PUBLISH', 'news', `${LONG}?`],
  ];
  const replies = client.ask(
    'MULTI',
    ...result,
    ['SETNX', 'result', `?${LONG}`],
    'EXEC',
    'GET result',
  );
  expect(replies.slice(-2)).toEqual([
    expect.stringMatching(/^\*3\r\n\+OK\r\n:\d\r\n:0/),
    bulk(LONG),
  ]);
  expect(subscriber.read(2).map(({ items }) => latin1(items[2]!.value!))).toEqual([
    LONG,
    `${LONG}?`,
  ]);
  scenario.converge();
  expect(parts()).toBe(0);
});

test('other writes and a flush go in between, and readers see the old value until the end', () => {
  const { connect, one, other, begin } = start();
  const second = connect(other);
  const end = begin(connect(one));
  expect(second.ask('FLUSHALL', 'SET k old', 'GET k', 'DBSIZE')).toEqual([
    OK,
    OK,
    bulk('old'),
    ':1\r\n',
  ]);
  expect([end(), ...second.ask('GET k')]).toEqual([OK, bulk(LONG)]);
});

test('pieces outlast their leader, and reach a new member in a snapshot', () => {
  const { scenario, connect, leader, one, other, begin } = start({}, {}, 10_000);
  const end = begin(connect(one));
  for (const id of [leader, one]) scenario.takeFirstSnapshot(id);
  scenario.replaceDisk(other);
  scenario.converge();
  NODE_FAULTS[0]![1](scenario);
  expect([end(), ...connect(other).ask('GET k')]).toEqual([OK, bulk(LONG)]);
});

test('pieces go at once with their connection or transaction, and expire after their node', () => {
  const { scenario, connect, one, other, parts, used, begin } = start();
  const [before, client] = [used(), connect(one)];
  const awaitStart = (ms: number) =>
    scenario.until(() => parts() === 0 && used() === before, { ms });
  begin(client);
  expect(used()).toBeGreaterThan(before);
  client.connection.close(true);
  awaitStart(200);
  for (const last of [['DISCARD'], ['NONSENSE'], ['SET', 'k', LONG, 'NONSENSE']]) {
    connect(one).ask(...(last.length === 1 ? ['MULTI', ['SET', 'k', LONG]] : []), last);
    awaitStart(200);
  }
  const watcher = connect(one);
  expect(
    watcher.ask('WATCH w', 'SET w 1', 'DEL w', 'MULTI', ['SET', 'k', LONG], 'EXEC').at(-1),
  ).toBe('*-1\r\n');
  awaitStart(200);
  begin(connect(other));
  scenario.powerCycle([other]);
  awaitStart(5_000);
});

test('a request whose pieces have expired does not run', () => {
  const { scenario, connect, one, parts, begin } = start();
  const client = connect(one);
  const end = begin(client);
  scenario.until(() => parts() === 0);
  expect(end()).toMatch(/^-(CLUSTERDOWN|LOADING) UNAVAILABLE.*pieces/);
  expect(client.ask('EXISTS k', ['SET', 'k', LONG])).toEqual([':0\r\n', OK]);
});

test('the quota counts a word once, and a refused one does not stay', () => {
  const { scenario, connect, one, used } = start({ quotaBytes: 6_000 });
  const [before, client] = [used(), connect(one)];
  expect(client.ask(['SET', 'k', LONG + LONG])).toEqual([expect.stringMatching(/^-OOM/)]);
  expect(client.ask(['HSET', 'h', 'f', LONG], 'DEL h')).toEqual([':1\r\n', ':1\r\n']);
  scenario.converge();
  expect(used()).toBe(before);
});

test('a full quota takes the long words of a removal, but no data beside them', () => {
  const { scenario, connect, one, parts } = start({ quotaBytes: 12_000 });
  const client = connect(one);
  client.ask(['RPUSH', 'l', LONG], ['SET', 's', LONG]);
  for (let n = 0; client.ask(`SET k${n} v`)[0] === OK;) n++;
  const growing = client.ask('MULTI', ['LREM', 'l', '1', `${LONG}!`], 'SET new value', 'EXEC');
  expect(growing.at(-1)).toMatch(/^-OOM/);
  const removals = client.ask('MULTI', ['LREM', 'l', '1', LONG], ['DELIFEQ', 's', LONG], 'EXEC');
  expect(removals.at(-1)).toBe('*2\r\n:1\r\n:1\r\n');
  scenario.converge();
  expect(parts()).toBe(0);
});

test('a user without the right stages nothing, and is told before the word arrives', () => {
  const { scenario, connect, one, parts } = start();
  const client = connect(one);
  client.ask('ACL SETUSER app on >pw ~app:* +@all');
  expect(client.ask('AUTH app pw', ['SET', 'app:k', LONG])).toEqual([OK, OK]);
  client.sendRaw(`*3\r\n$3\r\nSET\r\n$1\r\nk\r\n$${LONG.length}\r\n`);
  expect(client.texts(1)[0]).toMatch(/^-NOPERM/);
  client.sendRaw(`${LONG}\r\n`);
  const later = ['MSET', 'app:k', `${LONG}!`, 'k', 'v'];
  expect(client.ask(later, 'GET app:k')).toEqual([expect.stringMatching(/^-NOPERM/), bulk(LONG)]);
  scenario.converge();
  expect(parts()).toBe(0);
});

test('a sealed group stages nothing', () => {
  const { connect, one, parts, scenario } = start();
  const client = connect(one);
  expect(client.ask('FOLLOW SEAL 0 attempt')[0]).not.toMatch(/^-/);
  scenario.converge();
  const { revision } = scenario.replica(one)!.store;
  expect(client.ask(['SET', 'k', LONG])[0]).toMatch(/READ_?ONLY/);
  scenario.converge();
  expect([parts(), scenario.replica(one)!.store.revision]).toEqual([0, revision]);
});

test.each([
  [9, { protoMaxBulkLen: MIB }, ['SET', 'k'], 'proto-max-bulk-len', MIB],
  [9, { protoMaxBulkLen: MIB }, ['ECHO'], 'proto-max-bulk-len', MIB],
  [
    9,
    { requestMemoryBytes: 64 * MIB },
    ['HSET', 'h', 'f'],
    'a quarter of request-memory',
    16 * MIB,
  ],
  [9, {}, ['SMOVE', 's', 't'], 'the limit of this word', 8 * MIB],
  [9, {}, ['LPOS', 'l'], 'the limit of this word', 8 * MIB],
  [8, {}, ['SET', 'k'], 'the limit below feature level 9', 8 * MIB],
])(
  'level %i with %j refuses %j at the head of a word above its limit',
  (featureLevel, named, words, limit, bytes) => {
    const { connect, one } = start({ featureLevel }, { ...named, pieceThreshold: 8 * MIB });
    const client = connect(one);
    client.sendRaw(`*${words.length + 1}\r\n${words.map(bulk).join('')}$${bytes + 1}\r\n`);
    expect(client.texts(1)[0]).toContain(`${limit} is ${bytes} bytes`);
  },
);

const setHead = (key: string, bytes: number): string =>
  `*3\r\n${bulk('SET')}${bulk(key)}$${bytes}\r\n`;

test.each([
  ['cache-size', {}, { cacheSize: 9 * MIB }],
  ["the group's share of maxmemory", {}, { maxmemory: 9 * MIB }],
  ["the group's quota", { quotaBytes: 9 * MIB }, {}],
])('a value above %s is refused at its head, and evicts nothing', (limit, settings, named) => {
  const { connect, one } = start(settings, { ...named, maxmemoryPolicy: 'allkeys-lru' });
  const client = connect(one);
  client.ask('SET cached v');
  client.sendRaw(setHead('k', 9 * MIB + 1));
  expect(client.texts(1)[0]).toMatch(new RegExp(`^-OOM .*${limit} is ${9 * MIB} bytes`));
  expect(connect(one).ask('GET cached')).toEqual([bulk('v')]);
});

test.each([
  { maxmemoryPolicy: 'allkeys-lru', maxmemoryPrefixes: ['cache:'], cacheSize: MIB },
  { maxmemoryPolicy: 'noeviction', maxmemory: MIB },
] as const)('a value that would evict nothing is staged (%j)', (named) => {
  const { scenario, connect, one, parts } = start({}, named);
  connect(one).sendRaw(setHead('k', 9 * MIB) + '\0'.repeat(MIB));
  scenario.until(() => parts() > 0);
  expect(parts()).toBeGreaterThan(0);
});

test('a word above 512 MiB gets the error of Redis, with the limit', () => {
  const { connect, one } = start();
  const client = connect(one);
  client.sendRaw(setHead('k', 512 * MIB + 1));
  expect(client.texts(1)[0]).toMatch(/invalid bulk length .*proto-max-bulk-len.* 536870912 bytes/);
});

test('a client may leave within a long word at a node that still recovers', () => {
  const { scenario, connect, other } = start();
  scenario.kill(other);
  scenario.start(other);
  scenario.stallDisk(other, 500);
  const client = connect(other);
  client.sendRaw(setHead('k', 9 * MIB) + LONG);
  scenario.pass(20);
  client.connection.close(true);
  scenario.converge();
  expect(connect(other).ask('GET k')).toEqual(['$-1\r\n']);
});
