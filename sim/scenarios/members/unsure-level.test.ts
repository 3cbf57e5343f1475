/**
 * A node that is not sure of its cluster's feature level must not treat commands as level 3 does,
 * because that level's steps know only strings.
 */
import { expect, test } from 'vitest';
import { knownLevel } from '../../../src/node/replication/feature-level.ts';
import { encodeSetting } from '../../workloads/entries/raw-commands.ts';
import { startWritten } from '../directed.ts';
import { ScriptedRedisClient } from '../redis-client.ts';
import type { Scenario } from '../scenario.ts';

const ON_A_HASH = [
  ...['OBJECT ENCODING h', 'MEMORY USAGE h', 'SCAN 0 TYPE hash COUNT 1000', 'INFO keyspace'],
  ...['GETEX h EX 100', 'TTL h', 'GETDEL h', 'GETSET h v', 'SET h v GET', 'HGETALL h'],
];
const IN_MULTI = ['MULTI', 'GETDEL h', 'EXEC', 'HGETALL h'];
const RAISE = encodeSetting({ name: 'featureLevel', value: 6 });

function start(featureLevel: number): Scenario {
  const settings = { featureLevel };
  return startWritten(3, { settings }, 'string', 'v');
}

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
  [4, 'alone', ON_A_HASH],
  [5, 'alone', ON_A_HASH],
  [5, 'in MULTI', IN_MULTI],
])('at level %i without a leader, commands %s respect a hash', (level, _, commands) => {
  const scenario = start(level);
  const usual = usualReplies(scenario, commands);
  const id = scenario.follower();
  scenario.isolate(id);
  expect(askWithoutLeader(scenario, id, commands)).toEqual(usual);
});

test('they respect it after a restart from a snapshot that precedes the raise from level 3', () => {
  const scenario = start(3);
  const id = scenario.follower();
  snapshot(scenario, id);
  scenario.proposeAtLeader([RAISE]);
  scenario.until(() => scenario.replicas().every((it) => it.store.settings!.featureLevel === 6));
  const usual = usualReplies(scenario, ON_A_HASH);
  scenario.kill(id);
  scenario.isolate(id);
  scenario.start(id);
  expect(askWithoutLeader(scenario, id, ON_A_HASH)).toEqual(usual);
});

test('a node that has applied nothing does not claim that there are no hashes', () => {
  const scenario = start(6);
  const id = scenario.follower();
  scenario.kill(id);
  scenario.isolate(id);
  scenario.start(id);
  expect(askWithoutLeader(scenario, id, ['SCAN 0 TYPE hash'])[0]).toMatch(/^-CLUSTERDOWN /);
});

test('CONFIG SET without a leader does not take its outdated value for the current one', () => {
  const scenario = start(5);
  const id = scenario.follower();
  const atLeader = new ScriptedRedisClient(scenario, scenario.awaitLeader());
  scenario.isolate(id);
  expect(atLeader.ask('CONFIG SET maxmemory-policy allkeys-lru')).toEqual(['+OK\r\n']);
  const change = ['CONFIG SET maxmemory-policy noeviction'];
  expect(askWithoutLeader(scenario, id, change)).toEqual(['+OK\r\n']);
  expect(atLeader.ask('CONFIG GET maxmemory-policy')[0]).toContain('noeviction');
});

test('CONFIG SET is refused while the node cannot tell whether its level has the setting', () => {
  const scenario = start(4);
  const id = scenario.follower();
  scenario.isolate(id);
  const [reply] = askWithoutLeader(scenario, id, ['CONFIG SET maxmemory-policy noeviction']);
  expect(reply).toMatch(/^-ERR .*Try again/);
});

test('a cluster at level 3 serves commands that arrive without a leader', () => {
  const scenario = start(3);
  const id = scenario.follower();
  scenario.isolate(id);
  expect(askWithoutLeader(scenario, id, ['STRLEN string'])).toEqual([':1\r\n']);
});

test('a raise in the log stops counting once another leader has replaced it', () => {
  const scenario = start(3);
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
  expect(new ScriptedRedisClient(scenario, id).ask('STRLEN string')).toEqual([':1\r\n']);
});
