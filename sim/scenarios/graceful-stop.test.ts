/** A node that is asked to stop hands over first: to somebody who is there (thesis §3.10). */
import { expect, test } from 'vitest';
import { NOBODY, type NodeId } from '../../src/base/units.ts';
import { startScenario } from './directed.ts';

test('whoever stops hands over to a voter that is heard, not to one that is gone and has the log', () => {
  const scenario = startScenario(5, {}, { clients: 0 });
  scenario.request((client) => client.put('k', 'v'));
  scenario.converge();
  const leader = scenario.awaitLeader();
  const { electionTimeoutMs } = scenario.cluster.config.node;
  // It holds all that there is, and is the first of all the others.
  scenario.isolate(scenario.others(leader)[0]!);
  scenario.pass(2 * electionTimeoutMs);
  scenario.cluster.admin(leader as NodeId, { kind: 'stop' });
  const isHandedOver = (): boolean => scenario.leaders().some((id) => id !== leader);
  scenario.until(isHandedOver, { ms: electionTimeoutMs });
  scenario.finish();
});

test.each([3, 5])(
  'of %i nodes two stop at once, and the office goes to one that stays',
  (nodes) => {
    const scenario = startScenario(nodes, {}, { clients: 0 });
    scenario.request((client) => client.put('k', 'v'));
    scenario.converge();
    const leader = scenario.awaitLeader();
    const heir = scenario.others(leader)[0]!;
    // Neither is gone at once: somebody is connected.
    for (const id of [leader, heir]) {
      const client = scenario.client(id);
      client.get('k');
      expect(client.answer()?.value).toBe('v');
    }
    const { currentTerm } = scenario.state(leader).groups[0]!.raft;
    for (const id of [heir, leader]) scenario.cluster.admin(id as NodeId, { kind: 'stop' });
    const isHandedOver = (): boolean => scenario.leaders().some((id) => id !== leader);
    scenario.until(isHandedOver, { ms: 50 });
    expect([leader, heir]).not.toContain(scenario.leader());
    expect(scenario.state(scenario.leader()!).groups[0]!.raft.currentTerm).toBe(currentTerm + 1);
    scenario.finish();
  },
);

test('what a node is asked while it closes is refused, not lost, and whoever is quiet is let go', () => {
  const scenario = startScenario(3, {}, { clients: 0 });
  scenario.request((client) => client.put('k', 'v'));
  scenario.converge();
  const follower = scenario.follower();
  const client = scenario.client(follower);
  client.put('k', 'w');
  expect(client.answer()?.outcome).toBe(null);
  scenario.cluster.admin(follower as NodeId, { kind: 'stop' });
  for (let n = 0; n < 50; n++) {
    client.put(`k${n}`, 'v');
    scenario.pass(2);
  }
  expect(client.answer()?.outcome).toBe('not-applied');
  expect(client.replies).toHaveLength(51);
  expect(client.replies.some(({ outcome }) => outcome === 'unknown')).toBe(false);
  const isStopped = (): boolean => scenario.cluster.node(follower as NodeId) === null;
  scenario.until(isStopped, { ms: 200 });
  scenario.finish();
});

test('what waits for a leader when its node stops is refused', () => {
  const scenario = startScenario(3, {}, { clients: 0 });
  scenario.request((client) => client.put('k', 'v'));
  const follower = scenario.follower();
  scenario.isolate(follower);
  const { groups } = scenario.state(follower);
  scenario.until(() => groups[0]!.raft.leader === NOBODY);
  const client = scenario.client(follower);
  client.put('k', 'w');
  client.get('k');
  scenario.until(() => groups[0]!.parked.length === 2);
  scenario.cluster.admin(follower as NodeId, { kind: 'stop' });
  client.answer();
  expect(client.replies.map(({ outcome }) => outcome)).toEqual(['not-applied', 'not-applied']);
  scenario.finish();
});
