/** Fields of hashes that expire, in a cluster. The events are those of Valkey 9.1. */

import { expect, test } from 'vitest';
import { logicalBytes } from '../../../src/core/engine/totals.ts';
import { textOf } from '../../../src/core/protocol/resp/client.ts';
import type { Settings } from '../../../src/core/types.ts';
import { startWritten } from '../directed.ts';
import { ScriptedRedisClient } from '../redis-client.ts';

function start(own: Partial<Settings> = {}) {
  const scenario = startWritten(3, { settings: own }, 'string', 'v');
  return { scenario, connect: () => new ScriptedRedisClient(scenario, scenario.follower()!) };
}

test.each([1, 3])('each change has its events, and so has expiry (%i groups)', (groupCount) => {
  const { connect } = start({ groupCount });
  const [client, subscriber] = [connect(), connect()];
  client.ask('CONFIG SET notify-keyspace-events KA');
  subscriber.ask('SUBSCRIBE __keyspace@0__:h');
  const steps: [string, string][] = [
    ['HSET h a 1', 'hset'],
    ['HSETEX h EX 0 FIELDS 1 a 1', 'hset hexpire hexpired del'],
    ['HSETEX h EX 100 FIELDS 3 a 1 b 2 c 3', 'hset hexpire'],
    ['HSETEX h KEEPTTL FIELDS 1 d 4', 'hset'],
    ['HEXPIRE h 100 NX FIELDS 2 a none', ''],
    ['HGETEX h PERSIST FIELDS 1 d', ''],
    ['HPERSIST h FIELDS 1 a', 'hpersist'],
    ['HGETEX h PERSIST FIELDS 1 b', 'hpersist'],
    ['HEXPIRE h 0 FIELDS 1 a', 'hexpired'],
    ['HGETEX h PXAT 1 FIELDS 1 b', 'hexpired'],
    ['HPEXPIRE h 50 FIELDS 1 c', 'hexpire hexpired'],
    ['HGETEX h PX 50 FIELDS 1 d', 'hexpire hexpired del'],
    ['HSETEX h EX 100 FIELDS 1 a 1', 'hset hexpire'],
    ['PEXPIRE h 50', 'expire expired'],
  ];
  for (const [command, events] of steps) {
    client.ask(command);
    const messages = subscriber.read(events.split(' ').filter(Boolean).length);
    expect(messages.map(({ items }) => textOf(items[2]!)).join(' '), command).toBe(events);
  }
});

test('watchers, caches and WATCH hear that a field has expired', () => {
  const { connect } = start();
  const [client, watcher, cache] = [connect(), connect(), connect()];
  client.ask('HSETEX h PX 500 FIELDS 1 a 1', 'HSETEX h PX 1500 FIELDS 1 b 2', 'WATCH h');
  watcher.ask('HELLO 3', 'CHANGES WATCH w KEY h');
  expect(cache.ask('HELLO 3', 'CLIENT TRACKING ON', 'HLEN h')[2]).toBe(':2\r\n');
  expect(cache.texts(1)[0]).toMatch(/invalidate\r\n\*1\r\n\$1\r\nh\r\n/);
  expect(client.ask('MULTI', 'HSET h c 3', 'EXEC', 'HKEYS h').slice(2)).toEqual([
    '*-1\r\n',
    '*1\r\n$1\r\nb\r\n',
  ]);
  let pushes = '';
  while (!pushes.includes('expire')) pushes += watcher.texts(1)[0];
  expect(pushes.match(/\b(put|delete|expire)\b/g)).toEqual(['put', 'expire']);
});

test('a new leader frees a large hash that nobody reads', () => {
  const { scenario, connect } = start();
  const bytesAt = (id: number): number => logicalBytes(scenario.replica(id)!.store);
  connect().ask('HSET h kept 1');
  scenario.converge();
  const [leader, follower] = [scenario.leader()!, scenario.follower()];
  const before = bytesAt(follower);
  const pairs = Array.from({ length: 600 }, (_, at) => [`${at}`, 'v']).flat();
  connect().ask(['HSETEX', 'h', 'PX', '3000', 'FIELDS', '600', ...pairs]);
  scenario.until(() => bytesAt(follower) > before);
  scenario.kill(leader);
  scenario.until(() => bytesAt(follower) === before);
  expect(new ScriptedRedisClient(scenario, follower).ask('HLEN h')).toEqual([':1\r\n']);
});

test('a hash with such fields cannot join a lease, which their expiry would end', () => {
  const client = start().connect();
  const [token] = client.ask('LEASE GRANT l 60000', 'HSETEX h EX 9 FIELDS 1 a 1');
  const [reply] = client.ask(`LEASE ATTACH l ${token!.slice(1).trim()} 1 h`);
  expect(reply).toBe('-ERR A hash with expiring fields cannot be attached to a lease\r\n');
});
