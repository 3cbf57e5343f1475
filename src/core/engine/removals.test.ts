import { expect, test } from 'vitest';
import { ReferenceStore } from '../../../sim/check/reference/store.ts';
import { drawCall, encodeCall } from '../../../sim/workloads/draws/random-calls.ts';
import { Streams } from '../../../sim/world/streams.ts';
import {
  FLUSH,
  GROUP,
  keyed,
  onKey,
  put,
  putUntil,
  Replica,
  rowsIn,
  SETTINGS,
  textOf,
  transaction,
} from '../apply/testing/fixture.ts';
import { SINCE } from '../capabilities.ts';
import { ABSENT_SINCE, CONDITION, EXPIRY, NO_SUCH_REVISION, TX, TX_FLAG } from '../transaction.ts';
import { encodeTransaction, type TxCommand } from '../transaction-objects.ts';
import { OPERATION, STATUS } from '../types.ts';
import { Removals } from './removals.ts';

const check = (key: string, second: number): TxCommand =>
  onKey(TX.CHECK, key, '', { condition: CONDITION.REVISION, second });

const watch = (replica: Replica, key: string): number =>
  replica.query(check(key, NO_SUCH_REVISION)).revision;

const holds = (replica: Replica, key: string, watched: number): boolean =>
  replica.query(check(key, watched)).status === STATUS.OK;

function onMany(replica: Replica, prefix: string, count: number, more: Partial<TxCommand>): void {
  for (let first = 0; first < count; first += 5_000) {
    const step = (_: unknown, n: number) => onKey(TX.SET, `${prefix}${first + n}`, '', more);
    replica.one(transaction(Array.from({ length: 5_000 }, step)));
  }
}

test('a key that came and went is judged as by a store that forgets nothing', () => {
  const stream = new Streams('1').stream('commands');
  const config = { expiredPerEntryMax: 1 };
  let replica = Replica.formed({}, config);
  const reference = new ReferenceStore(SETTINGS, GROUP, 1);
  const scripts = { permille: 0, hasRunaways: false };
  const setting = {
    prefix: '{k}',
    revisions: new Map(),
    mayFlush: true,
    isOneGroup: true,
    scripts,
  };
  const noSession = { flags: 0, key: '', database: 0, session: 0, sequence: 0 };
  let watches: { database: number; key: string; revision: number }[] = [];
  const ask = (database: number, step: TxCommand) => {
    const value = encodeTransaction([step]);
    const [actual] = replica.read([{ operation: OPERATION.READ, database, value }]);
    expect(actual).toEqual(reference.read(textOf(value), { database }));
    return rowsIn(actual!)[0]!;
  };
  let cameAndWent = 0;
  for (let n = 0; n < 1_500; n++) {
    const wall = reference.time + stream.pick([0, 0, 1, 10, 300]);
    const value = encodeCall(drawCall(stream, { ...setting, wall }, true));
    const operation = OPERATION.COMMANDS;
    reference.beginEntry({ term: 1, stamp: wall });
    reference.apply({ ...noSession, lowestUnacknowledged: 0, operation, value: textOf(value) });
    reference.endEntry();
    replica.one({ operation, value }, wall);
    if (n % 100 === 0) replica = replica.restored(config);
    watches = watches.filter(({ database, key, revision }) => {
      if (stream.permille(990)) return true;
      const row = ask(database, check(key, revision));
      if (row.status !== STATUS.OK && row.revision >= ABSENT_SINCE) cameAndWent++;
      return row.status === STATUS.OK && stream.permille(500);
    });
    for (const [database, keys] of reference.keys.lastCreations.slice(0, 16).entries()) {
      if (keys.size === 0) continue;
      const key = stream.pick([...keys.keys()]);
      const { revision } = ask(database, check(key, NO_SUCH_REVISION));
      if (revision >= ABSENT_SINCE) watches.push({ database, key, revision });
    }
  }
  expect(cameAndWent).toBeGreaterThan(20);
});

test('removing older keys fails no watch, and nor do 100,000 keys that come and go', () => {
  const replica = Replica.formed();
  onMany(replica, 'old', 100_000, {});
  const names = Array.from({ length: 2_000 }, (_, n) => `watched${n}`);
  const watched = watch(replica, 'lock');
  replica.run([put('lock', 'v'), keyed(OPERATION.DELETE, 'lock')]);
  onMany(replica, 'old', 100_000, { operation: TX.DELETE });
  onMany(replica, 'new', 100_000, {});
  onMany(replica, 'new', 100_000, { operation: TX.DELETE });
  for (const it of [replica, replica.restored()]) {
    expect(names.filter((name) => !holds(it, name, watched))).toEqual([]);
    expect(holds(it, 'lock', watched)).toBe(false);
  }
});

