/** Redelivery without a setting: which pops are held, and what a client's way to close says about its last reply. */
import { expect, test } from 'vitest';
import type { Millis } from '../../../src/base/units.ts';
import { FAMILY, TAKE_DUE } from '../../check/reference/scripts/family.ts';
import { startWithTrail } from '../directed.ts';
import { type RedisCommand, ScriptedRedisClient } from '../redis-client.ts';
import { PYTHON, REDELIVER_MS, startHolding } from './held-pops.ts';

const takeDue = (key: string): string[] => ['EVAL', TAKE_DUE.source, '1', key, '+inf'];
const JEDIS = 'CLIENT SETINFO LIB-NAME jedis(spring-data)';
const LISTS = ['any', 'rq:queue:high', 'shop:resque:queue:mail', 'queue:mail'];
const SETS = ['due', 'retry', 'shop:schedule', 'reschedule'];
const FILL = [
  ...LISTS.map((it) => `RPUSH ${it} a b c`),
  ...SETS.map((it) => `ZADD ${it} 1.5 a 2 b 3 c`),
];
const READ = [
  ...LISTS.map((it) => `LRANGE ${it} 0 -1`),
  ...SETS.map((it) => `ZRANGE ${it} 0 -1 WITHSCORES`),
];
const HELD: readonly RedisCommand[] = [
  'BLPOP none any 0',
  'BRPOP any 0',
  'BLMPOP 0 1 any LEFT COUNT 2',
  'BZPOPMIN due 0',
  'BZPOPMAX due 0',
  'BZMPOP 0 1 due MAX',
  'LPOP rq:queue:high',
  'LPOP shop:resque:queue:mail',
  takeDue('retry'),
  takeDue('shop:schedule'),
];

test.each([1, 3])('blocking pops and those of job queues come back, in %d groups', (groupCount) => {
  const { one, ask, deaf, settle } = startHolding({ settings: { groupCount } });
  ask(...FILL);
  const before = READ.map((it) => ask(it));
  for (const pop of HELD) {
    deaf(one, pop).connection.close(true);
    settle(200);
    expect(
      READ.map((it) => ask(it)),
      `${pop}`,
    ).toEqual(before);
  }
});

test("other pops and scripts keep Redis' meaning", () => {
  const { one, connect, ask, say, held } = startHolding();
  ask(...FILL);
  const client = connect(one);
  const removal = ['EVAL', FAMILY.call.source, '1', 'retry', 'ZREM', 'retry', 'a'];
  const pops = ['LPOP any', 'LPOP queue:mail', 'RPOP rq:queue:high', 'ZPOPMIN retry'];
  for (const pop of [removal, ...pops, takeDue('due'), takeDue('reschedule')]) {
    expect(say(client, pop), `${pop}`).not.toMatch(/^(null|ERR|0)/);
    expect(held(), `${pop}`).toBe(0);
  }
});

test('nothing is held with the value off', () => {
  const { scenario, one, connect, ask, say, deaf, held } = startHolding({}, ['off']);
  ask(...FILL, 'RPUSH offers a');
  for (const pop of [...HELD.slice(2), 'LPOP offers']) say(connect(one), pop);
  expect(held()).toBe(0);
  expect(ask(['CONFIG', 'SET', 'redeliver-prefixes', ''])).toBe('OK');
  scenario.converge();
  deaf(one, 'BLPOP any 0');
  expect(held()).toBe(1);
});

test('a script with a ticket keeps its author', () => {
  const scenario = startWithTrail(3);
  scenario.converge();
  const [worker, admin] = [1, 2].map((node) => new ScriptedRedisClient(scenario, node, 'host:1'));
  admin!.ask('ZADD retry 1 a');
  worker!.connection.read(false);
  worker!.send([PYTHON, takeDue('retry')]);
  scenario.until(() => admin!.ask('ZCARD retry')[0] === ':0\r\n');
  worker!.connection.close(true);
  scenario.until(() => admin!.ask('ZCARD retry')[0] === ':1\r\n');
  admin!.ask(['EVAL', FAMILY.call.source, '1', 'retry', 'FLUSHDB']);
  expect(admin!.ask('AUDIT READ 0 1')[0]).toMatch(/"default".*FLUSHDB/);
  scenario.finish();
});

test("an element that returns keeps its key's expiry, and is dropped once that has passed", () => {
  const { scenario, one, ask, deaf, settle } = startHolding();
  const after = (fill: string, key: string, pop: RedisCommand, ms: number): number => {
    ask('FLUSHALL', fill, `PEXPIRE ${key} ${ms}`);
    const client = deaf(one, pop);
    scenario.pass(300);
    client.connection.close(true);
    settle(200);
    return Number(ask(`TTL ${key}`));
  };
  expect(after('RPUSH q a', 'q', 'BLPOP q 0', 100_400)).toBe(100);
  expect(after('ZADD retry 1 a', 'retry', takeDue('retry'), 100_400)).toBe(100);
  expect(after('RPUSH q a', 'q', 'BLPOP q 0', 250)).toBe(-2);
});

