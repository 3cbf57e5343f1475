/** A log that this store or this version cannot read is left as it is. */
import { describe, expect, test } from 'vitest';
import { getU32, putU32 } from '../../../base/bytes.ts';
import { crc32c } from '../../../base/crc32c.ts';
import type { StoreId } from '../../../base/units.ts';
import type { Bench } from '../testing/bench.ts';
import { DROP_ALL } from '../testing/crash-disk.ts';
import { BLOCK, FIRST, oneEntryABlock } from '../testing/damage.ts';

const HEADER_CRC_AT = 108;

/** Flushes from block `from` on are of version 2. */
function modernize(bench: Bench, from: number): void {
  bench.disk.rot(FIRST, (bytes) => {
    for (let at = from * BLOCK; getU32(bytes, at) !== 0; at += BLOCK) {
      putU32(bytes, at + 8, 2);
      putU32(bytes, at + HEADER_CRC_AT, crc32c(bytes, at, at + HEADER_CRC_AT));
    }
  });
}

/** Whether a start changes nothing on the disk. */
function isLeftAlone(bench: Bench): boolean {
  const look = (): string =>
    bench.disk.list().reduce((seen, { name, bytes }) => {
      return `${seen} ${name}:${crc32c(bench.disk.bytes(name), 0, bytes)}`;
    }, '');
  bench.disk.crash(DROP_ALL);
  const before = look();
  bench.restart();
  bench.disk.crash(DROP_ALL);
  return look() === before;
}

describe('a log of a later version', () => {
  for (const from of [0, 3]) {
    test(`stops the node at flush ${from}, and is not treated as a torn tail`, () => {
      const bench = oneEntryABlock(5).runUntilIdle();
      modernize(bench, from);
      expect(isLeftAlone(bench)).toBe(true);
      expect(bench.state.failure).toMatchObject({ code: 'DATA_DIR_TOO_NEW' });
      expect(bench.recovered).toBe(null);
    });
  }
});

describe('a log under the identity of another store', () => {
  const OTHER_STORE = 'f'.repeat(32) as StoreId;

  test('counts as damaged and stays unchanged if that store has written a log', () => {
    const bench = oneEntryABlock(5).runUntilIdle();
    const { config } = bench;
    bench.config = { ...config, hasBegun: true, storeId: OTHER_STORE };
    expect(isLeftAlone(bench)).toBe(true);
    expect(bench.recovered!.damage).toMatchObject({ isRepairable: false });
    bench.config = config;
    bench.reopen(DROP_ALL);
    expect(bench.appended).toHaveLength(5);
  });

  test('is cleared by a replacement store that has written no log', () => {
    const bench = oneEntryABlock(5).runUntilIdle();
    modernize(bench, 3);
    bench.config = { ...bench.config, storeId: OTHER_STORE };
    bench.disk.crash(DROP_ALL);
    bench.restart();
    expect(bench.recovered!.groups).toEqual([]);
    expect(bench.disk.bytes(FIRST).every((byte) => byte === 0)).toBe(true);
  });
});
