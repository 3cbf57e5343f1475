import { expect, test } from 'vitest';
import { crc32c } from './crc32c.ts';
import { newPrng, nextBelow } from './prng.ts';
import { angleOf, arcSine, cosine, sine, squareRoot } from './trigonometry.ts';

const prng = newPrng([1]);
/** From 0 to 1, and of many sizes. */
const SHARES = Array.from({ length: 20_000 }, () => {
  const share = (nextBelow(prng, 2 ** 30) + nextBelow(prng, 2 ** 30) / 2 ** 30) / 2 ** 30;
  return share / (1 << Math.max(0, nextBelow(prng, 60) - 30));
}).concat(0, 0.5, 1);
const ANGLES = SHARES.map((share, at) => (at % 2 === 0 ? 7 : -7) * share).concat(Math.PI);
const POINTS = ANGLES.map((y, at) => [ANGLES.at(-1 - (at >> 1))!, y] as const);

/** The largest error, in units of 2⁻⁵² of the value. */
function worst(got: readonly number[], wanted: readonly number[]): number {
  const errors = got.map((it, at) => (it === wanted[at] ? 0 : Math.abs(it / wanted[at]! - 1)));
  return errors.reduce((most, error) => Math.max(most, error)) / Number.EPSILON;
}

test("each function is within a few units of the last place of the engine's", () => {
  expect(worst(ANGLES.map(sine), ANGLES.map(Math.sin))).toBeLessThanOrEqual(2);
  expect(worst(ANGLES.map(cosine), ANGLES.map(Math.cos))).toBeLessThanOrEqual(2);
  expect(worst(SHARES.map(arcSine), SHARES.map(Math.asin))).toBeLessThanOrEqual(2);
  const angles = POINTS.map(([x, y]) => Math.atan2(y, x));
  expect(
    worst(
      POINTS.map(([x, y]) => angleOf(x, y)),
      angles,
    ),
  ).toBeLessThanOrEqual(4);
});

test('a square root is rounded correctly', () => {
  const values = [...SHARES, ...SHARES.map((share) => 1 / share), 1e-300, 1e300];
  expect(worst(values.map(squareRoot), values.map(Math.sqrt))).toBe(0);
});

test('the bits of the results never change, because replicas store them', () => {
  const results = Float64Array.from([
    ...ANGLES.flatMap((angle) => [sine(angle), cosine(angle)]),
    ...SHARES.flatMap((share) => [arcSine(share), squareRoot(share)]),
    ...POINTS.map(([x, y]) => angleOf(x, y)),
  ]);
  expect(crc32c(new Uint8Array(results.buffer), 0, results.byteLength)).toBe(2478624008);
});
