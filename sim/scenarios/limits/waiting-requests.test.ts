/** Limits on requests and replies that wait at a node. */
import { expect, test } from 'vitest';
import { NODE_DEFAULTS } from '../../../src/node/config.ts';
import { type Knobs, startScenario } from '../directed.ts';
import type { Scenario } from '../scenario.ts';

const MIB = 1024 * 1024;
/** One connection may have as much open as many would have together. */
const limits = { ...NODE_DEFAULTS.limits, openWorkMax: 64 * MIB };

/** A leader whose followers' disks stall for a while. */
function stuck(knobs: Knobs, value: string): { scenario: Scenario; leader: number } {
  const scenario = startScenario(3, knobs, { clients: 0 });
  scenario.request((client) => client.put('k', value));
  scenario.pass(500);
  const leader = scenario.leader()!;
  for (const id of scenario.others(leader)) scenario.stallDisk(id, 3_000);
  return { scenario, leader };
}

test('a read is not refused because another client’s write is', () => {
  const { scenario, leader } = stuck({ uncommittedBytesMax: 2_000 }, 'old');
  const [writer, other, reader] = [1, 2, 3].map(() => scenario.client(leader));
  writer!.put('a', 'x'.repeat(1_900));
  scenario.pass(100);
  other!.put('b', 'y'.repeat(1_000));
  reader!.get('k');
  expect(reader!.answer()).toMatchObject({ value: 'old', outcome: null });
  expect(other!.answer()).toMatchObject({ outcome: 'not-applied' });
  scenario.finish();
});

test('replies that wait for an earlier one count as unsent bytes, and pause the connection', () => {
  const { scenario, leader } = stuck({ limits }, 'x'.repeat(MIB));
  const client = scenario.client(leader);
  client.put('l', 'v');
  for (let n = 0; n < 30; n++) {
    client.getStale('k');
    scenario.pass(2);
  }
  const { connections, config } = scenario.state(leader);
  expect([...connections.all()].some(({ isPaused }) => isPaused)).toBe(true);
  expect(connections.unsentBytes).toBeGreaterThan(config.limits.unsentBytesMax);
  expect(connections.unsentBytes).toBeLessThan(config.limits.unsentBytesMax + 2 * MIB);
  expect(client.answer()).toMatchObject({ value: 'x'.repeat(MIB) });
  scenario.finish();
});

test('requests that wait for a leader are bounded in bytes', () => {
  const scenario = startScenario(3, { waitingBytesMax: 4 * MIB, limits }, { clients: 0 });
  scenario.request((client) => client.put('k', 'old'));
  scenario.pass(500);
  const lonely = scenario.follower();
  scenario.isolate(lonely);
  const group = scenario.state(lonely).groups[0]!;
  scenario.until(() => group.raft.leader === 0);
  const client = scenario.client(lonely);
  for (let n = 0; n < 5; n++) client.put('k', 'x'.repeat(MIB));
  scenario.until(() => group.routing.parkedCount > 0);
  scenario.pass(100);
  expect(group.routing.parkedCount).toBe(3);
  expect(client.answer()).toMatchObject({ outcome: 'not-applied' });
  scenario.finish();
});