test('at its bound it forgets the oldest writes, and then doubts every older watch', () => {
  const removals = new Removals();
  removals.bucketsMax = 4;
  const ids = Array.from({ length: 1_000 }, (_, n) => Math.imul(n + 1, 0x85eb_ca6b) >> 3);
  for (const [n, id] of ids.entries()) removals.note(id, n + 1);
  expect(removals.bytes).toBe(4 * 16 * 12);
  expect(ids.filter((id, n) => !removals.mayBeWrittenAfter(0, id, n))).toEqual([]);
  // Keys from before a watch displace nothing that it needs.
  for (const id of ids) removals.note(id + 1, 5);
  expect(ids.filter((id) => removals.mayBeWrittenAfter(0, id, 990))).toEqual(ids.slice(990));
});

test('a key that had expired before the watch does not fail it when it is removed', () => {
  const replica = Replica.formed({}, { expiredPerEntryMax: 1 });
  replica.run([putUntil('a', 'v', 10), putUntil('b', 'v', 11), putUntil('c', 'v', 12)], 1);
  replica.run([], 20);
  const watched = watch(replica, 'c');
  for (let entries = 0; entries < 3; entries++) {
    expect(holds(replica, 'c', watched)).toBe(true);
    replica.run([]);
  }
  expect(replica.state.table.keys).toBe(0);
});

test('a large flush fails the watches from before its last write, and no others', () => {
  const replica = Replica.formed();
  const early = watch(replica, 'k7');
  onMany(replica, 'k', 5_000, {});
  const late = watch(replica, 'lock');
  replica.one(FLUSH);
  for (const it of [replica, replica.restored()]) {
    expect([holds(it, 'k7', early), holds(it, 'lock', late)]).toEqual([false, true]);
  }
});

test('a running snapshot has the removals of its start', () => {
  const replica = Replica.formed();
  const watched = watch(replica, 'a');
  replica.run([put('a', 'v'), keyed(OPERATION.DELETE, 'a')]);
  replica.step({ kind: 'snapshot-begin', meta: replica.meta() });
  replica.run([put('b', 'v'), keyed(OPERATION.DELETE, 'b')]);
  const other = new Replica();
  other.load(replica.restOfSnapshot(), 7);
  expect([holds(other, 'a', watched), holds(other, 'b', watched)]).toEqual([false, true]);
});

test('a part of a snapshot is refused out of order, and a missing one is noticed', () => {
  const removals = new Removals();
  removals.bucketsMax = 2_048;
  for (let id = 1; id <= 20_000; id++) removals.note(id, id);
  const parts = removals.parts();
  const [first, second] = [parts.next().value, parts.next().value] as [Uint8Array, Uint8Array];
  expect(new Removals().readPart(second, 0, second.length)).toBe(false);
  expect(new Removals().readPart(first, 0, first.length - 8)).toBe(false);
  const copy = new Removals();
  expect([copy.readPart(first, 0, first.length), copy.isWhole]).toEqual([true, false]);
  expect([copy.readPart(second, 0, second.length), copy.isWhole]).toEqual([true, true]);
  expect(copy.readPart(second, 0, second.length)).toBe(false);
});

test('below the level, a missing key has revision 0, and nothing is remembered or required', () => {
  const replica = Replica.formed({ featureLevel: SINCE.watchedAbsence - 1 });
  replica.run([put('a', 'v'), keyed(OPERATION.DELETE, 'a'), put('b', 'v'), FLUSH]);
  const past = onKey(TX.SET, 'a', 'v', { expiry: EXPIRY.AFTER, number: -1 });
  expect(replica.one(transaction([past])).revision).toBe(0);
  expect([watch(replica, 'a'), replica.state.removals.bytes]).toEqual([0, 0]);
  expect(holds(replica, 'a', ABSENT_SINCE + replica.state.revision)).toBe(false);
  const required = onKey(TX.INCREMENT, 'n', '1', { flags: TX_FLAG.REQUIRED });
  expect(replica.one(transaction([required])).status).toBe(STATUS.MALFORMED);
});
