/** DUMP and RESTORE in a cluster. The replies and events are those of Redis 7.2. */
import { expect, test } from 'vitest';
import { latin1 } from '../../../src/core/commands/arguments.ts';
import { textOf } from '../../../src/core/protocol/resp/client.ts';
import type { Settings } from '../../../src/core/types.ts';
import { FAMILY } from '../../check/reference/scripts/family.ts';
import { SAMPLES } from '../../workloads/draws/calls/samples.ts';
import { startWritten } from '../directed.ts';
import { ScriptedRedisClient } from '../redis-client.ts';

const OK = '+OK\r\n';

/** Returns a function that connects to a follower. */
function start(own: Partial<Settings> = {}) {
  const scenario = startWritten(3, { settings: own }, 'string', '-300');
  return () => new ScriptedRedisClient(scenario, scenario.follower()!);
}

const restore = (key: string, sample: keyof typeof SAMPLES, rest = '0') => {
  const [time, ...options] = rest.split(' ');
  return ['RESTORE', key, time!, latin1(SAMPLES[sample]), ...options];
};

test.each([1, 3])('a key is made, replaced and expired, with events (%i groups)', (groupCount) => {
  const connect = start({ groupCount });
  const [client, subscriber] = [connect(), connect()];
  client.ask('CONFIG SET notify-keyspace-events KAn');
  subscriber.ask('SUBSCRIBE __keyspace@0__:k');
  const replies = client.ask(
    ...[restore('k', 'hash', '4000000000000 ABSTTL'), 'PEXPIRETIME k', restore('k', 'set')],
    ...[restore('k', 'stream-3', '0 REPLACE FREQ 5'), 'XLEN k', 'TTL k'],
    ...[restore('k', 'set', '1 REPLACE ABSTTL'), restore('k', 'set', '1 ABSTTL'), 'DUMP k'],
    ...[restore('k', 'set', '9223372036854775807'), 'PEXPIRETIME k'],
  );
  expect(replies).toEqual([
    ...[OK, ':4000000000000\r\n', '-BUSYKEY Target key name already exists.\r\n'],
    ...[OK, ':3\r\n', ':-1\r\n', OK, OK, '$-1\r\n', OK, `:${Number.MAX_SAFE_INTEGER}\r\n`],
  ]);
  const events = subscriber.read(7).map(({ items }) => textOf(items[2]!));
  expect(events.join(' ')).toBe('new restore new restore del new restore');
});

test.each([1, 3])('RESTORE wakes those who wait for the key (%i groups)', (groupCount) => {
  const connect = start({ groupCount });
  const waits = ['BLPOP l 0', 'BZPOPMIN z 0', 'XREAD COUNT 1 BLOCK 0 STREAMS x 2-0'];
  const waiters = waits.map((wait) => {
    const waiter = connect();
    waiter.send([wait]);
    return waiter;
  });
  const client = connect();
  while (!client.ask('INFO clients')[0]!.includes('blocked_clients:3'));
  client.ask(restore('l', 'listpacks'), restore('z', 'zset'), restore('x', 'stream-3'));
  expect(waiters.map((waiter) => waiter.texts(1)[0])).toEqual([
    '*2\r\n$1\r\nl\r\n$1\r\na\r\n',
    '*3\r\n$1\r\nz\r\n$1\r\na\r\n$4\r\n-inf\r\n',
    expect.stringContaining('3-0'),
  ]);
});

test('they run in MULTI and in a script, and a lease has no payload', () => {
  const client = start()();
  const inScript = (words: string[]) => ['EVAL', FAMILY.call.source, '1', words[1]!, ...words];
  const payload = `$${SAMPLES.integer.length}\r\n${latin1(SAMPLES.integer)}\r\n`;
  const replies = client.ask(
    ...['MULTI', restore('a', 'integer'), 'INCR string', 'DUMP a', 'EXEC'],
    ...[inScript(restore('b', 'integer')), inScript(['DUMP', 'b'])],
    ...['LEASE GRANT lock 9000', 'DUMP lock'],
  );
  expect(replies.slice(4, 7)).toEqual([`*3\r\n${OK}:-299\r\n${payload}`, OK, payload]);
  expect(replies[8]).toMatch(/^-WRONGTYPE/);
});

test.each(['valkey-times', 'redis-times', 'redis-times-listpack'] as const)(
  'fields keep their expiry, and one that has expired is gone: %s',
  (sample) => {
    const client = start()();
    client.ask(restore('k', sample, '4000000000003 ABSTTL'), 'HSETEX k PX 1 FIELDS 1 x y');
    while (client.ask('HEXISTS k x')[0] !== ':0\r\n');
    client.send(['DUMP k']);
    const payload = client.read(1)[0]!.value!;
    const replies = client.ask(
      ...[['RESTORE', 'copy', '0', payload], 'HPEXPIRETIME copy FIELDS 4 f g 1 x', 'PEXPIRETIME k'],
    );
    const times = '*4\r\n:4000000000000\r\n:4000000000007\r\n:-1\r\n:-2\r\n';
    expect([payload.at(-10), ...replies]).toEqual([80, OK, times, ':4000000000003\r\n']);
  },
);

test('DUMP needs the right to read, and RESTORE only the right to write', () => {
  const connect = start();
  const rules = 'ACL SETUSER default reset on nopass %R~string %W~k +@all';
  // After the write, this node has the rules.
  expect(connect().ask(rules, 'DEL k')[0]).toBe(OK);
  const replies = connect().ask(
    ...['DUMP string', restore('k', 'set')],
    ...['DUMP k', restore('string', 'set', '0 REPLACE')],
  );
  expect(replies.map((reply) => /^(\$|\S+)/.exec(reply)![0]).join(' ')).toBe(
    '$ +OK -NOPERM -NOPERM',
  );
});
