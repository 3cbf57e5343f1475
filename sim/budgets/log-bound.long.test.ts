/** Tests the log's bounds at small scale: 1/100 of the daemon's disk sizes, and few entries. */
import { expect, test } from 'vitest';
import { REQUEST } from '../../src/core/protocol/wire.ts';
import { DEFAULT_SETTINGS } from '../../src/core/settings.ts';
import { isSaving } from '../../src/core/snapshots/state.ts';
import { isFreeingSegments } from '../../src/core/wal/segments.ts';
import { footprintBytes } from '../../src/core/wal/state.ts';
import type { Group } from '../../src/node/group.ts';
import { hasLogSpace } from '../../src/node/storage/log-limits.ts';
import { type Batch, CalmCluster } from './calm-cluster.ts';

const KIB = 1024;
const BOUND_BYTES = 2048 * KIB;
const SMALL = {
  segmentBytes: 128 * KIB,
  logDiskBytesMax: BOUND_BYTES,
  snapshotLogBytes: 512 * KIB,
  uncommittedBytesMax: 512 * KIB,
  trailingBytesMax: 128 * KIB,
  snapshotSliceBytes: KIB,
};

const puts = (count: number, valueBytes: number): Batch => ({
  command: REQUEST.PUT,
  flags: 0,
  count,
  valueBytes,
});

/** Watches the log of every node after each of its turns. */
function watchFootprint(calm: CalmCluster): { mostBytes: number } {
  const seen = { mostBytes: 0 };
  const { world } = calm.cluster;
  for (const id of world.nodes) {
    const before = world.process(id).afterTurn;
    world.process(id).afterTurn = () => {
      before?.();
      const wal = calm.cluster.node(id)?.state.wal ?? null;
      if (wal !== null) seen.mostBytes = Math.max(seen.mostBytes, footprintBytes(wal));
    };
  }
  return seen;
}

const written = (calm: CalmCluster): number =>
  Math.min(...calm.cluster.running().map(({ state }) => state.wal!.stats.writtenBytes));

test.each([
  ['of 1 KiB, many in flight', 48, KIB],
  ['of 10 bytes, one after the other: each takes a block', 1, 10],
])(
  'endless overwrites with values %s stay within the bound, and none is refused',
  (_, count, valueBytes) => {
    const calm = CalmCluster.settled(3, SMALL);
    const seen = watchFootprint(calm);
    const clients = [calm.leader, calm.follower].map((node) => calm.connect(node));
    while (written(calm) < 3 * BOUND_BYTES) {
      for (const client of clients) client.send(puts(count, valueBytes));
      calm.runUntil(() => clients.every(({ isAnswered }) => isAnswered));
    }
    expect(seen.mostBytes).toBeLessThanOrEqual(BOUND_BYTES);
    expect(
      calm.cluster.running().every(({ state }) => state.groups[0]!.raft.snapshotIndex > 0),
    ).toBe(true);
  },
);

test('first writes of many connections beyond the bound are refused with OVERLOADED', () => {
  const calm = CalmCluster.settled(3, SMALL);
  const seen = watchFootprint(calm);
  // A snapshot of this takes long enough for the log to outrun it.
  calm.connect(calm.leader).ask(puts(300, KIB));
  const clients = Array.from({ length: 100 }, () => calm.connect(calm.leader, true));
  for (const client of clients) {
    // One after the other: all of it at once would be one entry, larger than a segment.
    client.send(puts(32, KIB));
    calm.run(0.1);
  }
  calm.runUntil(() => clients.every(({ isAnswered }) => isAnswered));
  expect([...new Set(clients.flatMap(({ refusals }) => [...refusals]))]).toEqual(['OVERLOADED']);
  expect(seen.mostBytes).toBeLessThanOrEqual(BOUND_BYTES);
  calm.run(2_000);
  calm.connect(calm.leader).ask(puts(8, KIB));
});

const ENTRIES = 50;
/** Too few bytes to trigger a snapshot. */
const FEW = { snapshotLogEntries: ENTRIES, trailingEntries: 10, snapshotSliceBytes: KIB };

const entriesHeld = (calm: CalmCluster): number =>
  Math.max(
    ...calm.cluster
      .running()
      .map(({ state }) =>
        state.groups.reduce(
          (sum, { raft }) => sum + raft.log.outline.count + raft.log.entries.length,
          0,
        ),
      ),
  );

