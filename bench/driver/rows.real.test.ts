/** Rows with contestants that start no process, and the verdicts on their ratios. */
import { existsSync } from 'node:fs';
import { expect, test } from 'vitest';
import { ANONYMOUS } from '../../src/client/access.ts';
import { compare, type Limits, reportOf } from './contest.ts';
import type { Contestant } from './contestant.ts';
import { type Load, measureRows } from './rows.ts';

/** A contestant's port is also the rate that the load reports for it. */
function newField() {
  const events: string[] = [];
  const folders: string[] = [];
  const contestant = (name: string, port: number): Contestant => ({
    name,
    async boot(folder, cleanup) {
      events.push(`start ${name}`);
      folders.push(folder);
      cleanup.defer(() => void events.push(`stop ${name}`));
      return { kind: 'redis', folder, access: ANONYMOUS, ports: [port], pids: [process.pid] };
    },
    fill: async () => events.push(`fill ${name}`),
  });
  const load: Load = ({ ports }) => ({ send: async () => ({ requests: 1, rate: ports[0]! }) });
  return {
    events,
    folders,
    load,
    a: contestant('a', 6),
    b: contestant('b', 3),
    c: contestant('c', 2),
  };
}

test('a contestant lives from its first row to its last, and a variant shares its processes', async () => {
  const { events, folders, load, a, b, c } = newField();
  const slow: Load = () => ({ send: async () => ({ requests: 1, rate: 1 }) });
  const comparisons = await measureRows(
    [
      { name: 'first', load, pairs: [[a, b]] },
      {
        name: 'second',
        load,
        pairs: [
          [a, c],
          [a, { ...a, name: 'slow a', load: slow }],
        ],
      },
    ],
    { rounds: 2, warmUps: 1 },
  );
  expect(events.join(', ')).toBe(
    'start a, fill a, start b, fill b, stop b, start c, fill c, stop a, stop c',
  );
  expect(folders.filter(existsSync)).toEqual([]);
  expect(comparisons).toMatchObject([
    {
      load: 'first',
      ratios: { rate: { median: 2 } },
      pair: [{ runs: { length: 2 } }, { name: 'b' }],
    },
    { load: 'second', ratios: { rate: { median: 3 } } },
    { load: 'second', ratios: { rate: { median: 6 } } },
  ]);
});

test('a cold row starts and fills its contestants for each run', async () => {
  const { events, load, a, b } = newField();
  await measureRows([{ name: 'cold', load, pairs: [[a, b]], isCold: true }], { rounds: 2 });
  expect(events).toEqual([...'abba'].flatMap((it) => [`start ${it}`, `fill ${it}`, `stop ${it}`]));
});

test.each([false, true])("a load's clients end before its server (cold: %s)", async (isCold) => {
  const { events, load, a } = newField();
  const withClient: Load = (server, cleanup) => {
    cleanup.defer(() => void events.push('close'));
    return load(server, cleanup);
  };
  await measureRows([{ name: 'row', load: withClient, pairs: [[a, a]], isCold }], { rounds: 1 });
  expect(events).toEqual(['start a', 'fill a', 'close', 'stop a']);
});

test('a load that fails stops all contestants and removes their data', async () => {
  const { events, folders, a, b } = newField();
  const load: Load = () => ({ send: () => Promise.reject(new Error('refused')) });
  const measuring = measureRows([{ name: 'fails', load, pairs: [[a, b]] }], { rounds: 1 });
  await expect(measuring).rejects.toThrow('refused');
  expect(events.slice(-2)).toEqual(['stop b', 'stop a']);
  expect(folders.filter(existsSync)).toEqual([]);
});

const OURS = { name: 'ours', runs: [{ rate: 8, cpuUs: 1 }], totals: { direct: 90 } };
const THEIRS = { name: 'theirs', runs: [{ rate: 10, cpuUs: 2 }] };

test.each<[Limits, boolean]>([
  [{}, false],
  [{ rate: { min: 0.8 }, cpuUs: { max: 0.5 } }, false],
  [{ rate: { min: 0.9 }, cpuUs: { max: 0.5 } }, true],
  [{ rate: { min: 0.8 }, cpuUs: { max: 0.4 } }, true],
  [{ direct: { min: 90 } }, false],
  [{ direct: { min: 95 } }, true],
  [{ unmeasured: { min: 0 } }, true],
])('the ratios 0.8 and 0.5, and a total of 90, miss %j: %s', (limits, isMissed) => {
  expect(reportOf([compare('get', [OURS, THEIRS, limits])], {}).isPassed).toBe(!isMissed);
});

test('a line of the table has medians, ratios, totals and the verdict of its own pair', () => {
  const comparisons = [
    compare('get', [OURS, THEIRS, { rate: { min: 2 } }]),
    compare('get', [{ ...THEIRS, doubt: 'the leader changed' }, THEIRS]),
  ];
  const { text } = reportOf(comparisons, { rate: 'per second', direct: 'direct', other: 'other' });
  expect(
    text
      .trim()
      .split('\n')
      .map((line) => line.split(/ {2,}/).join('|')),
  ).toEqual([
    'per second|ratio (spread)|direct|limits',
    'get|ours ÷ theirs|8 ÷ 10|0.80 (0.80-0.80)|90|per second: ratio ≥ 2, MISSED',
    'get|theirs ÷ theirs|10 ÷ 10|1.00 (1.00-1.00)|UNRELIABLE: the leader changed',
  ]);
});
