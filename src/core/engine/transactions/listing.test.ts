import { describe, expect, test } from 'vitest';
import {
  bytesOf,
  onKey,
  Replica,
  rowsIn,
  textOf,
  transaction,
} from '../../apply/testing/fixture.ts';
import { WORK } from '../../budget/budget.ts';
import { EXPIRY, TX } from '../../transaction.ts';
import { encodeTransaction, type TxCommand } from '../../transaction-objects.ts';
import { KEY_BYTES_MAX, OPERATION, STATUS } from '../../types.ts';
import { count, randomKey, scan } from './listing.ts';

const DEADLINE = 100;
const LATER = 200;
const CONFIG = { regionBytes: 1024 * 1024, expiredPerEntryMax: 1 };

const names = (prefix: string, length: number, bytes = 0): string[] =>
  Array.from({ length }, (_, n) => `${prefix}${n}`.padEnd(bytes, 'a'));

/** A store whose expired keys are still in its table. */
function storeOf(live: readonly string[], expired: readonly string[], featureLevel = 4): Replica {
  const replica = Replica.formed({ featureLevel }, CONFIG);
  const until = { expiry: EXPIRY.AT, number: DEADLINE };
  replica.transact([
    ...live.map((key) => onKey(TX.SET, key, 'v')),
    ...expired.map((key) => onKey(TX.SET, key, 'v', until)),
  ]);
  replica.run([], LATER);
  return replica;
}

/** Runs one step on a draft in which some keys are flipped, with `limit` units for each call. */
function run({ state }: Replica, step: TxCommand, limit: number, flipped: readonly string[] = []) {
  const context = state.scratch.transaction;
  const { budget, command, draft, rows } = context;
  const work = { [TX.SCAN]: scan, [TX.RANDOM_KEY]: randomKey, [TX.COUNT]: count }[step.operation]!;
  draft.begin(state);
  draft.logTime = LATER;
  for (const name of flipped) {
    const key = draft.find(bytesOf(name), 0, name.length, 0);
    if (key.exists) draft.remove(key);
    else draft.setValue(key, bytesOf('v'), 0, 1);
  }
  const bytes = encodeTransaction([step]);
  command.begin(bytes, 0, bytes.length);
  command.next();
  budget.limit = limit;
  const spent: number[] = [];
  for (let isDone = false; !isDone; spent.push(budget.spent)) {
    budget.spent = 0;
    // A snapshot's slice does this between two turns.
    state.table.locate(bytes, 0, 1);
    isDone = work(context);
  }
  budget.limit = Number.POSITIVE_INFINITY;
  const result = { rows: textOf(rows.bytes.subarray(0, rows.used)), workBytes: draft.workBytes };
  draft.end();
  rows.clear();
  return { result, spent };
}

const scanOf = (pattern: string): TxCommand => ({
  operation: TX.SCAN,
  second: 1000,
  value: bytesOf(pattern),
});

describe('a listing that pauses', () => {
  const replica = storeOf(names('live', 20), names('gone', 3000));
  const flipped = [...names('live', 15), ...names('gone', 3), ...names('new', 3)];

  test.each([
    ['SCAN', scanOf('*1*'), 2 * WORK.KEY],
    ['RANDOM_KEY', { operation: TX.RANDOM_KEY, number: 2n ** 62n }, 2 * WORK.KEY],
    ['COUNT', { operation: TX.COUNT }, 200 * WORK.STEP],
  ])('%s has the same result, and keeps to the budget', (_, step, sliceMax) => {
    const whole = run(replica, step, Number.POSITIVE_INFINITY, flipped);
    for (const limit of [0, 1, 5_000]) {
      const { result, spent } = run(replica, step, limit, flipped);
      expect(result).toEqual(whole.result);
      expect(spent.length).toBeGreaterThan(3);
      expect(Math.max(...spent.slice(1))).toBeLessThan(limit + sliceMax);
    }
  });

  test('pauses while it sorts the changed keys', () => {
    const step = { ...scanOf('*'), second: 1 };
    expect(run(replica, step, 10 * WORK.KEY, names('new', 500)).spent.length).toBeGreaterThan(49);
  });
});

test('a slow pattern is charged, and pauses after each long key', () => {
  const replica = storeOf(names('k', 3, KEY_BYTES_MAX), []);
  const { spent } = run(replica, scanOf(`*${'a'.repeat(1000)}b*`), 1_000_000);
  const slices = spent.map((units) => Math.round(units / (KEY_BYTES_MAX * WORK.STEP)));
  expect(slices).toEqual([32, 32, 32, 0]);
});

describe('RANDOM_KEY among many expired keys', () => {
  const expired = names('gone', 2000, 4000);
  const at = (number: bigint): TxCommand => ({ operation: TX.RANDOM_KEY, number });

  test('finds the same key when it skips shards', () => {
    const [replica, clean] = [storeOf(['a', 'b'], expired), storeOf(['a', 'b'], [])];
    for (let part = -8n; part < 8n; part++) {
      expect(replica.query(at(part << 60n))).toEqual(clean.query(at(part << 60n)));
    }
  });

  test.each([
    [3, STATUS.TRANSACTION_TOO_LARGE],
    [4, STATUS.VALUE],
  ])('at level %d a logged transaction ends with status %d, and a read succeeds', (level, end) => {
    const replica = storeOf([], expired, level);
    const steps = Array(10).fill(at(0n));
    const [read] = replica.read([{ operation: OPERATION.READ, value: encodeTransaction(steps) }]);
    expect(rowsIn(read!).map(({ status }) => status)).toEqual(Array(10).fill(STATUS.NOT_FOUND));
    expect(replica.one(transaction(steps)).status).toBe(end);
  });

  test('does not visit each of them', () => {
    const { spent } = run(storeOf([], expired), at(0n), Number.POSITIVE_INFINITY);
    expect(spent[0]).toBeLessThan((2000 * 4000) / 4);
  });
});
