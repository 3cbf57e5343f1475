/** Bloom filters in a cluster. */
import { expect, test } from 'vitest';
import { textOf } from '../../../src/core/protocol/resp/client.ts';
import type { Settings } from '../../../src/core/types.ts';
import { startWritten } from '../directed.ts';
import { ScriptedRedisClient, shown } from '../redis-client.ts';

/** Returns a function that connects to a follower. */
function start(own: Partial<Settings> = {}) {
  const scenario = startWritten(3, { settings: own }, 'string', 'v');
  return () => new ScriptedRedisClient(scenario, scenario.follower()!);
}

test.each([1, 3])('only a new item has an event, and fails a WATCH (%i groups)', (groupCount) => {
  const connect = start({ groupCount });
  const [client, subscriber, watcher] = [connect(), connect(), connect()];
  client.ask('CONFIG SET notify-keyspace-events KA');
  subscriber.ask('SUBSCRIBE __keyspace@0__:b');
  client.ask('BF.RESERVE b 0.001 10', 'BF.MADD b one two');
  const outcomes = ['one', 'three'].map((item) => {
    watcher.ask('WATCH b');
    client.ask(`BF.ADD b ${item}`);
    return watcher.ask('MULTI', 'BF.CARD b', 'EXEC')[2];
  });
  expect(outcomes).toEqual(['*1\r\n:2\r\n', '*-1\r\n']);
  client.ask('DEL b');
  const events = subscriber.read(4).map(({ items }) => textOf(items[2]!));
  expect(events).toEqual(['bf.reserve', 'bf.add', 'bf.add', 'del']);
});

test('a filter is a key of its own type, which keeps its expiry', () => {
  const client = start()();
  client.send(['BF.ADD b x', 'EXPIRE b 100', 'BF.ADD b y', 'PERSIST b', 'SCAN 0 TYPE MBbloom--']);
  expect(client.read(5).map(shown)).toEqual(['1', '1', '1', '1', '0 b']);
});

test('libraries find the modules', () => {
  const commands = ['MODULE LIST', 'INFO modules', 'BF.ADD b x', 'COMMAND LIST FILTERBY MODULE bf'];
  const [list, info, added, names] = start()().ask(...commands);
  expect(list).toMatch(/^\*3\r\n\*8\r\n\$4\r\nname\r\n\$6\r\nsearch\r\n\$3\r\nver\r\n:80000\r/);
  expect(info!.match(/(?<=module:name=)\w+/g)).toEqual(['search', 'ReJSON', 'bf']);
  expect([added, names!.slice(0, 3)]).toEqual([':1\r\n', '*11']);
});
