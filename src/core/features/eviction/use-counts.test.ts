import { expect, test } from 'vitest';
import { UseCounts } from './use-counts.ts';

const KEYS = 200;
const id = (key: number): number => Math.imul(key, 0x9e37_79b1);

function countsOf(policy: 'lru' | 'lfu') {
  const counts = new UseCounts(() => 100 * KEYS);
  counts.isByFrequency = policy === 'lfu';
  counts.setClock(1);
  counts.fit();
  let cold = 1000;
  const use = (key: number, times = 1): void => {
    for (let left = times; left > 0; left--) counts.note(id(key));
  };
  /** So many new keys pass through the full cache. */
  const pass = (keys: number): void => {
    for (let left = keys; left > 0; left--) {
      counts.cacheKeys = KEYS;
      counts.noteNewKey(true);
      use(cold++);
    }
  };
  const firstToGo = (): number => (counts.rankOf(id(1)) < counts.rankOf(id(2)) ? 1 : 2);
  return { counts, use, pass, firstToGo };
}

test('under LRU only the last use counts: within a second, and after a year', () => {
  const { counts, use, pass, firstToGo } = countsOf('lru');
  use(1, 100);
  pass(10);
  use(2);
  expect(firstToGo()).toBe(1);
  counts.setClock(2);
  use(2);
  counts.setClock(365 * 86_400);
  expect(firstToGo()).toBe(1);
  use(1);
  expect(firstToGo()).toBe(2);
});

test.each([
  ['outlives a scan', KEYS, 0, 2],
  ['fades as the working set changes', 20 * KEYS, 0, 1],
  ['fades in an idle hour', 0, 3600, 1],
])('under LFU the weight of a warm key %s', (_, keys, seconds, expected) => {
  const { counts, use, pass, firstToGo } = countsOf('lfu');
  use(1, 20);
  pass(keys);
  counts.setClock(1 + seconds);
  use(2);
  pass(KEYS / 2);
  expect(firstToGo()).toBe(expected);
});
