/** The age that a stale read reports. */
import { expect, test } from 'vitest';
import { nodeId } from '../../../src/base/units.ts';
import type { Reply } from '../client.ts';
import { startScenario } from '../directed.ts';
import type { Scenario } from '../scenario.ts';

const CANNOT_SAY = 0xffff_ffff;

function written(): Scenario {
  const scenario = startScenario(3, {}, { clients: 0 });
  scenario.request((client) => client.put('k', 'old'));
  scenario.pass(500);
  return scenario;
}

function seenAt(scenario: Scenario, id: number): Reply {
  const client = scenario.client(id);
  client.getStale('k');
  return client.answer()!;
}

test('an up-to-date node reports a small age', () => {
  const scenario = written();
  for (const id of scenario.world.nodes) {
    const { value, staleMs } = seenAt(scenario, id);
    expect([id, value]).toEqual([id, 'old']);
    expect(staleMs).toBeGreaterThan(0);
    expect(staleMs).toBeLessThan(3 * scenario.cluster.config.node.heartbeatMs);
  }
});

test('a follower with a stalled disk reports its state as old despite heartbeats', () => {
  const scenario = written();
  const follower = scenario.follower();
  scenario.stallDisk(follower, 8_000);
  scenario.request((client) => client.put('k', 'new'));
  scenario.pass(4_000);
  const { value, staleMs } = seenAt(scenario, follower);
  expect(value).toBe('old');
  expect(staleMs).toBeGreaterThan(3_900);
});

test('a restarted, isolated node reports an unknown age', () => {
  const scenario = written();
  const follower = scenario.follower();
  // At startup, its commit index comes from its snapshot.
  scenario.takeFirstSnapshot(follower);
  scenario.powerOff(follower);
  scenario.request((client) => client.put('k', 'new'));
  scenario.isolate(follower);
  scenario.start(follower);
  scenario.until(() => scenario.state(follower).phase === 'serving');
  expect(seenAt(scenario, follower)).toMatchObject({ value: 'old', staleMs: CANNOT_SAY });
  scenario.finish();
});

test('a node that was suspended reports an unknown age', () => {
  const scenario = written();
  const follower = scenario.follower();
  scenario.suspend(follower);
  scenario.isolate(follower);
  scenario.request((client) => client.put('k', 'new'));
  scenario.pass(60_000);
  scenario.resume(follower);
  expect(seenAt(scenario, follower)).toMatchObject({ value: 'old', staleMs: CANNOT_SAY });
});

test('a leader that was deposed while paused does not report its state as fresh', () => {
  const scenario = written();
  const leader = scenario.awaitLeader();
  // It gets the replies when it resumes.
  scenario.awaitHeartbeat(leader);
  scenario.pause(leader);
  scenario.pass(10);
  scenario.isolate(leader);
  const client = scenario.client(scenario.awaitNewLeader(leader));
  client.put('k', 'new');
  expect(client.answer()?.outcome).toBe(null);
  scenario.pass(30_000);
  scenario.resume(leader);
  for (let n = 0; n < 12; n++) {
    const { value, staleMs } = seenAt(scenario, leader);
    expect(value).toBe('old');
    expect(staleMs).toBeGreaterThan(30_000);
    scenario.pass(25);
  }
});

test('a state that was just replaced by an older one reports a greater age', () => {
  const scenario = startScenario(3, { hashMs: 50 }, { clients: 0 });
  scenario.request((client) => client.put('k', 'old'));
  scenario.pass(500);
  const leader = scenario.awaitLeader();
  scenario.takeFirstSnapshot(leader);
  scenario.request((client) => client.put('k', 'new'));
  scenario.pass(10_000);
  const id = scenario.follower();
  const group = scenario.state(id).groups[0]!;
  scenario.cluster.corrupted.add(nodeId(id));
  group.store.chainLow = (group.store.chainLow ^ 1) >>> 0;
  scenario.request((client) => client.put('x', 'y'));
  scenario.until(() => group.rebuild !== null);
  const client = scenario.client(id);
  for (let turn = 0; turn < 1_000 && group.rebuild !== null; turn++) {
    // Its turns are slow, so one turn handles many inputs, including the end of the rebuild.
    scenario.pause(id);
    client.getStale('k');
    scenario.pass(1);
    scenario.resume(id);
    scenario.pass(0.1);
  }
  scenario.pass(20);
  // The read waits for the entries after the snapshot, but its age is taken when it arrives.
  const served = client.replies.find(({ value }) => value === 'old' || value === 'new');
  expect(served?.staleMs).toBe(CANNOT_SAY);
});
