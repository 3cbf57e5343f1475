/** Exactly-once semantics: one test per session rule. */

import { describe, expect, test } from 'vitest';
import {
  bytesOf,
  type Command,
  digits,
  dump,
  keyed,
  onKey,
  put,
  Replica,
  type Row,
  transaction,
} from '../../apply/testing/fixture.ts';
import { encodeSwap } from '../../command.ts';
import { encodeChanges } from '../../settings.ts';
import { TX, TX_ROW_BYTES } from '../../transaction.ts';
import { OPERATION, STATUS } from '../../types.ts';

const OTHER = '0123456789abcdee';
const OPEN: Command = { operation: OPERATION.OPEN_SESSION };
const opened = (replica: Replica): number => replica.one(OPEN).revision;

const increment = (session: number, sequence: number, lowestUnacknowledged = 0): Command =>
  keyed(OPERATION.INCREMENT, 'n', { value: digits(1), session, sequence, lowestUnacknowledged });

const status = (row: Row): number => row.status;

describe('a session', () => {
  test('has an id that is unique across commands, times and clusters', () => {
    const replica = Replica.formed();
    const ids = [opened(replica), opened(replica), opened(Replica.formed({ tableSeed: OTHER }))];
    ids.push(Replica.formed().one(OPEN, 1).revision);
    expect(new Set(ids).size).toBe(4);
    expect(ids.every((id) => Number.isSafeInteger(id) && id > 2 ** 32)).toBe(true);
  });

  test('takes the id that its command names from level 5 on, unless that is 0 or in use', () => {
    const named = (id: number): Command => ({
      ...OPEN,
      value: Uint8Array.of(id, 0, 0, 0, 0, 0, 0, 0),
    });
    expect(Replica.formed({ featureLevel: 4 }).one(named(7)).status).toBe(STATUS.MALFORMED);
    const replica = Replica.formed({ featureLevel: 5 });
    expect(replica.one(named(7))).toMatchObject({ status: STATUS.OK, revision: 7 });
    expect(replica.run([named(7), named(0)]).map(status)).toEqual(Array(2).fill(STATUS.MALFORMED));
  });

  test('takes the next id if the hashed one is in use', () => {
    const id = opened(Replica.formed());
    const replica = Replica.formed();
    replica.state.sessions.open(id, 0);
    expect(opened(replica)).toBe(id + 1);
  });

  test('has the revision of its command as its id where the log began at feature level 1', () => {
    const replica = Replica.formed({ featureLevel: 1 });
    replica.run([put('a', '1'), put('b', '2')]);
    expect(opened(replica)).toBe(3);
    const next = encodeChanges([{ name: 'featureLevel', value: 2 }]);
    replica.one({ operation: OPERATION.SETTINGS, value: next });
    expect(opened(replica)).toBeGreaterThan(2 ** 32);
    expect(replica.one(increment(3, 0)).value).toBe('1');
  });

  test('applies a command once and returns the same result to a retry', () => {
    const replica = Replica.formed();
    const id = opened(replica);
    const first = replica.one(increment(id, 0));
    expect(replica.one(increment(id, 1)).value).toBe('2');
    expect(replica.one(increment(id, 0))).toEqual(first);
    expect(replica.get('n').value).toBe('2');
  });

  test('returns the same result to a retry in the same entry, and after a restore', () => {
    const replica = Replica.formed();
    const id = opened(replica);
    const [first, again] = replica.run([increment(id, 5), increment(id, 5)]);
    expect(again).toEqual(first);
    const copy = replica.restored();
    expect(copy.one(increment(id, 5))).toEqual(first);
    expect(copy.one(increment(id, 6)).value).toBe('2');
  });

  test('caches errors too: a retry of a rejected command is not applied', () => {
    const replica = Replica.formed({ quotaBytes: 70 });
    const id = opened(replica);
    const large = put('k', 'x'.repeat(20), { session: id, sequence: 0, lowestUnacknowledged: 0 });
    expect(replica.one(large).status).toBe(STATUS.QUOTA_EXCEEDED);
    const more = encodeChanges([{ name: 'quotaBytes', value: 1000 }]);
    replica.one({ operation: OPERATION.SETTINGS, value: more });
    expect(replica.one(large).status).toBe(STATUS.QUOTA_EXCEEDED);
  });

  test('rejects a sequence below its floor, even if an older command set the floor', () => {
    const replica = Replica.formed();
    const id = opened(replica);
    replica.run([increment(id, 3, 3), increment(id, 4, 1)]);
    expect(status(replica.one(increment(id, 2, 2)))).toBe(STATUS.SEQUENCE_BELOW_FLOOR);
    expect(status(replica.one(increment(id, 4, 9)))).toBe(STATUS.SEQUENCE_BELOW_FLOOR);
    expect(replica.get('n').value).toBe('2');
  });

  test('takes floor + 1,023 and refuses floor + 1,024, without applying it', () => {
    const replica = Replica.formed();
    const id = opened(replica);
    expect(replica.one(increment(id, 1033, 10)).value).toBe('1');
    expect(status(replica.one(increment(id, 1034, 10)))).toBe(STATUS.SEQUENCE_BEYOND_WINDOW);
    expect(replica.one(increment(id, 1034, 11)).value).toBe('2');
    expect(replica.one(increment(id, 1033, 11)).value).toBe('1');
  });

  test('may have the whole window in flight, in any order', () => {
    const replica = Replica.formed();
    const id = opened(replica);
    const order = Array.from({ length: 1024 }, (_, n) => (n * 389) % 1024);
    const rows = replica.run(order.map((sequence) => increment(id, sequence)));
    expect(replica.get('n').value).toBe('1024');
    const retries = replica.run(order.map((sequence) => increment(id, sequence)));
    expect(retries).toEqual(rows);
    const copy = replica.restored();
    expect(dump(copy.state)).toEqual(dump(replica.state));
    replica.one(increment(id, 1024, 1000));
    expect(replica.state.sessions.find(id)!.results.count).toBe(25);
  });

  test('that is unknown answers SESSION_EXPIRED and is never created again', () => {
    const replica = Replica.formed();
    expect(status(replica.one(increment(77, 0)))).toBe(STATUS.SESSION_EXPIRED);
    expect(replica.state.sessions.count).toBe(0);
    expect(replica.get('n').status).toBe(STATUS.NOT_FOUND);
  });

  test('is closed only by a well-formed CLOSE_SESSION', () => {
    const replica = Replica.formed();
    const close = { operation: OPERATION.CLOSE_SESSION, session: opened(replica), sequence: 0 };
    expect(status(replica.one({ ...close, key: bytesOf('k') }))).toBe(STATUS.MALFORMED);
    expect(replica.state.sessions.count).toBe(1);
    expect(status(replica.one(close))).toBe(STATUS.OK);
  });

  test('that was closed is unknown', () => {
    const replica = Replica.formed();
    const id = opened(replica);
    replica.one(increment(id, 0));
    const close = { operation: OPERATION.CLOSE_SESSION, session: id };
    expect(replica.run([close, close, increment(id, 1)]).map(status)).toEqual([
      STATUS.OK,
      STATUS.SESSION_EXPIRED,
      STATUS.SESSION_EXPIRED,
    ]);
    expect(replica.state.sessions.resultBytes).toBe(0);
  });
});

