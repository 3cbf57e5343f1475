/** Feature level 4: commands as words, databases, changes, whole results and the state hash. */

import { describe, expect, test } from 'vitest';
import { concatBytes, putU64 } from '../../base/bytes.ts';
import { CONDITION_KIND, encodeCommandList, type ListCondition } from '../commands/payload.ts';
import { CHANGE, ChangeLane } from '../engine/change-lane.ts';
import { contentDigest, liveKeys } from '../engine/totals.ts';
import { OPERATION, STATUS } from '../types.ts';
import { checkWholeStore } from './check.ts';
import { bytesOf, type Command, keyed, put, Replica, textOf } from './testing/fixture.ts';

/** A line is a command's words. It may start with `N:` for database N. */
function words(lines: readonly string[], conditions: readonly ListCondition[] = []): Command {
  const commands = lines.map((line) => {
    const [, database = '0', rest] = /^(?:(\d+):)?(.*)$/s.exec(line)!;
    return { database: Number(database), words: rest!.split(' ') };
  });
  return { operation: OPERATION.COMMANDS, value: encodeCommandList(commands, conditions) };
}

const repliesOf = ({ value }: { value: string }): string =>
  value.slice(12).replaceAll('\r\n', ' ').trimEnd();

const run = (replica: Replica, ...lines: string[]): string => repliesOf(replica.one(words(lines)));

const read = (replica: Replica, ...lines: string[]) =>
  replica.read([{ ...words(lines), operation: OPERATION.READ_COMMANDS }])[0]!;

describe('commands as words', () => {
  test('see each other, share one revision, and go on after an error', () => {
    const replica = Replica.formed();
    const result = replica.one(
      words(['SET a x', 'INCR a', 'SETBIT a 7 1', 'MSET b 1 c 2', 'GET a']),
    );
    expect(repliesOf(result)).toBe('+OK -ERR value is not an integer or out of range :0 +OK $1 y');
    expect(['a', 'b', 'c'].map((key) => replica.get(key).revision)).toEqual([1, 1, 1]);
    expect(replica.one(words(['SETBIT a 7 1', 'DEL none'])).revision).toBe(0);
  });

  test('change nothing if a condition fails or the quota is exceeded', () => {
    const replica = Replica.formed({ quotaBytes: 200 });
    run(replica, 'SET a x');
    const condition = {
      database: 0,
      kind: CONDITION_KIND.REVISION,
      revision: 0,
      key: bytesOf('a'),
    };
    expect(replica.one(words(['DEL a'], [condition])).status).toBe(STATUS.CONDITION_FAILED);
    expect(replica.one(words(['DEL a', '3:SETBIT b 2000 1'])).status).toBe(STATUS.QUOTA_EXCEEDED);
    expect(run(replica, 'GET a', '3:DBSIZE')).toBe('$1 x :0');
  });

  test('count hits and misses when they only read', () => {
    const replica = Replica.formed();
    run(replica, 'SET a x');
    const { value } = read(replica, 'MGET a a b', 'GETBIT c 0');
    expect([value.charCodeAt(3), value.charCodeAt(7)]).toEqual([2, 2]);
  });

  test.each([['NOSUCH a'], ['PING'], ['GET'], ['16:GET a']])('%s is malformed', (line) => {
    expect(Replica.formed().one(words([line])).status).toBe(STATUS.MALFORMED);
  });

  test('are malformed below level 4, when cut, and when a read would write', () => {
    expect(Replica.formed({ featureLevel: 3 }).one(words(['SET a x'])).status).toBe(
      STATUS.MALFORMED,
    );
    const replica = Replica.formed();
    expect(read(replica, 'SET a x').status).toBe(STATUS.MALFORMED);
    const whole = words(['SET a x', 'GET a']);
    for (let length = 0; length < whole.value!.length; length++) {
      const cut = { ...whole, value: whole.value!.subarray(0, length) };
      expect(replica.one(cut).status).toBe(STATUS.MALFORMED);
    }
  });

  test('cannot work without a bound', () => {
    const replica = Replica.formed({}, { regionBytes: 16 * 1024 * 1024 });
    run(replica, 'SETBIT a 33554431 1');
    const result = replica.one(words([`BITOP OR b${' a'.repeat(40)}`]));
    expect(result.status).toBe(STATUS.TRANSACTION_TOO_LARGE);
  });
});

