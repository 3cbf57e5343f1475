import { expect, test } from 'vitest';
import { defaultQuotaBytes, isDefaultQuota, quotaForDisk } from './default-quota.ts';

const [MIB, GIB] = [2 ** 20, 2 ** 30];

test.each([
  [0, 1, 3, 0],
  [9, 1, 3, 2047],
  [72, 1, 1, 22_527],
  [75, 1, 3, 18_431],
  [100, 1, 3, 24_575],
  [100, 12, 3, 2047],
  [100_000, 1, 3, 1_048_575],
])('%d GiB of disk give each of %d groups on %d nodes %d MiB', (gib, groups, members, mib) => {
  expect(quotaForDisk(gib * GIB, groups, members)).toBe(mib * MIB);
});

test('a default quota fits its disk, and a restore can tell it from a round one', () => {
  for (const groups of [1, 3, 32]) {
    expect(isDefaultQuota(defaultQuotaBytes(groups), groups)).toBe(true);
    for (let gib = 8; gib < 10_000; gib += 7) {
      const quota = quotaForDisk(gib * GIB, groups, 3);
      expect(4 * groups * quota + GIB).toBeLessThan(gib * GIB);
      expect(isDefaultQuota(quota, groups)).toBe(true);
      expect(isDefaultQuota(quota + MIB, groups)).toBe(false);
    }
  }
});
