import { expect, test } from 'vitest';
import { EPOCH_MS, etcdRevisionAt, revisionAt } from '../revisions.ts';

const YEAR_MS = 365 * 86_400_000;
const time = EPOCH_MS + 2 * YEAR_MS;

test("etcd's revision keeps 14 digits through forty years of restores", () => {
  let etcdRevision = 5;
  for (let now = time; now < time + 40 * YEAR_MS; now += YEAR_MS)
    etcdRevision = etcdRevisionAt(now, [{ etcdRevision, time: now - 1000 }]) + 1e9;
  expect(etcdRevision).toBeLessThan(1e14);
});

test.each([5, 5e13, revisionAt(time)])(
  'from %d, a restore stays above lost writes and an earlier restore',
  (etcdRevision) => {
    const after = (seconds: number) =>
      etcdRevisionAt(time + 1000 * seconds, [{ etcdRevision, time }]);
    expect(after(-60)).toBeGreaterThanOrEqual(etcdRevision);
    expect(after(60)).toBeGreaterThan(etcdRevision + 60 * 50_000);
    expect(after(120)).toBeGreaterThan(after(60) + 60 * 50_000);
  },
);
