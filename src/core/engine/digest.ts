/**
 * Additive digests. The content's digest is the sum of its elements' digests. Order does not
 * matter, and replacing an element takes one subtraction and one addition.
 *
 * 1. An element is mixed word by word into two 32-bit lanes with different multipliers. For a given
 *    word, each step is a bijection of the lane (xor, odd multiplication, xor-shift).
 * 2. Sums are modulo 2^32 in each lane.
 *
 * The digest detects divergence and corruption. It does not detect deliberate tampering.
 */

const TWO_32 = 0x1_0000_0000;
/** It holds nothing between calls. */
const ONE_WORD = new Int32Array(1);

export class Sum {
  low = 0;
  high = 0;

  add(element: Element): void {
    this.low = (this.low + element.signedLow) >>> 0;
    this.high = (this.high + element.signedHigh) >>> 0;
  }

  subtract(element: Element): void {
    this.low = (this.low - element.signedLow) >>> 0;
    this.high = (this.high - element.signedHigh) >>> 0;
  }
}

/**
 * A reusable hasher for one element. Call `begin`, add words, then call `end`.
 *
 * The lanes are signed internally. V8 stores a signed 32-bit field as an integer, but an unsigned
 * one as a double that it converts for every word.
 */
export class Element {
  signedLow = 0;
  signedHigh = 0;

  get low(): number {
    return this.signedLow >>> 0;
  }

  get high(): number {
    return this.signedHigh >>> 0;
  }

  begin(kind: number): void {
    this.signedLow = 0x2545_f491 ^ kind;
    this.signedHigh = 0x6c07_8965 ^ kind;
  }

  word(word: number): void {
    ONE_WORD[0] = word;
    this.words(ONE_WORD, 1);
  }

  /** Adds the first `count` words. The lanes stay in registers meanwhile. */
  words(words: Int32Array, count: number): void {
    let low = this.signedLow;
    let high = this.signedHigh;
    for (let at = 0; at < count; at++) {
      low = Math.imul(low ^ words[at]!, 0x9e37_79b1);
      high = Math.imul(high ^ words[at]!, 0x85eb_ca77);
      low ^= low >>> 15;
      high ^= high >>> 13;
    }
    this.signedLow = low;
    this.signedHigh = high;
  }

  /** Adds an integer up to 2^53 - 1 as two words. */
  number(value: number): void {
    // ToInt32 is modulo 2^32, for any whole number.
    this.word(value | 0);
    this.word(Math.floor(value / TWO_32));
  }

  end(): void {
    let low = Math.imul(this.signedLow, 0xc2b2_ae3d);
    let high = Math.imul(this.signedHigh, 0x27d4_eb2f);
    low ^= low >>> 16;
    high ^= high >>> 16;
    this.signedLow = Math.imul(low, 0x1656_67b1);
    this.signedHigh = Math.imul(high, 0x9e37_79b1);
  }
}
