/** Deadlines pass by log time, N keys an entry, in the order (deadline, h). */

import { expect, test } from 'vitest';
import { fromHex } from '../../../base/bytes.ts';
import { checkWholeStore } from '../../apply/check.ts';
import { dump, keyed, onKey, put, putUntil, Replica, textOf } from '../../apply/testing/fixture.ts';
import { compareHashes } from '../../apply/testing/fixture-hash.ts';
import { swap } from '../../apply/testing/plan.ts';
import { TX } from '../../transaction.ts';
import { OPERATION, STATUS } from '../../types.ts';
import { earliestDeadline } from '../databases.ts';

const KEYS = Array.from({ length: 40 }, (_, n) => `key ${n}`);

test('a key is there at its deadline and gone when log time is past it', () => {
  const replica = Replica.formed();
  replica.one(putUntil('k', 'v', 100));
  replica.run([], 100);
  expect(replica.get('k').status).toBe(STATUS.VALUE);
  replica.run([], 101);
  expect(replica.get('k').status).toBe(STATUS.NOT_FOUND);
  expect(replica.state.table.keys).toBe(0);
});

test('an entry removes at most N keys, the earliest deadlines first, ties in the order of h', () => {
  // Many enough that a shard has several keys with one deadline.
  const keys = Array.from({ length: 400 }, (_, n) => `key ${n}`);
  const replica = Replica.formed({}, { expiredPerEntryMax: 53 });
  replica.run(keys.map((key, n) => putUntil(key, 'v', 50 + (n % 2))));
  const order = keys
    .map((key, n) => ({ key, late: n % 2 }))
    .sort((left, right) => left.late - right.late || compareHashes(left.key, right.key))
    .map(({ key }) => key);
  for (let removed = 53; removed < keys.length; removed += 53) {
    replica.run([], 200);
    expect(heldKeys(replica)).toEqual(new Set(order.slice(removed)));
    checkWholeStore(replica.state);
  }
});

function heldKeys(replica: Replica): Set<string> {
  const records = dump(replica.state).filter((line) => line.startsWith('record '));
  return new Set(records.map((line) => textOf(fromHex(line.split(' ')[1]!))));
}

test('a snapshot holds the keys that are due and not removed yet', () => {
  const config = { expiredPerEntryMax: 1 };
  const replica = Replica.formed({}, config);
  replica.run(KEYS.map((key) => putUntil(key, '5', 50)));
  replica.run([], 51);
  expect(replica.state.table.keys).toBe(KEYS.length - 1);
  expect(dump(replica.restored(config).state)).toEqual(dump(replica.state));
});

test('a scan goes on behind a page on which all keys are due', () => {
  const replica = Replica.formed({}, { expiredPerEntryMax: 1 });
  replica.run(KEYS.map((key) => putUntil(key, '5', 50)));
  const last = [...KEYS].sort(compareHashes).at(-1)!;
  replica.run([put(last, 'new')], 51);
  const found: string[] = [];
  let cursor = 0n;
  do {
    const page = replica.scan(cursor, 3);
    found.push(...page.keys);
    cursor = page.next;
  } while (cursor !== 0n);
  expect(found).toEqual([last]);
});

test('a due key that is not removed yet counts as absent to every read and write', () => {
  const replica = Replica.formed({}, { expiredPerEntryMax: 1 });
  replica.run(KEYS.map((key) => putUntil(key, '5', 50)));
  const last = [...KEYS].sort(compareHashes).at(-1)!;
  const rows = replica.run(
    [
      keyed(OPERATION.COMPARE_AND_SWAP, last, { value: swap('5', 'w') }),
      keyed(OPERATION.DELETE, last),
      keyed(OPERATION.COMPARE_AND_SWAP, last, { value: swap(null, 'w') }),
    ],
    51,
  );
  const statuses = rows.map(({ status }) => status);
  expect(statuses).toEqual([STATUS.CONDITION_FAILED, STATUS.NOT_FOUND, STATUS.OK]);
  expect(replica.ttl(last)).toBe('-1');
  expect(replica.query({ operation: TX.COUNT }).value).toBe('1');
  expect(replica.state.table.keys).toBe(KEYS.length - 1);
});

test('a read of a due key changes nothing', () => {
  const replica = Replica.formed({}, { expiredPerEntryMax: 1 });
  replica.run(KEYS.map((key) => putUntil(key, 'v', 50)));
  replica.run([], 51);
  const before = dump(replica.state);
  for (const key of KEYS) expect(replica.get(key).status).toBe(STATUS.NOT_FOUND);
  expect(replica.query({ operation: TX.COUNT }).value).toBe('0');
  expect(dump(replica.state)).toEqual(before);
});

test('renewing one deadline again and again leaves nothing behind', () => {
  const replica = Replica.formed();
  for (let n = 0; n < 300; n++) replica.one(putUntil('k', 'v', 1000 + n));
  const held = replica.state.table.shards.map((shard) => shard.expiry.count);
  expect(held.reduce((sum, count) => sum + count)).toBe(1);
  expect(earliestDeadline(replica.state)).toBe(1299);
  replica.transact([onKey(TX.PERSIST, 'k')]);
  expect(earliestDeadline(replica.state)).toBe(Number.POSITIVE_INFINITY);
});

test.each([
  [3, 2],
  [4, 3],
])('at level %d, two keys are set and expire by revision %d', (featureLevel, revision) => {
  const replica = Replica.formed({ featureLevel });
  replica.run([putUntil('a', 'v', 5), putUntil('b', 'v', 5)]);
  replica.run([], 6);
  expect(replica.state.revision).toBe(revision);
  expect(replica.state.table.logicalBytes).toBe(0);
});
