/**
 * A follower that times out on its leader starts a new stream of requests. The effects of the old
 * stream still count. Silence alone does not start a new stream.
 */
import { expect, test } from 'vitest';
import { nodeId } from '../../../src/base/units.ts';
import { startScenario } from '../directed.ts';
import type { Scenario } from '../scenario.ts';

function begin(): { scenario: Scenario; leader: number; near: number } {
  const scenario = startScenario(3, {}, { clients: 0 });
  scenario.request((client) => client.put('k', 'old'));
  scenario.pass(500);
  const leader = scenario.leader()!;
  return { scenario, leader, near: scenario.others(leader)[0]! };
}

/** The follower times out before the leader, as happens about half of the time. */
function letFollowerSweepFirst({ scenario, leader, near }: ReturnType<typeof begin>): void {
  const untilSweep = (id: number): number => scenario.state(id).nextSweep - scenario.state(id).now;
  scenario.kill(near);
  scenario.pass(50);
  scenario.start(near);
  scenario.converge();
  scenario.pass(500);
  const isSo = (): boolean => untilSweep(near) > 0 && untilSweep(near) + 10 < untilSweep(leader);
  scenario.until(isSo);
}

test('a read after a write of unknown outcome is not executed before it', () => {
  const all = begin();
  const { scenario, leader, near } = all;
  letFollowerSweepFirst(all);
  const client = scenario.client(near);
  // Nothing is committed; heartbeats go on.
  for (const id of scenario.others(leader)) scenario.stallDisk(id, 7_000);
  client.put('k', 'new');
  expect(client.answer()?.outcome).toBe('unknown');
  client.get('k');
  expect(client.answer()).toMatchObject({ outcome: null, value: 'new' });
  scenario.finish();
});

test('a write of unknown outcome does not undo a later one that was acknowledged', () => {
  const { scenario, leader, near } = begin();
  const client = scenario.client(near);
  let isStuck = true;
  const { net } = scenario.world;
  const rule = net.hold((it) => isStuck && it.source === near && it.target === leader);
  client.put('k', 'first');
  expect(client.answer()?.outcome).toBe('unknown');
  // The link reconnects while the old connection's data is still in flight.
  isStuck = false;
  client.put('k', 'second');
  expect(client.answer()?.outcome).toBe(null);
  scenario.release(rule);
  scenario.pass(1_000);
  client.get('k');
  expect(client.answer()?.value).toBe('second');
  scenario.finish();
});

test('a node forwards requests after it was suspended for a minute', () => {
  const { scenario, leader, near } = begin();
  const before = scenario.client(near);
  before.put('a', '1');
  expect(before.answer()?.outcome).toBe(null);
  const { clock } = scenario.world.process(nodeId(near)).options;
  scenario.pause(near);
  clock.freeze('monotonic');
  scenario.isolate(near);
  scenario.pass(70_000);
  scenario.heal();
  clock.thaw('monotonic');
  scenario.resume(near);
  scenario.pass(1_000);
  expect(scenario.leader()).toBe(leader);
  const client = scenario.client(near);
  client.put('b', '2');
  expect(client.answer()?.outcome).toBe(null);
  scenario.finish();
});
