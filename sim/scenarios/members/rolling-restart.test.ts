/** With several groups, an orderly stop and a transfer are hidden from the Redis clients of other nodes. */
import { expect, test } from 'vitest';
import { ROUNDS, restartInOrder } from '../rolling-restart.ts';
import { SpreadCluster } from '../spread-cluster.ts';

const NULL = '$-1\r\n';

function start() {
  const cluster = new SpreadCluster({ balanceMs: 0 });
  const { scenario, leader, outsider, group } = cluster;
  const successor = scenario.others(leader).find((id) => id !== outsider)!;
  return { cluster, scenario, leader, outsider, group, successor };
}

test('one node after the other restarts under all kinds of commands', () => {
  expect(restartInOrder(3, { nodes: 4, groups: 2, rounds: Object.values(ROUNDS) })).toEqual([]);
});

test('a leader that stops first answers the reads that later writes have overtaken', () => {
  const { cluster, scenario, leader } = start();
  const client = cluster.connect();
  scenario.world.disk(leader as never).options.knobs.syncLatency = {
    min: 40_000,
    spread: 0,
    max: 40_000,
  };
  client.send(['INCR {a}', 'GET {a}', 'INCR {a}']);
  scenario.pass(1);
  scenario.shutDown(leader);
  expect(client.texts(3)).toEqual([':1\r\n', '$1\r\n1\r\n', ':2\r\n']);
});

test('a node without the replica waits for a reply that is slower than the next leader', () => {
  const { cluster, scenario, leader, outsider, group, successor } = start();
  const client = cluster.connect();
  const rule = scenario.hold(leader, outsider);
  client.send(['GET {a}', 'INCR {a}']);
  scenario.pass(5);
  scenario.transfer(leader, successor, group);
  const { routing } = scenario.state(outsider).routes[group]!;
  scenario.until(() => routing.stream?.outstanding[0]?.isSettled !== false);
  scenario.pass(5);
  scenario.release(rule);
  expect(client.texts(2)).toEqual([NULL, ':1\r\n']);
});

test("a transfer refuses no read of the leader's own clients", () => {
  const { cluster, scenario, leader, group, successor } = start();
  const client = cluster.connect(leader);
  for (let n = 0; n < 60; n++) {
    if (n === 10) scenario.transfer(leader, successor, group);
    client.send(['GET {a}']);
    scenario.pass(0.05);
  }
  expect(client.texts(60)).toEqual(Array(60).fill(NULL));
  expect(scenario.leader(group)).toBe(successor);
});

test('a node that restarts and is elected refuses no write', () => {
  const { cluster, scenario, outsider, group } = start();
  const voters = scenario.others(outsider);
  const client = cluster.connect();
  for (const id of voters) scenario.kill(id);
  scenario.pass(scenario.timeouts(2));
  client.send(['INCR {a}']);
  scenario.slowSyncs(5);
  for (const id of voters) scenario.start(id);
  scenario.until(() => scenario.leader(group) !== null);
  expect(client.texts(1)).toEqual([':1\r\n']);
});

test('a leader that cannot answer its requests still gives up leadership', () => {
  const { cluster, scenario, leader, group, successor } = start();
  scenario.stallDisk(leader, scenario.timeouts(1.5));
  const client = cluster.connect(leader);
  client.send(['INCR {a}']);
  scenario.pass(5);
  scenario.transfer(leader, successor, group);
  scenario.until(() => scenario.leader(group) === successor, { ms: scenario.timeouts(1.4) });
  expect(client.texts(1)).toEqual([':1\r\n']);
});