test('a flush removes the held pops of its database only', () => {
  const { one, ask, deaf, held, settle } = startHolding();
  ask('RPUSH q a', 'SELECT 1', 'RPUSH q b');
  const clients = [deaf(one, 'BLPOP q 0'), deaf(one, 'SELECT 1', 'BLPOP q 0')];
  ask('FLUSHDB');
  expect(held()).toBe(1);
  for (const { connection } of clients) connection.close(true);
  settle(200);
  expect([ask('LLEN q'), ask('SELECT 1', 'LRANGE q 0 -1')]).toEqual(['0', 'b']);
});

/** The simulator's clients read what they acknowledge. To a node, one that resets afterwards has not read. */
function startClosing(prefixes: string[] = []) {
  const started = startHolding({}, prefixes);
  const { scenario, one, connect, ask, say, settle } = started;
  ask('RPUSH q a b c d e');
  const take = (...before: string[]) => {
    const client = connect(one);
    say(client, ...before, 'BLPOP q 0');
    return client;
  };
  const firstAfterReset = ({ connection }: ScriptedRedisClient): string => {
    connection.close(true);
    scenario.pass(100);
    settle(200);
    return ask('LINDEX q 0');
  };
  return { ...started, take, firstAfterReset };
}

test.each([0, 2 * REDELIVER_MS])(
  'a reset soon after a FIN returns the element, %d ms after the pop',
  (ms) => {
    const { scenario, take, firstAfterReset } = startClosing();
    const client = take();
    scenario.pass(ms);
    client.connection.halfClose();
    scenario.pass(0.05 * REDELIVER_MS);
    expect(firstAfterReset(client)).toBe('a');
  },
);

test.each([0, 2 * REDELIVER_MS])('a FIN alone returns nothing, %d ms after the pop', (ms) => {
  const { scenario, take, ask, settle } = startClosing();
  const client = take();
  scenario.pass(ms);
  client.connection.halfClose();
  scenario.until(() => client.isClosed, { ms: 0.2 * REDELIVER_MS });
  settle(200);
  expect(ask('LINDEX q 0')).toBe('b');
});

test('a reset returns a settled pop from the copy of its node, until a proxy may have caused it', () => {
  const { scenario, take, held, say, firstAfterReset } = startClosing();
  // Some of these come while the store gives the copy out.
  for (let ms = 0.3 * REDELIVER_MS; ms < 0.38 * REDELIVER_MS; ms += 8) {
    const client = take(`CLIENT SETINFO LIB-NAME library-${ms}`);
    scenario.pass(ms);
    expect(firstAfterReset(client), `${ms}`).toBe('a');
  }
  const [late, speaking] = [take(PYTHON), take(PYTHON)];
  scenario.pass(2 * REDELIVER_MS);
  expect(held()).toBe(0);
  say(speaking, 'PING');
  expect([firstAfterReset(speaking), firstAfterReset(late)]).toEqual(['c', 'a']);
  const tooLate = take(PYTHON);
  scenario.pass(2.6 * REDELIVER_MS);
  expect(firstAfterReset(tooLate)).toBe('c');
});

test('a reset after a later reply does not show that the pop was unread', () => {
  const { one, connect, say, firstAfterReset } = startClosing();
  const client = connect(one);
  say(client, PYTHON, 'BLPOP q 0', 'GET k');
  expect(firstAfterReset(client)).toBe('b');
});

test('a node that closes an idle connection itself returns nothing from its copy', () => {
  const { scenario, one, take, ask, say, connect } = startClosing();
  const client = take();
  scenario.pass(REDELIVER_MS);
  say(connect(one), 'CLIENT KILL TYPE normal');
  scenario.until(() => client.isClosed);
  scenario.pass(200);
  expect(ask('LINDEX q 0')).toBe('b');
});

test('the reset of Jedis returns only what has not reached its machine', () => {
  const { scenario, one, take, deaf, firstAfterReset } = startClosing();
  expect(firstAfterReset(take(JEDIS))).toBe('b');
  const slow = take(JEDIS);
  scenario.pass(REDELIVER_MS);
  expect(firstAfterReset(slow)).toBe('c');
  const cutOff = deaf(one, JEDIS, 'BLPOP q 0');
  scenario.pass(0.1 * REDELIVER_MS);
  expect(firstAfterReset(cutOff)).toBe('c');
});

function startUnnamed(prefixes: string[] = []) {
  const started = startClosing(prefixes);
  const { scenario, one, connect, ask, firstAfterReset } = started;
  let jobs = 0;
  /** A new job goes to a client that waits for it, and that client resets. */
  const returnsAfterWait = (job = `job-${++jobs}`): boolean => {
    const client = connect(one);
    ask('DEL q');
    client.send(['BLPOP q 0']);
    scenario.pass(100);
    ask(`RPUSH q ${job}`);
    client.read(1);
    return firstAfterReset(client) === job;
  };
  return { ...started, returnsAfterWait };
}

