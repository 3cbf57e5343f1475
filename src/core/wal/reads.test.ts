import { expect, test } from 'vitest';
import { groupId, logIndex, ZERO_INDEX } from '../../base/units.ts';
import { entryIndex } from '../entry.ts';
import type { EntryRecord } from './live-entries.ts';
import { footprintBytes, usedBytes } from './state.ts';
import { Bench, entry, snapshot, tinyConfig } from './testing/bench.ts';

const GROUP = groupId(0);
const ENTRIES = Array.from({ length: 20 }, (_, at) => entry(0, at + 1, 1, 2_000) as EntryRecord);
const texts = (entries: readonly Uint8Array[]): string[] => entries.map(String);
const WRITTEN = texts(ENTRIES.map(({ bytes }) => bytes));

function filled(): Bench {
  const bench = new Bench(tinyConfig()).open();
  for (const record of ENTRIES) {
    bench.append(record);
    bench.settle();
  }
  return bench;
}

function ask(bench: Bench, first: number, bytesMax = 1_000_000): void {
  bench.step({
    kind: 'read',
    request: { id: 1, group: GROUP, first: logIndex(first), countMax: 100, bytesMax },
  });
}

function read(bench: Bench, first: number, bytesMax?: number): string[] {
  ask(bench, first, bytesMax);
  return texts(bench.settle().reads.pop()!.entries);
}

test('a read crosses segments, and ends at its limit or with the log', () => {
  const bench = filled();
  expect(read(bench, 1)).toEqual(WRITTEN);
  expect(read(bench, 1, 7_000)).toEqual(WRITTEN.slice(0, 2));
  expect(read(bench, 5, 0)).toEqual([WRITTEN[4]]);
  expect(read(bench, 21)).toEqual([]);
});

test('recovery keeps the selected entries, and two segments at a time', () => {
  const bench = filled().fork();
  bench.step({ kind: 'open', keepsEntry: (bytes) => entryIndex(bytes) === 3 });
  const buffers = new Set<Uint8Array>();
  while (bench.recovered === null) {
    for (const { bytes } of bench.state.recovery!.loaded) buffers.add(bytes);
    bench.complete();
  }
  const { entries, outline } = bench.recovered.groups[0]!;
  expect([buffers.size, texts(entries), outline!.count]).toEqual([2, [WRITTEN[2]], 20]);
  expect(read(bench, 1)).toEqual(WRITTEN);
});

test.each([
  ['an error', { code: 'EIO' }, 'EIO in a read of entry 1 of group 0'],
  ['a short read', { bytes: new Uint8Array(20) }, 'a wrong checksum'],
  [
    'another entry',
    { bytes: Uint8Array.of(...new Uint8Array(16), ...ENTRIES[1]!.bytes) },
    'a wrong checksum',
  ],
] as const)('%s is tried again, and reported if it stays', (_, wrong, fault) => {
  const bench = filled();
  const readAfter = (failures: number) => {
    ask(bench, 1, 0);
    for (let n = 0; n < failures; n++)
      bench.step({ kind: 'disk', completion: { ...bench.disk.complete(0), ...wrong } });
    return bench.settle().reads.pop()!;
  };
  expect(texts(readAfter(3).entries)).toEqual([WRITTEN[0]]);
  expect(readAfter(4)).toMatchObject({ entries: [], fault: expect.stringContaining(fault) });
  expect(bench.failed).toBe(false);
});

test('retained entries do not count as used, and the oldest give way to the limit', () => {
  const bench = filled();
  const { segmentBytes } = bench.config;
  bench.step({ kind: 'retain', bytesMax: 100 * segmentBytes });
  bench.append(snapshot(0, 20, 1));
  bench.step({ kind: 'release', group: GROUP, index: logIndex(20), retainedAfter: ZERO_INDEX });
  bench.runUntilIdle();
  expect(usedBytes(bench.state)).toBeLessThanOrEqual(2 * segmentBytes);
  expect(read(bench, 1)).toEqual(WRITTEN);
  bench.step({ kind: 'retain', bytesMax: 6 * segmentBytes });
  expect(footprintBytes(bench.settle().state)).toBe(5 * segmentBytes);
  expect([read(bench, 1), read(bench, 16)]).toEqual([[], WRITTEN.slice(15)]);
  expect(footprintBytes(bench.reopenProcess().state)).toBeLessThanOrEqual(3 * segmentBytes);
});
