import { expect, test } from 'vitest';
import { crc32c } from './crc32c.ts';
import { binaryLogarithm, exponential, naturalLogarithm, power } from './logarithm.ts';
import { newPrng, nextBelow } from './prng.ts';

const prng = newPrng([1]);
/** From 0 to 1. */
const SHARES = Array.from(
  { length: 5_000 },
  () => (nextBelow(prng, 2 ** 30) + (1 + nextBelow(prng, 2 ** 30)) / 2 ** 30) / 2 ** 30,
);
const POSITIVES = SHARES.flatMap((share) => [
  share,
  1 + share / 1e6,
  1e300 * share,
  1e-310 * share,
]);
const EXPONENTS = SHARES.flatMap((share) => [share - 0.5, 1400 * (share - 0.5)]);
const POWERS = SHARES.map((share, at) => [100 * share, 200 * SHARES.at(-at)! - 100] as const);

/** The largest error, in units of 2⁻⁵² of the value. */
function worst(got: readonly number[], wanted: readonly number[]): number {
  const errors = got.map((it, at) => (it === wanted[at] ? 0 : Math.abs(it / wanted[at]! - 1)));
  return errors.reduce((most, error) => Math.max(most, error)) / Number.EPSILON;
}

test("each function is close to the engine's", () => {
  expect(worst(POSITIVES.map(naturalLogarithm), POSITIVES.map(Math.log))).toBeLessThanOrEqual(2);
  expect(worst(POSITIVES.map(binaryLogarithm), POSITIVES.map(Math.log2))).toBeLessThanOrEqual(3);
  expect(worst(EXPONENTS.map(exponential), EXPONENTS.map(Math.exp))).toBeLessThanOrEqual(2);
  const powers = POWERS.map(([base, exponent]) => power(base, exponent));
  const wanted = POWERS.map(([base, exponent]) => base ** exponent);
  expect(worst(powers, wanted) * Number.EPSILON).toBeLessThan(1e-12);
});

test('powers of two and small whole powers are exact', () => {
  for (const exponent of [-1074, -1022, -1, 0, 1, 10, 1023]) {
    expect(binaryLogarithm(2 ** exponent)).toBe(exponent);
  }
  expect([power(10, 15), power(-3, 3), power(2, -2), power(0, 0)]).toEqual([1e15, -27, 0.25, 1]);
});

test('zero, infinity and values without a result give what C gives', () => {
  const edges = [0, -1, Number.POSITIVE_INFINITY, Number.NEGATIVE_INFINITY, Number.NaN];
  expect(edges.map(naturalLogarithm)).toEqual(edges.map(Math.log));
  expect(edges.map(binaryLogarithm)).toEqual(edges.map(Math.log2));
  const far = [710, -746, ...edges.slice(2)];
  expect(far.map(exponential)).toEqual(far.map(Math.exp));
  expect([power(-8, 0.5), power(0, 0.5), power(-1, 101)]).toEqual([Number.NaN, 0, -1]);
});

test('the bits of the results never change, because replicas store them', () => {
  const results = Float64Array.from([
    ...POSITIVES.flatMap((value) => [naturalLogarithm(value), binaryLogarithm(value)]),
    ...EXPONENTS.map(exponential),
    ...POWERS.map(([base, exponent]) => power(base, exponent)),
  ]);
  expect(crc32c(new Uint8Array(results.buffer), 0, results.byteLength)).toMatchInlineSnapshot(
    `317071947`,
  );
});
