/**
 * Decodes HPACK's Huffman code (RFC 7541, appendix B).
 *
 * The code is canonical: shorter codes come first, and those of one length are in the order of
 * their bytes. So the lengths define it.
 */

// biome-ignore format: a row for each 16 bytes
export const CODE_BITS: readonly number[] = [
  13, 23, 28, 28, 28, 28, 28, 28, 28, 24, 30, 28, 28, 30, 28, 28,
  28, 28, 28, 28, 28, 28, 30, 28, 28, 28, 28, 28, 28, 28, 28, 28,
  6, 10, 10, 12, 13, 6, 8, 11, 10, 10, 8, 11, 8, 6, 6, 6,
  5, 5, 5, 6, 6, 6, 6, 6, 6, 6, 7, 8, 15, 6, 12, 10,
  13, 6, 7, 7, 7, 7, 7, 7, 7, 7, 7, 7, 7, 7, 7, 7,
  7, 7, 7, 7, 7, 7, 7, 7, 8, 7, 8, 13, 19, 13, 14, 6,
  15, 5, 6, 5, 6, 5, 6, 6, 6, 5, 7, 7, 6, 6, 6, 5,
  6, 7, 6, 5, 5, 6, 7, 7, 7, 7, 7, 15, 11, 14, 13, 28,
  20, 22, 20, 20, 22, 22, 22, 23, 22, 23, 23, 23, 23, 23, 24, 23,
  24, 24, 22, 23, 24, 23, 23, 23, 23, 21, 22, 23, 22, 23, 23, 24,
  22, 21, 20, 22, 22, 23, 23, 21, 23, 22, 22, 24, 21, 22, 23, 23,
  21, 21, 22, 21, 23, 22, 23, 23, 20, 22, 22, 22, 23, 22, 22, 23,
  26, 26, 20, 19, 22, 23, 22, 25, 26, 26, 26, 27, 27, 26, 24, 25,
  19, 21, 26, 27, 27, 26, 27, 24, 21, 21, 26, 26, 28, 27, 27, 27,
  20, 24, 20, 21, 22, 21, 21, 23, 22, 22, 25, 25, 24, 24, 26, 23,
  26, 27, 26, 26, 27, 27, 27, 27, 27, 28, 27, 27, 27, 27, 27, 26,
];

const BITS_MIN = 5;
const BITS_MAX = 30;

/** The bytes in the order of their codes. The last code, which ends a string, has none. */
const SYMBOLS = Uint8Array.from(CODE_BITS.keys()).sort(
  (left, right) => CODE_BITS[left]! - CODE_BITS[right]! || left - right,
);
/** By length: how many codes have it. */
const COUNTS = new Uint8Array(BITS_MAX + 1);
for (const bits of CODE_BITS) COUNTS[bits]!++;

/** Writes to `target`, and returns how many bytes. -1: the code is invalid, or does not fit. */
export function decodeHuffman(
  bytes: Uint8Array,
  from: number,
  to: number,
  target: Uint8Array,
): number {
  let size = 0;
  // The code so far, the first code of its length, and that one's place in SYMBOLS.
  let code = 0;
  let first = 0;
  let place = 0;
  let bits = 0;
  for (let at = from; at < to; at++) {
    const byte = bytes[at]!;
    for (let shift = 7; shift >= 0; shift--) {
      code = (code << 1) | ((byte >>> shift) & 1);
      if (++bits < BITS_MIN) continue;
      const count = COUNTS[bits]!;
      if (code - first < count) {
        if (size === target.length) return -1;
        target[size++] = SYMBOLS[place + code - first]!;
        code = first = place = bits = 0;
      } else if (bits === BITS_MAX) return -1;
      else {
        place += count;
        first = (first + count) << 1;
      }
    }
  }
  // The padding is less than a byte of ones.
  return bits < 8 && code === (1 << bits) - 1 ? size : -1;
}
