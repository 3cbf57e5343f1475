/** A cluster whose members run out of memory, and the quota that a new cluster takes from its disks. */
import { describe, expect, test } from 'vitest';
import { nodeId } from '../../../src/base/units.ts';
import { quotaForDisk } from '../../../src/core/default-quota.ts';
import { hasSearchWork } from '../../../src/core/features/search/index/background.ts';
import { awaitsSpill } from '../../../src/node/apply.ts';
import { lacksMemory, MEMORY } from '../../../src/node/storage/memory-room.ts';
import { memoryUseOf } from '../../../src/node/storage/memory-use.ts';
import { FAMILY } from '../../check/reference/scripts/family.ts';
import { type Knobs, startScenario, startSettled, startThree } from '../directed.ts';
import { ScriptedRedisClient } from '../redis-client.ts';
import type { Scenario } from '../scenario.ts';

const [MIB, GIB] = [2 ** 20, 2 ** 30];
const FULL_BYTES = 2 * MIB;
/** Values of this size never leave memory. */
const VALUE = 'v'.repeat(200);
const REFUSED = /^-OOM MEMORY_FULL /;
const OK = '+OK\r\n';

const keysOf = (batch: number): string[] =>
  Array.from({ length: 50 }, (_, at) => `k${batch}:${at}`);

function restartWith(scenario: Scenario, id: number, knobs: Omit<Knobs, 'settings'>): void {
  scenario.cluster.ownKnobs.set(nodeId(id), knobs);
  scenario.powerOff(id);
  scenario.start(id);
  scenario.converge();
}

/** Writes until the first error, and returns that. */
function flood(scenario: Scenario, client: ScriptedRedisClient, batchesMax = 400): string | null {
  for (let batch = 0; batch < batchesMax; batch++) {
    const [reply] = client.ask(['MSET', ...keysOf(batch).flatMap((key) => [key, VALUE])]);
    if (reply !== OK) return reply!;
    scenario.pass(20);
  }
  return null;
}

/** Only the follower `one` has little memory. The client is at the other follower. */
function startSmall(knobs: Knobs = {}) {
  const three = startThree(knobs);
  restartWith(three.scenario, three.one, { fullMemoryBytes: FULL_BYTES });
  return { ...three, client: three.connect(three.other) };
}

describe('at feature level 8, which has no ceilings', () => {
  const featureLevel = 8;

  test('one full member stops growth, while reads, pops and deletes go on and end that', () => {
    const { scenario, leader, one, other, client } = startSmall({ settings: { featureLevel } });
    client.ask('RPUSH queue a b c');
    expect(flood(scenario, client)).toMatch(REFUSED);
    const { memory } = scenario.state(one).space;
    expect(memory.usedBytes).toBeGreaterThan(FULL_BYTES);
    expect(memory.usedBytes).toBeLessThan(1.1 * FULL_BYTES);
    const heard = scenario.state(other);
    expect(lacksMemory(heard, heard.groups[0]!)).toBe(true);
    expect(heard.space.memory.reports.get(one)!.level).toBeGreaterThanOrEqual(MEMORY.FULL);
    const adding = ['EVAL', FAMILY.call.source, '1', 'new', 'SET', 'new', 'v'];
    const replies = client.ask(
      'STRLEN k0:0',
      'LPOP queue',
      'BLMOVE queue taken LEFT LEFT 1',
      adding,
    );
    expect(replies.slice(0, 3)).toEqual([':200\r\n', '$1\r\na\r\n', '$1\r\nb\r\n']);
    expect(replies[3]).toMatch(REFUSED);
    expect(client.ask(['SET', 'k0:0', VALUE, 'XX'])[0]).toMatch(OK);

    scenario.powerOff(leader);
    scenario.start(leader);
    scenario.converge();
    scenario.pass(1000);
    expect(client.ask('SET new v')[0]).toMatch(REFUSED);

    for (let batch = 0; batch < 20; batch++) client.ask(['DEL', ...keysOf(batch)]);
    scenario.pass(300);
    expect(client.ask('SET new v')).toEqual([OK]);
    scenario.finish();
  });
});

