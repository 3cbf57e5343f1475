/** Live records of old segments are copied to the tail, so that the segments can be freed. */
import { expect, test } from 'vitest';
import { footprintBytes } from './state.ts';
import { Bench, entry, hardState, snapshot, tinyConfig } from './testing/bench.ts';
import { DROP_ALL } from './testing/crash-disk.ts';

test('many small entries are copied in order, over several flushes', () => {
  const bench = new Bench(tinyConfig({ segmentBytes: 2 ** 20 })).open();
  const entries = Array.from({ length: 1500 }, (_, at) => entry(7, at + 1, 1));
  bench.append(...entries);
  for (let index = 1; index <= 30; index++) bench.append(entry(0, index, 1, 100_000));
  bench.settle();
  bench.append(snapshot(0, 30, 1));
  bench.release(0, 30);
  const flushes: number[] = [];
  while (bench.disk.inFlight.length > 0) {
    const before = bench.state.stats.copiedRecords;
    bench.complete();
    const copied = bench.state.stats.copiedRecords - before;
    if (copied > 0) flushes.push(copied);
  }
  // Three flushes of 32 KiB, and the rest.
  expect(flushes).toEqual([453, 453, 453, 141]);
  bench.reopen(DROP_ALL);
  expect(bench.recovered!.groups.find((it) => it.group === 7)!.entries).toHaveLength(1500);
});

const SEGMENT_BYTES = 64 * 4096;

/** Ten live entries of group 0 that fill the given share of the first segment. */
function pinned(percent: number): Bench {
  const bench = new Bench(tinyConfig({ segmentBytes: SEGMENT_BYTES })).open().runUntilIdle();
  const bytes = 8 * Math.floor(((SEGMENT_BYTES * percent) / 1000 - 64) / 8);
  for (let index = 1; index <= 10; index++) bench.append(entry(0, index, 1, bytes));
  bench.settle();
  return bench;
}

/** Entries of group 1, whose snapshots cover 50 each. */
function writeOn(bench: Bench, from: number, through: number): void {
  for (let index = from; index <= through; index++) {
    bench.append(entry(1, index, 1, 3000));
    if (index % 50 === 0) bench.append(snapshot(1, index, 1));
    bench.settle();
    if (index % 50 === 0) bench.release(1, index);
    bench.settle();
  }
}

test('a drop frees the entries of its group, and is copied forward with the vote', () => {
  const bench = pinned(60);
  const mark = snapshot(0, 12, 2);
  bench.append(hardState(0, 2, 3), mark.kind === 'snapshot' ? { ...mark, isDrop: true } : mark);
  writeOn(bench, 1, 300);
  expect(bench.state.stats.copiedRecords).toBeGreaterThan(0);
  bench.reopen(DROP_ALL);
  const kept = { snapshotIndex: 12, entries: [], hardState: { term: 2, votedFor: { id: 3 } } };
  expect(bench.recovered!.groups[0]).toMatchObject({ ...kept, isDropped: true });

  bench.append(entry(0, 13, 2), snapshot(0, 13, 2));
  bench.settle();
  bench.reopen(DROP_ALL);
  expect(bench.recovered!.groups[0]!.isDropped).toBeUndefined();
});

for (const percent of [20, 30, 60]) {
  test(`a group that pins ${percent} % of a segment does not pin later segments of other groups`, () => {
    const bench = pinned(percent);
    writeOn(bench, 1, 1000);
    expect(footprintBytes(bench.state)).toBeLessThanOrEqual(5 * SEGMENT_BYTES);
    bench.reopen(DROP_ALL);
    expect(bench.recovered!.groups.find((it) => it.group === 0)!.entries).toHaveLength(10);
  });
}

test('live records after dead segments are not copied with the records before them', () => {
  const bench = pinned(2);
  for (let index = 1; index <= 1000; index++) bench.append(entry(1, index, 1, 3000));
  bench.settle();
  bench.append(snapshot(1, 850, 1));
  bench.release(1, 850);
  bench.settle();
  writeOn(bench, 1001, 1020);
  expect(bench.state.stats.copiedRecords).toBeGreaterThan(0);
  expect(bench.state.stats.copiedRecords).toBeLessThan(50);
});

test('after a restart a hard state pins no segment, even without writes', () => {
  const bench = new Bench(tinyConfig({ segmentBytes: SEGMENT_BYTES })).open();
  bench.append(hardState(0, 1));
  for (let index = 1; index <= 300; index++) {
    bench.append(entry(0, index, 1, 3000));
    bench.settle();
  }
  const mark = bench.append(snapshot(0, 300, 1));
  while (bench.durable < mark) bench.complete();
  bench.reopen(DROP_ALL);
  bench.release(0, 300);
  bench.runUntilIdle();
  expect(footprintBytes(bench.state)).toBeLessThanOrEqual(2 * SEGMENT_BYTES);
});
