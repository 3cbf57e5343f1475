import { afterEach, beforeEach, expect, test, vi } from 'vitest';
import { encodeCommands } from '../../core/protocol/resp/client.ts';
import { UnitReader } from '../follow/units.ts';
import { ChangedKeys } from './changed-keys.ts';

beforeEach(() => void vi.useFakeTimers());
afterEach(() => void vi.useRealTimers());

function note(keys: ChangedKeys, ...lines: string[]): void {
  const reader = new UnitReader({ source: 'm', history: 'h', offset: 0, database: 0 });
  Array.from(keys.noting('m', reader.units(encodeCommands(lines.map((it) => it.split(' '))))));
}

function takeQuiet(keys: ChangedKeys): string[] {
  vi.advanceTimersByTime(1000);
  return keys.take(10);
}

test('a key waits once it is quiet, unless its command states the whole result', () => {
  const keys = new ChangedKeys();
  note(keys, 'SET a 1', 'DEL b', 'INCR c', 'SELECT 2', 'MOVE d 3');
  expect([keys.take(10), keys.count]).toEqual([[], 3]);
  expect(takeQuiet(keys)).toEqual(['m 0 c', 'm 2 d', 'm 3 d']);
  expect(keys.count).toBe(3);
  keys.release(['m 0 c']);
  expect(takeQuiet(keys)).toEqual(['m 0 c']);
});

test.each(['SET a 1', 'DEL a', 'APPEND a 1', 'RENAME b a', 'FLUSHALL', 'SWAPDB 0 1'])(
  '%s makes a reading stale, and has a differing key compared again',
  (line) => {
    const [reading, differing] = [new ChangedKeys(), new ChangedKeys()];
    reading.add('m 0 a');
    reading.take(10);
    differing.differing.set('m 0 a', 'a differs');
    expect(reading.isStale('m 0 a')).toBe(false);
    for (const keys of [reading, differing]) note(keys, line);
    expect([reading.isStale('m 0 a'), differing.differing.size]).toEqual([true, 0]);
    expect(takeQuiet(differing)).toContain('m 0 a');
  },
);

test('a scan takes the place of keys that have no name in the stream, or are too many', () => {
  const keys = new ChangedKeys();
  keys.needsScan = false;
  note(keys, 'FLUSHDB ASYNC');
  expect(keys.needsScan).toBe(false);
  note(keys, 'SWAPDB 0 1');
  expect(keys.needsScan).toBe(true);
  keys.needsScan = false;
  for (let n = 0; n < 1100; n++) keys.add(`${n}`.padEnd(65_000));
  expect([keys.needsScan, keys.count < 100]).toEqual([true, true]);
});
