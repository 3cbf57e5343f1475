/** The requests of one connection execute in the order in which they were sent. */

import { expect, test } from 'vitest';
import { asciiBytes } from '../../../src/base/text.ts';
import { type NodeId, nodeId } from '../../../src/base/units.ts';
import { NO_STATUS } from '../../../src/core/protocol/replies.ts';
import { GROUP_ZERO } from '../../run/config.ts';
import { putUntil } from '../../workloads/entries/raw-commands.ts';
import { startScenario, startWritten } from '../directed.ts';

test('a read is no older than the previous one, which waits for another client’s write', () => {
  const scenario = startScenario(1, {}, { clients: 0 });
  scenario.request((client) => client.put('k', 'old'));
  const writer = scenario.client(1);
  const reader = scenario.client(1);
  // Both arrive in one turn, so the read executes with the entry once that is durable.
  writer.put('k', 'new');
  reader.get('k');
  const { scheduler } = scenario.world;
  scheduler.runUntil(scheduler.nowUs() + 120);
  // This one arrives while the disk is busy.
  reader.get('k');
  expect(reader.answer()).not.toBe(null);
  expect(reader.replies.map(({ value }) => value)).toEqual(['new', 'new']);
  scenario.finish();
});

test('a read is no older than the previous one, which was batched with a writer’s read', () => {
  const scenario = startScenario(1, {}, { clients: 0 });
  scenario.request((client) => client.put('k', 'old'));
  const writer = scenario.client(1);
  const reader = scenario.client(1);
  scenario.world.disk(nodeId(1)).slow(50_000);
  writer.put('k', 'new');
  scenario.pass(1);
  // Both arrive in one turn while the disk is busy. One must see the write, so both do.
  scenario.pause(1);
  writer.get('k');
  reader.get('k');
  scenario.pass(1);
  scenario.resume(1);
  scenario.pass(1);
  reader.get('k');
  expect(reader.answer()).not.toBe(null);
  expect(reader.replies.map(({ value }) => value)).toEqual(['new', 'new']);
  scenario.finish();
});

test('a read does not show what its connection wrote after it, though voters change meanwhile', () => {
  const scenario = startWritten(3);
  const leader = scenario.awaitLeader();
  const [near, gone] = scenario.others(leader);
  const client = scenario.client(leader);
  scenario.isolate(gone!);
  const answers = scenario.hold(near!, leader);
  scenario.reconfigure(leader, [scenario.state(leader).self!], []);
  scenario.pass(10);
  scenario.hold(leader, near!);
  client.get('k');
  scenario.pass(3);
  client.put('k', 'new');
  scenario.pass(10);
  expect(client.replies).toEqual([]);
  // The old voters agree to the change, and from then on the leader alone decides.
  scenario.release(answers);
  expect(client.answer()).not.toBe(null);
  expect(client.replies[0]!.value).toBe('old');
});

test('requests behind one of unknown outcome fail with it', () => {
  const scenario = startScenario(3, {}, { clients: 0 });
  scenario.request((client) => client.put('k', 'old'));
  const leader = scenario.awaitLeader();
  const client = scenario.client(leader);
  scenario.isolate(leader);
  client.put('k', 'first');
  scenario.pass(1_000);
  client.put('k', 'second');
  scenario.until(() => client.replies.length > 0);
  expect(client.replies).toHaveLength(2);
  expect(client.replies.every(({ status }) => status === NO_STATUS)).toBe(true);
  scenario.finish();
});

test('a write that another leader truncated is not reported as not applied', () => {
  const scenario = startScenario(3, {}, { clients: 0 });
  scenario.request((client) => client.put('k', 'old'));
  const leader = scenario.awaitLeader();
  const client = scenario.client(leader);
  scenario.isolate(leader);
  client.put('k', 'new');
  const { scheduler } = scenario.world;
  const newLeaders = (): number[] => scenario.leaders().filter((id) => id !== leader);
  while (newLeaders().length === 0) scheduler.runUntil(scheduler.nowUs() + 20);
  // The new leader's entry replaces the old one but is not committed, so the old one may still win.
  scenario.kill(scenario.others(leader).find((id) => id !== newLeaders()[0])!);
  scenario.stallDisk(leader, 8_000);
  scenario.heal();
  expect(client.answer()?.outcome).toBe('unknown');
  scenario.finish();
});

test('a re-elected leader answers new requests before its old ones are resolved', () => {
  const scenario = startScenario(3, {}, { clients: 0 });
  scenario.request((client) => client.put('k', 'old'));
  const leader = scenario.awaitLeader();
  scenario.isolate(leader);
  for (let n = 0; n < 8; n++) {
    scenario.client(leader).put('k', `lost ${n}`);
    scenario.pass(5);
  }
  scenario.until(() => scenario.leaders().some((id) => id !== leader));
  scenario.heal();
  scenario.converge();
  const request = { kind: 'transfer', group: GROUP_ZERO, target: leader as NodeId } as const;
  scenario.cluster.admin(scenario.leader() as NodeId, request);
  scenario.until(() => scenario.leader() === leader);
  const client = scenario.client(leader);
  client.put('k', 'new');
  scenario.until(() => client.replies.length > 0, { ms: 500 });
  expect(client.replies[0]?.status).not.toBe(NO_STATUS);
  scenario.finish();
});

test('a read does not show what its connection wrote after it, though a snapshot comes meanwhile', () => {
  const scenario = startWritten(3, { diskReserveBytes: 1_048_576, trailingEntries: 0 });
  const leader = scenario.awaitLeader();
  const group = scenario.state(leader).groups[0]!;
  // Their expiry creates entries without any request.
  for (let n = 0; n < 300; n++) {
    const deadline = group.store.logTime + 3_000 + n * 50;
    scenario.propose(leader, putUntil(asciiBytes(`x${n}`), asciiBytes('v'), deadline));
  }
  scenario.pass(1_000);
  scenario.leaveFree(leader, 100_000);
  // The others have less space than the reserve. Otherwise the leader would transfer leadership
  // before it blocks.
  for (const id of scenario.others(leader)) {
    scenario.leaveFree(id, 1_000_000);
  }
  // An entry waits for a segment on this node. The others commit it, but this node cannot apply it.
  const isStuck = (): boolean => {
    const { queue, flushes } = scenario.state(leader).wal!;
    const isBehind = group.raft.commitIndex > group.store.appliedIndex;
    return isBehind && queue.length > 0 && flushes.length === 0;
  };
  scenario.until(isStuck, { ms: 60_000 });
  const client = scenario.client(leader);
  client.get('k');
  const newLeader = scenario.awaitNewLeader(leader);
  scenario.until(() => group.raft.leader === newLeader);
  expect(group.readRounds.safe).toHaveLength(1);
  client.put('k', 'new');
  scenario.pass(100);
  expect(client.replies).toEqual([]);
  scenario.snapshot(newLeader);
  client.answer();
  expect(group.install.lastIndex).toBeGreaterThan(0);
  expect(client.replies[0]!.outcome).toBe('not-applied');
});