describe('databases', () => {
  test('hold their own keys, also for native operations', () => {
    const replica = Replica.formed();
    replica.run([put('k', 'zero'), put('k', 'nine', { database: 9 })]);
    const gets = [0, 9, 5].map((database) => keyed(OPERATION.GET, 'k', { database }));
    expect(replica.read(gets).map(({ value }) => value)).toEqual(['zero', 'nine', '']);
    expect(
      run(replica, '9:MOVE k 0', '9:MOVE k 1', '1:COPY k k DB 2', '9:DBSIZE', '2:KEYS *'),
    ).toBe(':0 :1 :1 :0 *1 $1 k');
  });

  test('are ignored below level 4, as earlier versions do', () => {
    const replica = Replica.formed({ featureLevel: 3 });
    replica.one(put('k', 'v', { database: 9 }));
    expect(replica.get('k').value).toBe('v');
  });

  test('are flushed one by one or all at once, in the middle of a request too', () => {
    const replica = Replica.formed();
    run(replica, 'SET a 1', '1:SET a 1', '2:SET a 1');
    expect(
      run(replica, 'SET b 2', '1:SET b 2', '1:FLUSHDB', '1:SET c 3', 'DBSIZE', '1:KEYS *'),
    ).toBe('+OK +OK +OK +OK :2 *1 $1 c');
    expect(liveKeys(replica.state)).toBe(4);
    expect(run(replica, '7:SET d 4', 'FLUSHALL', '2:SET e 5', '7:DBSIZE')).toBe('+OK +OK +OK :0');
    expect(liveKeys(replica.state)).toBe(1);
    checkWholeStore(replica.state);
  });

  test('survive a snapshot that runs while they change', () => {
    const replica = Replica.formed();
    for (let n = 0; n < 600; n++)
      run(replica, `${[0, 4, 15][n % 3]}:SET key${n} value${n} PX 99999`);
    const before = contentDigest(replica.state);
    replica.step({ kind: 'snapshot-begin', meta: replica.meta() });
    const parts: Uint8Array[] = [];
    for (let n = 0; !replica.out.snapshotDone; n++) {
      run(replica, `4:DEL key${3 * n + 1}`, `15:APPEND key${3 * n + 2} x`, `8:SET new${n} x`);
      if (n === 5) run(replica, '15:FLUSHDB');
      parts.push(replica.step({ kind: 'snapshot-slice', bytesMax: 1024 }).snapshot!);
    }
    const restored = new Replica();
    expect(restored.load(concatBytes(parts), 700).failed).toBe(null);
    expect(contentDigest(restored.state)).toEqual(before);
    expect(run(restored, '15:GET key599', '8:DBSIZE', '4:DBSIZE')).toBe('$8 value599 :0 :200');
  });
});

test('apply reports each change with its revision, and expiry has its own', () => {
  const replica = Replica.formed({}, { expiredPerEntryMax: 1 });
  const lane = new ChangeLane();
  replica.out.changes = lane;
  const kinds = Object.fromEntries(Object.entries(CHANGE).map(([name, kind]) => [kind, name]));
  const changes = (stamp: number, ...commands: Command[]): string[] => {
    replica.run(commands, stamp);
    return Array.from(
      { length: lane.count },
      (_, row) =>
        `${lane.revision[row]} ${kinds[lane.kind[row]!]} ${lane.database[row]}:${textOf(lane.key(row))}`,
    );
  };
  expect(
    changes(0, words(['2:SET a 1 PX 1', 'SET b 1 PX 2', 'SET c 1 PX 3']), put('d', '1')),
  ).toEqual([...['1 SET 2:a', '1 SET 0:b', '1 SET 0:c'], '2 SET 0:d']);
  expect(changes(10, put('b', '2'), words(['SET c 2', 'RENAME d e']), words(['FLUSHDB']))).toEqual([
    ...['3 EXPIRE 2:a', '4 EXPIRE 0:b', '5 SET 0:b'],
    ...['6 EXPIRE 0:c', '6 SET 0:c', '6 SET 0:e', '6 DELETE 0:d'],
    '7 FLUSH 0:',
  ]);
  expect(replica.state.expiredKeys).toBe(3);
});

