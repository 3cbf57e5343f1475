/** WATCH of a missing key, which comes and goes before EXEC. */
import { expect, test } from 'vitest';
import { startSettled } from '../directed.ts';
import { ScriptedRedisClient } from '../redis-client.ts';

const RAN = '*1\r\n+OK\r\n';
const FAILED = '*-1\r\n';
const exec = (client: ScriptedRedisClient) => client.ask('MULTI', 'SET {t}done 1', 'EXEC').at(-1);

/** What another client does, and whether that changes `{t}k` in database 1. */
const WAYS: readonly (readonly [lines: string, isChange: boolean])[] = [
  ['SET {t}k v; DEL {t}k', true],
  ['SET {t}k v; UNLINK {t}k {t}x', true],
  ['SET {t}k v PX 20', true],
  ['SET {t}k v PXAT 1', true],
  ['HSETEX {t}k PX 20 FIELDS 1 f v', true],
  ['SET {t}k v; RENAME {t}k {t}x', true],
  ['SETRANGE {t}k 100000 v; RENAME {t}k {t}x', true],
  ['SET {t}k v; MOVE {t}k 2', true],
  ['SET {t}k v; FLUSHDB', true],
  ['SET {t}k v; FLUSHALL', true],
  ['RPUSH {t}k a; LPOP {t}k', true],
  ['ZADD {t}k 1 a; BZPOPMIN {t}k 0', true],
  ['MULTI; SADD {t}k a; SREM {t}k a; EXEC', true],
  ['DEL {t}k; LPOP {t}k; SET {t}k v XX; SINTERSTORE {t}k {t}none', false],
  ['SET {t}x v; DEL {t}x; SET {t}y v PX 20', false],
  ['SET {t}x v; FLUSHALL', false],
  ['SELECT 2; SET {t}k v; DEL {t}k', false],
];
const WAYS_OF_ONE_GROUP: typeof WAYS = [
  ['SELECT 3; SET {t}k v; SWAPDB 1 3; SWAPDB 1 3', true],
  ['MULTI; SET {t}k v; FLUSHDB; EXEC', true],
  ['SET {t}x v; SWAPDB 1 4', false],
];

test.each([1, 3])('EXEC fails just if the key came and went (%i groups)', (groupCount) => {
  const scenario = startSettled(3, { settings: { groupCount } });
  const [watcher, other] = [2, 3].map((node) => new ScriptedRedisClient(scenario, node));
  for (const [lines, isChange] of groupCount === 1 ? [...WAYS, ...WAYS_OF_ONE_GROUP] : WAYS) {
    watcher!.ask('SELECT 1', 'WATCH {t}k');
    const replies = other!.ask('SELECT 1', ...lines.split('; '));
    expect(replies.filter((reply) => reply.startsWith('-'))).toEqual([]);
    scenario.pass(100);
    expect(watcher!.ask('EXISTS {t}k'), lines).toEqual([':0\r\n']);
    expect(exec(watcher!), lines).toBe(isChange ? FAILED : RAN);
  }
  scenario.finish();
});

test('a key that came and went is remembered through a snapshot, a restart and an election', () => {
  const scenario = startSettled(3);
  const leader = scenario.awaitLeader();
  const [own, restarted] = [scenario.others(leader)[0]!, scenario.others(leader)[1]!];
  const [changed, unchanged, other] = [own, own, leader].map(
    (node) => new ScriptedRedisClient(scenario, node),
  );
  changed!.ask('WATCH lock');
  unchanged!.ask('WATCH free');
  other!.ask('SET lock v', 'DEL lock');
  scenario.converge();
  scenario.takeFirstSnapshot(restarted);
  scenario.powerCycle([restarted]);
  scenario.converge();
  scenario.transfer(leader, restarted);
  scenario.until(() => scenario.leader() === restarted && scenario.hasConverged());
  expect([exec(changed!), exec(unchanged!)]).toEqual([FAILED, RAN]);
  scenario.finish();
});

test('a key that was created and evicted has changed', () => {
  const scenario = startSettled(3);
  const [watcher, other] = [2, 3].map((node) => new ScriptedRedisClient(scenario, node));
  other!.ask('CONFIG SET maxmemory-policy volatile-ttl', 'CONFIG SET maxmemory 1mb');
  watcher!.ask('WATCH k');
  other!.ask('SET k v EX 1000');
  for (let n = 0; n < 100; n++) other!.ask(`SETEX big${n} 9000 ${'v'.repeat(20_000)}`);
  expect(other!.ask('EXISTS k')).toEqual([':0\r\n']);
  expect(exec(watcher!)).toBe(FAILED);
});
