/** Bursts of writes meet the limits of the memory, the disks and `maxmemory`, and one member's disk is full. */

import { describe, expect, test } from 'vitest';
import { sumOf } from '../../../src/base/lists.ts';
import { nodeId } from '../../../src/base/units.ts';
import type { RoomLimit } from '../../../src/core/capacity.ts';
import { storeFootprint } from '../../../src/core/engine/table/footprint.ts';
import { logicalBytes } from '../../../src/core/engine/totals.ts';
import { hasSearchWork } from '../../../src/core/features/search/index/background.ts';
import { DEFAULT_SETTINGS } from '../../../src/core/settings.ts';
import { areWritesRefusedForSpace } from '../../../src/node/storage/disk-space.ts';
import { MEMORY } from '../../../src/node/storage/memory-room.ts';
import { roomOf } from '../../../src/node/storage/room.ts';
import { FAMILY } from '../../check/reference/scripts/family.ts';
import { type Knobs, startSettled, startThree } from '../directed.ts';
import { type RedisCommand, ScriptedRedisClient } from '../redis-client.ts';
import type { Scenario } from '../scenario.ts';

const [KIB, MIB] = [2 ** 10, 2 ** 20];
const FULL_BYTES = MIB;
/** The limit and the workers' reserve. */
const RESERVED_BYTES = 1.2 * FULL_BYTES;
const NO_MEMORY = /^-OOM MEMORY_FULL /;
const OK = '+OK\r\n';

const range = (count: number): number[] => Array.from({ length: count }, (_, at) => at);
/** About 100 KiB of elements that never leave memory. */
const ELEMENTS = range(500).map((at) => `${at}`.padEnd(200, 'e'));
const refused = (replies: string[]): string[] => replies.filter((it) => it.startsWith('-'));
/** The memory of the node's records. Stores this small also hold half a megabyte of slots that are still empty. */
const memoryAt = (scenario: Scenario, id: number): number =>
  sumOf(scenario.state(id).groups, ({ store }) => storeFootprint(store).recordBytes);

/** Sends each command on a connection of its own, all at once. Returns the replies, and the most memory of any node. */
function burst(scenario: Scenario, node: number, commands: readonly RedisCommand[]) {
  const clients = commands.map(() => new ScriptedRedisClient(scenario, node));
  for (const client of clients) client.ask('PING');
  for (const [at, client] of clients.entries()) client.send([commands[at]!]);
  let peakBytes = 0;
  const end = scenario.world.elapsedMs() + 500;
  scenario.until(() => {
    for (const { state } of scenario.cluster.running())
      peakBytes = Math.max(peakBytes, memoryAt(scenario, state.config.id));
    return scenario.world.elapsedMs() >= end;
  });
  return { replies: clients.map((client) => client.texts(1)[0]!), peakBytes };
}

