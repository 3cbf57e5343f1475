/** The audit trail in a cluster. The reference store checks every record on every replica. */

import { expect, test } from 'vitest';
import { decodeRecord, RECORDS_MAX } from '../../../src/core/access/audit-record.ts';
import { logicalBytes } from '../../../src/core/engine/totals.ts';
import { groupCountFor } from '../../../src/core/router/ring.ts';
import type { Settings } from '../../../src/core/types.ts';
import { bytesOf } from '../../check/reference/commands.ts';
import { LIBRARIES } from '../../check/reference/scripts/known-libraries.ts';
import { startWithTrail } from '../directed.ts';
import { type RedisCommand, ScriptedRedisClient } from '../redis-client.ts';
import type { Scenario } from '../scenario.ts';

const OK = '+OK\r\n';
const ADDRESS = '127.0.0.1:7';
const LOAD = ['FUNCTION', 'LOAD', 'REPLACE', LIBRARIES[0]!.source];

function start(settings: Partial<Settings> = {}): Scenario {
  const scenario = startWithTrail(3, { settings });
  scenario.converge({ stepUs: 5_000 });
  return scenario;
}

const connect = (scenario: Scenario, node: number) =>
  new ScriptedRedisClient(scenario, node, ADDRESS);

/** Oldest first. */
function trailOf(client: ScriptedRedisClient, group = 0) {
  const [reply] = client.ask(`AUDIT READ ${group} 1000`);
  expect(reply).toMatch(/^\*/);
  const records = reply!.split('\r\n').filter((line) => line.startsWith('['));
  return records.map((it) => decodeRecord(bytesOf(it))).sort((a, b) => a.revision - b.revision);
}

const changesIn = (client: ScriptedRedisClient, group = 0): string[] =>
  trailOf(client, group).map(({ words }) => words.join(' '));

test('an action at a follower has a record with its author, and a failed or idle one has none', () => {
  const scenario = start();
  const node = scenario.follower();
  const client = connect(scenario, node);
  client.ask(
    ...['acl setuser ann reset on >sesame ~* &* +@all', 'ACL DELUSER nobody', 'FLUSHALL'],
    ...['AUTH ann sesame', LOAD, 'FUNCTION DELETE missing', 'FUNCTION DELETE main'],
    ...['MULTI', 'SET a 1', 'FUNCTION DELETE missing', 'SELECT 3', 'FLUSHDB', 'EXEC', 'flushall'],
    ...['NOTIFICATIONS SET KEA', 'AUDIT NOTE cutover FROM redis', 'AUDIT NOTE other x'],
  );
  const trail = trailOf(client);
  expect(
    trail.map(({ user, database, words }) => `${user} ${database} ${words.join(' ')}`),
  ).toEqual([
    'default null ACL SETUSER ann reset on #(redacted) ~* &* +@all',
    'ann null FUNCTION LOAD REPLACE main',
    'ann null FUNCTION DELETE main',
    'ann 3 FLUSHDB',
    'ann null FLUSHALL',
    'ann null NOTIFICATIONS SET KEA',
    'ann null FROM redis',
  ]);
  expect(new Set(trail.map((it) => `${it.node} ${it.address}`))).toEqual(
    new Set([`${node} ${ADDRESS}`]),
  );
  scenario.finish();
});

const ACTIONS: readonly (readonly [RedisCommand, RedisCommand, string])[] = [
  ['FLUSHALL', 'DBSIZE', ':0\r\n'],
  ['ACL DELUSER ann', 'ACL GETUSER ann', '$-1\r\n'],
];

test.each(ACTIONS)('a record outlives the leader exactly if %s does', (action, probe, gone) => {
  const scenario = start();
  const outcomes = new Set<boolean>();
  for (const [round, ms] of [0, 0, 0.3, 0.6, 1, 2, 20].entries()) {
    const leader = scenario.awaitLeader();
    const client = connect(scenario, round % 2 === 0 ? leader : scenario.follower());
    expect(client.ask('SET a 1', 'ACL SETUSER ann on')).toEqual([OK, OK]);
    const count = (it: ScriptedRedisClient) =>
      changesIn(it).filter((line) => line === action).length;
    const before = count(client);
    client.send([action]);
    scenario.pass(ms);
    scenario.powerOff(leader);
    const next = scenario.awaitNewLeader(leader);
    scenario.start(leader);
    scenario.converge({ stepUs: 5_000 });
    client.texts(1);
    const witness = connect(scenario, next);
    const hasRun = witness.ask(probe)[0] === gone;
    expect(count(witness) - before).toBe(Number(hasRun));
    outcomes.add(hasRun);
  }
  expect(outcomes.size).toBe(2);
  scenario.finish();
});

test('each kind keeps its latest records, outside the quota, and a new disk gets them', () => {
  const scenario = start();
  const [leader, follower] = [scenario.awaitLeader(), scenario.follower()];
  const client = connect(scenario, leader);
  client.ask('ACL SETUSER ann on');
  const bytes = logicalBytes(scenario.replica(leader)!.store);
  client.ask(...Array.from({ length: RECORDS_MAX + 5 }, () => ['SET a 1', 'FLUSHDB']).flat());
  expect(logicalBytes(scenario.replica(leader)!.store)).toBe(bytes);
  const trail = trailOf(client);
  expect(trail.map(({ kind }) => kind)).toEqual(['users', ...Array(RECORDS_MAX).fill('flush')]);
  expect(trail.at(-1)!.revision).toBe(scenario.replica(leader)!.store.revision);
  scenario.takeFirstSnapshot(leader);
  scenario.replaceDisk(follower);
  scenario.converge({ stepUs: 5_000 });
  scenario.transfer(leader, follower);
  scenario.until(() => scenario.leader() === follower);
  expect(trailOf(connect(scenario, follower))).toEqual(trail);
  scenario.finish();
});

test('with several groups, each has the record of its part, under one id', () => {
  const scenario = start({ groupCount: groupCountFor(2) });
  const client = connect(scenario, 1);
  client.ask(...Array.from({ length: 20 }, (_, n) => `SET k${n} 1`));
  expect(client.ask('AUDIT DELETING k*', 'FLUSHALL', LOAD)).toEqual([OK, OK, '$4\r\nmain\r\n']);
  expect(changesIn(client, 0)).toEqual(['FUNCTION LOAD REPLACE main']);
  expect(changesIn(client, 1)).toEqual(['DELETE k*', 'FLUSHALL']);
  const [one, other] = [1, 2].map((group) => trailOf(client, group).map(({ id }) => id));
  expect(other).toEqual(one);
  expect(new Set(one).size).toBe(2);
  expect(client.ask('AUDIT READ 3 1')).toEqual(['-ERR no such group\r\n']);
  scenario.finish();
});
