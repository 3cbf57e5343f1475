/**
 * MurmurHash64A (Austin Appleby, public domain), in halves of 32 bits. Redis' HyperLogLog uses it.
 * It has no secret, so it must not place keys in a table.
 */
import { getU32 } from '../bytes.ts';
import { LOOP_BLOCK_BYTES } from '../copy.ts';

const FACTOR_HIGH = 0xc6a4_a793 | 0;
const FACTOR_LOW = 0x5bd1_e995;
const TWO_32 = 0x1_0000_0000;
/** A shift by 47 bits moves the high half into the low one, and then by so many. */
const SHIFT = 15;

/** The high half of a product with the factor. The doubles are off by far less than 2³¹. */
function productHigh(high: number, low: number): number {
  const carry = ((low >>> 0) * FACTOR_LOW - (Math.imul(low, FACTOR_LOW) >>> 0)) / TWO_32;
  return (((carry + 0.5) | 0) + Math.imul(high, FACTOR_LOW) + Math.imul(low, FACTOR_HIGH)) | 0;
}

/** The bytes [from, to), at most four, in little-endian order. */
function halfIn(bytes: Uint8Array, from: number, to: number): number {
  if (from + 4 <= to) return getU32(bytes, from) | 0;
  let half = 0;
  for (let at = to - 1; at >= from; at--) half = (half << 8) | bytes[at]!;
  return half;
}

export class Murmur {
  /** The last hash. Both halves are signed. */
  high = 0;
  low = 0;
  readonly #seed: number;

  constructor(seed: number) {
    this.#seed = seed | 0;
  }

  hash(bytes: Uint8Array, from: number, to: number): void {
    this.high = productHigh(0, to - from);
    this.low = Math.imul(to - from, FACTOR_LOW) ^ this.#seed;
    for (let at = from; at < to; at += LOOP_BLOCK_BYTES) {
      this.#addBlock(bytes, at, Math.min(to, at + LOOP_BLOCK_BYTES));
    }
    const low = this.low ^ (this.high >>> SHIFT);
    this.high = productHigh(this.high, low);
    this.low = Math.imul(low, FACTOR_LOW) ^ (this.high >>> SHIFT);
  }

  #addBlock(bytes: Uint8Array, from: number, to: number): void {
    let { high, low } = this;
    for (let at = from; at < to; at += 8) {
      let wordHigh = halfIn(bytes, at + 4, to);
      let wordLow = halfIn(bytes, at, to);
      if (at + 8 <= to) {
        wordHigh = productHigh(wordHigh, wordLow);
        wordLow = Math.imul(wordLow, FACTOR_LOW) ^ (wordHigh >>> SHIFT);
        wordHigh = productHigh(wordHigh, wordLow);
        wordLow = Math.imul(wordLow, FACTOR_LOW);
      }
      high = productHigh(high ^ wordHigh, low ^ wordLow);
      low = Math.imul(low ^ wordLow, FACTOR_LOW);
    }
    this.high = high;
    this.low = low;
  }
}
