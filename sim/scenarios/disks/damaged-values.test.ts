/** Values are damaged in their files. Each is repaired from a member, or only that value is lost. */
import { expect, test } from 'vitest';
import { asciiBytes } from '../../../src/base/text.ts';
import { recordAt } from '../../../src/core/engine/stored-records.ts';
import { awaitsRepair } from '../../../src/node/apply.ts';
import { FAMILY } from '../../check/reference/scripts/family.ts';
import { startSettled } from '../directed.ts';
import { bulk, ScriptedRedisClient } from '../redis-client.ts';
import type { Scenario } from '../scenario.ts';
import { addCold, damage, expectJobs, JOBS, jobOf, KNOBS, useAt, withBacklog } from './backlog.ts';

/** The scrub has ended its first pass when the test begins, and starts no other. */
const NO_SCRUB = { valueSettleMs: 600_000, valueBatchBytes: 131_072 };
const TEXT = jobOf(1000);

const at = (scenario: Scenario, id: number) => new ScriptedRedisClient(scenario, id);
/** A script whose key nobody can read ahead. */
const unnamed = (...words: string[]): string[] => ['EVAL', FAMILY.call.source, '0', ...words];
const repairs = (scenario: Scenario): number[] =>
  scenario.world.nodes.map((id) => scenario.state(id).values.repairs);
const installs = (scenario: Scenario): number[] =>
  scenario.replicas().map(({ install }) => install.lastIndex);
const lost = (scenario: Scenario): number[] =>
  scenario.world.nodes.map((id) => useAt(scenario, id).lostValues);

/** A backlog and the string `s`, all in files that a snapshot of each node names. */
function withSnapshots(nodes: number, knobs: object = {}) {
  const backlog = withBacklog(nodes, { ...NO_SCRUB, ...knobs });
  const { scenario } = backlog;
  addCold(backlog, 1, ['SET', 's', TEXT]);
  for (const id of scenario.world.nodes) {
    scenario.takeFirstSnapshot(id);
    const { store } = scenario.replica(id)!;
    const replica = scenario.state(id).values.replicas.get(store)!;
    scenario.until(() => replica.scrubAt > scenario.state(id).now);
  }
  return backlog;
}

test('each node has other damaged values, and serves them all after a power cut', () => {
  const { scenario } = withSnapshots(3);
  const { nodes } = scenario.world;
  for (const id of nodes) for (const n of [0, 1]) damage(scenario, id, jobOf(10 * id + n));
  scenario.powerCycle(nodes);
  const states = nodes.map((id) => scenario.state(id));
  for (const id of nodes) {
    scenario.transfer(scenario.awaitLeader(), id);
    scenario.until(() => scenario.leader() === id);
    expectJobs(scenario, id);
  }
  expect([repairs(scenario), installs(scenario)]).toEqual([
    [2, 2, 2],
    [0, 0, 0],
  ]);
  expect(nodes.map((id) => scenario.state(id))).toSatisfy((now: unknown[]) =>
    now.every((state, n) => state === states[n]),
  );
  scenario.finish();
});

test('the scrub finds each damaged value, and the next snapshot no longer needs its place', () => {
  const { scenario, leader } = withBacklog(3, { valueBatchBytes: 131_072 });
  for (const id of scenario.world.nodes)
    for (const n of [0, 3]) damage(scenario, id, jobOf(10 * id + n));
  scenario.until(() => `${repairs(scenario)}` === '2,2,2');
  scenario.pass(1_000);
  scenario.powerCycle([leader]);
  scenario.converge();
  scenario.pass(2_000);
  expect([scenario.state(leader).values.damageFindings, ...installs(scenario)]).toEqual([
    0, 0, 0, 0,
  ]);
  scenario.finish();
});

