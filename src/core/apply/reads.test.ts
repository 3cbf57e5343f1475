/** Reads, and scans above all. */

import { describe, expect, test } from 'vitest';
import { newPrng, nextBelow } from '../../base/prng.ts';
import { timesAt } from '../engine/state.ts';
import { TX } from '../transaction.ts';
import { encodeTransaction } from '../transaction-objects.ts';
import { OPERATION, STATUS } from '../types.ts';
import { bytesOf, keyed, onKey, put, putUntil, Replica, readBatch } from './testing/fixture.ts';
import { compareHashes, hashOf } from './testing/fixture-hash.ts';

const START = 0n;

describe('TTL', () => {
  const replica = Replica.formed();
  replica.one(putUntil('k', 'v', 1000), 400);
  const ttl = (stampNow: number, key = 'k', operation: number = TX.TTL) =>
    replica.query(onKey(operation, key), stampNow);

  test('counts from log time or from the stamp that would be written, whichever is later', () => {
    expect(ttl(0).value).toBe('600');
    expect(ttl(399).value).toBe('600');
    expect(ttl(700).value).toBe('300');
  });

  test('is at least 1 ms for a key that is still there', () => {
    expect(ttl(1000).value).toBe('1');
    expect(ttl(5000).value).toBe('1');
  });

  test('is -1 without a deadline, and NOT_FOUND for an absent key', () => {
    replica.one(put('forever', 'v'));
    expect(ttl(0, 'forever')).toMatchObject({ status: STATUS.VALUE, value: '-1' });
    expect(ttl(0, 'absent')).toMatchObject({ status: STATUS.NOT_FOUND, value: '' });
  });

  test('as EXPIRE_TIME is the deadline itself', () => {
    expect(ttl(700, 'k', TX.EXPIRE_TIME).value).toBe('1000');
    expect(ttl(700, 'forever', TX.EXPIRE_TIME).value).toBe('-1');
  });
});

describe('SCAN', () => {
  test('goes through the keys in the order of h, and ends with 0', () => {
    const replica = Replica.formed();
    const keys = Array.from({ length: 100 }, (_, n) => `key ${n}`);
    for (const key of keys) replica.one(put(key, 'v'));
    const found: string[] = [];
    let cursor = START;
    do {
      const page = replica.scan(cursor, 7);
      expect(page.keys.length).toBeLessThanOrEqual(7);
      found.push(...page.keys);
      cursor = page.next;
    } while (cursor !== START);
    expect(found).toEqual([...keys].sort(compareHashes));
  });

  test('names the h of the next key as its cursor, and begins with that key', () => {
    const replica = Replica.formed();
    for (let n = 0; n < 10; n++) replica.one(put(`k${n}`, 'v'));
    const { next } = replica.scan(START, 4);
    const first = replica.scan(next, 1).keys[0]!;
    expect(next).toBe(hashOf(first));
  });

  test('returns every key that is there throughout exactly once, whatever else changes', () => {
    for (const seed of [1, 2, 3]) {
      const prng = newPrng([seed]);
      const replica = Replica.formed();
      const stable = Array.from({ length: 150 }, (_, n) => `stable ${n}`);
      for (const key of stable) replica.one(put(key, 'v'));
      const found: string[] = [];
      let cursor = START;
      do {
        const page = replica.scan(cursor, 1 + nextBelow(prng, 9));
        found.push(...page.keys.filter((key) => key.startsWith('stable')));
        cursor = page.next;
        // Enough comes and goes that shards grow and shrink in between.
        replica.run(
          Array.from({ length: 40 }, () => {
            const key = `other ${nextBelow(prng, 2000)}`;
            return nextBelow(prng, 2) === 0 ? put(key, 'w') : keyed(OPERATION.DELETE, key);
          }),
        );
        replica.step({ kind: 'background', budget: 50 });
      } while (cursor !== START);
      expect([...found].sort()).toEqual([...stable].sort());
    }
  });

  test('leaves out what is due', () => {
    const replica = Replica.formed({}, { expiredPerEntryMax: 1 });
    replica.run([putUntil('a', '1', 5), putUntil('b', '1', 5), put('c', '1')]);
    replica.run([], 6);
    expect(replica.scan(START, 100)).toEqual({ next: START, keys: ['c'] });
  });

  test('returns the keys that have the prefix and match the pattern', () => {
    const replica = Replica.formed();
    replica.run(['user:1', 'user:22', 'use', 'job:1'].map((key) => put(key, 'v')));
    expect(replica.scan(START, 100, '*', 'user:').keys.sort()).toEqual(['user:1', 'user:22']);
    expect(replica.scan(START, 100, '*:?').keys.sort()).toEqual(['job:1', 'user:1']);
    expect(replica.scan(START, 100, '*:?', 'u').keys).toEqual(['user:1']);
  });

  test('ends a page after 1 MiB of keys, even if none of them matches', () => {
    const replica = Replica.formed({}, { regionBytes: 4 * 1024 * 1024 });
    replica.run(Array.from({ length: 20 }, (_, n) => put(`${n}`.padEnd(65_536, '.'), '')));
    expect(replica.scan(START, 100).keys).toHaveLength(16);
    expect(replica.scan(START, 100, 'none')).toEqual({
      next: replica.scan(START, 16).next,
      keys: [],
    });
  });
});

test('an invalid read is malformed, and so is what follows broken bytes', () => {
  const replica = Replica.formed();
  const bad = [
    keyed(OPERATION.PUT, 'k', { value: bytesOf('v') }),
    keyed(OPERATION.GET, 'k', { value: bytesOf('v') }),
    keyed(OPERATION.GET, 'k', { session: 1 }),
    { operation: OPERATION.READ },
    { operation: OPERATION.READ, value: encodeTransaction([onKey(TX.DELETE, 'k')]) },
    { operation: 99 },
  ];
  const rows = replica.read(bad);
  expect(rows.map(({ status }) => status)).toEqual(bad.map(() => STATUS.MALFORMED));
  const batch = readBatch([keyed(OPERATION.GET, 'a'), keyed(OPERATION.GET, 'b')]);
  batch.bytes[0] = 7;
  const out = replica.step({ kind: 'read', batch, times: timesAt(0) });
  expect([...out.reads.status.subarray(0, 2)]).toEqual([STATUS.MALFORMED, STATUS.MALFORMED]);
});