describe('below feature level 4, results', () => {
  /** A write whose result has `bytes` bytes: two rows, and the value that it reads back. */
  const write = (session: number, sequence: number, bytes: number): Command => ({
    ...transaction([onKey(TX.SET, 'v', 'x'.repeat(bytes - 2 * TX_ROW_BYTES)), onKey(TX.GET, 'v')]),
    session,
    sequence,
    lowestUnacknowledged: 0,
  });

  test('above 4 KiB answer APPLIED_RESULT_DROPPED on a retry, with the revision', () => {
    const replica = Replica.formed({ featureLevel: 3 });
    const id = opened(replica);
    const writes = [write(id, 0, 4096), write(id, 1, 4097)];
    const [first] = replica.run(writes);
    const rows = replica.run(writes);
    expect(first!.value).toHaveLength(4096);
    expect(rows[0]).toEqual(first);
    expect(rows[1]).toEqual({ status: STATUS.APPLIED_RESULT_DROPPED, revision: 3, value: '' });
    expect(dump(replica.restored().state)).toEqual(dump(replica.state));
  });

  test('above 4 KiB never report a failed swap as applied', () => {
    const replica = Replica.formed({ featureLevel: 3 });
    const id = opened(replica);
    replica.one(keyed(OPERATION.PUT, 'v', { value: bytesOf('x'.repeat(4097)) }));
    const ifAbsent = keyed(OPERATION.COMPARE_AND_SWAP, 'v', {
      value: encodeSwap(null, bytesOf('y')),
      session: id,
      sequence: 0,
      lowestUnacknowledged: 0,
    });
    const [first, retry] = replica.run([ifAbsent, ifAbsent]);
    expect(first).toMatchObject({ status: STATUS.CONDITION_FAILED, revision: 2 });
    expect(retry).toEqual({
      status: STATUS.CONDITION_FAILED_VALUE_DROPPED,
      revision: 2,
      value: '',
    });
  });

  test('have a byte budget, which frees up as floors rise', () => {
    const replica = Replica.formed({ sessionResultBytesMax: 4096, featureLevel: 3 });
    const id = opened(replica);
    replica.run([write(id, 0, 3000), write(id, 1, 3000), write(id, 2, 3000)]);
    expect(replica.state.sessions.resultBytes).toBe(3000);
    expect(status(replica.one(write(id, 2, 3000)))).toBe(STATUS.APPLIED_RESULT_DROPPED);
    replica.one({ ...write(id, 3, 3000), lowestUnacknowledged: 3 });
    expect(replica.state.sessions.resultBytes).toBe(3000);
  });
});

