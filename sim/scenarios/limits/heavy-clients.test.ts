/** One client asks for much more than a turn may do. The invariant turn-budget judges each turn. */
import { describe, expect, test, vi } from 'vitest';
import { asciiBytes } from '../../../src/base/text.ts';
import { Arguments } from '../../../src/core/commands/arguments.ts';
import { DEFAULT_SETTINGS } from '../../../src/core/settings.ts';
import { STATUS } from '../../../src/core/types.ts';
import { NODE_DEFAULTS } from '../../../src/node/config.ts';
import { startScenario, startWritten } from '../directed.ts';
import { type RedisCommand, ScriptedRedisClient } from '../redis-client.ts';
import type { Scenario } from '../scenario.ts';

const VALUE = 'v'.repeat(20_000);
const REPLY = `$${VALUE.length}\r\n${VALUE}\r\n`;
const LIMITS = {
  ...NODE_DEFAULTS.limits,
  openWorkMax: 50_000,
  unsentBytesMax: 25_000,
  unsentTotalBytesMax: 8_000_000,
};

function start(featureLevel = DEFAULT_SETTINGS.featureLevel): Scenario {
  const settings = { featureLevel };
  const knobs = { settings, turnWorkMax: 100_000, turnValueBytesMax: 200_000, limits: LIMITS };
  return startWritten(3, knobs, 'first', '');
}

const times = (count: number, command: RedisCommand): RedisCommand[] => Array(count).fill(command);

describe.each(['leader', 'follower'] as const)('at the %s', (place) => {
  test.each<[string, RedisCommand[]]>([
    ['SET', [['SET', 'k', VALUE]]],
    ['SET with an expiry', [['SET', 'k', VALUE, 'EX', '1000']]],
    ['MSET and RENAME', [['MSET', 'a', '1', 'b', VALUE], 'RENAME b k']],
    ['SET and COPY', [['SET', 'b', VALUE], 'COPY b k']],
    ['APPENDs', times(20, ['APPEND', 'k', VALUE.slice(0, 1_000)])],
    ['SETRANGE', [['SETRANGE', 'k', '0', VALUE]]],
  ])('GETs right after %s all get their value', (_, writes) => {
    const scenario = start();
    const client = new ScriptedRedisClient(scenario, scenario[place]()!);
    const replies = client.ask(...writes, ...times(40, 'GET k'));
    expect(replies.slice(writes.length).map((reply) => reply === REPLY)).toEqual(
      Array(40).fill(true),
    );
  });
});

describe.each(['old', 'new'])('a pipeline gets a large %s element among small ones', (age) => {
  const large = 'v'.repeat(200_000);
  const small = Array.from({ length: 4_000 }, (_, n) => `${n}`);
  const hash = ['HSET', 'k', 'large', large];
  const list = ['LPUSH', 'k', large];

  test.each([
    ['HGET k large', hash],
    ['HMGET k large', hash],
    ['LINDEX k 0', list],
    ['LRANGE k 0 0', list],
  ])('%s', (read, write) => {
    const limits = { ...LIMITS, openWorkMax: 25_000 };
    const knobs = { turnWorkMax: 50_000, turnValueBytesMax: 1_000_000, limits };
    const scenario = startScenario(1, knobs, { clients: 0 });
    scenario.request((client) => client.put('first', ''));
    const client = new ScriptedRedisClient(scenario, scenario.leader()!);
    client.ask([write[0]!, 'k', ...small]);
    const writer = new ScriptedRedisClient(scenario, scenario.leader()!);
    const { counters } = scenario.state(scenario.leader()!);
    const before = counters.proposals;
    writer.send([write]);
    if (age === 'old') scenario.pass(3_000);
    else scenario.until(() => counters.proposals > before, { stepUs: 5 });
    // The SET orders the reads after the large write.
    const replies = client.ask('SET other 1', ...times(20, read)).slice(1);
    expect(replies.filter((reply) => !reply.includes(large))).toEqual([]);
  });
});

