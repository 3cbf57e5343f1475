import { expect, test } from 'vitest';
import { defaultQuotaBytes, isDefaultQuota, quotaForDisk } from './default-quota.ts';

const [MIB, GIB] = [2 ** 20, 2 ** 30];

test.each([
  [0, 1, 0],
  [9, 1, 2047],
  [75, 1, 16_383],
  [100, 1, 24_575],
  [100, 12, 2047],
  [100_000, 1, 1_048_575],
])('%d GiB of disk give each of %d groups %d MiB', (gib, groups, mib) => {
  expect(quotaForDisk(gib * GIB, groups)).toBe(mib * MIB);
});

test('a default quota fits its disk, and a restore can tell it from a round one', () => {
  for (const groups of [1, 3, 32]) {
    expect(isDefaultQuota(defaultQuotaBytes(groups), groups)).toBe(true);
    for (let gib = 8; gib < 10_000; gib += 7) {
      const quota = quotaForDisk(gib * GIB, groups);
      expect(4 * groups * quota + GIB).toBeLessThan(gib * GIB);
      expect(isDefaultQuota(quota, groups)).toBe(true);
      expect(isDefaultQuota(quota + MIB, groups)).toBe(false);
    }
  }
});
