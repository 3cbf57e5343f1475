/** A stopping leader first transfers leadership to a reachable node (thesis §3.10). */
import { expect, test } from 'vitest';
import { NOBODY, type NodeId } from '../../../src/base/units.ts';
import { startScenario, startWritten } from '../directed.ts';

test('a stopping leader picks a responsive voter over an unreachable one with the whole log', () => {
  const scenario = startWritten(5, {}, 'k', 'v');
  const leader = scenario.awaitLeader();
  const { electionTimeoutMs } = scenario.cluster.config.node;
  // This node has the whole log, and comes first among the followers.
  scenario.isolate(scenario.others(leader)[0]!);
  scenario.pass(2 * electionTimeoutMs);
  scenario.cluster.admin(leader as NodeId, { kind: 'stop' });
  const isTransferred = (): boolean => scenario.leaders().some((id) => id !== leader);
  scenario.until(isTransferred, { ms: electionTimeoutMs });
  scenario.finish();
});

test.each([3, 5])(
  'two of %i nodes stop at once, and leadership goes to one that stays',
  (nodes) => {
    const scenario = startWritten(nodes, {}, 'k', 'v');
    const leader = scenario.awaitLeader();
    const target = scenario.others(leader)[0]!;
    // Connected clients keep both from exiting at once.
    for (const id of [leader, target]) {
      const client = scenario.client(id);
      client.get('k');
      expect(client.answer()?.value).toBe('v');
    }
    const { currentTerm } = scenario.state(leader).groups[0]!.raft;
    for (const id of [target, leader]) scenario.cluster.admin(id as NodeId, { kind: 'stop' });
    const isTransferred = (): boolean => scenario.leaders().some((id) => id !== leader);
    scenario.until(isTransferred, { ms: 50 });
    expect([leader, target]).not.toContain(scenario.leader());
    expect(scenario.state(scenario.leader()!).groups[0]!.raft.currentTerm).toBe(currentTerm + 1);
    scenario.finish();
  },
);

test('a stopping node refuses new requests instead of dropping them, and closes idle connections', () => {
  const scenario = startWritten(3, {}, 'k', 'v');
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

test('a stopping node refuses the requests that wait for a leader', () => {
  const scenario = startScenario(3, {}, { clients: 0 });
  scenario.request((client) => client.put('k', 'v'));
  const follower = scenario.follower();
  scenario.isolate(follower);
  const { groups } = scenario.state(follower);
  scenario.until(() => groups[0]!.raft.leader === NOBODY);
  const client = scenario.client(follower);
  client.put('k', 'w');
  client.get('k');
  scenario.until(() => groups[0]!.routing.parkedCount === 2);
  scenario.cluster.admin(follower as NodeId, { kind: 'stop' });
  client.answer();
  expect(client.replies.map(({ outcome }) => outcome)).toEqual(['not-applied', 'not-applied']);
  scenario.finish();
});
