/** A state is found to have diverged while the store loads a snapshot from the leader. */
import { expect, test } from 'vitest';
import { nodeId } from '../../../src/base/units.ts';
import { isRenaming, SNAPSHOT_SIZES } from '../../../src/core/snapshots/state.ts';
import { startScenario } from '../directed.ts';
import type { Scenario } from '../scenario.ts';

/** Node `late` loads the leader's snapshot in small pieces, from a disk that is now slow. */
function loadSlowly(scenario: Scenario, late: number, leader: number): void {
  scenario.isolate(late);
  const client = scenario.client(leader);
  for (let n = 0; n < 100; n++) client.put(`k${n}`, 'x'.repeat(1024));
  client.answer();
  scenario.takeFirstSnapshot(leader);
  scenario.heal();
  const { store } = scenario.state(late).groups[0]!;
  scenario.until(() => store.loading !== null);
  const { knobs } = scenario.world.disk(nodeId(late)).options;
  knobs.queueDepth = 4;
  knobs.latency = { min: 30_000, spread: 0, max: 30_000 };
}

test('the node abandons the current load and accepts the next snapshot', () => {
  const snapshotSizes = { ...SNAPSHOT_SIZES, readBytesMax: 1024 };
  const scenario = startScenario(
    3,
    { hashMs: 50, trailingEntries: 0, snapshotSizes },
    { clients: 0 },
  );
  scenario.request((client) => client.put('k', 'v'));
  scenario.pass(500);
  const leader = scenario.awaitLeader();
  const late = scenario.others(leader)[0]!;
  loadSlowly(scenario, late, leader);
  const group = scenario.state(late).groups[0]!;
  const { index } = group.install.incoming!.meta;
  // The next leader has the whole log, and sends it faster than this disk loads.
  scenario.powerOff(leader);
  scenario.awaitNewLeader(leader);
  scenario.until(() => group.store.appliedIndex >= index);
  scenario.cluster.corrupted.add(nodeId(late));
  group.store.chainLow = (group.store.chainLow ^ 1) >>> 0;
  scenario.start(leader);
  scenario.request((client) => client.put('k', 'w'));
  scenario.until(() => group.rebuild !== null);
  expect(group.store.loading).not.toBe(null);
  scenario.until(() => group.rebuild === null);
  scenario.cluster.corrupted.clear();
  scenario.finish();
});

/** On this disk, renaming the next snapshot takes 300 ms, a log write 100 ms, a load 200 ms. */
function slowNames(scenario: Scenario, id: number): void {
  const disk = scenario.world.disk(nodeId(id));
  const { knobs } = disk.options;
  knobs.queueDepth = 16;
  knobs.latency = { min: 100, spread: 0, max: 100 };
  knobs.syncLatency = { min: 100, spread: 0, max: 100 };
  const submit = disk.submit.bind(disk);
  let names = 0;
  disk.submit = (ticket, operation) => {
    const file = 'file' in operation ? operation.file : '';
    if (operation.kind === 'sync-directory' && names++ === 0) disk.slow(3_000_000);
    else if (operation.kind === 'read' && file.endsWith('.snapshot')) disk.slow(2_000_000);
    else disk.slow(file.endsWith('.segment') ? 1_000_000 : 1_000);
    submit(ticket, operation);
  };
}

test("a node's own snapshot mark becomes durable while it loads the leader's of the same index", () => {
  const scenario = startScenario(3, { hashMs: 50 }, { clients: 0 });
  for (let n = 0; n < 20; n++) scenario.request((client) => client.put(`k${n}`, 'v'));
  scenario.pass(500);
  const leader = scenario.awaitLeader();
  const id = scenario.follower();
  scenario.takeFirstSnapshot(leader);
  scenario.pass(200);
  slowNames(scenario, id);
  scenario.snapshot(id);
  const group = scenario.state(id).groups[0]!;
  scenario.until(() => isRenaming(group.files.own));
  scenario.cluster.corrupted.add(nodeId(id));
  group.store.chainLow = (group.store.chainLow ^ 1) >>> 0;
  scenario.request((client) => client.put('more', 'v'));
  const index = scenario.snapshotIndex(leader);
  const isMarked = (): boolean =>
    group.saving.releasable === index && group.install.incoming !== null;
  scenario.until(isMarked, { ms: 5_000, stepUs: 100 });
  scenario.until(() => group.rebuild === null);
  expect(group.files.releasedIndex).toBe(index);
  scenario.cluster.corrupted.clear();
  scenario.finish();
});