const crowd = (calm: CalmCluster) =>
  Array.from({ length: 100 }, () => calm.connect(calm.leader, true));

interface Flood {
  readonly clients: ReturnType<typeof crowd>;
  /** At once. */
  readonly writes: number;
}

/** Each client writes again as soon as it is answered. Returns the peak entry count. */
function flood(
  calm: CalmCluster,
  { clients, writes }: Flood,
  isOver: (turns: number) => boolean,
): number {
  let turns = 0;
  let most = 0;
  calm.runUntil(() => {
    const client = clients[turns++ % clients.length]!;
    if (client.isAnswered) client.send(puts(writes, 10));
    most = Math.max(most, entriesHeld(calm));
    return isOver(turns);
  });
  return most;
}

test('the entry count triggers a snapshot', () => {
  const calm = CalmCluster.settled(3, FEW);
  const client = calm.connect(calm.leader);
  let most = 0;
  while (calm.entries < 10 * ENTRIES) {
    client.ask(puts(1, 10));
    most = Math.max(most, entriesHeld(calm));
  }
  expect(most).toBeLessThan(2 * ENTRIES);
});

test('writers of small entries are slowed before the bound, and none is refused', () => {
  const calm = CalmCluster.settled(3, FEW);
  // A snapshot of this takes long enough for the log to outrun it.
  calm.connect(calm.leader).ask(puts(100, 40 * KIB));
  const clients = crowd(calm);
  const most = flood(calm, { clients, writes: 1 }, () => calm.entries > 4 * ENTRIES);
  expect(clients.flatMap(({ refusals }) => [...refusals])).toEqual([]);
  expect(most).toBeGreaterThan(3 * ENTRIES);
  expect(most).toBeLessThanOrEqual(4 * ENTRIES);
});

test('the entry bound covers all groups together', () => {
  const appendEntriesMax = 16;
  const settings = { ...DEFAULT_SETTINGS, groupCount: 4 };
  const calm = CalmCluster.settled(3, { ...FEW, settings, appendEntriesMax });
  calm.connect(calm.leader).ask(puts(100, 40 * KIB));
  const most = flood(calm, { clients: crowd(calm), writes: 16 }, (turns) => turns > 10 * ENTRIES);
  // An append that starts below the bound is accepted whole.
  expect(most).toBeLessThan(4 * ENTRIES + appendEntriesMax);
});

test('entries retained after a snapshot do not trigger another', () => {
  const dueBytes = 64 * KIB;
  const calm = CalmCluster.settled(1, { ...SMALL, snapshotLogBytes: dueBytes });
  const client = calm.connect(calm.leader);
  const snapshots = new Set<number>();
  const begun = written(calm);
  for (let at = 0; at < 512; at++) {
    client.ask(puts(1, KIB));
    snapshots.add(calm.cluster.running()[0]!.state.groups[0]!.raft.snapshotIndex);
  }
  expect(snapshots.size).toBeLessThanOrEqual(1 + (written(calm) - begun) / dueBytes);
});

test('a full log waits for the snapshot of one group, whatever the others have to free', () => {
  const settings = { ...DEFAULT_SETTINGS, groupCount: 2 };
  const calm = CalmCluster.settled(1, { ...SMALL, settings, trailingEntries: 0 });
  const { state } = calm.cluster.running()[0]!;
  const client = calm.connect(calm.leader);
  client.ask(puts(300, KIB));
  const isIdle = ({ raft, store, unsynced }: Group): boolean =>
    raft.snapshotIndex === store.appliedIndex && unsynced.marks.length === 0;
  const isAsMeant = (): boolean =>
    state.groups.some(isIdle) &&
    state.groups.some(({ files }) => isSaving(files)) &&
    !isFreeingSegments(state.wal!);
  calm.runUntil(() => {
    // All writes go to one group.
    if (client.isAnswered && !isAsMeant()) client.send(puts(1, 8 * KIB));
    return isAsMeant();
  });
  expect(hasLogSpace(state, KIB)).toBe(true);
  expect(hasLogSpace(state, BOUND_BYTES)).toBe(false);
});
