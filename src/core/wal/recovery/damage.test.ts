/** Recovery distinguishes damage from a torn tail. It reports damage and never truncates it. */
import { describe, expect, test } from 'vitest';
import type { StoreId } from '../../../base/units.ts';
import { hasFlush, segmentFile } from '../state.ts';
import {
  Bench,
  describe as describeGroups,
  entry,
  hardState,
  replayModel,
  snapshot,
  tinyConfig,
  truncate,
} from '../testing/bench.ts';
import { DROP_ALL, KEEP_ALL, SECTOR_BYTES } from '../testing/crash-disk.ts';
import { BLOCK, FIRST, model, oneEntryABlock, zero } from '../testing/damage.ts';

describe('a tail that was never synced', () => {
  test('with four bytes cut off the file, all but the last flush are recovered', () => {
    const bench = oneEntryABlock(3);
    bench.disk.cut(FIRST, 3 * BLOCK - 4);
    bench.disk.crash(DROP_ALL);
    bench.restart();
    expect(bench.recovered!.verdict).toBe('torn');
    expect(bench.recovered!.groups[0]!.entries).toHaveLength(2);
    bench.nextTicket = 1;
    bench.append(entry(0, 3, 2));
    bench.runUntilIdle();
    expect(bench.durable).toBe(1);
  });

  test('a last flush with missing sectors is truncated, and the log continues', () => {
    const bench = oneEntryABlock(3);
    bench.append(entry(0, 4, 1, 1200));
    bench.reopen({ sector: () => (bench.disk.writes++ % 2 === 0 ? 1 : 0), name: () => true });
    expect(bench.recovered!.verdict).toBe('torn');
    bench.append(entry(0, 4, 2));
    bench.runUntilIdle();
    bench.reopen(DROP_ALL);
    expect(bench.recovered!.verdict).toBe('clean');
  });

  test('valid flushes after a torn one are truncated too, and never return', () => {
    const bench = new Bench(tinyConfig({ flushesInFlightMax: 3 })).open().runUntilIdle();
    for (const index of [1, 2, 3]) bench.append(entry(0, index, 1));
    let write = 0;
    bench.reopen({ sector: () => (write++ === 0 ? 0 : 1), name: () => true });
    expect(bench.recovered!.verdict).toBe('torn');
    expect(bench.appended).toHaveLength(0);
    bench.append(entry(0, 1, 9));
    bench.reopen(KEEP_ALL);
    expect(describeGroups(bench.recovered!.groups)).toBe(
      describeGroups(replayModel([entry(0, 1, 9)])),
    );
  });

  test('an empty, zeroed, short or unknown file after the tail does not stop recovery', () => {
    for (const bytes of [0, 100, BLOCK, 4 * BLOCK]) {
      const bench = oneEntryABlock(3).runUntilIdle();
      bench.disk.submit({
        ticket: 0,
        operation: { kind: 'create', file: segmentFile(9), bytes },
      });
      bench.disk.submit({ ticket: 0, operation: { kind: 'create', file: 'wal-next.tmp', bytes } });
      bench.disk.submit({ ticket: 0, operation: { kind: 'create', file: 'notes.txt', bytes } });
      bench.reopen(KEEP_ALL);
      expect(bench.recovered!.verdict).toBe('clean');
      bench.append(entry(0, 4, 1, 200_000));
      bench.append(entry(0, 5, 1));
      bench.runUntilIdle();
      bench.reopen(DROP_ALL);
    }
  });

  test('bytes read from the cache are synced before they are reported', () => {
    const bench = oneEntryABlock(2);
    bench.append(entry(0, 3, 1));
    bench.disk.killProcess();
    bench.restart();
    bench.checkRecovered();
    expect(bench.appended).toHaveLength(3);
    bench.reopen(DROP_ALL);
    expect(bench.appended).toHaveLength(3);
  });
});

