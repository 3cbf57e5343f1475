import { fileURLToPath } from 'node:url';
import { expect, test } from 'vitest';
import { loadAddon } from '../../src/runtime/native/load.ts';
import { excessesOf, limitsOf } from './limits.ts';
import { type Cost, countCosts } from './run.ts';

const ROOT = fileURLToPath(new URL('../..', import.meta.url));
const ONE_MORE_OBJECT = new URL('./testing/one-more-object.ts', import.meta.url).href;

test.skipIf(loadAddon().addon === null)(
  'one more object for each request fails the check, and two runs count the same calls',
  async () => {
    const plan = { tree: ROOT, nodes: 1, loads: ['set'] };
    const [plain, wasteful] = await Promise.all([
      countCosts(plan),
      countCosts(plan, ['--import', ONE_MORE_OBJECT]),
    ]);
    expect(wasteful[0]!.calls).toEqual(plain[0]!.calls);
    expect(excessesOf(plain, limitsOf(plain))).toEqual([]);
    expect(excessesOf(wasteful, limitsOf(plain))).toEqual([
      expect.stringMatching(/^set, 1 node: \d+ bytes, but the table has \d+$/),
    ]);
  },
);

const costOf = (calls: number, bytes: number, nodes = 1): Cost[] => [
  { load: 'set', nodes, calls: { turn: calls }, bytes: { turn: bytes } },
];

test.each([
  [costOf(99, 100), []],
  [costOf(100, 208), []],
  [costOf(100, 216), ['set, 1 node: 216 bytes, but the table has 200']],
  [costOf(100.01, 200), ['set, 1 node: 100.01 calls, but the table has 100']],
  [costOf(1, 1, 3), ['set, 3 nodes: the table has no such row']],
])('against 100 calls and 200 bytes, %j has the excesses %j', (costs, expected) => {
  expect(excessesOf(costs, limitsOf(costOf(100, 200)))).toEqual(expected);
});

test('on another processor family only the calls are checked', () => {
  const limits = { ...limitsOf(costOf(100, 200)), arch: 'other' };
  expect(excessesOf(costOf(101, 400), limits)).toEqual([expect.stringContaining('101 calls')]);
});
