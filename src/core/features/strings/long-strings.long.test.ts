/** Strings in blocks. test/system/redis/long-strings.ts compares the largest ones with Valkey. */
import { describe, expect, test } from 'vitest';
import { newPrng, nextBelow, type Prng } from '../../../base/prng.ts';
import { checkWholeStore } from '../../apply/check.ts';
import { bytesOf, keyed, put, Replica } from '../../apply/testing/fixture.ts';
import { call, readCall, reply, runInSlices } from '../../apply/testing/fixture-words.ts';
import { FEATURE_LEVEL_MAX, SINCE } from '../../capabilities.ts';
import { ColdReplica } from '../../engine/cold/testing/fixture.ts';
import { contentDigest, logicalBytes } from '../../engine/totals.ts';
import { USUAL_NAMED } from '../../named-settings.ts';
import { OPERATION, STATUS } from '../../types.ts';

const MIB = 1024 * 1024;
const LAST_BIT = 2 ** 32 - 1;

const formed = (named: Partial<typeof USUAL_NAMED> = {}): Replica =>
  Replica.formed({ named: { ...USUAL_NAMED, ...named } }, { regionBytes: 16 * MIB });

const run = (replica: Replica, ...lines: string[]): string =>
  reply(replica, ...lines)
    .replaceAll('\r\n', ' ')
    .trimEnd();

function drawLine(random: Prng, blockBytes: number): string[] {
  const pick = <Item>(...items: Item[]): Item => items[nextBelow(random, items.length)]!;
  const key = () => pick('a', 'b', 'c');
  const byte = () => Math.max(0, blockBytes * nextBelow(random, 12) + nextBelow(random, 5) - 2);
  const bit = () => 8 * byte() + nextBelow(random, 8);
  const range = () => pick([], [byte(), -1 - byte()], [byte(), byte()], [bit(), bit(), 'BIT']);
  const text = () => pick('\0', '\xff', 'x', '\0y').repeat(pick(1, 3, byte()));
  const words = pick<() => (string | number)[]>(
    () => ['SET', key(), text(), ...pick([], ['GET'], ['KEEPTTL'], ['PX', 9e9], ['IFNE', text()])],
    () => ['SET', key(), `${'0'.repeat(byte())}1.5`],
    () => ['SETRANGE', key(), byte(), text()],
    () => ['APPEND', key(), text()],
    () => ['SETBIT', key(), bit(), nextBelow(random, 2)],
    () => ['BITFIELD', key(), 'INCRBY', 'i40', bit(), pick(-1, 1), 'GET', 'u16', bit()],
    () => ['BITOP', pick('AND', 'OR', 'XOR', 'DIFF', 'ONE'), key(), key(), key()],
    () => ['BITOP', 'NOT', key(), key()],
    () => ['BITCOUNT', key(), ...range()],
    () => ['BITPOS', key(), nextBelow(random, 2), ...range()],
    () => ['GETRANGE', key(), byte(), pick(-1, byte())],
    () => [pick('GET', 'STRLEN', 'TYPE', 'DIGEST', 'DUMP', 'INCR', 'PERSIST', 'PTTL'), key()],
    () => [pick('GETDEL', 'PFCOUNT', 'GETEX'), key()],
    () => ['INCRBYFLOAT', key(), 1],
    () => ['MGET', key(), 'list', key()],
    () => ['OBJECT', 'ENCODING', key()],
    () => pick(['COPY', key(), key(), 'REPLACE'], ['RENAME', key(), key()], ['MOVE', key(), 1]),
    () => pick(['SWAPDB', 0, 1], ['SCAN', 0, 'TYPE', 'string'], ['RANGE', '']),
    () => ['SORT', 'list', 'BY', 'nosort', 'GET', '*'],
    () => pick(['PFADD', 'sketch', byte(), bit()], ['PFCOUNT', 'sketch'], ['RPUSH', 'list', key()]),
  )();
  return words.map(String);
}

test.each([64, 1024])(
  'with piece-threshold %i, hot and cold stores agree, and reply as one without blocks does',
  (pieceThreshold) => {
    const random = newPrng([pieceThreshold, 1, 2, 3]);
    const named = { ...USUAL_NAMED, pieceThreshold };
    const [plain, hot] = [Replica.formed(), Replica.formed({ named })];
    const cold = new ColdReplica(FEATURE_LEVEL_MAX, named);
    const all = [plain, hot, cold.replica];
    for (const replica of all) expect(run(replica, 'INDEX ADD ')).toBe('+OK');
    for (let round = 0; round < 500; round++) {
      const draw = () => drawLine(random, pieceThreshold);
      const requests = [0, 1, 2].map(() =>
        call(...Array.from({ length: 1 + nextBelow(random, 2) }, draw)),
      );
      requests.push(keyed(OPERATION.APPEND, 'a', { value: bytesOf('z') }));
      if (round % 7 === 0) requests.push(put('b', 'p'.repeat(2 * pieceThreshold)));
      const expected = plain.run(requests);
      for (const replica of [hot, cold.replica]) {
        replica.state.budget.spent = 0;
        expect(replica.run(requests)).toEqual(expected);
      }
      expect(cold.replica.state.budget.spent).toBe(hot.state.budget.spent);
      if (round % 3 === 0) cold.spill();
      const reads = [keyed(OPERATION.GET, 'a'), readCall('MGET a b c')];
      expect(cold.replica.read(reads)).toEqual(plain.read(reads));
    }
    for (const { state } of all) checkWholeStore(state);
    expect(contentDigest(cold.replica.state)).toEqual(contentDigest(hot.state));
    expect(run(hot.restored(), 'MGET a b c')).toBe(run(plain, 'MGET a b c'));
  },
);

