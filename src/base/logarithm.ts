/**
 * Logarithms and powers, with the same bits in every engine and on every processor.
 *
 * Like those of trigonometry.ts, they use only the four basic operations, which ECMAScript rounds
 * exactly. Replicas store their results, so changing a single bit needs a new feature level.
 */

// biome-ignore lint/suspicious/noApproximativeNumericConstant: pure code may not use Math.LN2.
export const LN_2 = 0.6931471805599453;
/** ln 2 in two parts. The first is so short that its product with any exponent is exact. */
const LN_2_HIGH = Math.floor(LN_2 * 0x1_0000_0000) / 0x1_0000_0000;
const LN_2_LOW = LN_2 - LN_2_HIGH + 2.3190468138462996e-17;
const EXPONENT_BIAS = 1023;
const NORMAL_MIN = 2.2250738585072014e-308;
/** A subnormal number times 2 to this power is a normal one. */
const SUBNORMAL_SHIFT = 54;
/** The last terms of both series are below the last place of their sums. */
const LOGARITHM_TERMS = 12;
const EXPONENTIAL_TERMS = 14;
/** Beyond ± this, e to the power is infinite or zero. */
const EXPONENT_REACH = 800;
/** Whole exponents up to this size are computed by multiplying, which is exact for small results. */
const MULTIPLIED_EXPONENT_MAX = 64;

/** It holds nothing between calls. */
const BITS = new DataView(new ArrayBuffer(8));

/** `exponent` is whole, from −1022 to 1023. */
function twoToThe(exponent: number): number {
  BITS.setInt32(0, (exponent + EXPONENT_BIAS) << 20);
  BITS.setInt32(4, 0);
  return BITS.getFloat64(0);
}

/** The whole number e for which `value` / 2^e lies in [0.7, 1.4). `value` is positive and finite. */
function exponentOf(value: number): number {
  if (value < NORMAL_MIN) return exponentOf(value * twoToThe(SUBNORMAL_SHIFT)) - SUBNORMAL_SHIFT;
  BITS.setFloat64(0, value);
  const high = BITS.getInt32(0);
  return (high >> 20) - EXPONENT_BIAS + ((high & 0xf_ffff) >= 0x6_6667 ? 1 : 0);
}

/** `value` · 2^exponent. Two steps reach the exponents that no single double has. */
function scaled(value: number, exponent: number): number {
  const half = exponent >> 1;
  return value * twoToThe(half) * twoToThe(exponent - half);
}

/** For a value near 1: ln x = 2 artanh s with s = (x − 1) / (x + 1), by Taylor's series. */
function logarithmNearOne(value: number): number {
  const excess = value - 1;
  const ratio = excess / (value + 1);
  const square = ratio * ratio;
  let tail = 0;
  for (let n = LOGARITHM_TERMS; n > 0; n--) tail = (tail + 2 / (2 * n + 1)) * square;
  // Twice the ratio is `excess` − `ratio` · `excess`, whose larger part has no rounding error.
  return excess - ratio * (excess - tail);
}

/** The logarithm of zero, of infinity, of a negative number or of NaN. */
function edgeLogarithm(value: number): number {
  if (value === 0) return Number.NEGATIVE_INFINITY;
  return value > 0 ? value : Number.NaN;
}

/** The logarithm to the base e, within two units of the last place. */
export function naturalLogarithm(value: number): number {
  if (!(value > 0 && Number.isFinite(value))) return edgeLogarithm(value);
  const exponent = exponentOf(value);
  return exponent * LN_2_HIGH + (logarithmNearOne(scaled(value, -exponent)) + exponent * LN_2_LOW);
}

/** The logarithm to the base 2. It is exact for powers of two. */
export function binaryLogarithm(value: number): number {
  if (!(value > 0 && Number.isFinite(value))) return edgeLogarithm(value);
  const exponent = exponentOf(value);
  return exponent + logarithmNearOne(scaled(value, -exponent)) / LN_2;
}

/** e to the power of `value`, within two units of the last place. */
export function exponential(value: number): number {
  if (Number.isNaN(value)) return value;
  if (Math.abs(value) > EXPONENT_REACH) return value > 0 ? Number.POSITIVE_INFINITY : 0;
  const exponent = Math.floor(value / LN_2 + 0.5);
  const rest = value - exponent * LN_2_HIGH - exponent * LN_2_LOW;
  let sum = 1;
  for (let n = EXPONENTIAL_TERMS; n > 0; n--) sum = 1 + (sum * rest) / n;
  return scaled(sum, exponent);
}

/** `base` to the power of `exponent`, with at least 12 correct digits. */
export function power(base: number, exponent: number): number {
  const isWhole = Number.isInteger(exponent);
  if (isWhole && Math.abs(exponent) <= MULTIPLIED_EXPONENT_MAX) {
    let product = 1;
    for (let left = Math.abs(exponent), factor = base; left > 0; left >>= 1, factor *= factor) {
      if ((left & 1) === 1) product *= factor;
    }
    return exponent < 0 ? 1 / product : product;
  }
  if (base < 0 && isWhole) return (exponent % 2 === 0 ? 1 : -1) * power(-base, exponent);
  return exponential(exponent * naturalLogarithm(base));
}
