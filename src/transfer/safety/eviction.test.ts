import { expect, test } from 'vitest';
import { evictionOf, evictsAlike } from './eviction.ts';

const MIB = 1024 * 1024;

test.each([
  [160, 150],
  [8192, 8128],
])('a cache with a quota of %d MiB may open with %d MiB, as a leader allows', (quota, most) => {
  const memory = { groups: 1, policy: 'allkeys-lru', maxmemory: 0, quota: quota * MIB };
  expect(evictionOf('west', { ...memory, fullest: most * MIB })).toBeNull();
  expect(evictionOf('west', { ...memory, fullest: most * MIB + 1 })).toMatch(/config set quota/);
});

test('the advised quota is one that a cluster accepts', () => {
  const memory = { groups: 1, policy: 'allkeys-lru', maxmemory: 0, quota: 15_000 * MIB };
  const full = { ...memory, fullest: 15_000 * MIB };
  const largest = { ...memory, quota: 10 ** 6 * MIB, fullest: 10 ** 6 * MIB };
  expect(evictionOf('west', largest)).toContain('quota 1048576MiB');
  expect(evictionOf('west', full)).toContain('quota 18750MiB');
});

test('equal room does not excuse a standby that is far fuller than its source', () => {
  const cache = {
    groups: 4,
    policy: 'allkeys-lru',
    maxmemory: 300 * MIB,
    quota: 1024 * MIB,
  };
  const holding = (mebibytes: number) => ({ ...cache, fullest: mebibytes * MIB });
  expect(evictsAlike(holding(100), holding(101))).toBe(true);
  expect(evictsAlike(holding(150), holding(151))).toBe(true);
  expect(evictsAlike(holding(90), holding(250))).toBe(false);
});