test('a large field counts only for its own hash, which lies in its record', () => {
  const scenario = startScenario(1, { limits: LIMITS }, { clients: 0 });
  scenario.request((client) => client.put('first', VALUE));
  const client = new ScriptedRedisClient(scenario, scenario.leader()!);
  client.ask(['HSET', 'large', 'f', 'v'.repeat(12_000)], 'HSET small f v');
  scenario.pass(3_000);
  const { counters } = scenario.state(scenario.leader()!);
  const countEntries = (key: string): number => {
    const before = counters.proposals;
    client.ask(...times(20, `HGETEX ${key} FIELDS 1 f`));
    return counters.proposals - before;
  };
  expect(countEntries('large')).toBeGreaterThanOrEqual(2 * countEntries('small'));
});

test('writes that return a large field among small ones do not share an entry', () => {
  const scenario = startScenario(1, { limits: LIMITS }, { clients: 0 });
  scenario.request((client) => client.put('first', ''));
  const client = new ScriptedRedisClient(scenario, scenario.leader()!);
  const small = Array.from({ length: 4_000 }, (_, n) => `${n}`);
  client.ask(['HSET', 'k', 'large', 'v'.repeat(100_000), ...small]);
  const { counters } = scenario.state(scenario.leader()!);
  const before = counters.proposals;
  client.ask(...times(10, 'HGETEX k FIELDS 1 large'));
  expect(counters.proposals - before).toBeGreaterThanOrEqual(10);
});

test('appends to a large value take smaller entries only while another client is active', () => {
  const scenario = startScenario(1, { limits: LIMITS }, { clients: 0 });
  scenario.request((client) => client.put('k', VALUE));
  const [client, other] = [1, 2].map(() => new ScriptedRedisClient(scenario, scenario.leader()!));
  const { counters } = scenario.state(scenario.leader()!);
  const countEntries = (): number => {
    const before = counters.proposals;
    client!.ask(...times(60, 'APPEND k x'));
    return counters.proposals - before;
  };
  client!.ask('SET mine 1');
  scenario.pass(200);
  const alone = countEntries();
  other!.ask('SET theirs 1');
  expect(countEntries()).toBeGreaterThanOrEqual(3 * alone);
});

test("XREAD's options are not read again for each of its keys, and make no bigint", () => {
  const scenario = startScenario(1, {}, { clients: 0 });
  scenario.request((client) => client.put('large', VALUE));
  const client = new ScriptedRedisClient(scenario, scenario.leader()!);
  const repeats = 200;
  const options = 'COUNT -1 BLOCK 1 '.repeat(repeats);
  const integer = vi.spyOn(Arguments.prototype, 'integer');
  const bigint = vi.spyOn(Arguments.prototype, 'bigint');
  const replies = client.ask(
    `XREAD ${options}STREAMS${' k'.repeat(repeats)}${' 0'.repeat(repeats)}`,
  );
  const [integers, bigints] = [integer.mock.calls.length, bigint.mock.calls.length];
  vi.restoreAllMocks();
  expect(replies).toEqual(['*-1\r\n']);
  expect(integers).toBeLessThan(50 * repeats);
  expect(bigints).toBe(0);
});

describe('at a follower that has not applied the write of a collection', () => {
  function entriesFor(command: string): number {
    const scenario = start();
    const follower = scenario.follower();
    const client = new ScriptedRedisClient(scenario, follower);
    scenario.stallDisk(follower, 4_000);
    const members = Array.from({ length: 400 }, (_, n) => ['1', `${n}`]).flat();
    client.ask(['ZADD', 'large', ...members], 'ZADD small 1 a');
    scenario.pass(2_500);
    const { counters } = scenario.state(scenario.leader()!);
    const before = counters.proposals;
    expect(client.ask(...times(10, command)).filter((reply) => reply[0] !== ':')).toEqual([]);
    expect(scenario.replica(follower)!.store.table.locate(asciiBytes('large'), 0, 5)).toBe(false);
    return counters.proposals - before;
  }

  test.each([
    'ZRANGESTORE copy large 0 -1',
    'ZUNIONSTORE copy 1 large',
    'SORT large STORE copy',
    'COPY large copy REPLACE',
  ])('each %s of a pipeline gets an entry of its own', (command) => {
    expect(entriesFor(command)).toBeGreaterThanOrEqual(10);
  });

  test.each(['ZRANGESTORE copy large 0 1', 'ZUNIONSTORE copy 1 small'])(
    'a pipeline of %s shares its entries',
    (command) => expect(entriesFor(command)).toBeLessThan(4),
  );
});

