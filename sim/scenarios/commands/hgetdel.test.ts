/** HGETDEL, which Redis 7.2 lacks. The replies and events are those of Valkey 9.1. */
import { expect, test } from 'vitest';
import { textOf } from '../../../src/core/protocol/resp/client.ts';
import type { Settings } from '../../../src/core/types.ts';
import { FAMILY } from '../../check/reference/scripts/family.ts';
import { startWritten } from '../directed.ts';
import { ScriptedRedisClient } from '../redis-client.ts';

/** Returns a function that connects to a follower, where the hash `h` has three fields. */
function start(own: Partial<Settings> = {}) {
  const scenario = startWritten(3, { settings: own }, 'string', 'v');
  const connect = () => new ScriptedRedisClient(scenario, scenario.follower()!);
  expect(connect().ask('HSET h a 1 b 2 c 3')).toEqual([':3\r\n']);
  return connect;
}

const TAKE_A = 'HGETDEL h FIELDS 1 a';
const IN_SCRIPT = ['EVAL', FAMILY.call.source, '1', 'h', ...TAKE_A.split(' ')];

test.each([1, 3])('it returns each value once, with `hdel` events (%i groups)', (groupCount) => {
  const connect = start({ groupCount });
  const [client, subscriber] = [connect(), connect()];
  client.ask('CONFIG SET notify-keyspace-events KA');
  subscriber.ask('SUBSCRIBE __keyspace@0__:h');
  const replies = client.ask(
    ...['HGETDEL none FIELDS 2 a b', 'HGETDEL h fields 1 z', 'HGETDEL h FIELDS 3 a a z'],
    ...['HGETDEL h FIELDS 3 c b a', 'EXISTS h'],
  );
  expect(replies).toEqual([
    '*2\r\n$-1\r\n$-1\r\n',
    '*1\r\n$-1\r\n',
    '*3\r\n$1\r\n1\r\n$-1\r\n$-1\r\n',
    '*3\r\n$1\r\n3\r\n$1\r\n2\r\n$-1\r\n',
    ':0\r\n',
  ]);
  const events = subscriber.read(3).map(({ items }) => textOf(items[2]!));
  expect(events).toEqual(['hdel', 'hdel', 'del']);
});

test('it checks its words before the type, and then deletes nothing', () => {
  const client = start()();
  const count = '-ERR numfields should be greater than 0 and match the provided number of fields';
  const errors = {
    'h FIELDS 1': "-ERR wrong number of arguments for 'hgetdel' command",
    // Valkey 9.1.0 takes any word here. Its pull request 4049 corrects that.
    'h FIELD 1 a': '-ERR syntax error',
    'string FIELDS 01 a': '-ERR value is not an integer or out of range',
    'h FIELDS 9223372036854775808 a': '-ERR value is not an integer or out of range',
    'h FIELDS 9223372036854775807 a': count,
    'h FIELDS 0 a': count,
    'h FIELDS 1 a b': count,
    'string FIELDS 2 a': count,
    'string FIELDS 1 a': '-WRONGTYPE Operation against a key holding the wrong kind of value',
  };
  for (const [words, error] of Object.entries(errors)) {
    expect(client.ask(`HGETDEL ${words}`), words).toEqual([`${error}\r\n`]);
  }
  expect(client.ask('HLEN h')).toEqual([':3\r\n']);
});

test('it runs in MULTI and in a script', () => {
  const replies = start()().ask('MULTI', 'HGETDEL h FIELDS 1 b', 'EXEC', IN_SCRIPT, 'HLEN h');
  expect(replies.slice(2)).toEqual(['*1\r\n*1\r\n$1\r\n2\r\n', '*1\r\n$1\r\n1\r\n', ':1\r\n']);
});
