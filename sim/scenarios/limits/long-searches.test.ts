/** Searches that take many turns (ADR 0121). */

import { expect, test } from 'vitest';
import { nodeId } from '../../../src/base/units.ts';
import { searchOf } from '../../../src/core/features/search/index/search-indexes.ts';
import { USUAL_NAMED } from '../../../src/core/named-settings.ts';
import type { Word } from '../../../src/core/protocol/resp/client.ts';
import { CROWDED } from '../../../src/node/clients/intake.ts';
import { REPEATED_READS_MAX, RUNS_MAX } from '../../../src/node/routing/postponed-reads.ts';
import { startSettled } from '../directed.ts';
import { ScriptedRedisClient, shown } from '../redis-client.ts';
import type { Scenario } from '../scenario.ts';
import { SpreadCluster } from '../spread-cluster.ts';

const DIMENSIONS = 512;
const VECTORS = 200;
const TURN_NS = 1_000_000;
/** A search has about 35 slices. */
const KNOBS = { turnWorkMax: 12_000, preimageBytesMax: 1_000_000 };

const vectorAt = (place: number): Uint8Array => new Uint8Array(DIMENSIONS).fill(place, 0, 1);
const hset = (key: string, place: number): Word[] => ['HSET', key, 'v', vectorAt(place)];
const nearestTo = (place: number): Word[] => [
  ...['FT.SEARCH', 'i', '*=>[KNN 1 @v $v]', 'PARAMS', '2', 'v', vectorAt(place)],
  ...['NOCONTENT', 'DIALECT', '2'],
];

/** The key `near` is at 10, and all others are at 100. */
function fill(client: ScriptedRedisClient): void {
  client.ask(`FT.CREATE i SCHEMA v VECTOR FLAT 6 TYPE UINT8 DIM ${DIMENSIONS} DISTANCE_METRIC L2`);
  client.ask(hset('near', 10), ...Array.from({ length: VECTORS }, (_, n) => hset(`k${n}`, 100)));
}

function start(nodes = 3): Scenario {
  const scenario = startSettled(nodes, KNOBS);
  fill(new ScriptedRedisClient(scenario, scenario.leader()!));
  scenario.converge();
  for (let id = 1; id <= nodes; id++) scenario.world.process(nodeId(id)).slow(TURN_NS);
  return scenario;
}

const queued = (scenario: Scenario, id: number) => scenario.state(id).postponedReads.queue;

function beginSearch(scenario: Scenario, id: number, ...later: Word[][]): ScriptedRedisClient {
  const client = new ScriptedRedisClient(scenario, id);
  const before = queued(scenario, id).length;
  client.send([nearestTo(0), ...later]);
  scenario.until(() => queued(scenario, id).length > before);
  return client;
}

const foundBy = (client: ScriptedRedisClient): string => shown(client.read(1)[0]!);

test.each(['leader', 'follower'] as const)(
  'writes go on during a search at the %s, which sees none of them',
  (place) => {
    const scenario = start();
    const id = scenario[place]()!;
    const writer = new ScriptedRedisClient(scenario, id);
    const searcher = beginSearch(scenario, id);
    scenario.pass(10);
    expect(writer.ask(hset('near', 200), hset('k7', 50))).toEqual([':0\r\n', ':0\r\n']);
    expect(queued(scenario, id)).toHaveLength(1);
    expect(foundBy(searcher)).toBe('1 near');
    scenario.finish();
  },
);

test.each([
  ['a search', [nearestTo(0)]],
  ['a search behind a write of its connection', [hset('other', 90), nearestTo(0)]],
  ['a transaction of searches', ['MULTI', ...new Array(8).fill(nearestTo(0)), 'EXEC']],
])('a follower finishes %s, however long that takes', (_, commands) => {
  const scenario = start();
  const [leader, follower] = [scenario.leader()!, scenario.follower()];
  const client = new ScriptedRedisClient(scenario, follower);
  const { call } = scenario.replica(leader)!.store.scratch.transaction;
  const { reads } = call;
  const { now, config } = scenario.state(follower);
  client.send(commands);
  expect(shown(client.read(commands.length).at(-1)!)).toContain('1 near');
  expect(scenario.state(follower).now - now).toBeGreaterThan(2 * config.heartbeatMs);
  // The leader begins a search that follows a forwarded write, and does one slice of it.
  expect(call.reads - reads).toBeLessThanOrEqual(commands.length === 2 ? 1 : 0);
  for (const read of searchOf(scenario.replica(leader)!.store).postponed.kept)
    expect(read.isRepeated).toBe(false);
});

test('a follower finishes its searches while documents expire steadily', () => {
  const scenario = startSettled(3, { ...KNOBS, turnWorkMax: 100_000 });
  const [leader, follower] = [scenario.leader()!, scenario.follower()];
  const [writer, client] = [leader, follower].map((id) => new ScriptedRedisClient(scenario, id));
  fill(writer!);
  const { store } = scenario.replica(leader)!;
  const from = store.logTime + 500;
  const expiring = (ms: number) => [hset(`c${ms}`, 0), `PEXPIREAT c${ms} ${from + ms}`];
  writer!.ask(...Array.from({ length: 100 }, (_, ms) => expiring(ms)).flat());
  scenario.until(() => store.logTime > from);
  for (let id = 1; id <= 3; id++) scenario.world.process(nodeId(id)).slow(TURN_NS);
  const { call } = store.scratch.transaction;
  const { reads } = call;
  for (let n = 0; n < 2; n++) {
    const { logTime } = store;
    client!.send([nearestTo(0)]);
    expect(from + Number(foundBy(client!).slice('1 c'.length))).toBeGreaterThanOrEqual(logTime);
  }
  expect(call.reads).toBe(reads);
});

