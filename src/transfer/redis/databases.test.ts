import { expect, test } from 'vitest';
import { planOf, type Wish } from './databases.ts';

const others = [2, 20].map((index) => ({ index, keys: 7 }));
const ALL: Wish = { source: null, target: null };

function plan(wish: Wish, isAtLevel: boolean) {
  const first = { index: wish.source ?? 0, keys: 1 };
  return planOf({ first, others, maySelect: true, notes: [] }, wish, async () => isAtLevel);
}

test.each([
  [ALL, true, '0>0 2>2', /^database 20 has 7 keys; .*\/20 .*--db$/],
  [ALL, false, '0>0', /^database 2 has 7 keys; .*feature level 4.*\ndatabase 20 /],
  [{ source: 1, target: null }, true, '1>0', /^database 2 .*\/2 to import them\n/],
  [{ source: 1, target: 5 }, true, '1>5', /^database 2 /],
  [{ source: null, target: 5 }, true, '0>5', /^database 2 /],
])('%j, at level 4: %s, copies %s and names the rest', async (wish, isAtLevel, pairs, left) => {
  const { copies, notes } = await plan(wish, isAtLevel);
  expect(copies.map(({ index, target }) => `${index}>${target}`).join(' ')).toBe(pairs);
  expect(notes.join('\n')).toMatch(left);
});

test('another target than 0 is refused below level 4', async () => {
  await expect(plan({ source: 1, target: 1 }, false)).rejects.toThrow('needs feature level 4');
});
