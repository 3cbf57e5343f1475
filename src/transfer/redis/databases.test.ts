import { expect, test } from 'vitest';
import { planOf, type Wish } from './databases.ts';

const others = [2, 20].map((index) => ({ index, keys: 7 }));
const ALL: Wish = { source: null, target: null };

function plan(wish: Wish) {
  const first = { index: wish.source ?? 0, keys: 1 };
  return planOf(
    { first, others, knowsOthers: true, maySelect: true, isInCluster: false, notes: [] },
    wish,
  );
}

test.each([
  [ALL, '0>0 2>2', /^database 20 has 7 keys; .*\/20 .*--db$/],
  [{ source: 1, target: null }, '1>0', /^$/],
  [{ source: 1, target: 5 }, '1>5', /^$/],
  [{ source: null, target: 5 }, '0>5', /^database 2 /],
])('%j copies %s and names the rest', (wish, pairs, left) => {
  const { copies, gaps } = plan(wish);
  expect(copies.map(({ index, target }) => `${index}>${target}`).join(' ')).toBe(pairs);
  expect(gaps.map(({ text }) => text).join('\n')).toMatch(left);
});
