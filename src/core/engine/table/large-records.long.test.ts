import { describe, expect, test } from 'vitest';
import { ReferenceStore } from '../../../../sim/check/reference/store.ts';
import { Streams } from '../../../../sim/world/streams.ts';
import { checkWholeStore } from '../../apply/check.ts';
import {
  bytesOf,
  type Command,
  GROUP,
  keyed,
  onKey,
  put,
  Replica,
  SETTINGS,
  textOf,
  transaction,
} from '../../apply/testing/fixture.ts';
import { call } from '../../apply/testing/fixture-words.ts';
import { encodeCommandList } from '../../commands/payload.ts';
import { EXPIRY, TX } from '../../transaction.ts';
import { OPERATION, STATUS } from '../../types.ts';
import { contentDigest } from '../totals.ts';

const VALUE_BYTES = 1_000_000;
/** Far less than the value. */
const SMALL_WORK = 20_000;

const append = (key: string, count: number): Command =>
  keyed(OPERATION.APPEND, key, { value: new Uint8Array(count).fill(count) });

/** The key `k` has a large value, and room to grow. */
function withLargeValue(settings = {}): Replica {
  const replica = Replica.formed(settings, { preimageBytesMax: 4 * VALUE_BYTES });
  replica.run([append('k', VALUE_BYTES), append('k', 5_000)]);
  return replica;
}

function costOf(replica: Replica, command: Command): number {
  const before = replica.state.budget.spent;
  expect(replica.one(command).status).toBe(STATUS.VALUE);
  return replica.state.budget.spent - before;
}

describe('a change of a large value costs what it changes', () => {
  test.each([
    'EXPIRE k 100',
    'PEXPIREAT k 100, PERSIST k, EXPIRE k 5',
    `RENAME k ${'n'.repeat(60)}`,
    'MOVE k 3',
    'APPEND k tail',
    'SETRANGE k 500000 middle',
    'SETBIT k 4000002 1',
    'BITFIELD k INCRBY i13 8190 5 GET u8 0',
    'APPEND k x, RENAME k n, SET k new, GETRANGE n -5 -1, GETBIT n 9, BITCOUNT n 5 9, STRLEN n',
  ])('%s', (lines) => {
    const replica = withLargeValue();
    // BITFIELD charges each of its words.
    expect(costOf(replica, call(...lines.split(', ')))).toBeLessThan(2 * SMALL_WORK);
    expect(replica.state.revision).toBe(3);
    checkWholeStore(replica.state);
  });

  test('at level 3 too', () => {
    const replica = withLargeValue({ featureLevel: 3 });
    for (const command of [
      append('k', 400),
      transaction([onKey(TX.EXPIRE, 'k', '', { expiry: EXPIRY.AFTER, number: 100 })]),
      transaction([onKey(TX.APPEND, 'k', 'x'), onKey(TX.SET_RANGE, 'k', 'y', { number: 9 })]),
      transaction([onKey(TX.PERSIST, 'k'), onKey(TX.RENAME, 'k', 'other')]),
    ]) {
      expect(costOf(replica, command)).toBeLessThan(SMALL_WORK);
    }
    checkWholeStore(replica.state);
  });

  test('also after a load', () => {
    const replica = withLargeValue().restored();
    expect(costOf(replica, call('EXPIRE k 9', 'RENAME k longer'))).toBeLessThan(SMALL_WORK);
  });

  test('except that a running snapshot copies it once', () => {
    const replica = withLargeValue();
    const digest = contentDigest(replica.state);
    replica.step({ kind: 'snapshot-begin', meta: replica.meta() });
    expect(costOf(replica, append('k', 1))).toBeGreaterThan(VALUE_BYTES);
    expect(costOf(replica, call('RENAME k n', 'SETBIT n 0 1'))).toBeLessThan(SMALL_WORK);
    const loaded = new Replica();
    loaded.load(replica.restOfSnapshot(VALUE_BYTES));
    expect(contentDigest(loaded.state)).toEqual(digest);
  });

  test('ten times as many APPENDs cost at most twelve times as much', () => {
    const [few, many] = [1_000, 10_000].map((count) => {
      const replica = Replica.formed();
      replica.run(Array.from({ length: count }, () => append('k', 400)));
      checkWholeStore(replica.state);
      return replica.state.budget.spent;
    });
    expect(many).toBeLessThan(12 * few!);
  });
});

