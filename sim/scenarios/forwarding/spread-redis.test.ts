/** Redis' commands whose result needs more than one group, or a group on another node. */
import { expect, test } from 'vitest';
import { textOf } from '../../../src/core/protocol/resp/client.ts';
import { FAMILY } from '../../check/reference/scripts/family.ts';
import { SpreadCluster } from '../spread-cluster.ts';

test('RANDOMKEY does not prefer a key that has its group to itself', () => {
  const cluster = new SpreadCluster();
  const client = cluster.connect();
  const alone = cluster.keyOf(cluster.group === 1 ? 2 : 1);
  client.ask(`SET ${alone} v`, ...Array.from({ length: 9 }, (_, n) => `SET {a}${n} v`));
  client.send(Array.from({ length: 200 }, () => 'RANDOMKEY'));
  const drawn = client.read(200).map((reply) => textOf(reply));
  expect(new Set(drawn).size).toBe(10);
  expect(drawn.filter((key) => key === alone).length).toBeLessThan(45);
});

test("a node without the replica tracks a script's keys", () => {
  const cluster = new SpreadCluster();
  const reader = cluster.connect();
  reader.ask('HELLO 3', 'CLIENT TRACKING ON');
  // A node that starts to follow a group has the whole cache dropped.
  cluster.scenario.pass(1_000);
  reader.texts();
  const words = ['EVAL', FAMILY.call.source, '1', '{a}', 'EXISTS', '{a}hidden'];
  expect(reader.ask(words)).toEqual([':0\r\n']);
  cluster.connect(cluster.leader).ask('SET {a}hidden v');
  expect(reader.texts(1)[0]).toMatch(/invalidate\r\n\*1\r\n\$9\r\n\{a\}hidden/);
});
