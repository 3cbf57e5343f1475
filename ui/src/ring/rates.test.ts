import { expect, test } from 'vitest';
import { loadsOf, type Reading } from './rates.ts';

const reading = (atMs: number, leader: number | null, term: number, writes: number): Reading => ({
  atMs,
  groups: [{ id: 3, leader, term, reads: 2 * writes, writes }],
});

test('a load covers all readings of the last term, and none of an earlier leader', () => {
  const old = reading(0, 1, 4, 1_000_000);
  const readings = [
    old,
    reading(1000, 2, 5, 10),
    reading(2000, 2, 5, 10),
    reading(3000, 2, 5, 110),
  ];
  expect(loadsOf(readings).get(3)).toEqual({ reads: 100, writes: 50 });
  expect(loadsOf(readings.slice(0, 2)).size).toBe(0);
});

test('a group without a leader has no load', () => {
  expect(loadsOf([reading(0, null, 4, 5), reading(1000, null, 4, 5)]).size).toBe(0);
});