describe('a burst of writes that the leader cannot foresee', () => {
  test.each<[string, (n: number) => RedisCommand]>([
    ['COPY', (n) => `COPY template copy:${n}`],
    ['a script', (n) => ['EVAL', FAMILY.call.source, '0', 'COPY', 'template', `copy:${n}`]],
    ['SUNIONSTORE into one key', () => 'SUNIONSTORE union template'],
  ])('stays within the memory, also in a replay: %s', (_, commandOf) => {
    const { scenario, leader, connect } = startThree({ fullMemoryBytes: FULL_BYTES });
    connect(leader).ask(['SADD', 'template', ...ELEMENTS]);
    const { replies, peakBytes } = burst(scenario, leader, range(30).map(commandOf));
    expect(refused(replies).length).toBeGreaterThan(5);
    expect(replies.length - refused(replies).length).toBeGreaterThan(2);
    for (const reply of refused(replies)) expect(reply).toMatch(NO_MEMORY);
    expect(peakBytes).toBeLessThan(RESERVED_BYTES);
    scenario.powerCycle([1, 2, 3]);
    scenario.converge();
    for (const id of [1, 2, 3]) expect(memoryAt(scenario, id)).toBeLessThan(RESERVED_BYTES);
    scenario.finish();
  });

  test('stays within the memory of the smallest follower', () => {
    const { scenario, leader, one, connect } = startThree();
    scenario.cluster.ownKnobs.set(nodeId(one), { fullMemoryBytes: FULL_BYTES });
    scenario.powerCycle([one]);
    scenario.converge();
    connect(leader).ask(['RPUSH', 'template', ...ELEMENTS]);
    scenario.pass(300);
    const copies = range(30).map((n) => `COPY template copy:${n}`);
    expect(burst(scenario, leader, copies).peakBytes).toBeLessThan(RESERVED_BYTES);
    scenario.finish();
  });

  test('stays within the memory of a node whose groups all grow', () => {
    const knobs = {
      fullMemoryBytes: 4 * MIB,
      requestMemoryBytes: MIB,
      settings: { groupCount: 5 },
    };
    const scenario = startSettled(1, knobs);
    const client = new ScriptedRedisClient(scenario, 1);
    for (const tag of range(12)) client.ask(['RPUSH', `{${tag}}`, ...ELEMENTS]);
    const copies = range(120).map((n) => `COPY {${n % 12}} {${n % 12}}${n}`);
    expect(burst(scenario, 1, copies).peakBytes).toBeLessThan(5.5 * MIB);
  });

  test('leaves one of many groups the room for a long write, and for a copy of it', () => {
    const knobs = {
      fullMemoryBytes: 4 * MIB,
      requestMemoryBytes: MIB,
      settings: { groupCount: 13 },
    };
    const client = new ScriptedRedisClient(startSettled(1, knobs), 1);
    expect(client.ask(['RPUSH', '{a}', ...range(5).flatMap(() => ELEMENTS)])).toEqual([
      ':2500\r\n',
    ]);
    expect(client.ask('COPY {a} {a}copy')).toEqual([':1\r\n']);
  });

  test('is taken whole if its values can move to the disk', () => {
    const scenario = startSettled(1, { fullMemoryBytes: FULL_BYTES, turnWorkMax: 200 * KIB });
    new ScriptedRedisClient(scenario, 1).ask(['SETRANGE', 'template', `${100 * KIB}`, 'v']);
    const copies = range(60).map((n) => `COPY template copy:${n}`);
    expect(refused(burst(scenario, 1, copies).replies)).toEqual([]);
    scenario.finish();
  });

  test('stays within the disk', () => {
    const scenario = startSettled(1, { diskReserveBytes: MIB });
    new ScriptedRedisClient(scenario, 1).ask(['SETRANGE', 'template', `${100 * KIB}`, 'v']);
    scenario.leaveFree(1, 2 * MIB);
    scenario.pass(1500);
    const { replies } = burst(
      scenario,
      1,
      range(40).map((n) => `COPY template copy:${n}`),
    );
    expect(new Set(refused(replies).map((it) => it.slice(0, 18)))).toEqual(
      new Set(['-MISCONF DISK_FULL']),
    );
    expect(logicalBytes(scenario.state(1).groups[0]!.store)).toBeLessThan(1.5 * MIB);
  });
});

