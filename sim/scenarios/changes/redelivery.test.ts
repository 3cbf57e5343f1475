/** Held pops: what proves a reply, and what comes back when none does. */
import { expect, test } from 'vitest';
import { encodeCommandList } from '../../../src/core/commands/payload.ts';
import { REQUEST } from '../../../src/core/protocol/wire.ts';
import { groupCountFor } from '../../../src/core/router/ring.ts';
import { QueueClients } from '../../workloads/redis/queue-clients.ts';
import { type Knobs, NODE_FAULTS } from '../directed.ts';
import { shown } from '../redis-client.ts';
import { PYTHON, REDELIVER_MS, startHolding } from './held-pops.ts';

const start = (knobs: Knobs = {}, prefixes = ['q', '{q']) => startHolding(knobs, prefixes);

test('every pop is undone in order when its connection is reset', () => {
  const { one, ask, deaf, held, settle } = start();
  ask('RPUSH q a b c d e', 'ZADD qz -inf a 0.1 b 3 c 1e300 d inf e');
  const contents = () => [ask('LRANGE q 0 -1'), ask('ZRANGE qz 0 -1 WITHSCORES')];
  const before = contents();
  const pops: [number, ...string[]][] = [
    [1, 'LPOP q'],
    [5, 'RPOP q 9'],
    [2, 'LMPOP 2 none q LEFT COUNT 2'],
    [1, 'BRPOP none q 0'],
    [3, 'BLMPOP 0 1 q RIGHT COUNT 3'],
    [5, 'LPOP q', 'RPOP q', 'LPOP q 2', 'BLPOP q 0'],
    [1, 'ZPOPMIN qz'],
    [5, 'HELLO 3', 'ZPOPMAX qz 5'],
    [2, 'ZMPOP 1 qz MIN COUNT 2'],
    [1, 'HELLO 3', 'BZPOPMAX qz 0'],
    [3, 'WATCH other', 'BZPOPMIN qz 0', 'BZMPOP 0 1 qz MAX COUNT 2'],
  ];
  for (const [count, ...commands] of pops) {
    const client = deaf(one, ...commands);
    expect(held(), commands.join()).toBe(count);
    client.connection.close(true);
    settle(200);
    expect(contents(), commands.join()).toEqual(before);
  }
});

test('a returned element wakes a waiter, and is counted and notified', () => {
  const { scenario, one, other, connect, ask, say, deaf } = start();
  ask('CONFIG SET notify-keyspace-events El', 'SELECT 3', 'RPUSH q a');
  const client = deaf(one, 'SELECT 3', 'RPOP q');
  expect(ask('INFO clients')).toContain('redeliver_held:1');
  const [waiter, listener] = [connect(other), connect(other)];
  say(listener, 'SUBSCRIBE __keyevent@3__:rpush');
  waiter.send(['SELECT 3', 'BLPOP q 0']);
  scenario.pass(100);
  client.connection.close(true);
  expect(shown(waiter.read(2)[1]!)).toBe('q a');
  expect(shown(listener.read(1)[0]!)).toBe('message __keyevent@3__:rpush q');
  expect(ask('INFO stats')).toContain('redeliver_returned:1');
});

test('other keys, transactions, scripts, moves and native calls hold nothing', () => {
  const { scenario, one, connect, ask, say, held } = start();
  ask('RPUSH p a', 'RPUSH q a b c d e f');
  const client = connect(one);
  const script = ['EVAL', 'return redis.call(unpack(ARGV))', '1', 'q', 'LPOP', 'q'];
  const requests = [['LPOP p'], ['MULTI', 'LPOP q', 'EXEC'], [script], ['LMOVE q qq LEFT LEFT']];
  for (const commands of [...requests, ['LPOP qnone'], ['LPOP q 0'], ['LPOP q x']]) {
    say(client, ...commands);
    expect(held(), commands.join()).toBe(0);
  }
  const native = scenario.client(one);
  native.send(REQUEST.CALL, '', '', { value: encodeCommandList([{ words: ['LPOP', 'q'] }]) });
  expect([native.answer()?.value, held()]).toEqual(['$1\r\nd\r\n', 0]);
});

test("a worker's next pop confirms the one before, without a write of its own", () => {
  const { scenario, leader, one, connect, ask, say, held } = start();
  ask('RPUSH q a b c d');
  const worker = connect(one);
  say(worker, 'PING', 'BLPOP q 0');
  const before = scenario.replica(leader)!.counters.writes;
  for (const pop of ['BLPOP q 0', 'LPOP q', 'BLPOP q 0']) {
    say(worker, pop);
    expect(held()).toBe(1);
  }
  expect(scenario.replica(leader)!.counters.writes - before).toBe(3);
  worker.send(['BLPOP q 0']);
  scenario.until(() => held() === 0, { ms: 100 });
});

