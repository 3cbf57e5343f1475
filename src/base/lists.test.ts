import { expect, test } from 'vitest';
import { clearList } from './lists.ts';

test('clearList empties a list in place', () => {
  const list = [1, 2, 3];
  const same = list;
  clearList(list);
  expect(same).toEqual([]);
  clearList(list);
  expect(same).toEqual([]);
});