test.each([
  ['a search', [nearestTo(0)]],
  ['a transaction that searches', ['MULTI', nearestTo(0), nearestTo(0), 'EXEC']],
  [
    'a transaction that writes',
    ['MULTI', ...Array.from({ length: 40 }, (_, n) => hset(`k${n}`, 9)), 'EXEC'],
  ],
])('the slow log blames the own work of %s', (_, commands) => {
  const scenario = start(1);
  const client = new ScriptedRedisClient(scenario, 1);
  client.ask('SLOWLOG RESET');
  client.ask(...commands);
  expect(client.ask('SLOWLOG GET 1')[0]).toContain('stage=apply');
});

test('a search sees the earlier writes of its pipeline, and none of the later ones', () => {
  const scenario = start();
  const client = new ScriptedRedisClient(scenario, scenario.follower());
  client.send([hset('earlier', 5), nearestTo(0), hset('later', 0), nearestTo(0)]);
  expect(client.read(4).map(shown)).toEqual(['1', '1 earlier', '1', '1 later']);
});

test('many searches end in their order, and only a few are under way', () => {
  const scenario = start(1);
  const clients = Array.from({ length: 6 }, () => beginSearch(scenario, 1));
  for (const [at, client] of clients.entries()) {
    expect(queued(scenario, 1).filter(({ isSent }) => isSent).length).toBeLessThanOrEqual(
      REPEATED_READS_MAX,
    );
    expect(foundBy(client)).toBe('1 near');
    for (const later of clients.slice(at + REPEATED_READS_MAX)) expect(later.texts()).toEqual([]);
  }
});

test('a node without the group forwards the attempts, and its writes go between them', () => {
  const cluster = new SpreadCluster(KNOBS, { named: { ...USUAL_NAMED, spreadPrefixes: 'cache:' } });
  const writer = cluster.connect();
  fill(writer);
  const searcher = beginSearch(cluster.scenario, cluster.outsider);
  expect(writer.ask(hset('k7', 5))).toEqual([':0\r\n']);
  expect(queued(cluster.scenario, cluster.outsider)).toHaveLength(1);
  expect(foundBy(searcher)).toBe('1 near');
});

test('searches that wait for their turn do not slow the pipeline of another client', () => {
  const scenario = start(1);
  const clients = Array.from({ length: CROWDED + 8 }, () => new ScriptedRedisClient(scenario, 1));
  for (const client of clients) client.send([nearestTo(0)]);
  scenario.until(() => queued(scenario, 1).length >= CROWDED + 6);
  const { store } = scenario.replica(1)!;
  const before = store.appliedIndex;
  const sets = Array.from({ length: 20 }, (_, n) => `SET other${n} value`);
  new ScriptedRedisClient(scenario, 1).ask(...sets);
  expect(queued(scenario, 1).length).toBeGreaterThanOrEqual(CROWDED);
  expect(store.appliedIndex - before).toBeLessThan(sets.length / 2);
});

test('a search whose client has left makes way for the next', () => {
  const scenario = start(1);
  const clients = Array.from({ length: REPEATED_READS_MAX + 1 }, () => beginSearch(scenario, 1));
  for (const { connection } of clients.slice(0, -1)) connection.close(true);
  expect(foundBy(clients.at(-1)!)).toBe('1 near');
  scenario.until(() => queued(scenario, 1).length === 0);
});

test("a follower's search outlasts its leader", () => {
  const scenario = start();
  const [leader, follower] = [scenario.leader()!, scenario.follower()];
  const client = beginSearch(scenario, follower);
  scenario.kill(leader);
  expect(foundBy(client)).toBe('1 near');
});

test('a search ends even if its store always loses its moment', () => {
  const scenario = start(1);
  const client = beginSearch(scenario, 1);
  const [read] = queued(scenario, 1);
  const { postponed } = searchOf(scenario.replica(1)!.store);
  scenario.until(
    () => {
      postponed.followIndexes([]);
      return queued(scenario, 1).length === 0;
    },
    { stepUs: 100 },
  );
  expect(read!.runs).toBe(RUNS_MAX);
  expect(foundBy(client)).toBe('1 near');
});

test('after a restart, a search fills the packed copy without holding up a write', () => {
  const scenario = start(1);
  scenario.snapshot(1);
  scenario.until(() => scenario.snapshotIndex(1) > 0);
  scenario.powerCycle([1]);
  scenario.converge();
  const writer = new ScriptedRedisClient(scenario, 1);
  const searcher = beginSearch(scenario, 1);
  expect(writer.ask('SET other value')).toEqual(['+OK\r\n']);
  expect(queued(scenario, 1)).toHaveLength(1);
  expect(foundBy(searcher)).toBe('1 near');
});

test('the searches of a transaction run in one piece', () => {
  const scenario = start();
  const client = new ScriptedRedisClient(scenario, scenario.follower());
  client.send(['MULTI', nearestTo(0), nearestTo(20), 'EXEC']);
  expect(shown(client.read(4)[3]!)).toBe('1 near 1 near');
  scenario.finish();
});