test('a silent worker is confirmed by its machine, and one that closes in order at once', () => {
  const { scenario, one, connect, ask, say, held, settle } = start();
  ask('RPUSH q a b c d');
  say(connect(one), PYTHON, 'BLPOP q 0');
  scenario.pass(0.2 * REDELIVER_MS);
  expect(held()).toBe(1);
  settle(0.2 * REDELIVER_MS);
  const [closing, quitting] = [connect(one), connect(one)];
  closing.send(['LPOP q']);
  closing.connection.halfClose();
  expect(shown(closing.read(1)[0]!)).toBe('b');
  say(quitting, 'LPOP q', 'QUIT');
  settle(150);
  scenario.pass(2 * REDELIVER_MS);
  expect([closing.isClosed, quitting.isClosed, ask('LRANGE q 0 -1')]).toEqual([true, true, 'd']);
});

test('a request that was sent before the reply was read proves nothing', () => {
  const { scenario, one, ask, deaf, settle } = start();
  ask('RPUSH q a b c');
  const client = deaf(one, 'LPOP q', 'LPOP q');
  client.send(['LPOP q']);
  scenario.pass(200);
  client.connection.close(true);
  settle(200);
  expect(ask('LRANGE q 0 -1')).toBe('a b c');
});

test('a slow reader keeps its element, until it has read nothing for too long', () => {
  const { scenario, one, ask, deaf, held, settle } = start();
  ask('RPUSH q a b');
  const [slow, stuck] = [deaf(one, 'LPOP q'), deaf(one, 'BLPOP q 0')];
  scenario.pass(2 * REDELIVER_MS);
  expect([held(), ask('LLEN q')]).toEqual([2, '0']);
  slow.connection.read(true);
  settle(scenario.knobs.limits.slowReaderMs);
  expect([shown(slow.read(1)[0]!), ask('LRANGE q 0 -1')]).toEqual(['a', 'b']);
  expect(scenario.state(one).connections.slowReadersClosed).toBe(1);
  stuck.connection.close(true);
});

test.each(['killed', 'restarted', 'cut off'])(
  'the leader returns the pops of a node that is %s',
  (fate) => {
    const { scenario, one, other, ask, deaf, settle } = start();
    ask('RPUSH q a b c d');
    deaf(one, 'BLPOP q 0');
    scenario.pass(0.25 * REDELIVER_MS);
    deaf(one, 'LPOP q');
    const living = deaf(other, 'RPOP q');
    if (fate === 'cut off') scenario.isolate(one);
    else scenario.kill(one);
    if (fate === 'restarted') scenario.start(one);
    scenario.pass(1.2 * REDELIVER_MS);
    expect(ask('LRANGE q 0 -1')).toBe('a b c');
    living.connection.read(true);
    scenario.heal();
    scenario.start(one);
    settle();
    expect(ask('LRANGE q 0 -1')).toBe('a b c');
  },
);

test.each(NODE_FAULTS)('a held pop outlasts %s', (_, fault) => {
  const { scenario, leader, ask, deaf, settle } = start();
  ask('RPUSH q a b');
  const client = deaf(leader, 'BRPOP q 0');
  fault(scenario);
  client.connection.close(true);
  scenario.finish();
  settle();
  expect(ask('LRANGE q 0 -1')).toBe('a b');
});

test.each([
  ['its formation', ['q']],
  ['CONFIG SET', []],
])('a restarted node holds pops before it has applied the prefixes of %s', (_, formed) => {
  const groupCount = groupCountFor(3);
  const { scenario, ask, connect, held, settle } = start(
    { settings: { groupCount }, replicas: 1 },
    formed,
  );
  if (formed.length === 0) expect(ask('CONFIG SET redeliver-prefixes q')).toBe('OK');
  scenario.converge({ ms: 60_000 });
  const key = [...'abcdefghijkl']
    .map((it) => `q${it}`)
    .find((it) => scenario.leader(scenario.groupOf(it)) === 1)!;
  ask(`RPUSH ${key} a b c`);
  // Node 1 is a quorum of the key's group, but not of the catalog.
  for (const id of [2, 3]) scenario.kill(id);
  scenario.powerCycle([1]);
  scenario.until(() => scenario.leader(scenario.groupOf(key)) === 1);
  scenario.pass(100);
  const client = connect(1);
  client.connection.read(false);
  client.send([PYTHON, `LPOP ${key}`, `BLPOP ${key} 0`]);
  scenario.pass(100);
  expect(held()).toBe(2);
  client.connection.close(true);
  scenario.finish();
  settle();
  expect(ask(`LRANGE ${key} 0 -1`)).toBe('a b c');
});

test('an outage longer than the time limit repeats nothing that a living node has delivered', () => {
  const { scenario, leader, one, other, connect, ask, say, settle } = start();
  ask('RPUSH q a b');
  say(connect(one), 'BLPOP q 0');
  for (const id of [leader, other]) scenario.kill(id);
  scenario.pass(3 * REDELIVER_MS);
  scenario.finish();
  settle();
  expect(ask('LRANGE q 0 -1')).toBe('b');
});