describe('the reserve of workers', () => {
  const jobOf = (n: number): string =>
    JSON.stringify({ id: `6f1c2a7e-93b4-4d58-a0c1-${`${n}`.padStart(12, '0')}` });

  /** A queue of jobs on a node that has no more room, for this reason. */
  function startFull(reason: 'memory' | 'disk') {
    const knobs: Knobs =
      reason === 'memory' ? { fullMemoryBytes: FULL_BYTES } : { diskReserveBytes: MIB };
    const scenario = startSettled(1, { ...knobs, segmentBytes: 64 * KIB });
    const [client, worker] = [1, 1].map((id) => new ScriptedRedisClient(scenario, id));
    client!.ask(['RPUSH', 'celery', ...range(200).map(jobOf)]);
    worker!.ask('BLPOP celery 1');
    if (reason === 'disk') scenario.leaveFree(1, 1000 * KIB);
    while (!client!.ask(['RPUSH', 'fill', ...ELEMENTS.slice(0, 20)])[0]!.startsWith('-'))
      scenario.pass(reason === 'disk' ? 500 : 5);
    scenario.pass(1500);
    return { scenario, worker: worker!, store: scenario.state(1).groups[0]!.store };
  }

  /** A write that quotes the job, and adds 20 KiB that cannot leave memory. */
  const record = (key: string, n: number): RedisCommand => [
    ...['HSET', key, 'job', jobOf(n)],
    ...ELEMENTS.slice(0, 100).flatMap((value, field) => [`${field}`, value]),
  ];

  test.each([
    ['memory', FULL_BYTES / 8],
    ['disk', MIB / 2],
  ] as const)(
    'takes the record of each job that was popped, and then holds pops back: %s',
    (reason, reserveBytes) => {
      const { scenario, worker, store } = startFull(reason);
      const before = logicalBytes(store);
      let taken = 1;
      for (let [popped] = worker.ask('BLPOP celery 1'); popped !== '*-1\r\n'; taken++) {
        expect(popped).toContain(jobOf(taken));
        expect(worker.ask(record(`unacked:${taken}`, taken))).toEqual([':101\r\n']);
        [popped] = worker.ask('BLPOP celery 1');
      }
      expect(taken).toBeGreaterThan(2);
      expect(logicalBytes(store) - before).toBeLessThan(reserveBytes);
      for (let n = 1; n < taken; n++) worker.ask(`DEL unacked:${n}`);
      scenario.pass(300);
      expect(worker.ask('BLPOP celery 1')[0]).toContain(jobOf(taken));
    },
  );

  test('ends, however many records quote one job at once', () => {
    const { scenario } = startFull('memory');
    const before = memoryAt(scenario, 1);
    const { replies, peakBytes } = burst(
      scenario,
      1,
      range(30).map((n) => record(`copy:${n}`, 0)),
    );
    expect(replies[0]).toBe(':101\r\n');
    expect(peakBytes - before).toBeLessThan(FULL_BYTES / 6);
  });
});

test('a follower whose disk is full falls behind, stops no write, and catches up when it has room', () => {
  const { scenario, leader, one, connect } = startThree({
    fullMemoryBytes: FULL_BYTES,
    diskReserveBytes: 16 * MIB,
    turnWorkMax: 200 * KIB,
  });
  const [client, atFull] = [connect(leader), connect(one)];
  scenario.leaveFree(one, 15 * MIB);
  scenario.pass(1500);
  for (const n of range(100)) {
    expect(client.ask(['SETRANGE', `large:${n}`, `${50 * KIB}`, 'v'])[0]).toMatch(/^:/);
    scenario.pass(30);
  }
  expect(memoryAt(scenario, one)).toBeLessThan(2.5 * FULL_BYTES);
  expect(scenario.state(one).space.level).toBe('exhausted');
  for (const id of [1, 2, 3]) expect(areWritesRefusedForSpace(scenario.state(id))).toBe(false);
  expect(atFull.ask('SET through follower', 'GET through')).toEqual([OK, '$8\r\nfollower\r\n']);

  scenario.powerCycle([one]);
  scenario.pass(3000);
  expect(memoryAt(scenario, one)).toBeLessThan(2.5 * FULL_BYTES);
  scenario.world.disk(nodeId(one)).occupy(0);
  for (const n of range(30)) {
    expect(client.ask(`SET small ${n}`)).toEqual([OK]);
    scenario.pass(100);
  }
  scenario.converge();
  expect(scenario.state(one).space.level).toBe('ample');
  scenario.finish();
});

