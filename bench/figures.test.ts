/** The benchmarks' calculations. */
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import { compare } from './driver/contest.ts';
import { tableOf } from './driver/table.ts';
import { diskUsage } from './memory/disk-usage.ts';
import { selfTimes } from './node/cpu-profile.ts';
import { withinNoise } from './redis/regressions.ts';
import { directShareOf } from './redis/runs.ts';

test('self times are summed by function, without the idle loop, the greatest first', () => {
  const frame = (functionName: string, url: string, lineNumber: number) => ({
    functionName,
    url,
    lineNumber,
  });
  const times = selfTimes({
    nodes: [
      { id: 1, callFrame: frame('(idle)', '', -1) },
      { id: 2, callFrame: frame('locate', 'file:///there/src/core/engine/table/table.ts', 59) },
      { id: 3, callFrame: frame('write', '', -1) },
      { id: 4, callFrame: frame('locate', 'file:///there/src/core/engine/table/table.ts', 59) },
    ],
    samples: [1, 2, 3, 4, 1],
    timeDeltas: [900, 20, 10, 10, 900],
  });
  expect(times).toEqual([
    { name: 'locate', where: 'src/core/engine/table/table.ts:60', share: 0.75 },
    { name: 'write', where: '', share: 0.25 },
  ]);
});

test('a table aligns its first column left and the others right', () => {
  expect(
    tableOf([
      ['', 'A'],
      ['keys', '1'],
      ['k', '100'],
    ]),
  ).toBe('        A\nkeys    1\nk     100\n');
});

test('log and snapshots are counted separately, and other files are ignored', () => {
  const directory = mkdtempSync(join(tmpdir(), 'apex-kv-bench-'));
  onTestFinished(() => rmSync(directory, { recursive: true }));
  for (const [name, bytes] of [
    ['wal-0000000000000001.segment', 10],
    ['wal-next.tmp', 5],
    ['snapshot-0-7', 3],
    ['identity', 100],
  ] as const) {
    writeFileSync(join(directory, name), new Uint8Array(bytes));
  }
  expect(diskUsage(directory)).toEqual({ logBytes: 15, snapshotBytes: 3 });
});

test('the share without a turn counts all reasons, and only what came between two scrapes', () => {
  const metrics = (direct: number, ...turns: number[]) =>
    [
      '# TYPE apex_direct_reads_total counter',
      `apex_direct_reads_total ${direct}`,
      ...turns.map((count, at) => `apex_turn_reads_total{reason="r${at}"} ${count}`),
    ].join('\n');
  expect(directShareOf(metrics(10, 500), metrics(100, 504, 6))).toBe(0.9);
  expect(directShareOf('apex_keys 1', 'apex_keys 2')).toBeNull();
});

test.each([
  { ours: 91, copy: [100, 100, 100], isMissed: false },
  { ours: 89, copy: [100, 100, 100], isMissed: true },
  { ours: 81, copy: [100, 80, 100], isMissed: false },
  { ours: 81, copy: [100, 125, 100], isMissed: false },
  { ours: 79, copy: [100, 125, 100], isMissed: true },
])('a rate of $ours % beside copies at $copy is a regression: $isMissed', (it) => {
  const series = (rates: number[]) => ({ name: '', runs: rates.map((rate) => ({ rate })) });
  const against = (rates: number[]) => compare('', [series(rates), series([100, 100, 100])]);
  const judged = withinNoise(against([it.ours, it.ours, it.ours]), against(it.copy));
  expect(judged.isMissed).toBe(it.isMissed);
});
