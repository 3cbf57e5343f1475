/**
 * The CRC-64 of Redis: Jones' polynomial, reflected, starting at zero and without a final XOR.
 *
 * It works on two halves of 32 bits, and takes four bytes in a round (slicing-by-4).
 */
import { getU32, putU32 } from '../../base/bytes.ts';

export const CRC_BYTES = 8;

const POLYNOMIAL_HIGH = 0x95ac_9329;
const POLYNOMIAL_LOW = 0xac4b_c9b5;
const SLICES = 4;

/** Row k (256 words): the CRC of a byte that is followed by k zero bytes. */
const { LOW, HIGH } = buildTables();

function buildTables() {
  const LOW = new Int32Array(SLICES * 256);
  const HIGH = new Int32Array(SLICES * 256);
  for (let byte = 0; byte < 256; byte++) {
    let low = byte;
    let high = 0;
    for (let row = 0; row < SLICES; row++) {
      for (let bit = 0; bit < 8; bit++) {
        const mask = -(low & 1);
        low = ((low >>> 1) | (high << 31)) ^ (POLYNOMIAL_LOW & mask);
        high = (high >>> 1) ^ (POLYNOMIAL_HIGH & mask);
      }
      LOW[256 * row + byte] = low;
      HIGH[256 * row + byte] = high;
    }
  }
  return { LOW, HIGH };
}

export class Crc64 {
  #low = 0;
  #high = 0;

  /** Goes on with the bytes [from, to). */
  add(bytes: Uint8Array, from: number, to: number): void {
    let low = this.#low;
    let high = this.#high;
    let at = from;
    for (; at + SLICES <= to; at += SLICES) {
      const a = 768 + ((low ^ bytes[at]!) & 255);
      const b = 512 + (((low >>> 8) ^ bytes[at + 1]!) & 255);
      const c = 256 + (((low >>> 16) ^ bytes[at + 2]!) & 255);
      const d = (low >>> 24) ^ bytes[at + 3]!;
      low = high ^ LOW[a]! ^ LOW[b]! ^ LOW[c]! ^ LOW[d]!;
      high = HIGH[a]! ^ HIGH[b]! ^ HIGH[c]! ^ HIGH[d]!;
    }
    for (; at < to; at++) {
      const row = (low ^ bytes[at]!) & 255;
      low = ((low >>> 8) | (high << 24)) ^ LOW[row]!;
      high = (high >>> 8) ^ HIGH[row]!;
    }
    this.#low = low;
    this.#high = high;
  }

  /** As it is stored: little-endian. */
  get bytes(): Uint8Array {
    const bytes = new Uint8Array(CRC_BYTES);
    putU32(bytes, 0, this.#low);
    putU32(bytes, 4, this.#high);
    return bytes;
  }

  isAt(bytes: Uint8Array, at: number): boolean {
    return getU32(bytes, at) === this.#low >>> 0 && getU32(bytes, at + 4) === this.#high >>> 0;
  }
}