test('the resets of an unnamed client after different jobs teach a node nothing', () => {
  const { take, firstAfterReset, returnsAfterWait } = startUnnamed();
  expect([1, 2, 3, 4].map(() => firstAfterReset(take())).join('')).toBe('bcde');
  expect([1, 2, 3, 4].map(() => returnsAfterWait())).toEqual([true, true, true, true]);
});

test.each(['an orderly close', 'an hour'])('%s ends what is known of a host', (what) => {
  const { scenario, one, connect, say, take, firstAfterReset, returnsAfterWait } = startUnnamed();
  returnsAfterWait();
  firstAfterReset(take());
  expect(returnsAfterWait()).toBe(false);
  const client = connect(one);
  say(client, 'PING');
  const { connections, redelivery, now } = scenario.state(one);
  if (what === 'an hour') {
    // A simulated hour would take too long.
    const connection = [...connections.all()].at(-1)!;
    const reply = { hasWaited: true, hasPrefix: false };
    const isTrustedAfter = (ms: number) =>
      redelivery.resetting.excuses(connection, reply, (now + ms) as Millis);
    expect([isTrustedAfter(3_500_000), isTrustedAfter(3_600_001)]).toEqual([true, false]);
    return;
  }
  client.connection.halfClose();
  scenario.until(() => client.isClosed);
  expect(returnsAfterWait()).toBe(true);
});

test.each([
  ['one', 'BLPOP q 0'],
  ['other', 'BLMPOP 0 1 q LEFT'],
  ['leader', 'RPOP q'],
] as const)(
  'a new job with the text of one that node %s has delivered by %s returns',
  (at, pop) => {
    const started = startUnnamed();
    for (let job = 0; job < 4; job++) {
      expect(started.returnsAfterWait('same'), `${job}`).toBe(true);
      expect(started.say(started.connect(started[at]), pop)).toMatch(/same/);
    }
  },
);

test('so does a new job that a plain pop or a script takes at a follower', () => {
  const { one, other, connect, ask, say, firstAfterReset } = startClosing();
  const kinds: [string, RedisCommand][] = [
    ['RPUSH rq:queue:a same', 'LPOP rq:queue:a'],
    ['ZADD retry 1 same', takeDue('retry')],
  ];
  for (const [fill, pop] of kinds.flatMap((kind) => [kind, kind, kind, kind])) {
    ask(fill);
    const client = connect(one);
    say(client, PYTHON, pop);
    firstAfterReset(client);
    const worker = connect(other);
    expect(say(worker, pop), fill).toBe('same');
    say(worker, 'INCR done');
  }
});

test('jobs with one text that are left unread together all return', () => {
  const { ask, take, settle } = startClosing();
  ask('DEL q', 'RPUSH q a a a a');
  for (const { connection } of [1, 2, 3, 4].map(() => take(PYTHON))) connection.close(true);
  settle(200);
  expect(ask('LLEN q')).toBe('4');
});

test('an unnamed Jedis repeats only the first job that it has waited for', () => {
  const { take, firstAfterReset, returnsAfterWait } = startUnnamed();
  expect(returnsAfterWait()).toBe(true);
  expect(firstAfterReset(take())).toBe('null');
  expect(returnsAfterWait()).toBe(false);
});

test.each([
  ['BLPOP q 0', 'q'],
  ['LPOP q', 'q'],
  ['blpop q 0', ''],
  ['lpop resque:queue:q', ''],
])('the reset after %s with the prefix "%s" returns its job, but only twice', (pop, prefix) => {
  const { one, connect, ask, say, firstAfterReset } = startUnnamed(prefix === '' ? [] : [prefix]);
  ask('RPUSH resque:queue:q a b c');
  const jobs = [1, 2, 3, 4, 5].map(() => {
    const client = connect(one);
    const job = say(client, pop).at(-1);
    firstAfterReset(client);
    return job;
  });
  expect(jobs.join('')).toBe('aaabc');
});

test("a flush removes the copy of a pop's node too", () => {
  const { scenario, take, ask, firstAfterReset } = startClosing();
  const afterFlush = (...flush: string[]): string => {
    const client = take(PYTHON);
    scenario.pass(REDELIVER_MS);
    ask(...flush);
    scenario.converge();
    return firstAfterReset(client);
  };
  expect(afterFlush('SELECT 1', 'SET k v', 'FLUSHDB')).toBe('a');
  expect(afterFlush('FLUSHDB')).toBe('null');
  // This pop empties the database.
  ask('RPUSH q last');
  expect(afterFlush('FLUSHALL')).toBe('null');
  ask('RPUSH q later');
  expect(afterFlush('PING')).toBe('later');
});

test('the setting timeout does not close a client whose pop is unproven', () => {
  const { scenario, one, connect, ask, say } = startHolding({ redeliverMs: 10_000 });
  ask('CONFIG SET timeout 1', 'RPUSH q a');
  const client = connect(one);
  say(client, PYTHON, 'BLPOP q 0');
  scenario.until(() => client.isClosed);
  scenario.pass(200);
  expect(ask('LLEN q')).toBe('0');
});
