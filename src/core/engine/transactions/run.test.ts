/** The rules of docs/internals/protocol/transactions.md, by example. */
import { describe, expect, test } from 'vitest';
import {
  bytesOf,
  dump,
  onKey,
  pageIn,
  put,
  Replica,
  transaction,
} from '../../apply/testing/fixture.ts';
import { CONDITION, EXPIRY, TX, TX_FLAG } from '../../transaction.ts';
import type { TxCommand } from '../../transaction-objects.ts';
import { OPERATION, STATUS, VALUE_BYTES_MAX } from '../../types.ts';

const { OK, VALUE, NOT_FOUND, CONDITION_FAILED, SKIPPED } = STATUS;
const set = (key: string, value: string, more: Partial<TxCommand> = {}) =>
  onKey(TX.SET, key, value, more);
const inMs = (number: number | bigint) => ({ expiry: EXPIRY.AFTER, number });
const statusesOf = (replica: Replica, commands: readonly TxCommand[]): number[] =>
  replica.transact(commands).map(({ status }) => status);
const records = ({ state }: Replica): string[] =>
  dump(state).filter((line) => line.startsWith('record'));
const LARGE_REGIONS = { regionBytes: 64 * 1024 * 1024 };

test('below level 3 a transaction is malformed, like any unknown operation', () => {
  const [replica, other] = [
    Replica.formed({ featureLevel: 2 }),
    Replica.formed({ featureLevel: 2 }),
  ];
  const command = transaction([set('k', 'v')]);
  expect(replica.one(command)).toEqual(other.one({ ...command, operation: 10 }));
  expect(replica.one(command).status).toBe(STATUS.MALFORMED);
  expect(replica.state.table.keys).toBe(0);
});

test('all changed keys get one revision, and each command sees the earlier ones', () => {
  const replica = Replica.formed();
  const rows = replica.transact([
    set('a', '1'),
    onKey(TX.INCREMENT, 'a', '2'),
    onKey(TX.COPY, 'a', 'b'),
  ]);
  expect(rows.map(({ revision }) => revision)).toEqual([1, 1, 1]);
  expect([replica.get('a'), replica.get('b')]).toEqual(
    Array(2).fill({ status: VALUE, revision: 1, value: '3' }),
  );
  expect(replica.one(transaction([onKey(TX.DELETE, 'none')])).revision).toBe(0);
  expect(replica.state.revision).toBe(1);
});

test('a failed condition names its position and its revision, and nothing runs', () => {
  const replica = Replica.formed();
  replica.run([put('a', '1'), put('b', '2')]);
  const check = (key: string, second: number) =>
    onKey(TX.CHECK, key, '', { condition: CONDITION.REVISION, second });
  const result = replica.one(
    transaction([set('c', '3')], [check('a', 1), check('none', 0), check('b', 1)]),
  );
  expect(result).toEqual({ status: CONDITION_FAILED, revision: 2, value: '\0\0\0\x02' });
  expect(replica.get('c').status).toBe(NOT_FOUND);
});

test('a command that fails does not stop the others, and a failed CHECK skips those it names', () => {
  const replica = Replica.formed();
  const absent = onKey(TX.CHECK, 'a', '', { condition: CONDITION.ABSENT, number: 1 });
  const commands = [
    set('a', 'text'),
    onKey(TX.INCREMENT, 'a', '1'),
    absent,
    set('b', ''),
    set('c', ''),
  ];
  expect(statusesOf(replica, commands)).toEqual([
    OK,
    STATUS.NOT_AN_INTEGER,
    CONDITION_FAILED,
    SKIPPED,
    OK,
  ]);
});

test('only its holder releases a lock', () => {
  const replica = Replica.formed();
  const take = (name: string) => set('lock', name, { condition: CONDITION.ABSENT, ...inMs(100) });
  const release = (name: string) =>
    onKey(TX.DELETE, 'lock', '', { condition: CONDITION.EQUALS, expected: bytesOf(name) });
  expect(statusesOf(replica, [take('a'), take('b')])).toEqual([OK, CONDITION_FAILED]);
  replica.run([], 101);
  expect(statusesOf(replica, [take('b'), release('a'), release('b')])).toEqual([
    OK,
    CONDITION_FAILED,
    OK,
  ]);
});

test('a retry in a session gets the first result, and runs nothing', () => {
  const replica = Replica.formed();
  const session = replica.one({ operation: OPERATION.OPEN_SESSION }).revision;
  const command = { ...transaction([onKey(TX.INCREMENT_FLOAT, 'n', '0.1')]), session, sequence: 1 };
  expect(replica.one(command)).toEqual(replica.one(command));
  expect(replica.get('n').value).toBe('0.1');
});

