import { expect, test } from 'vitest';
import { toHex } from '../../base/bytes.ts';
import { newCommandView, readCommand } from '../command.ts';
import { ENTRY_HEADER_BYTES } from '../entry.ts';
import { addOrigin, ORIGIN_BYTES, type Origin, readOrigins, writeOrigins } from './origins.ts';

const ONE = { node: 2, nonce: 0x30_0001, sequence: 9, floor: 0 };
const OTHER = { node: 3, nonce: Number.MAX_SAFE_INTEGER, sequence: 9, floor: 0 };

function entryWith(origins: readonly Origin[]): Uint8Array {
  const entry = new Uint8Array(ENTRY_HEADER_BYTES + 16 + origins.length * ORIGIN_BYTES);
  writeOrigins(entry, origins);
  return entry;
}

test('only rows that are adjacent in the batch and in the entry share an origin', () => {
  const origins: Origin[] = [];
  addOrigin(origins, ONE, 0, 1);
  addOrigin(origins, ONE, 1, 2);
  addOrigin(origins, ONE, 3, 3);
  addOrigin(origins, ONE, 4, 5);
  addOrigin(origins, OTHER, 5, 6);
  expect(readOrigins(entryWith(origins))).toEqual([
    { batch: ONE, row: 0, ordinal: 1, count: 2 },
    { batch: ONE, row: 3, ordinal: 3, count: 1 },
    { batch: ONE, row: 4, ordinal: 5, count: 1 },
    { batch: OTHER, row: 5, ordinal: 6, count: 1 },
  ]);
});

test('an origin has these bytes, which are no command', () => {
  const entry = entryWith([{ batch: ONE, row: 4, ordinal: 5, count: 6 }]);
  const at = entry.length - ORIGIN_BYTES;
  expect(toHex(entry.subarray(2, 4))).toBe('0200');
  expect(toHex(entry.subarray(at))).toBe(
    ['0000000002000600', '0100300000000000', '0900000000000000', '0400000005000000'].join(''),
  );
  expect(readCommand(entry, at, entry.length, newCommandView())).toBe(false);
});

test('an entry without origins differs from one that does not say', () => {
  const entry = entryWith([]);
  expect(readOrigins(entry)).toEqual([]);
  entry[2] = 0;
  expect(readOrigins(entry)).toBe(null);
  entry[2] = 2;
  expect(readOrigins(entry)).toBe(null);
});
