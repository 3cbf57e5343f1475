import { expect, test } from 'vitest';
import { expectChanges } from './changing-fields.ts';

test('expectChanges leaves every field as it was', () => {
  const list = [1];
  const state = { count: 3, stamp: 0, name: 'a', isOn: false, next: null, list };
  const before = { ...state };
  expect(expectChanges(state, 'stamp')).toBe(state);
  expect(state).toStrictEqual(before);
  expect(state.list).toBe(list);
});
