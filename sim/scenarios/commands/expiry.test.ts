/** Reads and writes near the moment at which keys expire. */
import { expect, test } from 'vitest';
import type { NodeId } from '../../../src/base/units.ts';
import { type Knobs, startSettled } from '../directed.ts';
import { bulk, ScriptedRedisClient } from '../redis-client.ts';

const NULL = '$-1\r\n';

function start(nodes: number, knobs: Knobs = {}) {
  const scenario = startSettled(nodes, knobs);
  const leader = scenario.awaitLeader();
  return { scenario, leader, client: new ScriptedRedisClient(scenario, leader) };
}

/** Lets a key's time run out while the followers' disks keep log time from following. */
function expireWhileStalled(stallMs: number, knobs: Knobs = {}) {
  const { scenario, leader, client } = start(3, knobs);
  client.ask('SET k v PX 100', 'SET other o');
  scenario.pass(20);
  for (const id of scenario.others(leader)) scenario.stallDisk(id, stallMs);
  return { scenario, leader, client };
}

test.each([
  ['GET k', NULL],
  ['EXISTS k', ':0\r\n'],
  ['PTTL k', ':-2\r\n'],
  ['DBSIZE', ':0\r\n'],
  ['KEYS *', '*0\r\n'],
  ['RANDOMKEY', NULL],
])('%s at a new leader misses a key that expired while the cluster was down', (read, reply) => {
  const { scenario, client } = start(3);
  client.ask('SET k v PX 1500');
  scenario.converge();
  // With a snapshot, a node knows the feature level before it has a leader.
  for (const id of scenario.world.nodes) scenario.snapshot(id);
  scenario.until(() => scenario.world.nodes.every((id) => scenario.snapshotIndex(id) > 0));
  for (const id of scenario.world.nodes) scenario.kill(id);
  scenario.pass(3_000);
  for (const id of scenario.world.nodes) scenario.start(id);
  scenario.until(() => scenario.replicas().length === 3);
  scenario.pass(50);
  const clients = scenario.world.nodes.map((id) => new ScriptedRedisClient(scenario, id));
  expect(scenario.leader()).toBe(null);
  for (const each of clients) each.send([read]);
  expect(clients.flatMap((each) => each.texts(1))).toEqual([reply, reply, reply]);
});

test('a read of a due key waits for the log, in the order of its connection, and alone', () => {
  const { scenario, leader, client } = expireWhileStalled(500);
  scenario.pass(120);
  client.send(['GET k', 'GET other']);
  scenario.pass(20);
  expect(new ScriptedRedisClient(scenario, leader).ask('GET other')).toEqual([bulk('o')]);
  expect(client.texts()).toEqual([]);
  client.send(['SET k new', 'SET other new']);
  expect(client.texts(4)).toEqual([NULL, bulk('o'), '+OK\r\n', '+OK\r\n']);
});

test('a read of a due key sees a renewal that was in flight', () => {
  const { scenario, leader, client } = expireWhileStalled(500);
  const holder = new ScriptedRedisClient(scenario, leader);
  holder.send(['PEXPIRE k 60000']);
  scenario.pass(120);
  expect(client.ask('GET k')).toEqual([bulk('v')]);
  expect(holder.texts(1)).toEqual([':1\r\n']);
});

test('a read of a due key runs before a later write, if no entry lies between them', () => {
  const { scenario, leader, client } = expireWhileStalled(500);
  new ScriptedRedisClient(scenario, leader).send(['SET unrelated u']);
  scenario.pass(120);
  client.send(['GET k']);
  scenario.pass(20);
  client.send(['SET k new']);
  expect(client.texts(2)).toEqual([NULL, '+OK\r\n']);
});

test('a read of a due key is refused if the log does not advance', () => {
  const { scenario, client } = expireWhileStalled(5_000, { requestTimeoutMs: 1_000 });
  scenario.pass(120);
  expect(client.ask('GET k')[0]).toMatch(/^-CLUSTERDOWN /);
  expect(client.ask('GET other')).toEqual([bulk('o')]);
});

/** Fills the quota with keys that expire at one instant, and stops just after it. */
function fillWithExpired() {
  const settings = { quotaBytes: 64 * 1024 };
  const { scenario, leader, client } = start(1, { settings });
  const clock = scenario.world.clock(leader as NodeId);
  const end = clock.wallMs() + 60_000;
  const sets = Array.from({ length: 1_000 }, (_, n) => `SET key${n} v PXAT ${end}`);
  expect(client.ask(...sets).at(-1)).toMatch(/^-OOM /);
  clock.step(61_000);
  return { scenario, client, store: scenario.replica(leader)!.store };
}

test.each([
  [['SET', 'large', 'x'.repeat(60_000)], '+OK\r\n'],
  [['SETRANGE', 'large', '59999', 'x'], ':60000\r\n'],
])('expired keys make room for a write that needs all of it (%#)', (command, reply) => {
  expect(fillWithExpired().client.ask(command)).toEqual([reply]);
});

test('an idle leader removes many entries of expired keys with one sync', () => {
  const { scenario, store } = fillWithExpired();
  const { keys } = store.table;
  scenario.until(() => store.table.keys < keys, { stepUs: 20 });
  expect(keys - store.table.keys).toBeGreaterThan(800);
  scenario.until(() => store.table.keys === 0);
});