test.each(['ZUNIONSTORE copy 1 small', 'ZRANGESTORE copy small 0 -1', 'SORT small STORE copy'])(
  'a pipeline of %s shares its entries although the destination was large before',
  (command) => {
    const scenario = start();
    const client = new ScriptedRedisClient(scenario, scenario.leader()!);
    const members = Array.from({ length: 400 }, (_, n) => ['1', `${n}`]).flat();
    client.ask(['ZADD', 'large', ...members], 'ZADD small 1 1', 'ZUNIONSTORE copy 1 large');
    client.ask(command);
    const { counters } = scenario.state(scenario.leader()!);
    const before = counters.proposals;
    expect(client.ask(...times(10, command))).toEqual(Array(10).fill(':1\r\n'));
    expect(counters.proposals - before).toBeLessThan(4);
  },
);

describe('on a stream with many pending entries', () => {
  function entriesFor(command: string): number {
    const scenario = startScenario(
      1,
      { limits: { ...LIMITS, openWorkMax: 32_000 } },
      { clients: 0 },
    );
    scenario.request((client) => client.put('first', ''));
    const client = new ScriptedRedisClient(scenario, scenario.leader()!);
    client.ask(...times(200, 'XADD x * f v'));
    for (const group of 'abcdefghij') {
      client.ask(`XGROUP CREATE x ${group} 0`, `XREADGROUP GROUP ${group} c STREAMS x >`);
    }
    const { counters } = scenario.state(scenario.leader()!);
    const before = counters.proposals;
    expect(client.ask(...times(10, command)).filter((reply) => reply[0] === '-')).toEqual([]);
    return counters.proposals - before;
  }

  test.each([
    'XTRIM x MAXLEN 1 ACKED',
    'XADD x ACKED MAXLEN 1 * f v',
    'XREADGROUP GROUP g d COUNT 1 CLAIM 0 STREAMS x >',
  ])('each %s of a pipeline gets an entry of its own', (command) => {
    expect(entriesFor(command)).toBeGreaterThanOrEqual(10);
  });

  test.each(['XADD x MAXLEN 1 * f v', 'XADD other ACKED MAXLEN 1 * f v'])(
    'a pipeline of %s shares its entries',
    (command) => expect(entriesFor(command)).toBeLessThan(4),
  );
});

test('calls of a cheap script do not share an entry once they read a huge value', () => {
  const script =
    "if redis.call('get', KEYS[1]) == ARGV[1] then return redis.call('del', KEYS[1]) end";
  const limits = { ...LIMITS, openWorkMax: 250_000 };
  const scenario = startScenario(1, { limits }, { clients: 0 });
  scenario.request((client) => client.put('first', ''));
  const client = new ScriptedRedisClient(scenario, scenario.leader()!);
  const { counters } = scenario.state(scenario.leader()!);
  const entriesFor = (key: string): number => {
    const before = counters.proposals;
    client.ask(...times(8, ['EVAL', script, '1', key, 'other']));
    return counters.proposals - before;
  };
  client.ask(['SET', 'huge', 'v'.repeat(300_000)]);
  scenario.pass(3_000);
  expect(entriesFor('first')).toBeLessThan(4);
  expect(entriesFor('huge')).toBeGreaterThanOrEqual(8);
});

