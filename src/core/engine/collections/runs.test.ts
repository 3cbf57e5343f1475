import { expect, test } from 'vitest';
import { putU32 } from '../../../base/bytes.ts';
import { checkWholeStore } from '../../apply/check.ts';
import { Replica } from '../../apply/testing/fixture.ts';
import { call, reply, runInSlices, type Words } from '../../apply/testing/fixture-words.ts';
import { FEATURE_LEVEL_MAX } from '../../capabilities.ts';
import { USUAL_NAMED } from '../../named-settings.ts';
import { OPERATION, PAGES, STATUS } from '../../types.ts';
import { COMMANDS, ColdReplica, FILL, many, text } from '../cold/testing/fixture.ts';
import { encodeValueId, idOfRecord } from '../cold/value-id.ts';
import { recordsOf } from '../stored-records.ts';
import { contentDigest, logicalBytes } from '../totals.ts';
import { hasGarbage } from './garbage.ts';

const MIB = 2 ** 20;

const storeWith = (pieceThreshold: number, more = {}, level: number = FEATURE_LEVEL_MAX) =>
  new ColdReplica(level, { ...USUAL_NAMED, pieceThreshold, ...more });

const blobsOf = ({ state }: Replica) =>
  Array.from(recordsOf(state.tables.find(({ database }) => database === PAGES)!), (record) =>
    idOfRecord(record, PAGES),
  ).filter(({ valueBytes }) => valueBytes > 1024);

/** A value of each kind, beside short ones. */
const kindsOf = (value: string): Words[] => [
  ['HSET', 'h', 'long', value, 'short', 'x'],
  ['RPUSH', 'l', 'a', value, 'b'],
  ['XADD', 's', '1-1', 'f', 'x', 'long', value, 'g', ''],
  ['JSON.SET', 'j', '$', `["${value.slice(4)}"]`],
];

// biome-ignore format: a list
const READS: Words[] = [
  'HGET h long', 'HMGET h short long none', 'HVALS h', 'HSCAN h 0', 'LINDEX l 1', 'LRANGE l 0 -1', 'XRANGE s - +',
  'XREAD STREAMS s 0', 'JSON.GET j', 'JSON.GET j $', 'JSON.STRLEN j $[0]',
];

test('commands give the same replies with runs, hot or cold, as with blobs', () => {
  const [whole, hot, cold] = [storeWith(8 * MIB), storeWith(64), storeWith(64)];
  // Strings have their own form above the threshold.
  const isOnCells = (words: Words) => /^(H|L|RP|X|J|COPY t)/.test(`${words}`);
  const commands = [...FILL, ...kindsOf(text(20_001)), ...READS, ...COMMANDS.flat()];
  for (const words of commands.filter(isOnCells)) {
    cold.spill();
    const [expected, ...rows] = [whole, hot, cold].map(({ replica }) => {
      replica.state.budget.spent = 0;
      return replica.one(call(words));
    });
    expect(rows, `${words}`.slice(0, 40)).toEqual([expected, expected]);
    expect(cold.replica.state.chainLow).toBe(hot.replica.state.chainLow);
    expect(cold.replica.state.budget.spent).toBe(hot.replica.state.budget.spent);
    expect(logicalBytes(hot.replica.state)).toBe(logicalBytes(whole.replica.state));
    checkWholeStore(cold.replica.state);
  }
  expect(hot.replica.state.pages.count).toBeGreaterThan(2 * whole.replica.state.pages.count);
});

test.each([
  [64, 20_001, 4],
  [MIB, 5 * MIB + 2000, 6],
])(
  'above %i bytes, %i bytes are %i blobs that leave memory and are freed',
  (least, bytes, count) => {
    const store = storeWith(least);
    const { replica } = store;
    const value = text(bytes);
    for (const words of kindsOf(value)) reply(replica, words);
    expect(blobsOf(replica).length).toBe(4 * count);
    const before = READS.map((words) => reply(replica, words));
    expect(before[0] === `$${bytes}\r\n${value}\r\n`).toBe(true);
    store.spill();
    expect(store.cold.stubs).toBeGreaterThanOrEqual(4 * count);
    const copy = new Replica();
    expect(copy.load(store.export(replica.snapshot(MIB), MIB) as Uint8Array).failed).toBe(null);
    expect(contentDigest(copy.state)).toEqual(contentDigest(replica.state));
    for (const each of [replica, copy]) {
      expect(READS.every((words, n) => reply(each, words) === before[n])).toBe(true);
      reply(each, 'HDEL h long', 'LTRIM l 0 0', 'DEL s', 'JSON.SET j $ 1');
      while (hasGarbage(each.state)) each.run([]);
      expect(blobsOf(each)).toEqual([]);
      checkWholeStore(each.state);
    }
  },
);