test('groups with a home group together hold about maxmemory, however many write at once', () => {
  const named = { ...DEFAULT_SETTINGS.named, maxmemory: MIB, spreadPrefixes: 'spread:' };
  const { scenario, leader, connect } = startThree({ settings: { groupCount: 5, named } });
  const client = connect(leader);
  const sets = (prefix: string, count: number) =>
    client.ask(...range(count).map((n) => ['SET', `${prefix}${n}`, 'v'.repeat(2 * KIB)]));
  expect(refused(sets('home:', 400))).toEqual([]);
  expect(refused(sets('spread:', 400))[0]).toMatch(/^-OOM command not allowed/);
  scenario.converge();
  const { groups } = scenario.state(leader);
  const usedBytes = groups.reduce((sum, { store }) => sum + logicalBytes(store), 0);
  expect(usedBytes).toBeGreaterThan(0.95 * MIB);
  expect(usedBytes).toBeLessThan(1.1 * MIB);
  expect(refused(sets('home:', 10))).toEqual([]);
  scenario.finish();
});

test('a group that has not applied its settings yet has a room under a shared maxmemory', () => {
  const named = { ...DEFAULT_SETTINGS.named, maxmemory: MIB, spreadPrefixes: 'spread:' };
  const { scenario, leader } = startThree({ settings: { groupCount: 5, named } });
  const node = scenario.state(leader);
  const group = node.groups.at(-1)!;
  const store = { ...group.store, settings: null };
  const room = roomOf(node, { ...group, store, room: { ...group.room, known: null } });
  expect(room).toMatchObject({ growthRefusal: null, ceilings: null });
  expect(room.maxmemoryBytes).toBeLessThanOrEqual(MIB);
  scenario.finish();
});

test('caches with a home group together evict down to about maxmemory', () => {
  const named = {
    ...DEFAULT_SETTINGS.named,
    maxmemory: MIB,
    maxmemoryPolicy: 'allkeys-lru',
    spreadPrefixes: 'spread:',
  } as const;
  const { scenario, leader, connect } = startThree({ settings: { groupCount: 5, named } });
  const client = connect(leader);
  for (const batch of range(20)) {
    const keys = range(50).map((n) => `${batch < 10 ? 'spread' : 'home'}:${batch}:${n}`);
    expect(refused(client.ask(...keys.map((key) => ['SET', key, 'v'.repeat(2 * KIB)])))).toEqual(
      [],
    );
  }
  scenario.pass(1000);
  const usedBytes = sumOf(scenario.state(leader).groups, ({ store }) => logicalBytes(store));
  expect(usedBytes).toBeGreaterThan(0.8 * MIB);
  expect(usedBytes).toBeLessThan(1.1 * MIB);
  scenario.finish();
});

test('expiring keys do not advance the build of a search index while memory is short', () => {
  const scenario = startSettled(1, { fullMemoryBytes: FULL_BYTES, expiredPerEntryMax: 32 });
  const client = new ScriptedRedisClient(scenario, 1);
  client.ask(...range(60).map((n) => `SET due:${n} v PX ${20_000 + 50 * n}`));
  client.ask(...range(100).map((n) => `HSET document:${n} tag blue`));
  while (scenario.state(1).space.memory.level < MEMORY.SHORT) {
    client.ask(['RPUSH', 'fill', ...ELEMENTS.slice(0, 50)]);
    scenario.pass(100);
  }
  expect(client.ask('FT.CREATE index SCHEMA tag TAG')).toEqual([OK]);
  scenario.pass(25_000);
  expect(client.ask('EXISTS due:59')).toEqual([':0\r\n']);
  expect(hasSearchWork(scenario.state(1).groups[0]!.store)).toBe(true);
});

test.each([1, 4])(
  'with %i groups, every node tells a tool of the smallest member',
  (groupCount) => {
    const { scenario, leader, one, other, connect } = startThree({ settings: { groupCount } });
    scenario.cluster.ownKnobs.set(nodeId(one), { fullMemoryBytes: 4 * MIB });
    scenario.powerCycle([one]);
    scenario.converge();
    for (const id of [leader, one, other]) {
      const [info] = connect(id).ask('INFO room');
      const room: RoomLimit[] = JSON.parse(/apex_room:(.*)/.exec(info!)![1]!);
      const memories = room.filter(({ name }) => name === 'memory').map((it) => it.limitBytes);
      expect(Math.min(...memories)).toBeLessThan(5 * MIB);
    }
    scenario.kill(one);
    expect(connect(other).ask('INFO room')[0]).toContain('"memory"');
  },
);