describe('sessions end', () => {
  test('when they are unused for longer than the idle time, by log time', () => {
    const replica = Replica.formed({ sessionIdleMs: 100 });
    const id = opened(replica);
    for (const stamp of [25, 50, 75]) replica.run([], stamp);
    replica.one(increment(id, 0), 100);
    for (const stamp of [125, 150, 175, 200]) replica.run([], stamp);
    expect(replica.state.sessions.count).toBe(1);
    replica.run([], 201);
    expect(replica.state.sessions.count).toBe(0);
  });

  test('never from a jump of log time alone, even after a restore', () => {
    const replica = Replica.formed({ sessionIdleMs: 100 });
    const id = opened(replica);
    replica.run([], 10_000);
    const copy = replica.restored();
    for (const store of [replica, copy]) {
      for (const stamp of [20_000, 30_000, 40_000]) store.run([], stamp);
      expect(store.state.sessions.count).toBe(1);
      expect(store.one(increment(id, 0)).value).toBe('1');
      for (const stamp of [1, 2, 3, 4, 5]) store.run([], 40_000 + stamp * 10_000);
      expect(store.state.sessions.count).toBe(0);
    }
    expect(dump(copy.state)).toEqual(dump(replica.state));
  });

  test('by log time itself where the feature level is 1', () => {
    const replica = Replica.formed({ sessionIdleMs: 100, featureLevel: 1 });
    opened(replica);
    replica.run([], 100);
    expect(replica.restored().state.sessions.count).toBe(1);
    replica.run([], 201);
    expect(replica.state.sessions.count).toBe(0);
  });

  test('at most N per entry; an expired one counts as ended before its removal', () => {
    const replica = Replica.formed({ sessionIdleMs: 100 }, { expiredPerEntryMax: 2 });
    const ids = Array.from({ length: 6 }, () => opened(replica));
    for (const stamp of [25, 50, 75, 100]) replica.run([], stamp);
    const rows = replica.run([increment(ids[5]!, 0), increment(ids[3]!, 0)], 125);
    expect(rows.map(status)).toEqual([STATUS.SESSION_EXPIRED, STATUS.SESSION_EXPIRED]);
    expect(replica.state.sessions.count).toBe(2);
    replica.run([]);
    expect(replica.state.sessions.count).toBe(0);
  });

  test('least recently used first at the session limit', () => {
    const replica = Replica.formed({ sessionsMax: 3 });
    const [first, second, third] = [opened(replica), opened(replica), opened(replica)];
    replica.run([increment(second, 0), increment(first, 0)]);
    const copy = replica.restored();
    for (const store of [replica, copy]) {
      store.run([OPEN, OPEN]);
      const left = store.state.sessions.all().map(({ id }) => id);
      expect(left).not.toContain(third);
      expect(left).not.toContain(second);
      expect(left).toContain(first);
    }
    expect(dump(copy.state)).toEqual(dump(replica.state));
  });

  test('N per entry, oldest first, when the limit is lowered', () => {
    const replica = Replica.formed({}, { expiredPerEntryMax: 2 });
    const ids = Array.from({ length: 6 }, () => opened(replica));
    const fewer = encodeChanges([{ name: 'sessionsMax', value: 1 }]);
    replica.one({ operation: OPERATION.SETTINGS, value: fewer });
    replica.run([]);
    expect(replica.state.sessions.all().map(({ id }) => id)).toEqual(ids.slice(2));
    replica.run([]);
    replica.run([]);
    expect(replica.state.sessions.count).toBe(1);
  });
});
