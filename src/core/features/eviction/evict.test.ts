/** What apply does with a leader's choice. sim/scenarios/limits/eviction.test.ts has the leader. */

import { expect, test } from 'vitest';
import { concatBytes, putU32, putU64 } from '../../../base/bytes.ts';
import { checkWholeStore } from '../../apply/check.ts';
import { bytesOf, type Command, commandsEntry, put, Replica } from '../../apply/testing/fixture.ts';
import { call, reply } from '../../apply/testing/fixture-words.ts';
import { SINCE } from '../../capabilities.ts';
import { OPERATION, STATUS } from '../../types.ts';
import { cacheOf, evictionOf } from './eviction.ts';
import { Sweep } from './sweep.ts';

function evict(victims: Readonly<Record<string, number>>, isExhausted = false): Command {
  const rows = Object.entries(victims).map(([key, revision]) => {
    const head = new Uint8Array(12);
    putU32(head, 0, key.length);
    putU64(head, 4, revision);
    return concatBytes([head, bytesOf(key)]);
  });
  const head = Uint8Array.of(0, 0, 0, 0, Number(isExhausted), 0, 0, 0);
  return { operation: OPERATION.EVICT, value: concatBytes([head, ...rows]) };
}

function cache(settings = ''): Replica {
  const replica = Replica.formed({ featureLevel: 5 });
  const words = `EVICTION SET maxmemory-policy allkeys-lru ${settings}`.trim();
  expect(reply(replica, words)).toBe('+OK\r\n');
  return replica;
}

test('a victim stays if it was written, or has left the scope, since it was chosen', () => {
  const replica = cache();
  const written = (key: string): number => replica.one(put(key, 'v')).revision;
  const victims = { 'a:cold': written('a:cold'), 'a:new': written('a:new'), b: written('b') };
  written('a:new');
  reply(replica, 'EVICTION SET maxmemory-prefixes a:');
  expect(replica.one(evict(victims)).status).toBe(STATUS.OK);
  expect(reply(replica, 'MGET a:cold a:new b')).toBe('*3\r\n_\r\n$1\r\nv\r\n$1\r\nv\r\n');
  reply(replica, 'EVICTION SET maxmemory-prefixes b maxmemory-policy noeviction');
  replica.one(evict(victims));
  expect(cacheOf(replica.state).evictedKeys).toBe(1);
});

test('maxmemory refuses writes only while the log says that nothing is left, also after a snapshot', () => {
  const replica = cache('maxmemory 100');
  expect(replica.one(put('a', 'v'.repeat(100))).status).toBe(STATUS.OK);
  replica.one(evict({}, true));
  const restored = replica.restored();
  expect(restored.one(put('b', 'v')).status).toBe(STATUS.QUOTA_EXCEEDED);
  restored.one(evict({}));
  expect(restored.one(put('b', 'v')).status).toBe(STATUS.OK);
});

test('maxmemory does not limit a group that follows another server, until the cut-over', () => {
  const replica = cache('maxmemory 100');
  const attempt = `${replica.state.config.group} 0123456789abcdef`;
  replica.one(evict({}, true));
  reply(replica, `FOLLOW BEGIN ${attempt}`);
  const replies = reply(replica, `FOLLOW APPLY ${attempt} 0 1 p`, `SET a ${'v'.repeat(100)}`);
  expect(replies).toBe('+OK\r\n+OK\r\n');
  reply(replica, `FOLLOW END ${attempt}`);
  expect(replica.one(put('b', 'v')).status).toBe(STATUS.QUOTA_EXCEEDED);
});

test('a list that is cut short, or comes below level 5, is malformed', () => {
  const whole = evict({ key: 1 });
  const short = { ...whole, value: whole.value!.subarray(0, -1) };
  expect(cache().one(short).status).toBe(STATUS.MALFORMED);
  expect(Replica.formed({ featureLevel: 4 }).one(whole).status).toBe(STATUS.MALFORMED);
});

test('a replica that loads a snapshot finds the keys of its leases before it offers any key', () => {
  const replica = cache();
  const token = Number(reply(replica, 'LEASE GRANT lock 1000').slice(1));
  reply(replica, 'SET held v', `LEASE ATTACH lock ${token} 1 held`);
  replica.one(put('free', 'v'));
  const { state } = replica.restored();
  const sweep = new Sweep(state);
  sweep.next(evictionOf(state)!, 1);
  expect(sweep.count).toBe(0);
  while (evictionOf(state)!.leased.isSurveying) evictionOf(state)!.leased.continueSurvey(0);
  sweep.next(evictionOf(state)!, 1);
  const { bytes, keyAt, keyBytes } = sweep.recordOf(0);
  expect([sweep.count, ...bytes.subarray(keyAt, keyAt + keyBytes)]).toEqual([
    1,
    ...bytesOf('free'),
  ]);
});

test('an eviction takes its victims out of the search indexes, also with pauses', () => {
  const replica = Replica.formed({ featureLevel: SINCE.search });
  reply(replica, 'EVICTION SET maxmemory-policy allkeys-lru');
  reply(replica, 'FT.CREATE i SCHEMA g TAG');
  const { revision } = replica.one(call('HSET a g x', 'HSET b g y', 'HSET c g z'));
  const { appliedIndex, logTime } = replica.state;
  const commands = [evict({ a: revision, b: revision }), call('FT.TAGVALS i g')];
  const rows = replica.applyInSlices(commandsEntry(appliedIndex + 1, logTime, commands));
  expect(rows[1]!.value).toContain('~1\r\n$1\r\nz\r\n');
  checkWholeStore(replica.state);
});
