import { expect, test } from 'vitest';
import { clearList, dropFirst, takeFirst } from './lists.ts';

test('clearList empties a list in place', () => {
  const list = [1, 2, 3];
  const same = list;
  clearList(list);
  expect(same).toEqual([]);
  clearList(list);
  expect(same).toEqual([]);
});

test('takeFirst takes the items in order, also the last', () => {
  const list = [1, 2, 3];
  expect([takeFirst(list), takeFirst(list), takeFirst(list), list]).toEqual([1, 2, 3, []]);
});

test.each([0, 1, 2, 3])('dropFirst keeps what follows the first %i items', (count) => {
  const list = [1, 2, 3];
  dropFirst(list, count);
  expect(list).toEqual([1, 2, 3].slice(count));
});
