/**
 * Counts what one node writes to its disk under a steady stream of small PUTs. The log has 1/32 of
 * the daemon's sizes.
 */
import { expect, test } from 'vitest';
import { NEVER } from '../../src/base/units.ts';
import { REQUEST } from '../../src/core/protocol/wire.ts';
import { isSaving, SNAPSHOT_SIZES } from '../../src/core/snapshots/state.ts';
import { BLOCK_BYTES } from '../../src/core/wal/flush.ts';
import { WAL_SIZES } from '../../src/core/wal/state.ts';
import { NODE_DEFAULTS } from '../../src/node/config.ts';
import { type Batch, CalmCluster } from './calm-cluster.ts';

const KIB = 1024;
const SCALE = 32;
const SCALED = {
  segmentBytes: NODE_DEFAULTS.segmentBytes / SCALE,
  logDiskBytesMax: NODE_DEFAULTS.logDiskBytesMax / SCALE,
  snapshotLogBytes: NODE_DEFAULTS.snapshotLogBytes / SCALE,
  diskReserveBytes: 0,
};
/** 2,000 requests per second. */
const INTERVAL_MS = 0.5;

const batch = (command: number, count: number, valueBytes = 200): Batch => ({
  command,
  flags: 0,
  count,
  valueBytes,
});

/** One node with `keys` keys, and what its disk is asked to do. */
function watchedNode(keys: number, changes = {}) {
  const calm = CalmCluster.settled(1, { ...SCALED, ...changes });
  const { state } = calm.cluster.node(calm.leader)!;
  const client = calm.connect(calm.leader);
  client.ask(batch(REQUEST.PUT, keys));
  const seen = {
    snapshots: 0,
    newSegments: 0,
    removedSegments: 0,
    flushBytesMax: 0,
    pieces: [] as { bytes: number; sync: boolean }[],
  };
  let isRecycled = false;
  calm.cluster.world.disk(calm.leader).onOperation = (phase, operation) => {
    if (phase !== 'submitted') return;
    if (operation.kind === 'rename') {
      if (operation.target.endsWith('.snapshot')) seen.snapshots++;
      if (operation.target === 'wal-next.tmp') isRecycled = true;
    } else if (operation.kind === 'create' && operation.file === 'wal-next.tmp') {
      if (!isRecycled) seen.newSegments++;
      isRecycled = false;
    } else if (operation.kind === 'remove') {
      if (operation.file.startsWith('wal-')) seen.removedSegments++;
    } else if (operation.kind === 'write') {
      const bytes = operation.parts.reduce((sum, part) => sum + part.length, 0);
      if (operation.file.startsWith('snapshot-')) seen.pieces.push({ bytes, sync: operation.sync });
      else seen.flushBytesMax = Math.max(seen.flushBytesMax, bytes);
    }
  };
  const send = (command: number = REQUEST.PUT, intervalMs = INTERVAL_MS): void => {
    client.send(batch(command, 1));
    calm.run(intervalMs);
  };
  return { calm, state, files: state.groups[0]!.files, seen, send };
}

test('at 2,000 PUTs per second, none waits for another', () => {
  const { state, send } = watchedNode(100);
  for (let puts = 0; puts < 2 * WAL_SIZES.missCredit; puts++) {
    send();
    expect(state.wal!.flushWait.until).toBe(NEVER);
  }
});

test('at 10,000 PUTs per second, two share a block, and no block is zeroed twice', () => {
  const { state, seen, send } = watchedNode(100);
  const { stats } = state.wal!;
  // The first snapshot leaves the files of its trailing entries pinned, so the log still grows.
  while (seen.snapshots < 2) send(REQUEST.PUT, 0.1);
  const before = { ...stats };
  seen.flushBytesMax = 0;
  seen.newSegments = 0;
  let puts = 0;
  for (; seen.snapshots < 4; puts++) send(REQUEST.PUT, 0.1);
  const writtenBytes = stats.writtenBytes - before.writtenBytes;
  // Half a block and half a sync each. Copies that free padded segments add a little.
  expect(writtenBytes / puts).toBeLessThan(0.6 * BLOCK_BYTES);
  expect((stats.syncs - before.syncs) / puts).toBeLessThan(0.51);
  expect(seen.flushBytesMax).toBe(32 * KIB);
  // Each of the two snapshots needed at least three eighths of the log's limit.
  expect(writtenBytes / 2).toBeGreaterThanOrEqual((3 / 8) * SCALED.logDiskBytesMax);
  expect([seen.newSegments, seen.removedSegments]).toEqual([0, 0]);
});

test('of 2,100 sequential PUTs, at most four wait for a second one', () => {
  const calm = CalmCluster.settled(1);
  const client = calm.connect(calm.leader);
  let delayed = 0;
  for (let n = 0; n < 2_100; n++) {
    const from = calm.nowUs;
    client.ask(batch(REQUEST.PUT, 1));
    if (calm.nowUs - from > 1_000) delayed++;
  }
  expect(delayed).toBeLessThanOrEqual(Math.floor(2_100 / WAL_SIZES.missCredit));
});

/** A node whose snapshot of about 1.4 MiB has just begun. `slices` gets each turn's bytes. */
function savingNode() {
  const node = watchedNode(6_000);
  const { calm, files, send } = node;
  const slices: number[] = [];
  let savedBytes = 0;
  const process = calm.cluster.world.process(calm.leader);
  const before = process.afterTurn;
  process.afterTurn = () => {
    before?.();
    const bytes = files.save?.contentBytes ?? 0;
    if (bytes > savedBytes) slices.push(bytes - savedBytes);
    savedBytes = bytes;
  };
  while (!isSaving(files)) send();
  return { ...node, slices };
}

test.each([
  ['PUTs', REQUEST.PUT],
  ['GETs', REQUEST.GET],
])('during %s a turn encodes at most 16 KiB, and the disk syncs each 256 KiB', (_, command) => {
  const { state, files, seen, send, slices } = savingNode();
  while (isSaving(files)) {
    send(command);
    expect(state.throttle.isOn).toBe(false);
  }
  expect(Math.max(...slices)).toBe(16 * KIB);
  // The rest and the header are synced at the end.
  expect(seen.pieces.slice(0, -2)).toEqual(
    Array(5).fill({ bytes: SNAPSHOT_SIZES.unsyncedBytesMax, sync: true }),
  );
});

test('an idle node writes its snapshot at full speed', () => {
  const { calm, files, slices } = savingNode();
  calm.runUntil(() => !isSaving(files));
  expect(Math.max(...slices)).toBe(NODE_DEFAULTS.snapshotSliceBytes);
});

test('a snapshot keeps pace with the log, so that no writer is throttled', () => {
  // At one small slice in 4 ms it would need 5.6 s. The log has room for 0.3 s.
  const { state, seen, send } = watchedNode(6_000, { snapshotSliceBytes: 16 * KIB });
  while (seen.snapshots < 1) {
    send();
    expect(state.throttle.isOn).toBe(false);
  }
});
