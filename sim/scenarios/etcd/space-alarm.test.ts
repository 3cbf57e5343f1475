/** The alarm for writes that are refused for lack of quota or disk space. */
import { expect, test } from 'vitest';
import { lacksQuota } from '../../../src/node/storage/quota-alarm.ts';
import { startScenario } from '../directed.ts';
import { bytes, ScriptedEtcdClient } from '../etcd-client.ts';
import { ScriptedRedisClient } from '../redis-client.ts';

const RESERVE_BYTES = 1_048_576;
const VALUE = 'x'.repeat(6000);

function start(size: number) {
  const settings = { quotaBytes: 16_000 };
  const knobs = {
    settings,
    diskReserveBytes: RESERVE_BYTES,
    heartbeatMs: 100,
    electionTimeoutMs: 500,
  };
  const scenario = startScenario(size, knobs, { clients: 0 });
  scenario.converge();
  const leader = scenario.awaitLeader();
  const at = (node: number) => new ScriptedEtcdClient(scenario, node);
  const alarms = (): number[] =>
    scenario.world.nodes.map((id) => at(id).ask('Alarm', {}).alarms.length);
  const refusal = (node: number, value: string): string =>
    at(node)
      .start('Put', { key: bytes('refused'), value: bytes(value) })
      .end();
  return { scenario, leader, at, alarms, refusal };
}

test('every node lists NOSPACE from a refused Put until such a Put fits', () => {
  const { scenario, leader, at, alarms, refusal } = start(3);
  for (const key of ['a', 'b']) at(leader).put(key, VALUE);
  expect(alarms()).toEqual([0, 0, 0]);
  expect(refusal(leader, VALUE)).toContain('space exceeded');
  at(leader).put('small', 'fits');
  scenario.pass(6000);
  expect(alarms()).toEqual([1, 1, 1]);
  at(leader).ask('DeleteRange', { key: bytes('a') });
  scenario.pass(500);
  expect(alarms()).toEqual([0, 0, 0]);
});

test('an oversized write to an empty store raises the alarm only for a minute', () => {
  const { scenario, leader } = start(1);
  const isRaised = (): boolean => lacksQuota(scenario.replica(leader)!.store);
  expect(new ScriptedRedisClient(scenario, leader).ask(`SET k ${VALUE.repeat(3)}`)[0]).toContain(
    'OOM',
  );
  scenario.pass(50_000);
  expect(isRaised()).toBe(true);
  scenario.pass(15_000);
  expect(isRaised()).toBe(false);
});

test("a follower with space lists NOSPACE while its writes fail for the others' disks", () => {
  const { scenario, leader, alarms, refusal } = start(3);
  const [roomy, other] = scenario.others(leader) as number[] as [number, number];
  for (const id of [leader, other]) {
    scenario.leaveFree(id, RESERVE_BYTES - 100_000);
  }
  scenario.pass(1000);
  expect(refusal(roomy, 'v')).toContain('space exceeded');
  expect(alarms()).toEqual([1, 1, 1]);
});
