/**
 * Which key comes next: uniform, or zipfian with the exponent 0.99 that YCSB uses.
 *
 * Zipfian ranks are drawn by the method of Gray et al. ("Quickly generating billion-record synthetic
 * databases", SIGMOD 1994, section 3.2): one sum over all ranks up front, then one power per draw.
 * Rank 0 is the hottest. A multiplication scatters the ranks, so that hot keys are not adjacent.
 */
import { newPrng, nextBelow, nextWord, type Prng } from '../../base/prng.ts';

export type Distribution = 'uniform' | 'zipfian';
export const DISTRIBUTIONS: readonly Distribution[] = ['uniform', 'zipfian'];

/** Returns a key's number, 0 to keys − 1. */
export type KeyDraw = () => number;

const EXPONENT = 0.99;
const TWO_32 = 0x1_0000_0000;
const SCATTER = 2_654_435_761;

export function newKeyDraw(distribution: Distribution, keys: number, seed: number): KeyDraw {
  const prng = newPrng([seed, keys, 0x6b657973, 1]);
  return distribution === 'uniform' ? () => nextBelow(prng, keys) : zipfian(prng, keys);
}

/**
 * The constants of a zipfian draw. The native load gets them from here, because C++ and JavaScript
 * may round powers differently.
 */
export interface Zipf {
  readonly zeta: number;
  readonly zetaOfTwo: number;
  readonly eta: number;
  readonly stride: number;
}

export function zipfOf(keys: number): Zipf {
  const zeta = zetaOf(keys);
  const zetaOfTwo = zetaOf(Math.min(2, keys));
  const eta = (1 - (2 / keys) ** (1 - EXPONENT)) / (1 - zetaOfTwo / zeta);
  return { zeta, zetaOfTwo, eta, stride: strideFor(keys) };
}

function zipfian(prng: Prng, keys: number): KeyDraw {
  const { zeta, zetaOfTwo, eta, stride } = zipfOf(keys);
  return () => {
    const chance = nextWord(prng) / TWO_32;
    const share = chance * zeta;
    let rank = Math.floor(keys * powerOf100(eta * chance - eta + 1));
    if (share < 1) rank = 0;
    else if (share < zetaOfTwo) rank = 1;
    return (Math.min(rank, keys - 1) * stride) % keys;
  };
}

/** Gray's 1 / (1 − 0.99), as products in the order of native/load/keys.cc: the same to the last bit. */
function powerOf100(x: number): number {
  const to4 = x * x * (x * x);
  const to16 = to4 * to4 * (to4 * to4);
  const to32 = to16 * to16;
  return to32 * to32 * to32 * to4;
}

function zetaOf(keys: number): number {
  let sum = 0;
  for (let rank = 1; rank <= keys; rank++) sum += 1 / rank ** EXPONENT;
  return sum;
}

/** Coprime to `keys`, so that each rank maps to a distinct key. Products stay exact. */
function strideFor(keys: number): number {
  let stride = SCATTER % keys;
  while (greatestCommonDivisor(stride, keys) !== 1) stride++;
  return stride;
}

function greatestCommonDivisor(left: number, right: number): number {
  return right === 0 ? left : greatestCommonDivisor(right, left % right);
}

export const DIGITS = 12;
export const KEY_PREFIX = 'key:';
export const KEY_BYTES = KEY_PREFIX.length + DIGITS;

/** Returns a key with this prefix, and room for the digits. */
export const newKey = (prefix = KEY_PREFIX): Uint8Array =>
  new TextEncoder().encode(prefix + '0'.repeat(DIGITS));

/** Writes the number into the last twelve bytes of `key`, as in `key:000000000042`. */
export function writeKey(key: Uint8Array, number: number): void {
  let rest = number;
  for (let at = key.length - 1; at >= key.length - DIGITS; at--) {
    key[at] = 0x30 + (rest % 10);
    rest = Math.floor(rest / 10);
  }
}
