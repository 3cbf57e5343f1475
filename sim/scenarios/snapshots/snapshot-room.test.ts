/** The memory and the disk space that snapshots share with each other, and with the log. */

import { expect, test } from 'vitest';
import { type GroupId, nodeId } from '../../../src/base/units.ts';
import { storedBytes } from '../../../src/core/engine/totals.ts';
import { lastIndex } from '../../../src/core/raft/log.ts';
import { groupCountFor } from '../../../src/core/router/ring.ts';
import { SNAPSHOT_SIZES } from '../../../src/core/snapshots/state.ts';
import { footprintBytes } from '../../../src/core/wal/state.ts';
import { logLimitBytes } from '../../../src/node/storage/log-limits.ts';
import { encodePut } from '../../workloads/entries/raw-commands.ts';
import { startScenario } from '../directed.ts';
import type { Scenario } from '../scenario.ts';

function put(scenario: Scenario, key: number, bytes: number, group?: GroupId): void {
  scenario.proposeAtLeader([encodePut(`k${key}`, new Uint8Array(bytes))], group);
}

/** The node's writes of snapshots reach its disk only when the result is called. */
function holdSnapshots(scenario: Scenario, id: number): () => void {
  const disk = scenario.world.disk(nodeId(id));
  const submit = disk.submit.bind(disk);
  const held: Parameters<typeof submit>[] = [];
  disk.submit = (ticket, operation) => {
    if (operation.kind === 'write' && operation.file.startsWith('snapshot'))
      held.push([ticket, operation]);
    else submit(ticket, operation);
  };
  return () => {
    disk.submit = submit;
    for (const submission of held) submit(...submission);
  };
}

test('groups that write their snapshots at once share the limit for old values', () => {
  const knobs = {
    settings: { groupCount: groupCountFor(4) },
    preimageBytesMax: 40_000,
    snapshotSliceBytes: 1_000,
    snapshotSizes: { ...SNAPSHOT_SIZES, bufferBytesMax: 1_000 },
  };
  const scenario = startScenario(1, knobs, { clients: 0 });
  scenario.converge();
  const groups = scenario.state(1).groups.slice(1);
  const release = holdSnapshots(scenario, 1);
  const write = (keys: number, bytes: number): void => {
    for (let key = 0; key < keys; key++) for (const { id } of groups) put(scenario, key, bytes, id);
    scenario.pass(3);
    scenario.until(() => groups.every((it) => it.store.appliedIndex === lastIndex(it.raft.log)));
  };
  write(12, 4_000);
  // All groups begin at once, as they do when writers wait for them.
  const credit = scenario.state(1).logCredit;
  Object.defineProperty(credit, 'isBehind', { get: () => true, set: () => {} });
  for (const { id } of groups) scenario.snapshot(1, id);
  scenario.until(() => groups.every(({ store }) => store.snapshot !== null));
  Object.defineProperty(credit, 'isBehind', { value: false, writable: true });

  // The old values of one group fit the limit, and those of two do not.
  write(7, 1);
  const bytes = groups.reduce((sum, { store }) => sum + (store.snapshot?.pendingBytes ?? 0), 0);
  expect(bytes).toBeLessThanOrEqual(knobs.preimageBytesMax);
  expect(groups.map(({ saving }) => saving.sliceFactor)).toEqual([1, 2, 2, 2]);
  release();
  scenario.until(() => groups.every(({ raft }) => raft.snapshotIndex > 0));
  scenario.finish();
});

test('the entries for a member that catches up leave room for the next snapshot', () => {
  const knobs = { segmentBytes: 65_536, logDiskBytesMax: 524_288, trailingEntries: 0 };
  const scenario = startScenario(3, knobs, { clients: 0 });
  scenario.converge();
  const [leader, late] = [scenario.awaitLeader(), scenario.follower()];
  const node = scenario.state(leader);
  const { files, store } = scenario.replica(leader)!;
  scenario.kill(late);
  for (let key = 0; key < 40; key++) {
    put(scenario, key, 30_000);
    scenario.pass(20);
  }
  // The disk's figure for its free space is up to a second old.
  scenario.pass(1_200);
  scenario.start(late);
  const release = holdSnapshots(scenario, late);
  scenario.until(() => files.transfers.length > 0);
  scenario.pass(120);
  const { wal, space, config } = node;
  expect(wal!.retainBytesMax).toBe(3 * logLimitBytes(node));

  const snapshotBytes = storedBytes(store);
  const freeBytes = config.diskReserveBytes + 2 * snapshotBytes;
  scenario.world.disk(nodeId(leader)).occupy(space.freeBytes - freeBytes);
  scenario.until(() => space.freeBytes < 2 * freeBytes);
  const growthBytes = wal!.retainBytesMax - footprintBytes(wal!);
  expect(space.freeBytes - growthBytes).toBeGreaterThan(config.diskReserveBytes + snapshotBytes);
  release();
  scenario.finish();
});