test('a suspected file is checked before a sparse one is emptied', () => {
  const { scenario, leader, redis } = withSnapshots(3);
  const { values } = scenario.state(leader);
  const { store } = scenario.replica(leader)!;
  const replica = values.replicas.get(store)!;
  damage(scenario, leader, TEXT);
  for (let n = 1; n < JOBS / 2; n++) redis.ask(['LREM', 'queue', '1', jobOf(n)]);
  const files = [...store.slab.cold.files.values()];
  const sparse = files[0]!;
  scenario.until(() => replica.sparseSince.has(sparse));
  replica.sparseSince.set(sparse, Number.NEGATIVE_INFINITY);
  replica.suspects.add(files.at(-1)!);
  scenario.until(() => values.scrubFindings === 1, { stepUs: 100 });
  expect(sparse.liveBytes).toBeGreaterThan(0);
  scenario.until(() => sparse.liveBytes === 0 && values.repairs === 1);
  scenario.finish();
});

test('an entry that meets a damaged value in a script waits for it, and takes effect once', () => {
  const { scenario, leader, redis } = withSnapshots(3);
  const follower = scenario.follower();
  // The follower has not applied the entry when the leader asks for its value.
  damage(scenario, leader, jobOf(5));
  redis.send(['MULTI', 'INCR runs', unnamed('LINDEX', 'queue', '5'), 'EXEC']);
  scenario.until(() => awaitsRepair(scenario.state(leader)), { stepUs: 20 });
  expect(redis.texts(4)[3]).toBe(`*2\r\n:1\r\n${bulk(jobOf(5))}`);
  // The others have popped this job when the follower asks, but still have what they read for that.
  damage(scenario, follower, jobOf(0));
  expect(redis.ask('LPOP queue')).toEqual([bulk(jobOf(0))]);
  scenario.converge();
  expect([repairs(scenario).toSorted(), installs(scenario)]).toEqual([
    [0, 1, 1],
    [0, 0, 0],
  ]);
  scenario.finish();
});

test.each(['follower', 'leader'])(
  'a %s takes the state of a member that is ahead if nobody has the bytes any more',
  (role) => {
    const { scenario, leader, redis } = withSnapshots(3);
    const [hurt, other] =
      role === 'leader' ? [leader, scenario.follower()] : [scenario.follower(), leader];
    const state = scenario.state(hurt);
    damage(scenario, hurt, TEXT);
    // The member that sends its state must first repair its own.
    for (const id of scenario.others(hurt)) damage(scenario, id, jobOf(id));
    if (role === 'leader') scenario.stallDisk(hurt, 1);
    redis.send(['INCR before', unnamed('GETDEL', 's'), 'INCR after']);
    scenario.until(() => scenario.replica(hurt)!.install.lastIndex > 0 || state.values.repairs > 0);
    scenario.converge();
    expect([scenario.state(hurt) === state, scenario.replica(hurt)!.install.lastIndex > 0]).toEqual(
      [true, true],
    );
    expect(at(scenario, other).ask('GET before', 'EXISTS s')).toEqual([bulk(1), ':0\r\n']);
    expectJobs(scenario, hurt);
    scenario.finish();
  },
);

test('a node that restarts in the middle of a repair gets the value afterwards', () => {
  const { scenario, leader, redis } = withSnapshots(3);
  const follower = scenario.follower();
  damage(scenario, follower, jobOf(7));
  redis.send([['SORT', 'queue', 'ALPHA', 'LIMIT', '0', '1', 'STORE', 'first']]);
  scenario.until(() => awaitsRepair(scenario.state(follower)), { stepUs: 20 });
  scenario.powerCycle([follower]);
  scenario.until(() => scenario.state(follower).values.repairs === 1);
  expect(installs(scenario)).toEqual([0, 0, 0]);
  expectJobs(scenario, leader);
  scenario.finish();
});

test('a node with a missing value file starts, and gets its values one by one', () => {
  const { scenario } = withSnapshots(3);
  const follower = scenario.follower();
  scenario.powerOff(follower);
  const [first] = scenario.files(follower, '.values');
  scenario.cluster.allowDataLoss();
  scenario.world.disk(follower as never).lose(first!.name);
  scenario.start(follower);
  scenario.converge();
  scenario.transfer(scenario.awaitLeader(), follower);
  scenario.until(() => scenario.leader() === follower);
  expectJobs(scenario, follower);
  expect([scenario.state(follower).values.repairs > 10, ...installs(scenario)]).toEqual([
    true,
    0,
    0,
    0,
  ]);
});

