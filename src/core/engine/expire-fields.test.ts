/** Fields that have expired, before and while entries remove them. The fixture's entries remove four keys. */

import { expect, test } from 'vitest';
import { checkWholeStore } from '../apply/check.ts';
import { bytesOf, Replica, readBatch, rowsOf } from '../apply/testing/fixture.ts';
import { call, readCall, reply, runInSlices, type Words } from '../apply/testing/fixture-words.ts';
import { CONDITION_KIND, encodeCommandList } from '../commands/payload.ts';
import { RESULT_HEAD_BYTES } from '../commands/result-reader.ts';
import { OPERATION, STATUS } from '../types.ts';
import { countExpired, earliestDeadline } from './databases.ts';
import { contentDigest, logicalBytes, storedBytes } from './totals.ts';

const names = (count: number, prefix = 'f'): string[] =>
  Array.from({ length: count }, (_, at) => `${prefix}${at}`);

const expiring = (key: string, ms: number, fields: readonly string[]): Words => [
  ...['HSETEX', key, 'PX', `${ms}`, 'FIELDS', `${fields.length}`],
  ...fields.flatMap((field) => [field, 'v']),
];

/** The replies, without their line ends and the lengths of strings. */
function read(replica: Replica, ...commands: Words[]): string {
  const { value } = replica.read([readCall(...commands)])[0]!;
  return value
    .slice(RESULT_HEAD_BYTES)
    .replace(/\$\d+\r\n/g, '')
    .replaceAll('\r\n', ' ')
    .trim();
}

/** `h` has the fields a and b, and all but four of `count` expired ones. */
function withBacklog(count: number): Replica {
  const replica = Replica.formed();
  const fields = names(count);
  reply(replica, expiring('h', 10, fields.slice(0, 9)), 'HSET h a 1');
  reply(replica, expiring('h', 10, fields.slice(9)), 'HSETEX h PX 500 FIELDS 1 b 2');
  replica.run([], replica.state.logTime + 11);
  return replica;
}

test.each([30, 2000])('no command sees one of %i expired fields that are still stored', (count) => {
  const replica = withBacklog(count);
  expect(read(replica, 'HLEN h', 'HGET h f9', 'HEXISTS h f9', 'HTTL h FIELDS 1 f9')).toBe(
    ':2 _ :0 *1 :-2',
  );
  for (const all of ['HKEYS h', 'HRANDFIELD h 9', 'HRANDFIELD h 2']) {
    expect(read(replica, all)).toMatch(/^\*2 (a b|b a)$/);
  }
  expect(read(replica, 'HSCAN h 0 COUNT 5000')).toMatch(/^\*2 0 \*4 (a 1 b 2|b 2 a 1)$/);
  const drawn = read(replica, 'HRANDFIELD h -60', 'HRANDFIELD h').split(' ');
  expect(new Set(drawn)).toEqual(new Set(['*60', 'a', 'b']));
  expect(read(replica, 'DBSIZE', 'EXISTS h', 'TTL h')).toBe(':1 :1 :-1');
  expect(reply(replica, 'HSETNX h f9 x', 'HINCRBY h f8 2', 'HDEL h f7', 'HLEN h')).toBe(
    ':1\r\n:2\r\n:0\r\n:4\r\n',
  );
  expect(read(replica, 'HTTL h FIELDS 2 f8 f9')).toBe('*2 :-1 :-1');
  expect(reply(replica, 'HDEL h a b f8 f9', 'EXISTS h')).toBe(':4\r\n:0\r\n');
  checkWholeStore(replica.state);
});

test('each entry removes a bounded number, and the leader can count what is left', () => {
  const replica = withBacklog(2000);
  const { state } = replica;
  const bytes = logicalBytes(state);
  expect(countExpired(state, state.logTime, 5000)).toBe(1 + 1996);
  let entries = 0;
  for (; earliestDeadline(state) < state.logTime; entries++) replica.run([]);
  expect([entries, countExpired(state, state.logTime, 5000)]).toEqual([1996 / 4, 0]);
  expect(logicalBytes(state)).toBeLessThan(bytes / 500);
  checkWholeStore(state);
  expect(state.pages.count).toBe(1);
});

test('a key ends with its last field at once, however many it has', () => {
  const replica = Replica.formed();
  for (const key of names(5, 'first')) reply(replica, `SET ${key} v PX 1`);
  reply(replica, expiring('h', 10, names(2000)), 'PEXPIRE h 900');
  replica.run([], replica.state.logTime + 11);
  expect(replica.state.table.keys).toBe(2);
  expect(read(replica, 'EXISTS h', 'DBSIZE', 'KEYS *', 'HLEN h')).toBe(':0 :0 *0 :0');
  expect(replica.get('h').status).toBe(STATUS.NOT_FOUND);
  replica.run([]);
  expect(logicalBytes(replica.state)).toBe(0);
});

test('a hash that has lost its last deadline is stored like one that never had any', () => {
  const [plain, other] = [Replica.formed(), Replica.formed()];
  reply(plain, 'HSET h a 1', 'PEXPIRE h 900');
  reply(plain, 'HSET h a 1');
  reply(other, 'HSETEX h PX 500 FIELDS 1 a 1', 'PEXPIRE h 900');
  expect(storedBytes(other.state)).toBeGreaterThan(storedBytes(plain.state));
  reply(other, 'HPERSIST h FIELDS 1 a');
  expect(contentDigest(other.state)).toEqual(contentDigest(plain.state));
});

test('an entry may pause between hashes, and a snapshot goes on where it was', () => {
  const replica = Replica.formed();
  for (const key of names(12, 'h')) reply(replica, expiring(key, 10, ['f']), `HSET ${key} a 1`);
  replica.run([], replica.state.logTime + 11);
  const restored = replica.restored();
  expect(runInSlices(restored, [call('HLEN h0')], 1)).toBeGreaterThan(4);
  replica.run([call('HLEN h0')]);
  expect(restored.state.chainLow).toBe(replica.state.chainLow);
  expect(restored.state.table.expiringHashes).toBe(4);
  checkWholeStore(restored.state);
});

test('a read waits for the log if a field is due by the clocks', () => {
  const replica = Replica.formed();
  reply(replica, expiring('h', 10, ['f']), 'HSET h a 1');
  const statusAt = (sentAt: number): number => {
    const times = { stampNow: sentAt, logTime: 0, term: 0, sentAt };
    const out = replica.step({ kind: 'read', batch: readBatch([readCall('HLEN h')]), times });
    return rowsOf(out.reads)[0]!.status;
  };
  expect(statusAt(replica.state.logTime + 10)).toBe(STATUS.VALUE);
  expect(statusAt(replica.state.logTime + 11)).toBe(STATUS.EXPIRY_PENDING);
});

test('a condition on the revision fails for a field that has expired but is still stored', () => {
  const replica = Replica.formed();
  for (const key of names(4, 'first')) reply(replica, `SET ${key} v PX 1`);
  const { revision } = replica.one(call(expiring('h', 10, ['f']), 'HSET h a 1'));
  const watched = { database: 0, kind: CONDITION_KIND.REVISION, revision, key: bytesOf('h') };
  const value = encodeCommandList([{ words: ['SET', 'x', '1'] }], [watched]);
  const row = replica.one({ operation: OPERATION.COMMANDS, value }, replica.state.logTime + 11);
  expect(row).toMatchObject({ status: STATUS.CONDITION_FAILED, revision });
});