test.each(['INFO', 'INFO keyspace', 'COMMAND LIST', 'ACL CAT read'])(
  'a write after %s waits for that report',
  (report) => {
    const scenario = start();
    const client = new ScriptedRedisClient(scenario, scenario.leader()!);
    const { counters } = scenario.state(scenario.leader()!);
    const before = counters.proposals;
    client.ask(...Array(5).fill([report, 'SET k v']).flat());
    expect(counters.proposals - before).toBeGreaterThanOrEqual(5);
  },
);

test('another client waits for a few requests of a long pipeline, not for all', () => {
  const scenario = start();
  const leader = scenario.leader()!;
  const heavy = new ScriptedRedisClient(scenario, leader);
  const light = new ScriptedRedisClient(scenario, leader);
  heavy.ask(['SET', 'k', VALUE]);
  heavy.send(times(100, ['SET', 'k', VALUE, 'GET']));
  const { counters } = scenario.state(leader);
  heavy.read(3);
  const before = counters.puts;
  expect(light.ask('SET other 1')).toEqual(['+OK\r\n']);
  expect(counters.puts - before).toBeLessThan(12);
  expect(heavy.read(97)).toHaveLength(97);
});

test('commands that leave a large value alone share their entries', () => {
  const scenario = start();
  const leader = scenario.leader()!;
  const client = new ScriptedRedisClient(scenario, leader);
  client.ask(['SET', 'k', VALUE]);
  const { counters } = scenario.state(leader);
  const before = counters.proposals;
  const commands = [
    'EXPIRE k 1000',
    'APPEND k x',
    'SETBIT k 70000 1',
    'GETRANGE k 0 9',
    'STRLEN k',
  ];
  client.ask(...Array(20).fill(commands).flat());
  expect(counters.proposals - before).toBeLessThan(10);
});

test('a node holds little for a client that pauses, and more for one that writes first', () => {
  const scenario = start();
  const leader = scenario.leader()!;
  const client = new ScriptedRedisClient(scenario, leader);
  client.ask(['SET', 'k', VALUE]);
  client.connection.read(false);
  client.send([...times(80, 'GET k'), 'SET last 1']);
  scenario.pass(90);
  const { connections } = scenario.state(leader);
  expect(connections.unsentBytes).toBeLessThan(4 * LIMITS.unsentBytesMax + 2 * LIMITS.openWorkMax);
  scenario.until(() => scenario.read('last') === '1');
  client.connection.read(true);
  expect(client.texts(81).filter((reply) => reply === REPLY)).toHaveLength(80);
});

test('a client that half-closes gets the replies to input that has waited', () => {
  const scenario = start();
  const client = new ScriptedRedisClient(scenario, scenario.leader()!);
  client.ask(['SET', 'k', VALUE]);
  client.send(times(30, 'GET k'));
  client.connection.halfClose();
  expect(client.read(30)).toHaveLength(30);
  scenario.until(() => client.isClosed);
});

test('a native client gets every value of a long pipeline', () => {
  const scenario = start();
  const client = scenario.client(scenario.follower());
  client.put('k', VALUE);
  for (let n = 0; n < 40; n++) client.get('k');
  scenario.until(() => client.replies.length === 41);
  expect(client.replies.filter(({ status }) => status === STATUS.VALUE)).toHaveLength(40);
});

test('a stale read never sees half an MSET', () => {
  const scenario = start();
  const id = scenario.follower();
  const writer = new ScriptedRedisClient(scenario, scenario.leader()!);
  const reader = scenario.client(id);
  const keys = Array.from({ length: 2_000 }, (_, n) => `k${n}`);
  const { store } = scenario.replica(id)!;
  writer.send([['MSET', ...keys.flatMap((key) => [key, '1'])]]);
  const hasFirstKey = () => store.table.locate(asciiBytes('k0'), 0, 2);
  scenario.until(hasFirstKey, { stepUs: 5 });
  expect(store.paused).not.toBeNull();
  scenario.pause(id);
  reader.getStale('k1999');
  scenario.pass(20);
  scenario.resume(id);
  expect(reader.answer()?.status).toBe(STATUS.VALUE);
  expect(writer.texts(1)).toEqual(['+OK\r\n']);
});
