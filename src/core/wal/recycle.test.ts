import { expect, test } from 'vitest';
import type { DiskCode } from '../disk.ts';
import { footprintBytes } from './state.ts';
import { Bench, entry, snapshot, tinyConfig } from './testing/bench.ts';
import { DROP_ALL, KEEP_ALL } from './testing/crash-disk.ts';

const { segmentBytes } = tinyConfig();
/** Three flushes fill a segment. */
const ENTRIES = 12;
/** Too large to be copied forward. */
const ENTRY_BYTES = 3000;

/** A log of four full segments. */
function filled(segmentsMax: number): Bench {
  const bench = new Bench(tinyConfig()).open();
  bench.step({ kind: 'recycle', bytesMax: segmentsMax * segmentBytes });
  for (let index = 1; index <= ENTRIES; index++) {
    bench.append(entry(0, index, 1, ENTRY_BYTES));
    bench.settle();
  }
  return bench;
}

function released(bench: Bench): Bench {
  bench.append(snapshot(0, ENTRIES, 1));
  bench.release(0, ENTRIES);
  return bench.runUntilIdle();
}

const filesOf = ({ disk }: Bench): string[] => disk.list().map(({ name }) => name);

const freeFiles = (bench: Bench): string[] =>
  filesOf(bench).filter((name) => name.endsWith('.free'));

test.each([
  [8, 4],
  [3, 1],
  [0, 0],
])('with a limit of %i segments, the log keeps %i dead files', (segmentsMax, kept) => {
  const bench = released(filled(segmentsMax));
  expect(freeFiles(bench)).toHaveLength(kept);
  // The tail and the spare come on top.
  expect(footprintBytes(bench.state)).toBe((kept + 2) * segmentBytes);
});

test('new segments use the kept files, and their old flushes are not recovered', () => {
  const bench = released(filled(8));
  for (let index = ENTRIES + 1; index <= 2 * ENTRIES; index++) {
    bench.append(entry(0, index, 1, ENTRY_BYTES));
    bench.settle();
    expect(filesOf(bench)).toHaveLength(6);
  }
  expect(freeFiles(bench)).toEqual([]);
  bench.reopen(DROP_ALL);
  expect(bench.recovered!.groups[0]!.entries).toHaveLength(ENTRIES);
});

test('a lower limit removes kept files', () => {
  const bench = released(filled(8));
  bench.step({ kind: 'recycle', bytesMax: 0 });
  expect(filesOf(bench.settle())).toHaveLength(2);
});

test.each([DROP_ALL, KEEP_ALL])('recovery removes kept files under either name', (choice) => {
  const bench = released(filled(8));
  bench.reopen(choice);
  expect(filesOf(bench)).toHaveLength(2);
});

/** The log keeps one file, and its rename fails. */
function failRename(code: DiskCode): Bench {
  const bench = filled(3);
  // This starts the fifth segment, so that the next spare is renamed before the fault.
  bench.append(entry(0, ENTRIES + 1, 1));
  bench.settle().disk.failNext = { kind: 'rename', code };
  bench.append(snapshot(0, ENTRIES + 1, 1));
  return bench.runUntilIdle();
}

test('a file that cannot be renamed on a full disk is removed', () => {
  const bench = failRename('ENOSPC');
  expect(freeFiles(bench)).toEqual([]);
  expect(filesOf(bench)).toHaveLength(2);
});

test('an I/O error in the rename stops the log', () => {
  expect(failRename('EIO').failed).toBe(true);
});