test('a start checks a marked file before it applies an entry', () => {
  const { scenario, leader, redis } = withSnapshots(3);
  const follower = scenario.follower();
  const { store } = scenario.replica(follower)!;
  damage(scenario, follower, TEXT);
  // As in a commit, this read cannot wait.
  const { prefetched } = store.slab.cold;
  Object.assign(store.hooks, { batchBegins: () => recordAt(store, 0, asciiBytes('s')) });
  prefetched.clear();
  redis.ask('SET a 1');
  scenario.until(() => scenario.files(follower, '.damaged').length === 1);
  scenario.until(() => scenario.files(follower, '.damaged').length === 0);
  scenario.converge();
  expect([scenario.state(follower).values.repairs, ...installs(scenario)]).toEqual([1, 0, 0, 0]);
  expectJobs(scenario, leader);
  scenario.finish();
});

test('each of several groups repairs its own values', () => {
  const scenario = startSettled(3, { ...KNOBS, ...NO_SCRUB, settings: { groupCount: 4 } });
  const { nodes } = scenario.world;
  const keys = Array.from({ length: 12 }, (_, n) => `k${n}`);
  at(scenario, 1).ask(...keys.map((key, n) => ['SET', key, jobOf(n)]));
  scenario.until(() => nodes.every((id) => useAt(scenario, id).coldValues === keys.length));
  for (const n of keys.keys())
    for (const id of scenario.others(1 + (n % 3))) damage(scenario, id, jobOf(n));
  expect(at(scenario, 2).ask(...keys.map((key) => `APPEND ${key} x`))).toEqual(
    keys.map(() => ':601\r\n'),
  );
  scenario.converge();
  expect(at(scenario, 3).ask(['MGET', ...keys])[0]).toContain(
    keys.map((_, n) => bulk(`${jobOf(n)}x`)).join(''),
  );
  scenario.finish();
});

const named = (part: string, key: string): RegExp =>
  new RegExp(`^-ERR VALUE_DAMAGED .* DEL, .*\\(${part} of the key "${key}" in database 0\\)`);

// biome-ignore format: a list
const NEEDING = ['GETEX s EX 9', 'APPEND s x', 'SETRANGE s 1 x', 'SETBIT s 1 1', 'INCRBYFLOAT s 1', 'RENAME s t',
  'COPY s t', 'MOVE s 1', 'GETDEL s', 'SET s x GET', 'GETSET s x', 'BITOP NOT t s', 'PFADD s a', 'BLPOP queue 0', 'LMOVE queue l LEFT LEFT'];

test.each(NEEDING)(
  'a single node refuses %s before it is logged, and loses only that value',
  (command) => {
    const { scenario, redis } = withSnapshots(1, { valueBatchBytes: 1 << 20 });
    // The reference store knows no lost values.
    scenario.cluster.allowDataLoss();
    const isList = command.includes('queue');
    const error = isList ? named('an element', 'queue') : named('the value', 's');
    damage(scenario, 1, isList ? jobOf(0) : TEXT);
    expect(redis.ask(command)[0]).toMatch(error);
    scenario.until(() => `${lost(scenario)}` === '1');
    scenario.powerCycle([1]);
    scenario.awaitLeader();
    const other = at(scenario, 1);
    expect(other.ask(command)[0]).toMatch(error);
    expect(other.ask('LINDEX queue 1', isList ? 'LTRIM queue 1 -1' : 'SET s new')).toEqual([
      bulk(jobOf(1)),
      '+OK\r\n',
    ]);
    expect(lost(scenario)).toEqual([0]);
  },
);

