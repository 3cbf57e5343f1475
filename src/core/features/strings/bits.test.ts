import { expect, test } from 'vitest';
import { LOOP_BLOCK_BYTES } from '../../../base/copy.ts';
import { newPrng, nextBelow } from '../../../base/prng.ts';
import { bitAt, combine, countOnes, findBit, keepLoneBits } from './bits.ts';

const LENGTHS = [-1, 0, 1, 4, LOOP_BLOCK_BYTES + 7].map((more) => LOOP_BLOCK_BYTES + more);

function randomBytes(length: number, seed: number): Uint8Array {
  const prng = newPrng([seed]);
  return Uint8Array.from({ length: length + 1 }, () => nextBelow(prng, 256)).subarray(1);
}

test.each(LENGTHS)('each bit of %i bytes is counted once', (length) => {
  const bytes = randomBytes(length, 1);
  for (const margin of [0, 3, 8]) {
    const to = 8 * length - margin;
    let ones = 0;
    for (let at = margin; at < to; at++) ones += bitAt(bytes, at);
    expect(countOnes(bytes, margin, to)).toBe(ones);
  }
});

test.each([0, 1])('a single bit %i is found on both sides of the end of a block', (bit) => {
  for (let at = 8 * LOOP_BLOCK_BYTES - 40; at < 8 * LOOP_BLOCK_BYTES + 40; at++) {
    const bytes = new Uint8Array(2 * LOOP_BLOCK_BYTES).fill(bit === 1 ? 0 : 0xff);
    bytes[at >>> 3]! ^= 0x80 >>> (at & 7);
    for (const from of [0, 3]) {
      expect(findBit(bytes, bit, from, 8 * bytes.length)).toBe(at);
      expect(findBit(bytes, bit, from, at)).toBe(-1);
    }
  }
});

test.each(LENGTHS)('a source of %i bytes is combined with a longer one', (length) => {
  const [long, short] = [randomBytes(length + 9, 1), randomBytes(length, 2)];
  const expected = {
    AND: long.map((byte, at) => byte & (short[at] ?? 0)),
    OR: long.map((byte, at) => byte | (short[at] ?? 0)),
    XOR: long.map((byte, at) => byte ^ (short[at] ?? 0)),
  };
  for (const operation of ['AND', 'OR', 'XOR'] as const) {
    const result = long.slice();
    combine(operation, result, short);
    expect(result).toEqual(expected[operation]);
  }
  const lone = new Uint8Array(long.length);
  keepLoneBits(lone, [short, long, short]);
  expect(lone).toEqual(long.map((byte, at) => byte & ~(short[at] ?? 0)));
});