describe('a string of 512 MiB', () => {
  test('counts only its blocks that are not zeros', () => {
    const replica = formed();
    expect(run(replica, `SETBIT k ${LAST_BIT} 1`, 'STRLEN k')).toBe(`:0 :${512 * MIB}`);
    expect(run(replica, 'COPY k copy', 'BITOP OR or k copy')).toBe(`:1 :${512 * MIB}`);
    expect(logicalBytes(replica.state)).toBeLessThan(3 * 4300);
    expect(run(replica, `SETBIT k ${LAST_BIT} 0`, 'MEMORY USAGE k')).toBe(':1 :65');
    expect(run(replica, 'BITCOUNT or', 'BITPOS or 1', 'BITPOS k 1')).toBe(`:1 :${LAST_BIT} :-1`);
  });

  test('grows no further, nor beyond proto-max-bulk-len, nor below its feature level', () => {
    const tooLong = /^(-ERR string exceeds maximum allowed size \(proto-max-bulk-len\) ?){3}$/;
    const old = Replica.formed({ featureLevel: SINCE.largeValues - 1 }, { regionBytes: 16 * MIB });
    for (const [replica, bytes] of [
      [formed(), 512 * MIB],
      [formed({ protoMaxBulkLen: MIB }), MIB],
      [old, 8 * MIB],
    ] as const) {
      expect(run(replica, `SETRANGE k ${bytes - 1} x`)).toBe(`:${bytes}`);
      const lines = ['APPEND k x', `SETRANGE k ${bytes} x`, `BITFIELD k SET u2 ${8 * bytes - 1} 1`];
      expect(run(replica, ...lines)).toMatch(tooLong);
    }
  });

  test('is in one piece again when a short value replaces it', () => {
    const replica = formed();
    run(replica, `SETBIT k ${LAST_BIT} 1`);
    expect(run(replica, 'SET k 12', 'OBJECT ENCODING k', 'MEMORY USAGE k')).toBe('+OK $3 int :67');
  });

  test('is refused by the commands that need it whole, before they read it', () => {
    const replica = formed({ requestMemoryBytes: 64 * MIB });
    run(replica, `SETBIT k ${LAST_BIT} 1`, 'RPUSH list k');
    replica.state.budget.spent = 0;
    expect(run(replica, 'INCR k')).toMatch(/not an integer/);
    expect(run(replica, 'PFCOUNT k')).toMatch(/not a valid HyperLogLog/);
    expect(run(replica, 'LCS k k')).toMatch(/Insufficient memory/);
    for (const line of ['DUMP k', 'DIGEST k', 'DELEX k IFDEQ 0123456789abcdef'])
      expect(run(replica, line)).toMatch(/^-ERR .* at most 16777216 bytes.*request-memory/);
    expect(replica.state.budget.spent).toBeLessThan(MIB);
    for (const line of ['GETDEL k', 'SORT list BY nosort GET *'])
      expect(replica.one(call(line)).status).toBe(STATUS.TRANSACTION_TOO_LARGE);
    expect(replica.get('k').status).toBe(STATUS.VALUE_TOO_LARGE);
  });
});

test('BITOP, BITCOUNT and COPY pause, and the blocks that they write must fit request-memory', () => {
  const replica = formed({ requestMemoryBytes: 64 * MIB });
  run(replica, `SETRANGE zeros ${40 * MIB - 1} \0`);
  for (const line of ['BITOP NOT ones zeros', 'BITCOUNT ones', 'BITPOS ones 0', 'COPY ones copy'])
    expect(runInSlices(replica, [call(line)], MIB)).toBeGreaterThan(20);
  expect(run(replica, 'BITCOUNT copy', 'BITPOS copy 0')).toBe(`:${320 * MIB} :${320 * MIB}`);
  const part = 'x'.repeat(5 * MIB);
  for (let n = 0; n < 2; n++) reply(replica, ['APPEND', 'ones', part]);
  const before = logicalBytes(replica.state);
  for (const line of ['COPY ones more', 'BITOP OR more ones'])
    expect(run(replica, line)).toMatch(/^-ERR the result exceeds 50331648 bytes.*request-memory/);
  expect(logicalBytes(replica.state)).toBe(before);
  checkWholeStore(replica.state);
});

test('DUMP and RESTORE carry a long string, up to the limit of a value', () => {
  const source = formed();
  run(source, `SETRANGE k ${20 * MIB} end`, 'SETRANGE k 5 start');
  const payload = reply(source, 'DUMP k').replace(/^\$\d+\r\n|\r\n$/g, '');
  const restoring = ['RESTORE', 'copy', '0', payload];
  expect(reply(source, restoring)).toBe('+OK\r\n');
  expect(run(source, 'DIGEST copy', 'MEMORY USAGE copy')).toBe(
    `${run(source, 'DIGEST k')} :${4 + 64 + 8 + 2 * 6 + 22}`,
  );
  expect(reply(formed({ requestMemoryBytes: 64 * MIB }), restoring)).toMatch(
    /^-ERR Bad data format: .* 16 MiB in one of them/,
  );
});

test('SETBIT counts the same work in 16 MiB as in 512 MiB', () => {
  const replica = formed();
  const [small, large] = [16, 512].map((size) => {
    run(replica, `SETBIT k${size} ${8 * size * MIB - 1} 1`);
    replica.state.budget.spent = 0;
    run(replica, `SETBIT k${size} ${8 * size * MIB - 2} 1`);
    return replica.state.budget.spent;
  });
  expect(large).toBeLessThan(Math.min(1.1 * small!, 32 * 1024));
});