describe('damage', () => {
  test('damage to the last synced flush is not a torn tail, even if a torn flush follows', () => {
    const bench = oneEntryABlock(3);
    bench.append(entry(0, 4, 1, 1200));
    bench.disk.rot(FIRST, zero(2 * BLOCK + SECTOR_BYTES));
    // Only the first sector of the last flush reached the disk. It confirms the previous flush.
    let sectors = 0;
    bench.disk.crash({ sector: () => (sectors++ === 0 ? 1 : 0), name: () => true });
    bench.restart();
    expect(bench.recovered!.verdict).toBe('damaged');
  });

  test('512 zeros in the middle of an earlier flush are reported, and nothing is cut', () => {
    const bench = oneEntryABlock(5);
    bench.disk.rot(FIRST, zero(2 * BLOCK + SECTOR_BYTES));
    const before = bench.disk.bytes(FIRST).slice();
    bench.disk.crash(DROP_ALL);
    bench.restart();
    const { verdict, groups, damage } = bench.recovered!;
    expect([verdict, groups]).toEqual(['damaged', []]);
    expect(damage).toMatchObject({
      isRepairable: true,
      missing: [{ group: 0, index: 3, term: 1 }],
      lostHardStates: [],
      lostLogs: [],
      positions: [{ sequence: 1, offset: 2 * BLOCK }],
    });
    expect(bench.disk.bytes(FIRST)).toEqual(before);
  });

  test('record 20 of 40 zeroed, header and all: damaged, not repairable, appends refused', () => {
    const bench = oneEntryABlock(40);
    bench.disk.rot(FIRST, zero(19 * BLOCK, BLOCK));
    bench.disk.crash(DROP_ALL);
    bench.restart();
    expect(bench.recovered!.damage).toMatchObject({
      isRepairable: false,
      missing: [],
      lostHardStates: [0],
      lostLogs: [0],
    });
    expect(() => bench.append(entry(0, 41, 1))).toThrow(/effect-order/);
    bench.step({ kind: 'repair', entries: [] });
    expect(bench.repaired).toBe(null);
  });

  test('the last acknowledged flush is confirmed only once a sync marker is written', () => {
    const early = oneEntryABlock(3);
    early.disk.rot(FIRST, zero(2 * BLOCK));
    early.disk.crash(DROP_ALL);
    early.restart();
    expect(early.recovered!.verdict).toBe('torn');
    const late = oneEntryABlock(3).runUntilIdle();
    late.disk.rot(FIRST, zero(2 * BLOCK));
    late.disk.crash(DROP_ALL);
    late.restart();
    expect(late.recovered!.verdict).toBe('damaged');
  });

  test('a flush longer than its file is torn, or damaged if a later one confirms it', () => {
    const torn = oneEntryABlock(2);
    torn.append(entry(0, 3, 1, 2 * BLOCK));
    torn.settle();
    torn.disk.cut(FIRST, 4 * BLOCK);
    torn.disk.crash(DROP_ALL);
    torn.restart();
    expect(torn.recovered!.verdict).toBe('torn');
    expect(torn.recovered!.groups[0]!.entries).toHaveLength(2);

    const damaged = new Bench(tinyConfig({ segmentBytes: 4 * BLOCK })).open();
    for (const index of [1, 2]) {
      damaged.append(entry(0, index, 1, 2 * BLOCK));
      damaged.settle();
    }
    damaged.runUntilIdle();
    damaged.disk.cut(FIRST, 2 * BLOCK);
    damaged.disk.crash(DROP_ALL);
    damaged.restart();
    expect(damaged.recovered!.damage!.missing).toMatchObject([{ index: 1 }]);
  });

  test('a segment that vanished is damage', () => {
    for (const gone of [1, 2]) {
      const bench = new Bench(tinyConfig({ segmentBytes: 2 * BLOCK })).open();
      for (const index of [1, 2, 3, 4]) {
        bench.append(entry(0, index, 1, 3200));
        bench.settle();
      }
      bench.runUntilIdle();
      bench.disk.durableNames.delete(segmentFile(gone));
      bench.disk.crash(DROP_ALL);
      bench.restart();
      expect(bench.recovered!.verdict).toBe('damaged');
    }
  });

  test('a flush at another position, of another segment or another store is not accepted', () => {
    const flush = (bench: Bench, block: number): Uint8Array =>
      bench.disk.bytes(FIRST).slice(block * BLOCK, (block + 1) * BLOCK);
    const misdirected = oneEntryABlock(5);
    misdirected.disk.rot(FIRST, (file) => file.set(flush(misdirected, 1), 2 * BLOCK));
    misdirected.disk.crash(DROP_ALL);
    misdirected.restart();
    expect(misdirected.recovered!.verdict).toBe('damaged');

    const foreign = oneEntryABlock(3);
    foreign.config = { ...foreign.config, storeId: 'f'.repeat(32) as StoreId };
    foreign.disk.crash(DROP_ALL);
    foreign.restart();
    expect(foreign.recovered!.groups).toEqual([]);
  });

  test('a record superseded by a snapshot or a later record is not missing', () => {
    const bench = oneEntryABlock(3);
    bench.append(hardState(0, 2));
    bench.settle();
    bench.append(hardState(0, 3), snapshot(0, 3, 1));
    bench.runUntilIdle();
    bench.disk.rot(FIRST, zero(1 * BLOCK, BLOCK));
    bench.disk.rot(FIRST, zero(3 * BLOCK, BLOCK));
    bench.disk.crash(DROP_ALL);
    bench.restart();
    expect(bench.recovered!.damage).toMatchObject({ isRepairable: true, missing: [] });
    bench.step({ kind: 'repair', entries: [] });
    bench.runUntilIdle();
    expect(describeGroups(bench.repaired!)).toBe(model(bench));
    bench.reopen(DROP_ALL);
  });
});

