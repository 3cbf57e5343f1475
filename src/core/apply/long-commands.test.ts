/** HyperLogLog, geo, SORT with patterns and SWAPDB on much data. The numbers are those of Redis 7.2. */
import { expect, test } from 'vitest';
import { crc32c } from '../../base/crc32c.ts';
import { latin1Bytes } from '../commands/arguments.ts';
import { encodeCommandList } from '../commands/payload.ts';
import { OPERATION, STATUS } from '../types.ts';
import { checkWholeStore } from './check.ts';
import { dump, Replica } from './testing/fixture.ts';
import { call, reply, runInSlices, type Words } from './testing/fixture-words.ts';

const numbers = (from: number, to: number): string[] =>
  Array.from({ length: to - from }, (_, n) => `${from + n}`);

const inDatabase = (database: number, ...lines: string[]) => ({
  operation: OPERATION.COMMANDS,
  value: encodeCommandList(lines.map((line) => ({ database, words: line.split(' ') }))),
});

/** The CRC of a GET's value. */
function checksumOf(replica: Replica, key: string): number {
  const bytes = latin1Bytes(replica.get(key).value);
  return crc32c(bytes, 0, bytes.length);
}

test("a HyperLogLog has Redis' bytes and counts, sparse and dense, and keeps its expiry", () => {
  const replica = Replica.formed({});
  reply(replica, ['PFADD', 'few', ...numbers(0, 1500)], 'EXPIRE few 100');
  reply(replica, ['PFADD', 'many', ...numbers(1000, 30_000)]);
  expect(['few', 'many'].map((key) => checksumOf(replica, key))).toEqual([3554312481, 144119814]);
  expect(reply(replica, 'PFCOUNT few', 'PFCOUNT many', 'PFCOUNT few many')).toBe(
    ':1512\r\n:28879\r\n:29850\r\n',
  );
  expect(reply(replica, 'PFMERGE few many', 'TTL few')).toBe('+OK\r\n:100\r\n');
  expect(checksumOf(replica, 'few')).toBe(3704324114);
});

test('a PFADD that meets damage adds none of its elements', () => {
  const replica = Replica.formed({});
  // The runs cover only the first half of the registers.
  const damaged = `HYLL\x01${'\0'.repeat(10)}\x80\x5f\xff`;
  const error = '-INVALIDOBJ Corrupted HLL object detected\r\n';
  reply(replica, ['SET', 'half', damaged], 'COPY half other');
  expect(reply(replica, 'PFADD other f')).toBe(':1\r\n');
  expect(reply(replica, 'PFADD half f h', 'PFCOUNT half', 'PFMERGE to half')).toBe(error.repeat(3));
  expect(replica.get('half').value).toBe(damaged);
});

test('SWAPDB moves large values, trees, edits of the same request and expiry', () => {
  const replica = Replica.formed({});
  const [left, right] = ['l'.repeat(20_000), 'r'.repeat(30_000)];
  const members = numbers(0, 300).join(' ');
  replica.one(inDatabase(0, `SET big ${left} EX 50`, `SADD tree ${members}`, `SET mixed ${left}`));
  replica.one(inDatabase(1, `SET big ${right}`, `RPUSH tree ${members}`, `SADD mixed ${members}`));
  reply(replica, 'SET only 0', 'SETRANGE big 1 !', 'SREM tree 5', 'SWAPDB 1 0');
  checkWholeStore(replica.state);
  expect(replica.get('big').value).toBe(right);
  expect(reply(replica, 'TTL big', 'LLEN tree', 'SCARD mixed', 'EXISTS only')).toBe(
    ':-1\r\n:300\r\n:300\r\n:0\r\n',
  );
  reply(replica, 'FLUSHDB', 'SWAPDB 0 1');
  checkWholeStore(replica.state);
  expect(replica.get('big').value).toBe(`l!${left.slice(2)}`);
  expect(reply(replica, 'TTL big', 'SCARD tree', 'STRLEN mixed', 'DBSIZE')).toBe(
    ':50\r\n:299\r\n:20000\r\n:4\r\n',
  );
});

test("SORT counts each weight that it reads towards the request's limit", () => {
  const replica = Replica.formed({}, { regionBytes: 4 * 1024 * 1024 });
  // A zero byte ends the number, so that the test need not parse many digits.
  reply(replica, ['SET', 'weight:a', '1'.padEnd(1024 * 1024, '\0')]);
  reply(replica, ['RPUSH', 'list', ...new Array(100).fill('a')]);
  const sorting = 'SORT list BY weight:* LIMIT 0 1';
  expect(reply(replica, sorting)).toBe('*1\r\n$1\r\na\r\n');
  expect(replica.one(call(sorting, sorting)).status).toBe(STATUS.TRANSACTION_TOO_LARGE);
});

const SOME = numbers(0, 400);
const FILLING: Words[] = [
  ['GEOADD', 'places', ...SOME.flatMap((n) => [`13.${n}`, `52.${n}7`, n])],
  ['PFADD', 'counter', ...SOME],
  ['MSET', ...SOME.flatMap((n) => [`weight:${n}`, `${(Number(n) * 7) % 100}`])],
];

test.each([
  `PFADD counter ${numbers(300, 2500).join(' ')}`,
  'PFMERGE union counter',
  'GEOSEARCHSTORE near places FROMMEMBER 2 BYRADIUS 90 KM DESC STOREDIST',
  'GEOSEARCHSTORE near places BYPOLYGON 3 12 51 15 51 13.5 54',
  'SORT places BY weight:* GET weight:* STORE list',
  'SORT places BY weight:* ALPHA DESC STORE list',
  'SWAPDB 0 3',
])('command %# pauses when its budget is spent, and ends as if it had not', (command) => {
  const [whole, sliced] = [Replica.formed({}), Replica.formed({})];
  for (const replica of [whole, sliced]) reply(replica, ...FILLING);
  expect(reply(whole, command)).toMatch(/^(\+OK|:[1-9])/);
  expect(runInSlices(sliced, [call(command)], 10_000)).toBeGreaterThan(10);
  expect(dump(sliced.state)).toEqual(dump(whole.state));
});
