/** Loops over the bits of a value. Bit 0 is the most significant bit of the first byte. */
import { LOOP_BLOCK_BYTES } from '../../../base/copy.ts';

export type BitOperation = 'AND' | 'OR' | 'XOR';

/** Below this length a view costs more than it saves. */
const BY_WORD_BYTES_MIN = 64;
const BLOCK_BITS = 8 * LOOP_BLOCK_BYTES;

const wordsOf = ({ buffer, byteOffset, length }: Uint8Array): DataView =>
  new DataView(buffer, byteOffset, length);

/** The bit at an offset. Bits beyond the end are 0. */
export const bitAt = (bytes: Uint8Array, offset: number): number =>
  ((bytes[offset >>> 3] ?? 0) >>> (7 - (offset & 7))) & 1;

/** Warren, "Hacker's Delight", section 5-1. */
function onesOfWord(word: number): number {
  const pairs = (word - ((word >>> 1) & 0x5555_5555)) | 0;
  const nibbles = (pairs & 0x3333_3333) + ((pairs >>> 2) & 0x3333_3333);
  return Math.imul((nibbles + (nibbles >>> 4)) & 0x0f0f_0f0f, 0x0101_0101) >>> 24;
}

/** The number of bits in [from, to) that are set. */
export function countOnes(bytes: Uint8Array, from: number, to: number): number {
  const words = wordsOf(bytes);
  let ones = 0;
  for (let at = from; at < to; at += BLOCK_BITS) {
    ones += countOnesInBlock(bytes, words, at, Math.min(to, at + BLOCK_BITS));
  }
  return ones;
}

function countOnesInBlock(bytes: Uint8Array, words: DataView, from: number, to: number): number {
  let ones = 0;
  let at = from;
  for (; at < to && (at & 7) !== 0; at++) ones += bitAt(bytes, at);
  for (; at + 32 <= to; at += 32) ones += onesOfWord(words.getInt32(at >>> 3, true));
  for (; at < to; at++) ones += bitAt(bytes, at);
  return ones;
}

/** The first offset in [from, to) that has the bit, or -1. */
export function findBit(bytes: Uint8Array, bit: number, from: number, to: number): number {
  const words = wordsOf(bytes);
  for (let at = from; at < to; at += BLOCK_BITS) {
    const found = findBitInBlock(bytes, words, bit, at, Math.min(to, at + BLOCK_BITS));
    if (found >= 0) return found;
  }
  return -1;
}

function findBitInBlock(bytes: Uint8Array, words: DataView, bit: number, from: number, to: number) {
  const without = bit === 1 ? 0 : -1;
  for (let at = from; at < to; at++) {
    while ((at & 7) === 0 && at + 32 < to && words.getInt32(at >>> 3, true) === without) at += 32;
    if (bitAt(bytes, at) === bit) return at;
  }
  return -1;
}

/** Combines `source` into `result`. A shorter source counts as padded with zeros. */
export function combine(operation: BitOperation, result: Uint8Array, source: Uint8Array): void {
  const { length } = source;
  const wordsEnd = length < BY_WORD_BYTES_MIN ? 0 : length & ~3;
  if (wordsEnd > 0) combineWords(operation, wordsOf(result), wordsOf(source), wordsEnd);
  if (operation === 'OR') for (let at = wordsEnd; at < length; at++) result[at]! |= source[at]!;
  else if (operation === 'XOR')
    for (let at = wordsEnd; at < length; at++) result[at]! ^= source[at]!;
  else {
    for (let at = wordsEnd; at < length; at++) result[at]! &= source[at]!;
    result.fill(0, length);
  }
}

function combineWords(operation: BitOperation, result: DataView, source: DataView, end: number) {
  for (let at = 0; at < end; at += LOOP_BLOCK_BYTES) {
    combineBlock(operation, result, source, at, Math.min(end, at + LOOP_BLOCK_BYTES));
  }
}

function combineBlock(
  operation: BitOperation,
  result: DataView,
  source: DataView,
  from: number,
  to: number,
): void {
  // a | b is (a & b) ^ (a ^ b), so two masks select the operation without a branch.
  const both = operation === 'XOR' ? 0 : -1;
  const either = operation === 'AND' ? 0 : -1;
  for (let at = from; at < to; at += 4) {
    const left = result.getInt32(at, true);
    const right = source.getInt32(at, true);
    result.setInt32(at, (left & right & both) ^ ((left ^ right) & either), true);
  }
}

/** Sets the bits of `result` that exactly one source has. It must start as zeros. */
export function keepLoneBits(result: Uint8Array, sources: readonly Uint8Array[]): void {
  const seen = new Uint8Array(result.length);
  const [lone, any] = [wordsOf(result), wordsOf(seen)];
  for (const source of sources) {
    const words = wordsOf(source);
    const wordsEnd = source.length & ~3;
    for (let at = 0; at < wordsEnd; at += LOOP_BLOCK_BYTES) {
      keepLoneBitsInBlock(lone, any, words, at, Math.min(wordsEnd, at + LOOP_BLOCK_BYTES));
    }
    for (let at = wordsEnd; at < source.length; at++) {
      result[at] = (result[at]! & ~source[at]!) | (source[at]! & ~seen[at]!);
      seen[at]! |= source[at]!;
    }
  }
}

function keepLoneBitsInBlock(
  lone: DataView,
  any: DataView,
  words: DataView,
  from: number,
  to: number,
): void {
  for (let at = from; at < to; at += 4) {
    const word = words.getInt32(at, true);
    const before = any.getInt32(at, true);
    lone.setInt32(at, (lone.getInt32(at, true) & ~word) | (word & ~before), true);
    any.setInt32(at, before | word, true);
  }
}
