import { expect, test } from 'vitest';
import { encodeUtf8 } from '../../base/text.ts';
import { newRecordView } from '../../core/engine/table/record.ts';
import { rowsOf, surveys } from './survey.ts';
import { COUNTERS_MAX, ROWS_MAX, Tally } from './tally.ts';
import type { Usage } from './types.ts';

type Key = readonly [name: string, bytes: number];

/** `bytes` is what the key counts in all. */
function tallyOf(keys: readonly Key[], prefix = ''): Tally {
  const tally = new Tally(0, encodeUtf8(prefix), 'bytes');
  const record = newRecordView();
  for (const [name, bytes] of keys) {
    record.bytes = encodeUtf8(name);
    record.keyBytes = record.bytes.length;
    record.valueBytes = bytes - record.keyBytes - 64;
    if (tally.wants(record)) tally.add(record, 6, bytes);
  }
  return tally;
}

/** By prefix: what the first page says, if it covers that share. */
async function bytesOf(usage: Usage, covered = 1): Promise<Record<string, number>> {
  const { value } = await surveys(async () => ({
    ...usage,
    covered,
    cursor: null,
    otherBytes: 0,
  })).next();
  return Object.fromEntries(rowsOf(value.trees).map(([{ prefix, bytes }]) => [prefix, bytes]));
}

test('few prefixes are exact, and one that only leads to another is left out', async () => {
  const keys: Key[] = [
    ['app:prod/a', 100],
    ['app:prod/b:1', 200],
    ['apple', 400],
    ['x:1', 800],
  ];
  expect(await bytesOf(tallyOf(keys).addUp())).toEqual({
    '': 1500,
    'x:': 800,
    'app:prod/': 300,
    'app:prod/b:': 200,
  });
  expect(await bytesOf(tallyOf(keys, 'app').addUp())).toMatchObject({ app: 700, 'app:prod/': 300 });
});

test('among a prefix for every key, a few heavy keys and many light ones are both found', async () => {
  const keys = Array.from({ length: 30_000 }, (_, at): Key => {
    if (at % 3000 === 2999) return [`user:heavy:${at}`, 50_000];
    return at > 1000 && at % 10 === 0 ? [`user:light:${at}`, 100] : [`user:${at}:a:b:c:d`, 100];
  });
  const tally = tallyOf(keys);
  expect(tally.counters).toBeLessThanOrEqual(COUNTERS_MAX);
  const usage = tally.addUp();
  expect(usage.prefixes).toHaveLength(1 + ROWS_MAX);
  const found = await bytesOf(usage);
  expect(Object.keys(found)).toEqual(['', 'user:', 'user:heavy:', 'user:light:']);
  expect(found['user:heavy:']).toBe(500_000);
  expect(found['user:light:']! / 289_900).toBeGreaterThan(0.95);
});

test('a sample is scaled up, but not a huge key that happens to be in it', async () => {
  const keys = Array.from({ length: 1000 }, (_, at): Key => [`small:${at}`, 100]);
  const usage = tallyOf([...keys, ['queue:jobs', 900_000]]).addUp();
  expect(await bytesOf(usage, 0.1)).toEqual({ '': 1_900_000, 'small:': 1e6, 'queue:': 900_000 });
});
