/** What a stale answer says of its own age. */
import { expect, test } from 'vitest';
import { nodeId } from '../../src/base/units.ts';
import type { Reply } from './client.ts';
import { startScenario } from './directed.ts';
import type { Scenario } from './scenario.ts';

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

test('whoever is up to date says so', () => {
  const scenario = written();
  for (const id of scenario.world.nodes) {
    const { value, staleMs } = seenAt(scenario, id);
    expect([id, value]).toEqual([id, 'old']);
    expect(staleMs).toBeGreaterThan(0);
    expect(staleMs).toBeLessThan(3 * scenario.cluster.config.node.heartbeatMs);
  }
});

test('a follower whose disk stands still hears its leader, and shows what is old', () => {
  const scenario = written();
  const follower = scenario.follower();
  scenario.stallDisk(follower, 8_000);
  scenario.request((client) => client.put('k', 'new'));
  scenario.pass(4_000);
  const { value, staleMs } = seenAt(scenario, follower);
  expect(value).toBe('old');
  expect(staleMs).toBeGreaterThan(3_900);
});

test('whoever comes back and hears nobody cannot say', () => {
  const scenario = written();
  const follower = scenario.follower();
  // What it knows to be committed when it starts is what its snapshot says.
  scenario.snapshot(follower);
  scenario.until(() => scenario.snapshotIndex(follower) > 0);
  scenario.powerOff(follower);
  scenario.request((client) => client.put('k', 'new'));
  scenario.isolate(follower);
  scenario.start(follower);
  scenario.until(() => scenario.state(follower).phase === 'serving');
  expect(seenAt(scenario, follower)).toMatchObject({ value: 'old', staleMs: CANNOT_SAY });
  scenario.finish();
});

test('whoever was suspended cannot say how old its state is', () => {
  const scenario = written();
  const follower = scenario.follower();
  scenario.suspend(follower);
  scenario.isolate(follower);
  scenario.request((client) => client.put('k', 'new'));
  scenario.pass(60_000);
  scenario.resume(follower);
  expect(seenAt(scenario, follower)).toMatchObject({ value: 'old', staleMs: CANNOT_SAY });
});

test('a leader that was replaced in its sleep does not sell what it has for new', () => {
  const scenario = written();
  const leader = scenario.awaitLeader();
  // It will find the answers when it wakes.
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

test('a state that was just replaced by an older one is not as new as the one before', () => {
  const scenario = startScenario(3, { hashMs: 50 }, { clients: 0 });
  scenario.request((client) => client.put('k', 'old'));
  scenario.pass(500);
  const leader = scenario.awaitLeader();
  scenario.snapshot(leader);
  scenario.until(() => scenario.snapshotIndex(leader) > 0);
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
    // Its turns take a while: what comes meanwhile is taken in together, the end of the rebuild too.
    scenario.pause(id);
    client.getStale('k');
    scenario.pass(1);
    scenario.resume(id);
    scenario.pass(0.1);
  }
  scenario.pass(20);
  const ages = client.replies.filter(({ value }) => value === 'old').map(({ staleMs }) => staleMs);
  expect(ages).toEqual([CANNOT_SAY]);
});
