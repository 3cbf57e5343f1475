/** Libraries in a cluster: every group gets them, and all end with the same ones. */
import { expect, test } from 'vitest';
import { librariesRevision } from '../../../src/core/features/scripts/stored-libraries.ts';
import { LIBRARIES } from '../../check/reference/scripts/known-libraries.ts';
import type { ScriptedRedisClient } from '../redis-client.ts';
import { SpreadCluster } from '../spread-cluster.ts';

const OK = '+OK\r\n';
const MAIN = '$4\r\nmain\r\n';
const [FIRST, SECOND] = LIBRARIES.map(({ source }) => ['FUNCTION', 'LOAD', 'REPLACE', source]) as [
  string[],
  string[],
];

/** The version of the library that each group runs. */
function versions(cluster: SpreadCluster, client: ScriptedRedisClient): string[] {
  const keys = cluster.keysOfAll();
  client.ask(...keys.map((key) => `FCALL version 1 ${key}`));
  return client.ask(...keys.map((key) => `GETDEL ${key}`)).map((it) => it.split('\r\n')[1]!);
}

test('a change has reached every group before the next command of its pipeline', () => {
  const cluster = new SpreadCluster();
  const client = cluster.connect();
  const calls = cluster.keysOfAll().map((key) => `FCALL version 1 ${key}`);
  const replies = client.ask(FIRST, ...calls, 'FUNCTION DELETE main', ...calls);
  const missing = calls.map(() => '-ERR Function not found\r\n');
  expect(replies).toEqual([MAIN, OK, OK, OK, OK, ...missing]);
  expect(client.ask('MULTI', FIRST, calls[0]!, 'EXEC')[3]).toMatch(/^-CROSSSLOT/);
});

test('changes that race at different nodes leave all groups with the same library', () => {
  const cluster = new SpreadCluster();
  const clients = cluster.scenario.world.nodes.map((node) => cluster.connect(node));
  for (let round = 0; round < 6; round++) {
    for (const [at, client] of clients.entries()) client.send([(at + round) % 2 ? FIRST : SECOND]);
    for (const client of clients) expect(client.texts(1)).toEqual([MAIN]);
    const isFirst = clients[0]!.ask('FUNCTION LIST')[0]!.includes('move');
    expect(versions(cluster, clients[0]!)).toEqual(Array(3).fill(isFirst ? 'first' : 'second'));
  }
});

test("if the client's node dies after group 0, the leaders copy the library", () => {
  const cluster = new SpreadCluster();
  const { scenario } = cluster;
  const leader = scenario.leader()!;
  const node = scenario.others(leader)[0]!;
  scenario.hold(leader, node);
  cluster.connect(node).send([FIRST]);
  scenario.until(() => librariesRevision(scenario.replica(leader)!.store) > 0);
  scenario.kill(node);
  scenario.pass(scenario.timeouts(8));
  expect(versions(cluster, cluster.connect(leader))).toEqual(Array(3).fill('first'));
});

test('a change is UNCERTAIN if a group cannot follow, and that group gets it later', () => {
  const cluster = new SpreadCluster({ replicas: 1, requestTimeoutMs: 1_000 });
  const { scenario, leader } = cluster;
  scenario.kill(leader);
  scenario.pass(scenario.timeouts(4));
  const client = cluster.connect();
  expect(client.ask(FIRST)[0]).toMatch(/^-UNCERTAIN/);
  scenario.start(leader);
  scenario.pass(scenario.timeouts(8));
  expect(versions(cluster, client)).toEqual(Array(3).fill('first'));
});
