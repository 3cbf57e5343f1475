/** Peers send a damaged store its missing entries, or approve discarding it. */

import { expect, test } from 'vitest';
import type { NodeId } from '../../../src/base/units.ts';
import { nodeId } from '../../../src/base/units.ts';
import { ENTRY_HEADER_BYTES } from '../../../src/core/entry.ts';
import { entriesOf } from '../../check/online/whole-log.ts';
import { startScenario } from '../directed.ts';
import type { Scenario } from '../scenario.ts';

const BLOCK_BYTES = 4_096;

/** A follower whose log had a hole, and whose peers were unreachable for `waitMs`. */
function repaired(waitMs: number): { scenario: Scenario; id: number } {
  const scenario = startScenario(3);
  scenario.until(() => scenario.hasApplied(60));
  const id = scenario.follower();
  const { log } = scenario.state(id).groups[0]!.raft;
  const { file, at } = scenario.locate(id, entriesOf(log)[19 - log.baseIndex]!);
  file.damage(at + ENTRY_HEADER_BYTES, 8, (bytes) => bytes.fill(0xee));
  scenario.powerOff(id);
  scenario.isolate(id);
  scenario.start(id);
  scenario.until(() => scenario.state(id).phase === 'repairing');
  scenario.pass(waitMs);
  scenario.heal();
  scenario.until(() => scenario.state(id).phase === 'serving');
  scenario.pass(1_000);
  return { scenario, id };
}

test.each([900, 950])(
  'a node serves as the store that its directory names, after %i ms',
  (waitMs) => {
    const { scenario, id } = repaired(waitMs);
    expect(scenario.state(id).identity.identity!.storeId).toBe(scenario.store(id));
    // So the quorum survives another node's disk loss and a restart.
    const third = scenario.others(id).find((other) => other !== scenario.leader())!;
    scenario.cluster.wipe(nodeId(third));
    scenario.powerOff(id);
    for (const one of [id, third]) scenario.start(one);
    scenario.pass(500);
    scenario.until(() => scenario.leader() !== null, { ms: 30_000 });
  },
);

/** Entries of one command each. */
function writeInTurn(scenario: Scenario, id: number, value: string): void {
  const client = scenario.client(id);
  for (let n = 0; n < 8; n++) {
    client.put(`k${n}`, value);
    scenario.pass(50);
  }
}

test('a peer with a different entry at the index does not supply a lost entry', () => {
  const scenario = startScenario(3, {}, { clients: 0 });
  for (let n = 0; n < 10; n++) scenario.request((client) => client.put(`k${n}`, 'v'));
  scenario.converge();
  const old = scenario.awaitLeader();
  scenario.isolate(old);
  writeInTurn(scenario, old, 'never committed');
  const newLeader = scenario.awaitNewLeader(old);
  const damaged = scenario.others(old).find((id) => id !== newLeader)!;
  writeInTurn(scenario, newLeader, 'committed');
  const { log } = scenario.state(damaged).groups[0]!.raft;
  const shared = scenario.log(old).lastIndex - log.baseIndex - 1;
  const { file, at } = scenario.locate(damaged, entriesOf(log)[shared]!);
  scenario.powerOff(damaged);
  file.damage(at + ENTRY_HEADER_BYTES, 8, (bytes) => bytes.fill(0xee));
  // It can reach only the old leader.
  scenario.heal();
  for (const id of [old, damaged]) {
    scenario.cut(id, newLeader);
    scenario.cut(newLeader, id);
  }
  scenario.start(damaged);
  scenario.pass(2_000);
  expect(scenario.state(damaged).phase).toBe('repairing');
  scenario.heal();
  scenario.converge();
  scenario.finish();
});

/** A whole flush of its log is lost, so the missing entries are unknown. */
function damageDisk(scenario: Scenario, id: number, position: number): void {
  const { log } = scenario.state(id).groups[0]!.raft;
  const { file, at } = scenario.locate(id, entriesOf(log)[position]!);
  file.damage(at - (at % BLOCK_BYTES), BLOCK_BYTES, (bytes) => bytes.fill(0));
}

const SLEEPS = ['pause', 'suspend'] as const;

test.each(SLEEPS)('a leader that was deposed while paused approves no discard: %s', (sleep) => {
  const scenario = startScenario(3, {}, { clients: 0 });
  for (let n = 0; n < 40; n++) scenario.request((client) => client.put(`k${n}`, 'v'));
  scenario.converge();
  const old = scenario.awaitLeader();
  scenario.awaitHeartbeat(old);
  scenario[sleep](old);
  scenario.pass(5);
  scenario.isolate(old);
  const newLeader = scenario.awaitNewLeader(old);
  const damaged = scenario.others(old).find((id) => id !== newLeader)!;
  const client = scenario.client(newLeader);
  client.put('precious', 'acknowledged');
  expect(client.answer()?.outcome).toBe(null);
  scenario.pass(500);
  const store = scenario.store(damaged);
  damageDisk(scenario, damaged, 20);
  scenario.powerOff(damaged);
  scenario.start(damaged);
  scenario.until(() => scenario.state(damaged).phase === 'repairing');
  scenario.pass(1_000);
  // The two nodes that could agree on a new leader cannot reach each other.
  scenario.heal();
  scenario.cut(old, newLeader);
  scenario.cut(newLeader, old);
  scenario.pass(200);
  scenario.resume(old);
  scenario.pass(2_000);
  expect(scenario.store(damaged)).toBe(store);
  scenario.finish();
});

test('a new leader approves a discard only once it knows the commit index', () => {
  const oneByOne = { trailingEntries: 0, appendEntriesMax: 1, inflightEntriesMax: 1 };
  const scenario = startScenario(3, oneByOne, { clients: 0 });
  scenario.request((client) => client.put('k', 'v'));
  scenario.pass(500);
  const leader = scenario.awaitLeader();
  const [damaged, lagging] = scenario.others(leader) as [NodeId, NodeId];
  for (const id of [1, 2, 3]) scenario.snapshot(id);
  scenario.until(() => [1, 2, 3].every((id) => scenario.snapshotIndex(id) > 0));
  scenario.pass(200);
  scenario.isolate(lagging);
  const client = scenario.client(leader);
  for (let n = 0; n < 600; n++) {
    client.put(`k${n}`, 'v');
    scenario.pass(1);
  }
  scenario.pass(200);
  const committed = scenario.state(leader).groups[0]!.raft.commitIndex;
  const store = scenario.store(damaged);
  damageDisk(scenario, damaged, 5);
  for (const id of [1, 2, 3]) scenario.powerOff(id);
  scenario.heal();
  for (const id of [1, 2, 3]) scenario.start(id);
  const isDiscarded = (): boolean => {
    const { draft, identity } = scenario.state(damaged).identity;
    const found = draft ?? identity;
    return found !== null && found.storeId !== store;
  };
  scenario.until(isDiscarded);
  expect(scenario.log(lagging).lastIndex).toBeGreaterThanOrEqual(committed);
  scenario.finish();
});