describe('expiry', () => {
  test('a relative time counts from the stamp of the entry, and is clamped', () => {
    const replica = Replica.formed();
    replica.transact([set('a', '', inMs(50)), set('b', '', inMs(2n ** 63n - 1n))], 1_000);
    expect(replica.query(onKey(TX.EXPIRE_TIME, 'a')).value).toBe('1050');
    expect(replica.query(onKey(TX.EXPIRE_TIME, 'b')).value).toBe(`${Number.MAX_SAFE_INTEGER}`);
  });

  test('a time that is not after the stamp deletes the key', () => {
    const replica = Replica.formed();
    replica.run([put('a', ''), put('b', '')], 1_000);
    replica.transact([
      onKey(TX.EXPIRE, 'a', '', inMs(0)),
      set('b', '', { expiry: EXPIRY.AT, number: -1 }),
    ]);
    expect(replica.state.table.keys).toBe(0);
  });

  test('SET clears it or keeps it; increments, ranges and RENAME keep it', () => {
    const replica = Replica.formed();
    const kept = [
      set('a', '2', { expiry: EXPIRY.KEEP }),
      onKey(TX.INCREMENT, 'a', '1'),
      onKey(TX.SET_RANGE, 'a', 'x', { number: 2 }),
    ];
    replica.transact([
      set('a', '1', inMs(50)),
      set('b', '', inMs(9)),
      ...kept,
      onKey(TX.RENAME, 'a', 'b'),
    ]);
    expect([replica.get('b').value, replica.ttl('b')]).toEqual(['3\0x', '50']);
    replica.transact([set('b', '')]);
    expect(replica.ttl('b')).toBe('-1');
  });

  test('in seconds, the same time to live a moment later is not later', () => {
    const replica = Replica.formed();
    replica.transact([set('k', '', inMs(10_000))], 0);
    const expire = (flags: number) => onKey(TX.EXPIRE, 'k', '', { ...inMs(10_000), flags });
    const rows = replica.transact(
      [expire(TX_FLAG.IF_LATER | TX_FLAG.IN_SECONDS), expire(TX_FLAG.IF_LATER)],
      3,
    );
    expect(rows.map(({ status }) => status)).toEqual([CONDITION_FAILED, OK]);
  });
});

test('two keys can swap their values, although each commit frees a record', () => {
  const replica = Replica.formed();
  replica.run([put('a', 'first'), put('b', 'other')]);
  replica.transact([
    onKey(TX.RENAME, 'a', 't'),
    onKey(TX.RENAME, 'b', 'a'),
    onKey(TX.RENAME, 't', 'b'),
  ]);
  expect([replica.get('a').value, replica.get('b').value, replica.state.table.keys]).toEqual([
    'other',
    'first',
    2,
  ]);
});

test('listings see the changes of their own transaction', () => {
  const replica = Replica.formed();
  replica.run([put('a', ''), put('b', '')]);
  const scan = { operation: TX.SCAN, second: 10, value: bytesOf('*') };
  const rows = replica.transact([
    onKey(TX.DELETE, 'a'),
    set('c', ''),
    scan,
    { operation: TX.FLUSH },
    set('d', ''),
    scan,
    { operation: TX.COUNT },
  ]);
  expect([pageIn(rows[2]!).keys.sort(), pageIn(rows[5]!).keys, rows[6]!.value]).toEqual([
    ['b', 'c'],
    ['d'],
    '1',
  ]);
});

test('FLUSH leaves the old keys to the background work', () => {
  const replica = Replica.formed();
  replica.transact(Array.from({ length: 5_000 }, (_, n) => set(`${n}`, '')));
  expect(replica.query({ operation: TX.COUNT }).value).toBe('5000');
  const used = replica.state.slab.usedUnits;
  replica.transact([{ operation: TX.FLUSH }]);
  expect(replica.state.table.keys).toBe(0);
  expect(replica.state.slab.usedUnits).toBeGreaterThan(0.9 * used);
});

test('a running snapshot keeps the state from before a transaction', () => {
  const replica = Replica.formed();
  replica.run([put('a', '1'), put('b', '2')]);
  const before = dump(replica.state);
  replica.step({ kind: 'snapshot-begin', meta: replica.meta() });
  replica.transact([onKey(TX.RENAME, 'a', 'b'), set('c', '3')]);
  replica.transact([{ operation: TX.FLUSH }, set('a', '4')]);
  const copy = new Replica();
  copy.load(replica.restOfSnapshot());
  expect(dump(copy.state)).toEqual(before);
});

describe('a transaction that does not fit changes nothing', () => {
  function refusalOf(replica: Replica, commands: readonly TxCommand[]): number {
    const { revision, table } = replica.state;
    const { logicalBytes } = table;
    const { status } = replica.one(transaction([set('first', ''), ...commands]));
    expect([replica.state.revision, table.logicalBytes]).toEqual([revision, logicalBytes]);
    return status;
  }
  const fill = onKey(TX.SET_RANGE, 'large', 'x', { number: VALUE_BYTES_MAX - 1 });

  test('the quota counts the end result', () => {
    const replica = Replica.formed({ quotaBytes: 200 });
    expect(refusalOf(replica, [set('a', 'x'.repeat(100))])).toBe(STATUS.QUOTA_EXCEEDED);
    expect(statusesOf(replica, [set('a', 'x'.repeat(999)), set('a', '')])).toEqual([OK, OK]);
    expect(records(replica)).toHaveLength(1);
  });

  test('the result has at most 15 MiB', () => {
    const get = onKey(TX.GET, 'large');
    expect(refusalOf(Replica.formed({}, LARGE_REGIONS), [fill, get, get])).toBe(
      STATUS.TRANSACTION_TOO_LARGE,
    );
  });

  test('the written values have at most 128 MiB', () => {
    const replica = Replica.formed({}, LARGE_REGIONS);
    expect(refusalOf(replica, Array(17).fill(fill))).toBe(STATUS.TRANSACTION_TOO_LARGE);
    expect(statusesOf(replica, Array(16).fill(fill))).toEqual(Array(16).fill(VALUE));
  });

  test('listings count towards that', () => {
    const replica = Replica.formed({}, LARGE_REGIONS);
    replica.run(Array.from({ length: 16 }, (_, n) => put(`${n}`.padEnd(65_536, '.'), '')));
    const scan = { operation: TX.SCAN, second: 100, value: bytesOf('none') };
    expect(refusalOf(replica, Array(140).fill(scan))).toBe(STATUS.TRANSACTION_TOO_LARGE);
  });
});
