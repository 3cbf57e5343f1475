import * as fc from 'fast-check';
import { afterEach, describe, expect, test } from 'vitest';
import { fromHex } from './bytes.ts';
import { accelerateCrc32c, crc32c, patchCrc32c } from './crc32c.ts';

/** RFC 3720, section B.4, and the check value of the CRC catalogue. */
const VECTORS = [
  ['32 zeros', '00'.repeat(32), 0x8a9136aa],
  ['32 ones', 'ff'.repeat(32), 0x62a8ab43],
  ['32 rising', '000102030405060708090a0b0c0d0e0f101112131415161718191a1b1c1d1e1f', 0x46dd794e],
  ['32 falling', '1f1e1d1c1b1a191817161514131211100f0e0d0c0b0a09080706050403020100', 0x113fdb5c],
  [
    'an iSCSI Read(10) PDU',
    '01c000000000000000000000000000001400000000000400000000140000001828000000000000000200000000000000',
    0xd9963a56,
  ],
  ['"123456789"', '313233343536373839', 0xe3069283],
  ['nothing', '', 0],
] as const;

/** One bit at a time, straight from the polynomial. */
function bitwise(bytes: Uint8Array, seed: number): number {
  let crc = ~seed;
  for (const byte of bytes) {
    crc ^= byte;
    for (let bit = 0; bit < 8; bit++) crc = (crc >>> 1) ^ (crc & 1 ? 0x82f63b78 : 0);
  }
  return ~crc >>> 0;
}

describe('crc32c', () => {
  test.each(VECTORS)('of %s is the published one', (_name, hex, expected) => {
    const bytes = fromHex(hex);
    expect(crc32c(bytes, 0, bytes.length)).toBe(expected);
  });

  test('equals the bitwise definition at every length around its rounds, and any offset', () => {
    const bytes = Uint8Array.from({ length: 90 }, (_, at) => (at * 167 + 13) & 255);
    for (let from = 0; from < 20; from++) {
      for (let to = from; to <= bytes.length; to++) {
        expect(crc32c(bytes, from, to, 7)).toBe(bitwise(bytes.subarray(from, to), 7));
      }
    }
  });

  test('chains: seeding with the CRC of a prefix gives the CRC of the whole', async () => {
    await fc.assert(
      fc.property(fc.uint8Array({ maxLength: 300 }), fc.nat(300), (bytes, cut) => {
        const middle = Math.min(cut, bytes.length);
        const beginning = crc32c(bytes, 0, middle);
        expect(crc32c(bytes, middle, bytes.length, beginning)).toBe(crc32c(bytes, 0, bytes.length));
      }),
      { seed: 1, numRuns: 300 },
    );
  });

  test('detects every single-bit flip', () => {
    const bytes = Uint8Array.from({ length: 48 }, (_, at) => at * 5);
    const whole = crc32c(bytes, 0, 48);
    for (let bit = 0; bit < 48 * 8; bit++) {
      bytes[bit >>> 3]! ^= 1 << (bit & 7);
      expect(crc32c(bytes, 0, 48)).not.toBe(whole);
      bytes[bit >>> 3]! ^= 1 << (bit & 7);
    }
  });

  test('a range outside the array fails an assertion', () => {
    expect(() => crc32c(new Uint8Array(8), 0, 9)).toThrow('out of bounds');
    expect(() => crc32c(new Uint8Array(8), -1, 4)).toThrow('out of bounds');
    expect(() => crc32c(new Uint8Array(8), 5, 4)).toThrow('out of bounds');
  });
});

describe('an accelerated implementation', () => {
  const bytes = Uint8Array.from({ length: 2_000 }, (_, at) => at * 11);
  afterEach(() => accelerateCrc32c(null));

  test('is used for long inputs only and gives the same results', () => {
    const asked: number[] = [];
    const lengths = [0, 20, 159, 160, 1_999];
    const own = lengths.map((length) => crc32c(bytes, 1, 1 + length, 5));
    accelerateCrc32c((source, from, to, seed) => {
      asked.push(to - from);
      return bitwise(source.subarray(from, to), seed);
    });
    asked.length = 0;
    expect(lengths.map((length) => crc32c(bytes, 1, 1 + length, 5))).toEqual(own);
    expect(asked).toEqual([160, 1_999]);
    expect(() => crc32c(bytes, 1, 2_001)).toThrow('out of bounds');
  });

  test('is rejected if its results differ, and the portable one stays in use', () => {
    const own = crc32c(bytes, 0, 2_000);
    expect(() => accelerateCrc32c(() => 7)).toThrow('gives a different result');
    expect(crc32c(bytes, 0, 2_000)).toBe(own);
  });
});

test('a patched CRC is that of the overwritten message', async () => {
  const lengths = fc.oneof(fc.nat(40), fc.nat(70_000), fc.constant(2 ** 23 - 1));
  const property = fc.property(fc.nat(40), fc.uint8Array(), lengths, (at, part, bytesAfter) => {
    const end = at + part.length;
    const bytes = new Uint8Array(end + bytesAfter).fill(0x5a);
    const [crc, before] = [crc32c(bytes, 0, bytes.length), crc32c(bytes, at, end)];
    bytes.set(part, at);
    const patched = patchCrc32c(crc, before, crc32c(bytes, at, end), bytesAfter);
    expect(patched).toBe(crc32c(bytes, 0, bytes.length));
  });
  await fc.assert(property, { numRuns: 40 });
});

test('the CRC of a long message equals the chained CRCs of its single bytes', () => {
  const bytes = Uint8Array.from({ length: 9_000 }, (_, at) => at % 251);
  let chained = 0;
  for (let to = 2; to <= bytes.length; to++) {
    chained = crc32c(bytes, to - 1, to, chained);
    expect(crc32c(bytes, 1, to)).toBe(chained);
  }
});
