/** Keys expire as usual when the clocks are set back. */
import { expect, test } from 'vitest';
import type { NodeId } from '../../../src/base/units.ts';
import { startScenario } from '../directed.ts';
import { ScriptedRedisClient } from '../redis-client.ts';

const DAY_MS = 86_400_000;
const HOUR_MS = 3_600_000;

function start(nodes: number) {
  const scenario = startScenario(nodes, {}, { clients: 0 });
  scenario.request((native) => native.remove('k'));
  const ask = (...commands: string[]): string[] => {
    scenario.request((native) => native.get('k'));
    const client = new ScriptedRedisClient(scenario, scenario.awaitLeader());
    return client.ask(...commands).map((reply) => reply.trimEnd());
  };
  const step = (ids: readonly number[], ms: number): void => {
    for (const id of ids) scenario.world.clock(id as NodeId).step(ms);
    scenario.pass(100);
  };
  const wall = (): number => scenario.world.clock(1 as NodeId).wallMs();
  const offset = (): number => scenario.replica(scenario.awaitLeader())!.store.clockOffset;
  return { scenario, all: scenario.world.nodes, ask, step, wall, offset };
}

test.each([
  { nodes: 1, wrong: [1], restarts: true },
  { nodes: 3, wrong: [1, 2], restarts: false },
  { nodes: 3, wrong: [1, 2, 3], restarts: true },
])(
  'clocks $wrong of $nodes were a day ahead, restarts: $restarts',
  ({ nodes, wrong, restarts }) => {
    const { scenario, all, ask, step, wall } = start(nodes);
    ask('SET expired v EX 600');
    step(wrong, DAY_MS);
    expect(ask('GET expired', 'SET running v PX 3000')).toEqual(['$-1', '+OK']);
    if (restarts) for (const id of all) scenario.kill(id);
    step(wrong, -DAY_MS);
    if (restarts) for (const id of all) scenario.start(id);
    scenario.request((native) => native.get('k'));
    scenario.pass(100);
    const end = wall() + HOUR_MS;
    expect(ask('SET lock v PX 1000', `SET token v PXAT ${end}`, 'PEXPIRETIME token')).toEqual([
      ...['+OK', '+OK'],
      `:${end}`,
    ]);
    expect(ask('EXISTS running lock token', 'EXISTS expired')).toEqual([':3', ':0']);
    scenario.pass(3_000);
    expect(ask('EXISTS running lock expired', 'TTL token')).toEqual([':0', ':3597']);
    scenario.finish();
  },
);

test('a new leader goes on with the offset, and downtime still counts', () => {
  const { scenario, all, ask, step } = start(3);
  step(all, -DAY_MS);
  ask('SET short v EX 3', 'SET long v EX 100');
  for (const id of all) scenario.kill(id);
  scenario.pass(5_000);
  for (const id of all) scenario.start(id);
  expect(ask('EXISTS short', 'EXISTS long')).toEqual([':0', ':1']);
});

test.each([false, true])(
  'clocks that were wrongly behind expire nothing early (%s)',
  (restarts) => {
    const { scenario, all, ask, step, offset } = start(3);
    ask('SET k v EX 600');
    step(all, -DAY_MS);
    scenario.converge();
    expect(Math.abs(offset() - DAY_MS)).toBeLessThan(1_000);
    if (restarts) for (const id of all) scenario.kill(id);
    step(all, DAY_MS);
    if (restarts) for (const id of all) scenario.start(id);
    expect(ask('EXISTS k')).toEqual([':1']);
    scenario.converge();
    expect(offset()).toBe(0);
  },
);

test('one clock that is behind changes nothing, even if it is one of only two', () => {
  const { scenario, ask, step, offset } = start(3);
  const [wrong, absent] = scenario.others(scenario.awaitLeader());
  ask('SET k v');
  step([wrong!], -DAY_MS);
  scenario.kill(absent!);
  scenario.powerCycle(scenario.others(absent!));
  ask('SET k v');
  scenario.pass(500);
  expect(offset()).toBe(0);
});