test('large values that are about to leave memory make a node neither short nor full', () => {
  const scenario = startSettled(1, { fullMemoryBytes: FULL_BYTES });
  const client = new ScriptedRedisClient(scenario, 1);
  const padding = (key: string) => ['SETRANGE', key, `${FULL_BYTES / 4}`, 'v'];
  const levels = new Set<number>();
  for (let n = 0; n < 3; n++) {
    const keys = keysOf(n).slice(0, 5);
    expect(client.ask('MULTI', ...keys.map(padding), 'EXEC').at(-1)).toMatch(/^\*5/);
    scenario.stallDisk(1, 300);
    scenario.until(() => {
      levels.add(scenario.state(1).space.memory.level);
      return memoryUseOf(scenario.state(1)).coldValues > 5 * n + 2;
    });
  }
  expect([...levels]).toEqual([MEMORY.AMPLE]);
  scenario.finish();
});

/** A lone node with 100 cold values of 250 KB, and the writes that bring each back to memory. */
function withLargeCold() {
  const scenario = startSettled(1, { storeMemoryBytesMax: MIB, valueBatchBytes: MIB });
  const client = new ScriptedRedisClient(scenario, 1);
  const keys = [...keysOf(0), ...keysOf(1)];
  for (const key of keys) client.ask(['SETRANGE', key, '250000', 'v']);
  scenario.pass(1_000);
  const { store } = scenario.state(1).groups[0]!;
  return { scenario, client, store, appends: keys.map((key) => `APPEND ${key} v`) };
}

test('values leave again while one entry brings many of them back to memory', () => {
  const { scenario, store, appends } = withLargeCold();
  const clients = Array.from({ length: 20 }, () => new ScriptedRedisClient(scenario, 1));
  for (const client of clients) client.ask('PING');
  const revision = store.revision + 2 * appends.length;
  for (const client of clients)
    client.send(appends.splice(0, 5).flatMap((it) => [it, `RPUSH queue ${VALUE.repeat(2)}`]));
  let [peakBytes, hasWaited] = [0, false];
  scenario.until(() => {
    peakBytes = Math.max(peakBytes, memoryUseOf(scenario.state(1)).memoryBytes);
    hasWaited ||= awaitsSpill(scenario.state(1));
    return store.revision >= revision;
  });
  expect(hasWaited).toBe(true);
  // The values have 25 MB, and a turn brings back 4 MiB.
  expect(peakBytes).toBeLessThan(10 * MIB);
  scenario.finish();
});

test('a pipeline that changes large cold values is split, so that other clients get their turns', () => {
  const { scenario, client, store, appends } = withLargeCold();
  const { appliedIndex } = store;
  expect(new Set(client.ask(...appends))).toEqual(new Set([':250002\r\n']));
  expect(store.appliedIndex - appliedIndex).toBeGreaterThanOrEqual(10);
  scenario.finish();
});

test('a group of small keys above the budget does not keep the values of another in memory', () => {
  const scenario = startSettled(1, { storeMemoryBytesMax: MIB / 2, settings: { groupCount: 4 } });
  const client = new ScriptedRedisClient(scenario, 1);
  for (let batch = 0; batch < 100; batch++) {
    client.ask(['MSET', ...keysOf(batch).flatMap((key) => [`{small}${key}`, VALUE])]);
  }
  scenario.pass(500);
  for (const key of keysOf(0)) client.ask(['SET', `{queue}${key}`, VALUE.repeat(5)]);
  scenario.pass(2_000);
  expect(memoryUseOf(scenario.state(1)).coldValues).toBe(50);
  scenario.finish();
});

test('a worker records the job that it has popped, but a producer is refused', () => {
  const { scenario, one, client, connect } = startSmall();
  const job = JSON.stringify({ id: '6f1c2a7e-93b4-4d58-a0c1-5e7f8b9d2c34' });
  client.ask(['RPUSH', 'celery', job, job]);
  expect(flood(scenario, client)).toMatch(REFUSED);
  // The last batch has left room for smaller writes.
  for (let n = 0; client.ask(['SET', `rest${n}`, VALUE])[0] === OK; n++) scenario.pass(20);
  scenario.pass(200);
  const worker = connect(one);
  worker.ask('BRPOP celery 1');
  const record = worker.ask(
    'MULTI',
    'ZADD unacked_index 1 tag',
    ['HSET', 'unacked', 'tag', job],
    'EXEC',
  );
  expect(record.at(-1)).toBe('*2\r\n:1\r\n:1\r\n');
  expect(worker.ask('HSET heartbeats worker 1')).toEqual([':1\r\n']);
  expect(worker.ask('LPUSH celery next')[0]).toMatch(REFUSED);
  scenario.finish();
});