test('a command that passes by a run reads none of it', () => {
  const store = storeWith(64);
  reply(store.replica, ...kindsOf(text(20_000)));
  store.spill();
  const lengths: number[] = [];
  store.cold.onRead = (bytes) => lengths.push(bytes);
  // biome-ignore format: a list
  const passing = [
    'HLEN h', 'HSTRLEN h long', 'HEXISTS h long', 'HKEYS h', 'HSCAN h 0 NOVALUES', 'HSETNX h long x', 'HPEXPIRE h 99 FIELDS 1 long',
    'HDEL h long', 'LPOS l b', 'LINSERT l AFTER b c', 'LREM l 0 c', 'LTRIM l 2 -1', 'XLEN s', 'XTRIM s MINID 2', 'JSON.SET j $ 1',
  ];
  for (const words of passing) expect(reply(store.replica, words)).not.toMatch(/^-/);
  expect(lengths.filter((bytes) => bytes > 1024)).toEqual([]);
});

test('a refused request leaves no blob of a run, and frees none', () => {
  const { replica } = storeWith(64, { requestMemoryBytes: 64 * MIB });
  reply(replica, ['HSET', 'h', 'f', text(7 * MIB)]);
  const before = blobsOf(replica);
  const copies = (count: number) => many(count, (n) => [`COPY h copy${n}`]);
  expect(replica.one(call(...copies(9), 'HSET h f x', 'COPY copy0 last')).status).toBe(
    STATUS.TRANSACTION_TOO_LARGE,
  );
  expect(blobsOf(replica)).toEqual(before);
  checkWholeStore(replica.state);
  expect(reply(replica, ...copies(9))).toBe(':1\r\n'.repeat(9));
});

test('each copy of a run counts towards request-memory', () => {
  const { replica } = storeWith(64, { requestMemoryBytes: 64 * MIB });
  reply(replica, ['HSET', 'h', 'f', text(7 * MIB)]);
  const statusOf = (count: number) => replica.one(call(...many(count, () => ['HINCRBY h f 1'])));
  expect([statusOf(9).status, statusOf(10).status]).toEqual([
    STATUS.VALUE,
    STATUS.TRANSACTION_TOO_LARGE,
  ]);
});

test('a read of a run pauses between its blobs', () => {
  const { replica } = storeWith(64);
  reply(replica, ...kindsOf(text(40_000)));
  for (const words of ['HGET h long', 'LINDEX l 1', 'LRANGE l 1 1', 'XRANGE s - +'])
    expect(runInSlices(replica, [call(words)], 9000), words).toBeGreaterThanOrEqual(4);
});

test('a lost blob of a run fails only the commands that use the value', () => {
  const { replica } = storeWith(64);
  reply(replica, ['HSET', 'h', 'f', text(20_000), 'g', 'x']);
  replica.one({ operation: OPERATION.LOSE, value: encodeValueId(blobsOf(replica)[2]!) });
  const failure = {
    status: STATUS.VALUE_DAMAGED,
    value: 'an element of the key "h" in database 0',
  };
  for (const words of ['HGET h f', 'HINCRBY h f 1', 'COPY h other'])
    expect(replica.one(call(words))).toMatchObject(failure);
  expect(reply(replica, 'HSTRLEN h f', 'HDEL h f')).toBe(':20000\r\n:1\r\n');
  expect(replica.state.slab.cold.lost).toBe(0);
});

test('a run gets consecutive free ids after the ids have started again', () => {
  const { replica } = storeWith(64);
  const { pages } = replica.state;
  const values = [text(20_000, 'a'), text(20_000, 'b'), text(20_000, 'c')];
  reply(replica, ['RPUSH', 'l', values[0]!, values[0]!], 'LSET l 0 x');
  putU32(pages.slab.bytesAt(pages.meta()), pages.pageAt(pages.meta()) + 4, 2 ** 32 - 3);
  reply(replica, ['RPUSH', 'l', values[1]!, values[2]!]);
  const bulks = values.map((value) => `$20000\r\n${value}\r\n`);
  expect(reply(replica, 'LRANGE l 1 -1')).toBe(`*3\r\n${bulks.join('')}`);
  expect(blobsOf(replica).length).toBe(12);
});

test('below level 9 a value is one blob', () => {
  const { replica } = storeWith(64, {}, 8);
  reply(replica, ['HSET', 'h', 'f', text(20_000)]);
  expect(blobsOf(replica).map(({ valueBytes }) => valueBytes)).toEqual([20_000]);
});
