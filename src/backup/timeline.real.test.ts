import { expect, test } from 'vitest';
import { type Archive, type Full, newArchive } from './archive.ts';
import { GroupTail } from './archiving/group-tail.ts';
import type { Gap } from './manifest.ts';
import { MemoryPlace } from './testing/backup-stage.ts';
import { faultsOf, periodsOf, planAt, planLatest } from './timeline.ts';

type Log = readonly [after: number, index: number, from: number, time: number, offset?: number];
type Base = readonly [index: number, time: number];

/** The head stands at the end of the last log file. */
function archiveOf(bases: readonly Base[], logs: readonly Log[], gaps: Gap[] = []): Archive {
  const archive = newArchive(new MemoryPlace(), 'id');
  for (const [index, time] of bases) {
    const manifest = { origin: 'follow', groups: [{ group: 0, index, time, offset: 0 }] };
    archive.fulls.push({ name: `base ${index}`, manifest } as unknown as Full);
  }
  for (const [after, index, from, time, offset = 0] of logs) {
    archive.logs.push({ name: `${index}`, bytes: 1, group: 0, after, index, from, time, offset });
  }
  const head = { ...archive.logs.at(-1)!, term: 1, first: logs[0]![0], gaps };
  const { name: _, ...group } = head;
  archive.head = { kind: 'head', cluster: 'id', groups: [group], bases: [] };
  return archive;
}

const BASES: readonly Base[] = [
  [5, 100],
  [25, 350],
];
const BEFORE: Log = [0, 10, 50, 200];
const BETWEEN: Log = [10, 20, 200, 300];
const AFTER: Log = [20, 30, 300, 400];

test('a moment takes the newest snapshot before it, with the older ones in reserve', () => {
  const archive = archiveOf(BASES, [BEFORE, BETWEEN, AFTER]);
  const basesAt = (ms: number) => planAt(archive, ms, null).groups[0]!.bases.map((it) => it.name);
  expect([349, 350].map(basesAt)).toEqual([['base 5'], ['base 25', 'base 5']]);
  expect(planLatest(archive).time).toBe(400);
  for (const ms of [99, 401]) expect(() => basesAt(ms)).toThrow(/BACKUP_NOT_FOUND.*--at takes/);
});

test('a hole is a fault unless the head knows it as a gap', () => {
  const missing = archiveOf(BASES, [BEFORE, AFTER]);
  const gap = archiveOf(BASES, [BEFORE, AFTER], [{ after: 10, until: 20 }]);
  expect(periodsOf(gap).flatMap(({ from, to }) => [from, to])).toEqual([100, 200, 350, 400]);
  expect(faultsOf(gap)).toEqual([]);
  expect(faultsOf(missing)).toEqual([expect.stringMatching(/is missing: entries 11 to 20/)]);
  expect(() => planAt(gap, 250, null)).toThrow(/BACKUP_NOT_FOUND.*gap: entries 11 to 20/);
  expect(() => planAt(missing, 250, null)).toThrow(/BACKUP_DAMAGED/);
});

test('the latest state is refused, rather than an older one taken', () => {
  const archive = archiveOf([BASES[0]!], [BEFORE, AFTER]);
  expect(() => planLatest(archive)).toThrow(/the latest state cannot be restored/);
});

test('a time that the clocks showed twice needs a choice', () => {
  const archive = archiveOf([BASES[0]!], [BEFORE, BETWEEN, [20, 30, 300, 500, 150]]);
  expect(() => planAt(archive, 250, null)).toThrow(/AMBIGUOUS.*--occurrence 1.*--occurrence 2/);
  expect([1, 2].map((it) => planAt(archive, 250, it).groups[0]!.time)).toEqual([250, 400]);
  expect(planAt(archive, 340, null).groups[0]!.time).toBe(490);
});

test('a position without new entries moves the mark, and makes no file', () => {
  const pieces: unknown[] = [];
  const mark = { group: 0, index: 5, term: 1, time: 100, offset: 0 };
  const tail = new GroupTail(mark, 100, (piece) => pieces.push(piece));
  tail.expect({ ...mark, time: 200 }, 7);
  tail.expect({ ...mark, index: 6, time: 300 }, 8);
  expect(pieces).toEqual([{ mark: { ...mark, time: 200 }, file: null, gap: null, askedAt: 7 }]);
  expect(tail.isBehind).toBe(true);
});

test('a listed snapshot may be gone once the log starts at a later one', () => {
  const [gone, kept] = [1, 2].map((day) => `3891dec3288d-base-2026010${day}T000000.000Z.apexkv`);
  const faultsWith = (logs: readonly Log[]): string[] => {
    const archive = archiveOf([[10, 200]], logs);
    Object.assign(archive.fulls[0]!, { name: kept });
    archive.head = { ...archive.head!, bases: [gone!, kept!] };
    return faultsOf(archive);
  };
  expect(faultsWith([BETWEEN, AFTER])).toEqual([]);
  expect(faultsWith([BEFORE, BETWEEN, AFTER])).toEqual([`${gone} is missing`]);
});
