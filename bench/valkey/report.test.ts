import { expect, test } from 'vitest';
import type { Target } from './loads.ts';
import { cellsOf, directShareOf, isMissed, rowsOf, type Series } from './report.ts';

/** A round is its rate, and then the CPU of each process. */
function seriesOf(role: Series['role'], ...rounds: [number, ...number[]][]): Series {
  const measured = rounds.map(([rate, ...micros]) => ({ rate, micros }));
  return { name: role, role, rounds: measured, directShare: null, hasNewLeader: false };
}

const rowsFor = (target: Target, ...all: Series[]) =>
  rowsOf({ name: 'get', targets: { one: target } }, 'one', all);

test('a ratio is the median of the ratios within rounds, and CPU is that of the first process', () => {
  const subject = seriesOf('subject', [10, 1, 3], [40, 2, 6], [90, 9, 3]);
  const valkey = seriesOf('valkey', [20, 2, 0], [10, 2, 0], [100, 3, 0]);
  expect(rowsFor({}, subject, valkey)).toMatchObject([
    {
      rate: { median: 0.9, lowest: 0.5, highest: 4 },
      cpu: { median: 1, lowest: 0.5, highest: 3 },
      allCpu: { median: 4 },
    },
  ]);
});

test('only the row of this tree against Valkey has the target', () => {
  const all = (['subject', 'valkey', 'tree', 'noise'] as const).map((it) => seriesOf(it, [1, 1]));
  const cells = rowsFor({ rateMin: 2 }, ...all).map(cellsOf);
  expect(cells.map((row) => [row[2], row.at(-1)])).toEqual([
    ['subject ÷ valkey', 'rate ≥ 2, MISSED'],
    ['subject ÷ tree', ''],
    ['noise ÷ valkey', ''],
  ]);
});

test.each([
  [{ rateMin: 0.8 }, false],
  [{ rateMin: 0.9 }, true],
  [{ rateMin: 0.9, cpuMax: 0.5 }, false],
  [{ rateMin: 0.8, cpuMax: 0.4 }, true],
  [{ directMin: 0.9 }, false],
  [{ directMin: 0.95 }, true],
])('rate 0.8, CPU 0.5 and nine tenths without a turn miss %j: %s', (target, expected) => {
  const subject = { ...seriesOf('subject', [8, 1]), directShare: 0.9 };
  expect(rowsFor(target, subject, seriesOf('valkey', [10, 2])).map(isMissed)).toEqual([expected]);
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