test('a full member that has stopped holds up no write', () => {
  const { scenario, one, client } = startSmall();
  expect(flood(scenario, client)).toMatch(REFUSED);
  scenario.powerOff(one);
  scenario.pass(2500);
  expect(client.ask('SET new v')).toEqual([OK]);
  scenario.finish();
});

test('a node whose machine runs out of memory is full at its present size, until there is room', () => {
  const { scenario, leader, one, connect } = startThree({ fullMemoryBytes: FULL_BYTES });
  const client = connect(leader);
  let spareBytes = 100 * MIB;
  const { ports, space } = scenario.state(one);
  Object.assign(ports, { spareMemory: () => spareBytes });
  scenario.pass(500);
  expect(space.memory.fullBytes).toBe(FULL_BYTES);
  expect(flood(scenario, client)).toMatch(REFUSED);
  expect(space.memory.usedBytes).toBeLessThan(FULL_BYTES / 2);
  expect(space.memory.fullBytes).toBeLessThan(FULL_BYTES / 2);
  spareBytes = 2 * GIB;
  scenario.pass(300);
  expect([client.ask('SET new v'), space.memory.level]).toEqual([[OK], MEMORY.AMPLE]);
});

describe('request-memory', () => {
  const limitOf = (scenario: Scenario, id: number): number =>
    scenario.state(id).groups[0]!.store.settings!.named.requestMemoryBytes;

  test('follows the smallest member down', () => {
    const { scenario, one } = startThree();
    restartWith(scenario, one, { requestMemoryBytes: 128 * MIB });
    scenario.until(() => [1, 2, 3].every((id) => limitOf(scenario, id) === 128 * MIB));
    scenario.finish();
  });
});

test('a new cluster takes its quota from the smallest disk', () => {
  const settings = { quotaBytes: GIB };
  const scenario = startScenario(3, { takesQuotaFromDisks: true, settings }, { clients: 0 });
  for (const id of [1, 2, 3]) {
    scenario.powerOff(id);
    scenario.world.disk(nodeId(id)).options.knobs.capacityBytes = 100 * GIB;
  }
  // A simulated disk reports its free space late.
  scenario.pass(2000);
  for (const [at, gib] of [90, 20, 50].entries()) scenario.leaveFree(at + 1, gib * GIB);
  scenario.pass(2000);
  for (const id of [1, 2, 3]) scenario.start(id);
  scenario.request((client) => client.put('k', 'v'));
  scenario.converge();
  expect(scenario.state(3).groups[0]!.store.settings!.quotaBytes).toBe(
    quotaForDisk(20 * GIB, 1, 3),
  );
});

test('the build of a search index waits while a member is short of memory, also under writes', () => {
  const knobs = { settings: { featureLevel: 8 }, expiredPerEntryMax: 32 };
  const { scenario, leader, one, client } = startSmall(knobs);
  client.ask('HSET document tag blue');
  for (let batch = 0; scenario.state(leader).space.memory.worstLevel < MEMORY.SHORT; batch++) {
    client.ask(['MSET', ...keysOf(batch).flatMap((key) => [key, VALUE])]);
    scenario.pass(20);
  }
  expect(client.ask('FT.CREATE index SCHEMA tag TAG')).toEqual([OK]);
  for (let round = 0; round < 20; round++) client.ask(`DEL k0:${round}`);
  scenario.pass(500);
  const { store } = scenario.state(leader).groups[0]!;
  expect(hasSearchWork(store)).toBe(true);

  restartWith(scenario, one, { fullMemoryBytes: 64 * MIB });
  scenario.pass(3000);
  expect(hasSearchWork(store)).toBe(false);
  expect(client.ask('FT.SEARCH index * LIMIT 0 0')).toEqual(['*1\r\n:1\r\n']);
});
