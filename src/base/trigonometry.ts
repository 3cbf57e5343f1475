/**
 * Roots, sines and their inverses, with the same bits in every engine and on every processor.
 *
 * Engines approximate those of `Math`, each in its own way. These use only the four basic operations,
 * which ECMAScript rounds exactly. Each is within a few units of the last place. Replicas store
 * their results, so changing a single bit needs a new feature level.
 */

// biome-ignore lint/suspicious/noApproximativeNumericConstant: pure code may not use Math.PI.
export const PI = 3.141592653589793;
const HALF_PI = PI / 2;
/** What `HALF_PI` lacks. */
const HALF_PI_REST = 6.123233995736766e-17;
/** `HALF_PI` in two parts. They are so short that their small multiples are exact. */
const HALF_PI_HIGH = Math.floor(HALF_PI * 0x400_0000) / 0x400_0000;
const HALF_PI_LOW = HALF_PI - HALF_PI_HIGH;
/** Splits a double into two halves whose products are exact (Dekker, 1971). */
const SPLITTER = 0x800_0001;

/** It holds nothing between calls. */
const BITS = new DataView(new ArrayBuffer(8));

/** The coefficients of a power series in x². Each is the one before it times `ratio(n)`. */
function series(terms: number, ratio: (n: number) => number): Float64Array {
  const coefficients = new Float64Array(terms).fill(1);
  for (let n = 1; n < terms; n++) coefficients[n] = coefficients[n - 1]! * ratio(n);
  return coefficients;
}

/** Taylor's series, with enough terms for angles up to π/4 and for sines up to 1/2. */
const SINE = series(9, (n) => -1 / (2 * n * (2 * n + 1)));
const COSINE = series(10, (n) => -1 / (2 * n * (2 * n - 1)));
const ARC_SINE = series(26, (n) => ((2 * n - 1) * (2 * n - 1)) / (2 * n * (2 * n + 1)));
/** Below this square, so many terms are enough. */
const SMALL = { SQUARE: 1 / 4096, TERMS: 5 } as const;

/** The sum of all terms but the first, which is 1. The caller adds that last, to round only once. */
function tail(coefficients: Float64Array, square: number): number {
  let sum = 0;
  for (let n = (square < SMALL.SQUARE ? SMALL.TERMS : coefficients.length) - 1; n > 0; n--) {
    sum = (sum + coefficients[n]!) * square;
  }
  return sum;
}

/** The sine of `angle` plus so many quarter turns. */
function turnedSine(angle: number, quarters: number): number {
  const turns = Math.floor(angle / HALF_PI + 0.5);
  const rest = angle - turns * HALF_PI_HIGH - turns * HALF_PI_LOW - turns * HALF_PI_REST;
  const quadrant = (turns + quarters) & 3;
  const square = rest * rest;
  const size = (quadrant & 1) === 0 ? rest + rest * tail(SINE, square) : 1 + tail(COSINE, square);
  return quadrant < 2 ? size : -size;
}

/** For angles of a few turns. Far larger ones give the same nonsense everywhere. */
export const sine = (angle: number): number => turnedSine(angle, 0);
export const cosine = (angle: number): number => turnedSine(angle, 1);

/** `value` is not negative. Below 10⁻³⁰⁰ the result is not accurate. */
export function squareRoot(value: number): number {
  if (value === 0 || value === Number.POSITIVE_INFINITY) return value;
  // Half of the exponent is within 7 % of the root, and each of Newton's steps squares the error.
  BITS.setFloat64(0, value);
  BITS.setInt32(0, (BITS.getInt32(0) >> 1) + 0x1ff8_0000);
  let root = BITS.getFloat64(0);
  for (let step = 0; step < 4; step++) root = (root + value / root) / 2;
  // One more step with an exact remainder gets the last bit right.
  const scaled = root * SPLITTER;
  const high = scaled - (scaled - root);
  const low = root - high;
  return root + (value - high * high - 2 * high * low - low * low) / (2 * root);
}

/** `value` is from 0 to 1. */
export function arcSine(value: number): number {
  if (value <= 0.5) return value + value * tail(ARC_SINE, value * value);
  const square = (1 - value) / 2;
  const half = squareRoot(square);
  return HALF_PI - 2 * half - (2 * half * tail(ARC_SINE, square) - HALF_PI_REST);
}

/** The angle of the point (x, y), from −π to π. */
export function angleOf(x: number, y: number): number {
  const length = squareRoot(x * x + y * y);
  if (length === 0) return 0;
  const [across, up] = [Math.abs(x) / length, Math.abs(y) / length];
  const acute = up <= across ? arcSine(up) : HALF_PI - arcSine(across);
  const angle = x < 0 ? PI - acute : acute;
  return y < 0 ? -angle : angle;
}
