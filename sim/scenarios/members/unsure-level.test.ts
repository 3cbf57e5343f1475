/** A node at level 8 without a leader is not sure of its level, because it may have missed a raise. */
import { expect, test } from 'vitest';
import { knownLevel, leastLevel } from '../../../src/node/replication/feature-level.ts';
import { encodeSetting } from '../../workloads/entries/raw-commands.ts';
import { startWritten } from '../directed.ts';
import { ScriptedRedisClient } from '../redis-client.ts';
import type { Scenario } from '../scenario.ts';

const ON_A_HASH = [
  ...['OBJECT ENCODING h', 'MEMORY USAGE h', 'SCAN 0 TYPE hash COUNT 1000', 'INFO keyspace'],
  ...['GETEX h EX 100', 'TTL h', 'GETDEL h', 'GETSET h v', 'SET h v GET', 'HGETALL h'],
];
const IN_MULTI = ['MULTI', 'GETDEL h', 'EXEC', 'HGETALL h'];
const RAISE = encodeSetting({ name: 'featureLevel', value: 9 });

const start = (): Scenario => startWritten(3, { settings: { featureLevel: 8 } }, 'string', 'v');

/** Creates the hash, and returns what a node that knows its level answers. */
function usualReplies(scenario: Scenario, commands: readonly string[]): string[] {
  const client = new ScriptedRedisClient(scenario, scenario.awaitLeader());
  client.ask('SELECT 1', 'SET other v', 'SELECT 0', 'HSET h field value');
  const replies = client.ask(...commands);
  scenario.converge();
  return replies;
}

/** Sends the commands to an isolated node once it has no leader, and then heals the network. */
function askWithoutLeader(scenario: Scenario, id: number, commands: readonly string[]): string[] {
  scenario.until(() => scenario.state(id).phase === 'serving');
  scenario.until(() => knownLevel(scenario.state(id)) === 0);
  // INFO holds up its connection, so the commands after it need one of their own.
  const cut = commands.indexOf('INFO keyspace') + 1;
  const sent = [commands.slice(0, cut), commands.slice(cut)].map((part) => {
    const client = new ScriptedRedisClient(scenario, id);
    if (part.length > 0) client.send(part);
    return () => client.texts(part.length);
  });
  scenario.pass(20);
  scenario.heal();
  return sent.flatMap((read) => read());
}

function snapshot(scenario: Scenario, id: number): void {
  scenario.takeFirstSnapshot(id);
  scenario.pass(1_000);
}

test.each([
  ['alone', ON_A_HASH],
  ['in MULTI', IN_MULTI],
])('without a leader, commands %s respect a hash', (_, commands) => {
  const scenario = start();
  const usual = usualReplies(scenario, commands);
  const id = scenario.follower();
  scenario.isolate(id);
  expect(askWithoutLeader(scenario, id, commands)).toEqual(usual);
});

test('a node that has applied nothing does not claim that there are no hashes', () => {
  const scenario = start();
  const id = scenario.follower();
  scenario.kill(id);
  scenario.isolate(id);
  scenario.start(id);
  expect(askWithoutLeader(scenario, id, ['SCAN 0 TYPE hash'])[0]).toMatch(/^-CLUSTERDOWN /);
});

test('CONFIG SET without a leader does not take its outdated value for the current one', () => {
  const scenario = start();
  const id = scenario.follower();
  const atLeader = new ScriptedRedisClient(scenario, scenario.awaitLeader());
  scenario.isolate(id);
  expect(atLeader.ask('CONFIG SET maxmemory-policy allkeys-lru')).toEqual(['+OK\r\n']);
  const change = ['CONFIG SET maxmemory-policy noeviction'];
  expect(askWithoutLeader(scenario, id, change)).toEqual(['+OK\r\n']);
  expect(atLeader.ask('CONFIG GET maxmemory-policy')[0]).toContain('noeviction');
});

test('a raise in the log stops counting once another leader has replaced it', () => {
  const scenario = start();
  const id = scenario.awaitLeader();
  snapshot(scenario, id);
  scenario.isolate(id);
  for (let n = 0; n < 20; n++) scenario.propose(id, RAISE);
  scenario.awaitNewLeader(id);
  scenario.kill(id);
  scenario.start(id);
  scenario.heal();
  scenario.converge();
  expect(scenario.state(id).loggedRaise).not.toBeNull();
  expect(leastLevel(scenario.state(id))).toBe(8);
});
