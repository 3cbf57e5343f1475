/** Redis' protocol where it goes beyond Redis 7: conditions, failures of the cluster, and limits. */
import { expect, test } from 'vitest';
import { textOf } from '../../../src/core/protocol/resp/client.ts';
import { LISTING_PAGE_KEYS } from '../../../src/core/protocol/resp/commands/keys-in-pages.ts';
import { NODE_DEFAULTS } from '../../../src/node/config.ts';
import { type Knobs, startSettled } from '../directed.ts';
import { bulk, ScriptedRedisClient } from '../redis-client.ts';

const OK = '+OK\r\n';
const QUEUED = '+QUEUED\r\n';
const NULL = '$-1\r\n';
const NULL_ARRAY = '*-1\r\n';
const error = (start: string): unknown => expect.stringMatching(new RegExp(`^-${start}`));

/** A client at a follower, or at the only node. */
function start(nodes: number, knobs: Knobs = {}) {
  const scenario = startSettled(nodes, knobs);
  const node = nodes === 1 ? 1 : scenario.follower();
  return { scenario, node, client: new ScriptedRedisClient(scenario, node) };
}

test('a lock is extended and released only by its holder', () => {
  const { client } = start(3);
  expect(client.ask('SET l a IFEQ a', 'SET l a NX PX 9000', 'SET l b NX')).toEqual([
    NULL,
    OK,
    NULL,
  ]);
  expect(client.ask('SET l b IFEQ b', 'SET l a IFEQ a EX 50', 'TTL l')).toEqual([
    NULL,
    OK,
    ':50\r\n',
  ]);
  expect(client.ask('DELIFEQ l b', 'DELEX l IFEQ b', 'DELEX l IFNE a').join('')).toBe(
    ':0\r\n'.repeat(3),
  );
  expect(client.ask('DELIFEQ l a', 'SET l c IFNE a', 'DELEX l IFEQ c')).toEqual([
    ':1\r\n',
    OK,
    ':1\r\n',
  ]);
  expect(client.ask('SET l d', 'SET l e IFEQ x GET', 'DELEX l')).toEqual([OK, bulk('d'), ':1\r\n']);
  const invalid = client.ask('SET l a NX IFEQ a', 'SET l a IFEQ', 'DELEX l IFEQ', 'DELEX l x y');
  expect(invalid.join('')).toBe('-ERR syntax error\r\n'.repeat(4));
});

test('without a leader, a client can connect, and EXEC does not follow a refused WATCH', () => {
  const { scenario, node, client } = start(3, { requestTimeoutMs: 500 });
  scenario.isolate(node);
  scenario.pass(scenario.timeouts(3));
  expect(client.ask('INFO')[0]).toContain('role:master');
  expect(client.ask('WATCH k', 'MULTI', 'SET k v', 'EXEC', 'KEYS *')).toEqual([
    ...[error('REFUSED NO_LEADER'), OK, QUEUED, NULL_ARRAY],
    error('CLUSTERDOWN NO_LEADER'),
  ]);
});

test('a watch holds across a change of leader', () => {
  const { scenario, client } = start(3);
  const other = new ScriptedRedisClient(scenario, scenario.follower());
  expect([...client.ask('SET a 1', 'WATCH a'), ...other.ask('WATCH b')]).toEqual([OK, OK, OK]);
  const leader = scenario.awaitLeader();
  scenario.kill(leader);
  scenario.awaitNewLeader(leader);
  scenario.read('k');
  expect(client.ask('MULTI', 'SET b 2', 'EXEC')[2]).toBe(`*1\r\n${OK}`);
  expect(other.ask('MULTI', 'SET a 3', 'EXEC')[2]).toBe(NULL_ARRAY);
});

test('a missing key that the watcher saw exist breaks the watch, even if it is gone again', () => {
  const { scenario, client } = start(1);
  const other = new ScriptedRedisClient(scenario, 1);
  client.ask('WATCH k');
  other.ask('SET k v');
  expect(client.ask('GET k')).toEqual([bulk('v')]);
  other.ask('DEL k');
  expect(client.ask('MULTI', 'CLIENT SETNAME x', 'EXEC', 'CLIENT GETNAME')).toEqual([
    ...[OK, QUEUED, NULL_ARRAY, NULL],
  ]);
});

test('a client that half-closes gets the replies to all that follows a WATCH', () => {
  const { client } = start(3);
  const round = ['WATCH n', 'MULTI', 'INCR n', 'EXEC'];
  client.send(Array.from({ length: 400 }, () => round).flat());
  client.connection.halfClose();
  expect(client.texts(1601).slice(1599)).toEqual(['*1\r\n:400\r\n']);
  expect(client.isClosed).toBe(true);
});

test('a client may send a whole pipeline before it reads', () => {
  const limits = { ...NODE_DEFAULTS.limits, unsentBytesMax: 1000, pipelineMax: 64 };
  const { scenario, client } = start(1, { limits });
  const value = 'v'.repeat(1000);
  client.connection.read(false);
  client.send(Array.from({ length: 2000 }, () => ['GETSET', 'k', value]));
  scenario.until(() => client.connection.unsentBytes() === 0);
  client.connection.read(true);
  expect(client.texts(2000).at(-1)).toBe(bulk(value));
});

test('KEYS and SCAN list more keys than a page holds, with cursors that fit a double', () => {
  const { client } = start(1);
  const keys = Array.from({ length: 2 * LISTING_PAGE_KEYS + 1 }, (_, n) => `k${n}`).sort();
  client.send([['MSET', ...keys.flatMap((key) => [key, ''])], 'KEYS k*', 'SET k v']);
  expect(client.read(3)[1]!.items.map(textOf).sort()).toEqual(keys);
  const scanned: (string | null)[] = [];
  let cursor = 0;
  do {
    client.send([`SCAN ${cursor} MATCH k?* COUNT 500`]);
    const [next, page] = client.read(1)[0]!.items;
    cursor = Number(textOf(next!));
    scanned.push(...page!.items.map(textOf));
  } while (cursor !== 0);
  expect(scanned.sort()).toEqual(keys);
});

test('a node closes a connection whose queue it has no memory for, and nothing of it runs', () => {
  const limits = { ...NODE_DEFAULTS.limits, partialTotalBytesMax: 200_000 };
  const { scenario, client } = start(1, { limits });
  const sets = Array.from({ length: 100 }, () => ['SET', 'k', 'v'.repeat(10_000)]);
  expect(client.ask('MULTI', ...sets, 'EXEC').at(-1)).toEqual(error('TRYAGAIN OVERLOADED'));
  expect(scenario.read('k')).toBe(null);
  expect(scenario.state(1).connections.partialBytes).toBe(0);
});

test('a full quota refuses a whole EXEC', () => {
  const { client } = start(1, { settings: { quotaBytes: 1000 } });
  const replies = client.ask('MULTI', 'SET a 1', `SET b ${'v'.repeat(1000)}`, 'EXEC', 'DBSIZE');
  expect(replies.slice(3)).toEqual([error('OOM '), ':0\r\n']);
});
