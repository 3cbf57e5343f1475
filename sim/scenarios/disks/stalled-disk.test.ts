/** A leader with a stalled disk sends heartbeats but makes no progress. */
import { expect, test } from 'vitest';
import type { NodeId } from '../../../src/base/units.ts';
import { NO_STATUS } from '../../../src/core/protocol/replies.ts';
import { startScenario, startWritten } from '../directed.ts';
import type { Scenario } from '../scenario.ts';

const STALL_MS = 30_000;

/** Starts three nodes and stalls the leader's disk. */
function stalled(): { readonly scenario: Scenario; readonly leader: number } {
  const scenario = startWritten(3);
  const leader = scenario.awaitLeader();
  const { world } = scenario.cluster;
  world.disk(leader as NodeId).stall(world.scheduler.nowUs() + STALL_MS * 1_000);
  return { scenario, leader };
}

test('a leader with a stalled disk transfers leadership to a node with a working one', () => {
  const { scenario, leader } = stalled();
  scenario.client(leader).put('k', 'new');
  const { electionTimeoutMs } = scenario.cluster.config.node;
  const isTransferred = (): boolean => scenario.leaders().some((id) => id !== leader);
  scenario.until(isTransferred, { ms: 3 * electionTimeoutMs });
  scenario.request((client) => client.put('k', 'newer'));
  scenario.pass(STALL_MS);
  scenario.finish();
});

test('a leader that syncs the many entries of one turn one by one keeps leading', () => {
  const settings = { durability: 'strict' } as const;
  const scenario = startWritten(3, { settings, inflightEntriesMax: 8 });
  const leader = scenario.awaitLeader();
  const { currentTerm } = scenario.replica(leader)!.raft;
  const client = scenario.client(leader);
  // The followers receive a few entries at a time. So they finish some while the leader's one write,
  // of all entries, lasts four election timeouts.
  const writes = 60;
  scenario.slowSyncs(scenario.timeouts(4) / writes);
  scenario.pause(leader);
  for (let n = 0; n < writes; n++) client.put('k', `${n}`);
  scenario.pass(1);
  scenario.resume(leader);
  scenario.until(() => client.replies.length === writes);
  expect(client.replies.filter(({ code }) => code !== null)).toEqual([]);
  expect(scenario.replica(leader)!.raft).toMatchObject({ role: 'leader', currentTerm });
  scenario.finish();
});

test('a confirmed read that waits for the stalled disk is refused in time', () => {
  const { scenario, leader } = stalled();
  scenario.client(leader).put('k', 'new');
  const { commitIndex } = scenario.state(leader).groups[0]!.raft;
  scenario.until(() => scenario.state(leader).groups[0]!.raft.commitIndex > commitIndex);
  const reader = scenario.client(leader);
  reader.get('k');
  expect(reader.answer()).toMatchObject({ status: NO_STATUS });
  scenario.pass(STALL_MS);
  scenario.finish();
});

test('a stalled leader tries another transfer target when the first cannot lead', () => {
  const scenario = startScenario(3, { snapshotLogBytes: 4_000, trailingEntries: 0 });
  const hasSnapshot = (id: number): boolean => scenario.snapshotIndex(id) > 0;
  scenario.until(() => scenario.leader() !== null && [1, 2, 3].every(hasSnapshot));
  scenario.pass(200);
  const leader = scenario.leader()!;
  // The target has lost its state, and the snapshot that it needs is on the stalled disk.
  const ill = scenario.others(leader)[0]!;
  scenario.powerOff(ill);
  for (const { file } of scenario.files(ill, '.snapshot')) {
    file.damage(file.size() - 9, 1, (bytes) => bytes.fill(bytes[0]! ^ 1));
  }
  scenario.start(ill);
  const isIll = (): boolean =>
    scenario.cluster.running().length === 3 &&
    (scenario.state(ill).groups[0]?.rebuild ?? null) !== null;
  scenario.until(isIll);
  scenario.stallDisk(leader, 30_000);
  scenario.until(() => scenario.leaders().some((id) => id !== leader), { ms: 25_000 });
});

test('a confirmed read times out although a newer one is ahead of it', () => {
  const scenario = startScenario(
    3,
    { requestTimeoutMs: 500, electionTimeoutMs: 1_000 },
    { clients: 0 },
  );
  scenario.request((client) => client.put('k', 'v'));
  const leader = scenario.awaitLeader();
  const { readRounds } = scenario.replica(leader)!;
  scenario.stallDisk(leader, 1_500);
  scenario.appendEntry('unused');
  for (let n = 0; n < 2; n++) {
    scenario.pass(300);
    scenario.client(leader).get('k');
  }
  scenario.until(() => readRounds.safe.length === 2, { ms: 100 });
  // Raft confirms them in this order if the older one also waits for a later entry.
  const [newer] = readRounds.safe.reverse();
  scenario.pass(350);
  expect(readRounds.safe.map(({ since }) => since)).toEqual([newer!.since]);
});