describe('unidentifiable losses', () => {
  test('a hard state lost after one that survived leaves the group in doubt', () => {
    const bench = oneEntryABlock(1);
    bench.append(hardState(0, 2), entry(0, 2, 2, 1200), hardState(0, 3, 2));
    bench.runUntilIdle();
    bench.disk.rot(FIRST, zero(BLOCK + 2 * SECTOR_BYTES));
    bench.disk.crash(DROP_ALL);
    bench.restart();
    expect(bench.recovered!.damage).toMatchObject({ isRepairable: false, lostHardStates: [0] });
  });

  test('a group whose only record is lost is not forgotten', () => {
    const bench = oneEntryABlock(3);
    bench.append(hardState(7, 5, 2));
    bench.settle();
    bench.append(hardState(0, 3), snapshot(0, 3, 1));
    bench.runUntilIdle();
    bench.disk.rot(FIRST, zero(3 * BLOCK, BLOCK));
    bench.disk.crash(DROP_ALL);
    bench.restart();
    expect(bench.recovered!.damage).toMatchObject({ isRepairable: false, lostHardStates: [] });
  });

  test('a group that first appears after the damage may have lost a vote', () => {
    const bench = new Bench(tinyConfig({ segmentBytes: 64 * BLOCK })).open();
    bench.append(hardState(7, 5, 2));
    bench.settle();
    bench.append(entry(7, 1, 5));
    bench.runUntilIdle();
    bench.disk.rot(FIRST, zero(0, BLOCK));
    bench.disk.crash(DROP_ALL);
    bench.restart();
    expect(bench.recovered!.damage).toMatchObject({ isRepairable: false, lostHardStates: [7] });
  });

  test('a missing first segment loses its hard states', () => {
    const bench = new Bench(tinyConfig({ segmentBytes: 3 * BLOCK })).open();
    bench.append(hardState(7, 5, 2), entry(0, 1, 1, 6000));
    bench.settle();
    bench.append(entry(0, 2, 1), snapshot(0, 1, 1), hardState(0, 2));
    bench.runUntilIdle();
    bench.disk.durableNames.delete(FIRST);
    bench.disk.crash(DROP_ALL);
    bench.restart();
    expect(bench.recovered!.damage).toMatchObject({ isRepairable: false });
  });
});

