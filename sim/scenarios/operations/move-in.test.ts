/**
 * A move into one API closes only that API (ADR 0073). The reference store checks every entry on every
 * replica.
 */
import { expect, test } from 'vitest';
import { startScenario } from '../directed.ts';
import { bytes, ScriptedEtcdClient } from '../etcd-client.ts';
import { type RedisCommand, ScriptedRedisClient } from '../redis-client.ts';

const OK = '+OK\r\n';
const [READ_ONLY, STALE, NOT_EMPTY] = ['READ_ONLY', 'not the current one', 'CLUSTER_NOT_EMPTY'].map(
  (text) => expect.stringContaining(text),
);

function start() {
  const scenario = startScenario(3, {}, { clients: 0 });
  scenario.converge();
  const ask = (...lines: RedisCommand[]): string[] =>
    new ScriptedRedisClient(scenario, scenario.awaitLeader()).ask(...lines);
  return { scenario, ask, etcd: () => new ScriptedEtcdClient(scenario, scenario.awaitLeader()) };
}

const moveIn = (attempt: string, api: string, phase = 'none', previous = '') =>
  ['FOLLOW', 'MOVEIN', '0', attempt, phase, previous, api] as const;

test("while etcd's keys are copied, Redis keys are written and expire, also after a power loss", () => {
  const { scenario, ask, etcd } = start();
  expect(ask('SET kept 1', moveIn('one', 'REDIS'), moveIn('one', 'ETCD'))).toEqual([
    OK,
    NOT_EMPTY,
    OK,
  ]);
  expect(ask('FOLLOW ETCDCOPY 0 one 9 CLEAR GRANT 7 2 10 PUT /a 1 9 9 1 7')).toEqual([OK]);
  for (const id of [1, 2, 3]) scenario.snapshot(id);
  scenario.until(() => [1, 2, 3].every((id) => scenario.snapshotIndex(id) > 0));
  scenario.powerCycle([1, 2, 3]);
  scenario.converge();
  expect(ask('SET brief 1 PX 20', 'INCR kept')).toEqual([OK, ':2\r\n']);
  scenario.pass(500);
  expect(ask('DBSIZE', 'BACKUP BEGIN 0 a 1')).toEqual([':1\r\n', READ_ONLY]);
  const client = etcd();
  expect(client.start('Put', { key: bytes('/b') }).end()).toContain('follows another server');
  expect(client.list('/')).toEqual(['/a=1']);
  expect(ask('FOLLOW END 0 one')).toEqual([OK]);
  scenario.pass(500);
  client.put('/b', '2');
  expect([client.list('/'), ask('GET kept')]).toEqual([['/b=2'], ['$1\r\n2\r\n']]);
  scenario.finish();
});

test("while Redis' keys are copied, etcd's keys are written and their leases end", () => {
  const { scenario, ask, etcd } = start();
  const client = etcd();
  client.put('/kept', '1');
  expect(ask(moveIn('one', 'ETCD'), moveIn('one', 'REDIS'))).toEqual([NOT_EMPTY, OK]);
  ask('MULTI', 'FOLLOW APPLY 0 one 0 1 here', 'FLUSHALL', 'SET due 1 PXAT 5', 'EXEC');
  client.put('/leased', '1', client.ask('LeaseGrant', { ttl: 2 }).id);
  expect(ask('SET a 1', 'FOLLOW ETCDCOPY 0 one 9 CLEAR')).toEqual([READ_ONLY, STALE]);
  scenario.pass(4000);
  expect([client.list('/'), ask('DBSIZE')]).toEqual([['/kept=1'], [':1\r\n']]);
  expect(ask('FOLLOW END 0 one', 'SET a 1', 'GET due')).toEqual([OK, OK, '$-1\r\n']);
  scenario.finish();
});

test('a move keeps its API, and the record of the move before it stays', () => {
  const { scenario, ask } = start();
  expect(ask(moveIn('one', 'REDIS'), moveIn('two', 'ETCD'))).toEqual([OK, STALE]);
  expect(ask('FOLLOW BEGIN 0 two', 'FOLLOW TAKEOVER 0 two following one')).toEqual([STALE, STALE]);
  expect(ask('FOLLOW END 0 one', moveIn('two', 'ETCD'), 'FOLLOW END 0 two')).toEqual([OK, OK, OK]);
  expect(ask('FOLLOW STATUS 0')[0]).toMatch(/ended.*two.*etcd.*ended\/redis one/s);
  expect(ask(moveIn('three', 'REDIS'), moveIn('three', 'REDIS', 'ended', 'one'))).toEqual([
    STALE,
    OK,
  ]);
  expect(ask('FOLLOW END 0 three', 'FOLLOW SEAL 0 s', moveIn('x', 'ETCD', 'sealed', 's'))).toEqual([
    OK,
    OK,
    STALE,
  ]);
  scenario.finish();
});