test.each(['BITCOUNT k', 'BITPOS k 0', 'BITOP NOT n k', 'COPY k n'])(
  '%s is charged for the whole value',
  (line) => expect(costOf(withLargeValue(), call(line))).toBeGreaterThan(VALUE_BYTES),
);

test('a refused change leaves a large value as it was', () => {
  const replica = withLargeValue({ quotaBytes: VALUE_BYTES + 6_000 });
  const digest = contentDigest(replica.state);
  const refused = [
    call('SETRANGE k 5 x', 'EXPIRE k 5', 'RENAME k n', `APPEND n ${'x'.repeat(2_000)}`),
    append('k', 2_000),
  ];
  for (const { status } of replica.run(refused)) expect(status).toBe(STATUS.QUOTA_EXCEEDED);
  expect(contentDigest(replica.state)).toEqual(digest);
  checkWholeStore(replica.state);
});

test('an edit does not hide damage in memory', () => {
  const replica = withLargeValue();
  const { table, slab } = replica.state;
  table.locate(bytesOf('k'), 0, 1);
  slab.bytesAt(table.address)[slab.offsetAt(table.address) + 500]! ^= 1;
  replica.one(call('SETRANGE k 0 x', 'APPEND k y'));
  expect(() => checkWholeStore(replica.state)).toThrow('does not match its checksum');
});

test('a record gives back the room of a long key', () => {
  const replica = Replica.formed();
  const name = 'n'.repeat(60_000);
  replica.run([put(name, 'x'.repeat(20_000)), call(`RENAME ${name} k`)]);
  expect(replica.state.slab.heldBytes).toBeLessThan(25_000);
});

const TEMPLATES = [
  ...[
    'SETRANGE key byte text',
    'SETRANGE key byte text',
    'APPEND key text',
    'GETRANGE key byte byte',
  ],
  ...[
    'SETBIT key bit one',
    'GETBIT key bit',
    'BITCOUNT key bit bit BIT',
    'BITPOS key one bit bit BIT',
  ],
  ...['BITFIELD key SET i64 bit -77 INCRBY u13 bit 900 GET u63 bit', 'BITOP bitwise key key key'],
  ...['RENAME key key', 'COPY key key REPLACE', 'PEXPIRE key 9', 'PERSIST key', 'GETEX key PX 30'],
  ...['INCR key', 'INCRBYFLOAT key 1', 'DELIFEQ key text', 'BITPOS key one byte'],
];

test('commands on large values agree with the reference store', () => {
  const stream = new Streams('1').stream('commands');
  const replica = Replica.formed();
  const reference = new ReferenceStore(SETTINGS, GROUP, replica.state.config.expiredPerEntryMax);
  const byte = () => stream.pick([0, 1_020, 16_380, 17_400]) + stream.below(10);
  const draws: Record<string, () => string | number> = {
    key: () => stream.pick(['a', 'bb', 'c'.repeat(30)]),
    byte,
    bit: () => 8 * byte() + stream.below(8),
    one: () => stream.below(2),
    text: () => stream.pick(['7', '\xff', 'abc']).repeat(stream.pick([1, 3, 400])),
    bitwise: () => stream.pick(['AND', 'OR', 'XOR']),
  };
  const draw = () => stream.pick(TEMPLATES).replace(/[a-z]{3,}/g, (word) => `${draws[word]!()}`);
  const noSession = { flags: 0, session: 0, sequence: 0, lowestUnacknowledged: 0 };
  for (let stamp = 1; stamp < 120; stamp++) {
    const lines = Array.from({ length: stream.pick([1, 3, 8]) }, draw);
    const value = encodeCommandList(
      [...lines, 'DEL none'].map((line) => ({ words: line.split(' ').map(bytesOf) })),
    );
    const command = { operation: OPERATION.COMMANDS, database: 0 };
    reference.beginEntry({ term: 1, stamp });
    const expected = reference.apply({ ...noSession, ...command, key: '', value: textOf(value) });
    expect(replica.one({ ...command, value }, stamp), lines.join('\n')).toEqual(expected);
  }
  checkWholeStore(replica.state);
});
