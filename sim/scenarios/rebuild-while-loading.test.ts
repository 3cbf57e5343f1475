/** A state that is found wrong while a leader's snapshot is on its way into the store. */
import { expect, test } from 'vitest';
import { nodeId } from '../../src/base/units.ts';
import { isNaming, SNAPSHOT_SIZES } from '../../src/core/snapshots/state.ts';
import { startScenario } from './directed.ts';
import type { Scenario } from './scenario.ts';

/** Node `late` loads a snapshot of `leader`'s, in small pieces, from a disk that is slow from now on. */
function loadSlowly(scenario: Scenario, late: number, leader: number): void {
  scenario.isolate(late);
  const client = scenario.client(leader);
  for (let n = 0; n < 100; n++) client.put(`k${n}`, 'x'.repeat(1024));
  client.answer();
  scenario.snapshot(leader);
  scenario.until(() => scenario.snapshotIndex(leader) > 0);
  scenario.heal();
  const { store } = scenario.state(late).groups[0]!;
  scenario.until(() => store.loading !== null);
  const { knobs } = scenario.world.disk(nodeId(late)).options;
  knobs.lanes = 4;
  knobs.latency = { min: 30_000, spread: 0, max: 30_000 };
}

test('what was begun before is given up, and the next snapshot is taken', () => {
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
  const { index } = group.installing!.meta;
  // The next leader has the whole log, which is quicker than our disk.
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

/** On this node's disk the name of the next snapshot takes 300 ms, the log 100 ms, a load 200 ms. */
function slowNames(scenario: Scenario, id: number): void {
  const disk = scenario.world.disk(nodeId(id));
  const { knobs } = disk.options;
  knobs.lanes = 16;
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

test("our own snapshot's mark is durable while the leader's of the same index is loaded", () => {
  const scenario = startScenario(3, { hashMs: 50 }, { clients: 0 });
  for (let n = 0; n < 20; n++) scenario.request((client) => client.put(`k${n}`, 'v'));
  scenario.pass(500);
  const leader = scenario.awaitLeader();
  const id = scenario.follower();
  scenario.snapshot(leader);
  scenario.until(() => scenario.snapshotIndex(leader) > 0);
  scenario.pass(200);
  slowNames(scenario, id);
  scenario.snapshot(id);
  const group = scenario.state(id).groups[0]!;
  scenario.until(() => isNaming(group.files.own));
  scenario.cluster.corrupted.add(nodeId(id));
  group.store.chainLow = (group.store.chainLow ^ 1) >>> 0;
  scenario.request((client) => client.put('more', 'v'));
  const index = scenario.snapshotIndex(leader);
  const isMarked = (): boolean => group.releasable === index && group.installing !== null;
  scenario.until(isMarked, { ms: 5_000, stepUs: 100 });
  scenario.until(() => group.rebuild === null);
  expect(group.files.releasedIndex).toBe(index);
  scenario.cluster.corrupted.clear();
  scenario.finish();
});