test.each([
  [3, true],
  [4, false],
])('at level %i, replicas with other values of one length agree: %s', (featureLevel, isSame) => {
  const [left, right] = ['a', 'b'].map((value) => {
    const replica = Replica.formed({ featureLevel });
    replica.one(put('k', value));
    replica.state.chainLow = 0;
    replica.state.chainHigh = 0;
    replica.run([]);
    return replica.state.chainLow;
  });
  expect(left === right).toBe(isSame);
});

test('absolute times are judged by the clocks, which the offset puts behind log time', () => {
  const replica = Replica.formed();
  const value = new Uint8Array(8);
  putU64(value, 0, 90_000);
  replica.one({ operation: OPERATION.CLOCK, value }, 100_000);
  const restored = replica.restored();
  expect(run(restored, 'SET k v PXAT 15000', 'PTTL k', 'PEXPIRETIME k')).toBe('+OK :5000 :15000');
});

describe('a session', () => {
  const BUDGET = 40_000;
  const large = 'x'.repeat(15_000);
  const pop = (session: number, sequence: number, lowestUnacknowledged = 0): Command => ({
    ...words([`SET job ${large}`, 'GETDEL job']),
    session,
    sequence,
    lowestUnacknowledged,
  });

  function start(sessions: number) {
    const replica = Replica.formed({ sessionResultBytesMax: BUDGET });
    const open = (): number => replica.one({ operation: OPERATION.OPEN_SESSION }).revision;
    return { replica, ids: Array.from({ length: sessions }, open) };
  }

  test('keeps a large reply, also in a snapshot', () => {
    const { replica, ids } = start(1);
    const first = replica.one(pop(ids[0]!, 0));
    expect(first.value).toContain(large);
    expect(replica.restored().one(pop(ids[0]!, 0))).toEqual(first);
  });

  test('that holds too much runs nothing new until it acknowledges', () => {
    const { replica, ids } = start(2);
    const results = replica.run([0, 1, 2, 3].map((sequence) => pop(ids[0]!, sequence)));
    expect(results.map(({ status }) => status).slice(2)).toEqual([
      STATUS.VALUE,
      STATUS.RESULTS_FULL,
    ]);
    expect(replica.one(pop(ids[1]!, 1)).status).toBe(STATUS.VALUE);
    expect(replica.one(pop(ids[0]!, 3, 2)).status).toBe(STATUS.VALUE);
  });

  test('loses its values if others need the room and it has been silent for a minute', () => {
    const { replica, ids } = start(3);
    replica.run(ids.map((id) => pop(id, 0)));
    expect(replica.one(pop(ids[0]!, 0), 60_000).status).toBe(STATUS.VALUE);
    const statuses = replica
      .run(
        ids.map((id) => pop(id, 0)),
        60_001,
      )
      .map(({ status }) => status);
    expect(statuses).toEqual([STATUS.VALUE, STATUS.APPLIED_RESULT_DROPPED, STATUS.VALUE]);
    checkWholeStore(replica.state);
  });

  test('never holds much more than twice the budget together with the others', () => {
    const { replica, ids } = start(20);
    for (const id of ids) {
      replica.one(pop(id, 0));
      expect(replica.state.sessions.resultBytes).toBeLessThanOrEqual(2 * BUDGET);
    }
  });
});