test.each(['leader', 'one'] as const)('an orderly stop of node %s repeats nothing', (role) => {
  const started = start();
  const { scenario, connect, ask, say, settle } = started;
  ask('RPUSH q a b c d');
  const [silent, pipelining] = [connect(started[role]), connect(started[role])];
  say(silent, 'BLPOP q 0');
  say(pipelining, 'LPOP q', 'LPOP q');
  scenario.shutDown(started[role]);
  scenario.until(() => silent.isClosed && pipelining.isClosed);
  settle(500);
  scenario.pass(2 * REDELIVER_MS);
  expect(ask('LRANGE q 0 -1')).toBe('d');
});

test('an element returns to a key that was deleted or has expired, but not after a flush or to another type', () => {
  const { scenario, one, ask, deaf, settle } = start();
  const after = (...commands: string[]): string => {
    ask('FLUSHALL', 'RPUSH q a b');
    const client = deaf(one, 'LPOP q');
    ask(...commands);
    scenario.pass(20);
    client.connection.close(true);
    settle(200);
    return ask('TYPE q') === 'list' ? `${ask('LRANGE q 0 -1')} ${ask('TTL q')}` : ask('GET q');
  };
  const changes = ['DEL q', 'FLUSHALL', 'PEXPIRE q 1', 'EXPIRE q 100', 'SET q text'];
  expect(changes.map((it) => after(it))).toEqual(['a -1', 'null', 'a -1', 'a b 100', 'text']);
  expect(ask('INFO stats')).toContain('redeliver_dropped:1');
  ask('ZADD qz 1 a');
  const client = deaf(one, 'ZPOPMIN qz');
  ask('ZADD qz 2 a');
  client.connection.close(true);
  settle(200);
  expect(ask('ZRANGE qz 0 -1 WITHSCORES')).toBe('a 2');
});

test('pops and returns run far beyond the quota, and after the setting was emptied', () => {
  const { one, ask, deaf, settle } = start();
  ask(`RPUSH q ${'a'.repeat(2000)} b`, `SET filler ${'f'.repeat(9000)}`, 'SETTINGS SET quota 4000');
  expect(ask('RPUSH q c')).toMatch(/^OOM/);
  const client = deaf(one, 'BLPOP q 0');
  expect(ask(['CONFIG', 'SET', 'redeliver-prefixes', ''])).toBe('OK');
  client.connection.close(true);
  settle(200);
  expect(ask('LLEN q')).toBe('2');
});

test('commas and spaces both separate the prefixes', () => {
  const { ask } = start();
  const after = (value: string): string =>
    ask(['CONFIG', 'SET', 'redeliver-prefixes', value], 'CONFIG GET redeliver-prefixes');
  expect(['a:,b: c', '["d", "e"]', '["f,g"]'].map(after)).toEqual(
    ['a: b: c', 'd e', 'd e'].map((it) => `redeliver-prefixes ${it}`),
  );
});

test('with several groups, a worker has only one element under way', () => {
  const { scenario, one, connect, ask, say, held, settle } = start({ settings: { groupCount: 3 } });
  const far = ['qb', 'qc', 'qd', 'qe'].find(
    (it) => scenario.groupOf(it) !== scenario.groupOf('qa'),
  );
  ask('RPUSH qa 1 2', `RPUSH ${far} 3 4`);
  const worker = connect(one);
  say(worker, PYTHON);
  for (const keys of [`qa ${far}`, `${far} qa`, `qa ${far}`, `qa ${far}`]) {
    say(worker, `BLPOP ${keys} 0`);
    expect(held()).toBe(1);
  }
  worker.connection.close(true);
  settle(200);
  expect([ask('LLEN qa'), ask(`LRANGE ${far} 0 -1`)]).toEqual(['0', '4']);
});

test.each([
  { groupCount: 1, prefixes: [] },
  { groupCount: 3, prefixes: [] },
  { groupCount: 1, prefixes: ['{q'] },
  { groupCount: 3, prefixes: ['{q'] },
])(
  'random consumers lose nothing while nodes fail and take snapshots, in $groupCount groups with the prefixes $prefixes',
  ({ groupCount, prefixes }) => {
    const { scenario, held } = start({ settings: { groupCount } }, prefixes);
    const clients = new QueueClients(scenario);
    clients.start(5);
    scenario.loseFrames(30);
    for (const failing of [[1], [2, 3, 1], [3], [1, 2, 3]]) {
      scenario.pass(500);
      for (const group of scenario.groups) scenario.snapshot(failing[0]!, group);
      scenario.pass(100);
      // The power fails when a pop has just been applied, so its reply is still under way.
      let before = held();
      scenario.until(() => {
        const hasPopped = held() > before;
        before = held();
        return hasPopped;
      });
      scenario.powerCycle(failing);
    }
    clients.end();
    scenario.finish();
    clients.finish(true);
    expect(clients.check.pushed).toBeGreaterThan(50);
    expect(clients.check.mayLose).toBe(0);
  },
);