test.each([
  ['LPOP queue', 30],
  ['RPOP queue 2', JOBS - 31],
  ['BLMOVE queue done LEFT RIGHT 1', 9],
])('a single node goes on if a pipeline of %s reaches a damaged job', (command, job) => {
  const { scenario, redis } = withSnapshots(1, { valueBatchBytes: 1 << 20 });
  scenario.cluster.allowDataLoss();
  damage(scenario, 1, jobOf(job));
  const replies = redis.ask(...Array.from({ length: 40 }, () => command));
  expect(replies.findIndex((text) => text.startsWith('-'))).toBe(
    command.startsWith('R') ? 15 : job,
  );
  expect(replies.at(-1)).toMatch(named('an element', 'queue'));
  scenario.until(() => `${lost(scenario)}` === '1');
});

test('a value is lost only once all members have answered, and a new member gets the rest', () => {
  const { scenario, leader, redis } = withSnapshots(3);
  const [one, other] = scenario.others(leader) as unknown as [number, number];
  scenario.cluster.allowDataLoss();
  for (const id of scenario.world.nodes) damage(scenario, id, jobOf(0));
  scenario.powerOff(other);
  const error = named('an element', 'queue');
  expect(redis.ask('LINDEX queue 0')[0]).toMatch(error);
  scenario.pass(5_000);
  for (const text of redis.ask('LPOP queue', 'LREM queue 1 x')) expect(text).toMatch(error);
  expect(at(scenario, one).ask('LPOP queue')[0]).toMatch(/^-ERR VALUE_DAMAGED/);
  expect([useAt(scenario, leader).lostValues, redis.ask('GETDEL s')]).toEqual([0, [bulk(TEXT)]]);
  scenario.start(other);
  scenario.until(() => `${lost(scenario)}` === '1,1,1');
  scenario.replaceDisk(one);
  scenario.until(() => (scenario.replica(one)?.install.lastIndex ?? 0) > 0);
  expect(at(scenario, one).ask(unnamed('LPOP', 'queue'))[0]).toMatch(error);
  expect(redis.ask('RPOP queue', 'LTRIM queue 1 -1')[0]).toBe(bulk(jobOf(JOBS - 1)));
  scenario.converge();
  expect([lost(scenario), scenario.state(leader).counters.stateHashMismatches]).toEqual([
    [0, 0, 0],
    0,
  ]);
});

test('an entry that needs a value without a good copy waits, and goes on if the copy comes back', () => {
  const { scenario, redis } = withSnapshots(1);
  const before = scenario
    .files(1, '.values')
    .map(({ file }) => [file, file.durableBytes().slice()] as const);
  damage(scenario, 1, TEXT);
  expect(redis.ask(unnamed('APPEND', 's', 'x'))[0]).toMatch(/^-UNCERTAIN/);
  expect([awaitsRepair(scenario.state(1)), lost(scenario)]).toEqual([true, [0]]);
  for (const [file, bytes] of before) file.damage(0, bytes.length, (now) => now.set(bytes));
  scenario.until(() => !awaitsRepair(scenario.state(1)));
  expect(at(scenario, 1).ask('GET s')).toEqual([bulk(`${TEXT}x`)]);
  scenario.finish();
});

test('at level 8 nobody asks for a value, and a replica takes the state of another without a stop', () => {
  const { scenario, leader, redis } = withSnapshots(3, { settings: { featureLevel: 8 } });
  const follower = scenario.follower();
  damage(scenario, follower, jobOf(0));
  expect(redis.ask('LPOP queue')).toEqual([bulk(jobOf(0))]);
  scenario.until(() => scenario.replica(follower)!.install.lastIndex > 0);
  scenario.converge();
  damage(scenario, leader, TEXT);
  // The request waits while the leader transfers its leadership.
  expect(redis.ask('APPEND s x')).toEqual([':601\r\n']);
  scenario.until(() => scenario.replica(leader)!.install.lastIndex > 0);
  scenario.converge();
  expect(at(scenario, leader).ask('GET s')).toEqual([bulk(`${TEXT}x`)]);
  for (const id of scenario.world.nodes) expect(scenario.state(id).values.silent.size).toBe(0);
  expect(repairs(scenario)).toEqual([0, 0, 0]);
  scenario.finish();
});