describe('reading', () => {
  test('recovery bypasses the page cache, where a failed sync leaves unwritten data', () => {
    const bench = oneEntryABlock(5);
    bench.disk.crash(DROP_ALL);
    bench.disk.corruptRead = (_offset, bytes, fresh) => {
      if (!fresh) bytes.fill(0);
    };
    bench.restart();
    bench.checkRecovered();
    expect(bench.recovered!.verdict).toBe('clean');
  });

  test('a bad flush is read again before it is classified', () => {
    const bench = oneEntryABlock(5);
    bench.disk.crash(DROP_ALL);
    let misread = 0;
    bench.disk.corruptRead = (offset, bytes) => {
      if (offset === 2 * BLOCK && misread++ === 0) bytes.fill(0);
    };
    bench.restart();
    bench.checkRecovered();
    expect(bench.recovered!.verdict).toBe('clean');
    expect(misread).toBeGreaterThan(1);
  });

  test('two reads that find different bad flushes report no damage', () => {
    const bench = oneEntryABlock(5);
    bench.disk.crash(DROP_ALL);
    const seen = [0, 0, 0, 0, 0];
    bench.disk.corruptRead = (offset, bytes) => {
      const block = offset / BLOCK;
      const reading = seen[block]!++;
      if ((block === 2 && reading === 0) || (block === 4 && reading === 1)) bytes.fill(0);
    };
    bench.restart();
    bench.checkRecovered();
    expect(bench.recovered).toMatchObject({ verdict: 'clean', damage: null });
    expect(bench.recovered!.groups[0]!.entries).toHaveLength(5);
  });

  test('a disk that returns different bytes on every read stops the log', () => {
    const bench = oneEntryABlock(5);
    bench.disk.crash(DROP_ALL);
    let readings = 0;
    bench.disk.corruptRead = (offset, bytes) => {
      if (offset === 2 * BLOCK) bytes.fill(++readings);
    };
    bench.restart();
    expect(bench.failed).toBe(true);
    expect(bench.recovered).toBe(null);
  });

  test('recovery continues after a short read', () => {
    const bench = oneEntryABlock(5);
    bench.disk.crash(DROP_ALL);
    bench.disk.readBytesMax = 1000;
    bench.restart();
    bench.checkRecovered();
    expect(bench.recovered!.verdict).toBe('clean');
  });

  test('a read error stops the log: it is never taken for a torn tail', () => {
    const bench = oneEntryABlock(5);
    bench.disk.crash(DROP_ALL);
    bench.disk.failNext = { kind: 'read', code: 'EIO' };
    bench.restart();
    expect(bench.failed).toBe(true);
    expect(bench.recovered).toBe(null);
  });
});

test('a truncation that is lost with its flush is never read as an older log', () => {
  const bench = oneEntryABlock(3);
  bench.append(truncate(0, 2, 2), entry(0, 2, 2));
  bench.settle();
  bench.append(entry(0, 3, 2));
  bench.runUntilIdle();
  bench.disk.rot(FIRST, zero(3 * BLOCK, BLOCK));
  bench.disk.crash(DROP_ALL);
  bench.restart();
  expect(bench.recovered!.damage).toMatchObject({ isRepairable: false, lostLogs: [0] });
});

describe('a log that is known to have been written', () => {
  test('has a sync marker that survives a power loss, and is valid with nothing else', () => {
    const bench = new Bench(tinyConfig()).open();
    bench.step({ kind: 'begin' });
    expect(hasFlush(bench.state)).toBe(false);
    bench.settle();
    expect([hasFlush(bench.state), bench.state.stats.marks]).toEqual([true, 1]);
    bench.step({ kind: 'begin' });
    expect(bench.runUntilIdle().state.stats.marks).toBe(1);
    bench.config = tinyConfig({ hasBegun: true });
    bench.reopen(DROP_ALL);
    expect(bench.recovered).toMatchObject({ verdict: 'clean', groups: [] });
    expect(hasFlush(bench.state)).toBe(true);
  });

  test('is lost beyond repair when no flush of it is left', () => {
    const bench = new Bench(tinyConfig({ hasBegun: true })).open();
    expect(bench.recovered).toMatchObject({ verdict: 'damaged', damage: { isRepairable: false } });
    expect(bench.runUntilIdle().disk.list()).toEqual([]);
  });
});
