import { expect, test } from 'vitest';
import { inTurns, median, ratioOf, takeRounds } from './rounds.ts';

test.each([
  ['rotating', 'abc bca cab abc'],
  ['mirrored', 'abc cba abc cba'],
  ['fixed', 'abc abc abc abc'],
] as const)('in %s order, three sides run as %s', async (order, expected) => {
  let turns = '';
  const runs = await inTurns(['a', 'b', 'c'], { rounds: 3, warmUps: 1, order }, (side, round) => {
    turns += side;
    return `${side}${round}`;
  });
  expect(turns.match(/.../g)!.join(' ')).toBe(expected);
  // The warm-up is round 0. Each run belongs to its side, whatever its turn was.
  expect(runs.map((side) => side.join(' '))).toEqual(['a1 a2 a3', 'b1 b2 b3', 'c1 c2 c3']);
});

test('a side starts only when the one before has ended', async () => {
  const events: string[] = [];
  await inTurns(['a', 'b'], { rounds: 1 }, async (side) => {
    events.push(`${side} starts`);
    await Promise.resolve();
    events.push(`${side} ends`);
  });
  expect(events).toEqual(['a starts', 'a ends', 'b starts', 'b ends']);
});

test.each([
  ['++++++++', '++'],
  ['+-++++++', '+-+'],
  ['-----+++', '-----+'],
  ['--------', '------'],
])('rounds go on until two count, or six have run: of %s, %s are taken', async (fates, taken) => {
  const take = async (round: number) => fates[round]!;
  expect((await takeRounds({ rounds: 2 }, take, (fate) => fate === '+')).join('')).toBe(taken);
});

test.each([
  [[3, 1, 2], 2],
  [[4, 1, 2, 3], 2.5],
  [[], 0],
])('the median of %j is %d', (values, expected) => {
  expect(median(values)).toBe(expected);
});

test('a ratio is the median of the ratios within rounds, and not the ratio of the medians', () => {
  expect(ratioOf([10, 40, 90], [20, 10, 100])).toEqual({ median: 0.9, lowest: 0.5, highest: 4 });
});

test('a round without both figures, or with a divisor of 0, has no ratio', () => {
  expect(ratioOf([null, 1, 1, 6, 1], [1, null, 0, 2])).toEqual({
    median: 3,
    lowest: 3,
    highest: 3,
  });
  expect(ratioOf([1], [])).toBeNull();
});
