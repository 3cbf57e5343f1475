import { expect, test } from 'vitest';
import {
  clearDigits,
  formatDouble,
  formatFixed,
  grisu2,
  type OutOfRange,
  parseDouble,
  roundToEven,
} from './double.ts';
import { newPrng, nextBelow } from './prng.ts';
import { asciiBytes } from './text.ts';

const parse = (text: string, outOfRange: OutOfRange = 'refuse'): number =>
  parseDouble(asciiBytes(`  ${text} `), 2, 2 + text.length, outOfRange);

test('numbers come back as Redis 7.2 prints them', () => {
  const printed = {
    '3.0': '3',
    '-0': '-0',
    '+.5': '0.5',
    '0x1.8p1': '3',
    '-Infinity': '-inf',
    '0.000001': '0.000001',
    '0.0000001': '1e-7',
    '0.00012345': '1.2345e-4',
    '1700000000.123456': '1700000000.123456',
    '1700000000.1234567': '1.7000000001234567e+9',
    '4611686018427387905': '4611686018427387904',
    '12345678901234567890': '12345678901234567000',
    '1e19': '1e+19',
    '1e23': '99999999999999990000000',
    '5e-324': '5e-324',
    '1.7976931348623157e308': '1.7976931348623157e+308',
  };
  for (const [text, wanted] of Object.entries(printed))
    expect(formatDouble(parse(text))).toBe(wanted);
});

test('what is no number, or out of range, is refused', () => {
  const long = '1'.padEnd(6000, '0');
  for (const text of [
    '',
    '-',
    '.',
    ' 1',
    '1 ',
    '1e',
    '0x',
    'nan',
    '1.2.3',
    '1e309',
    '2e-324',
    long,
  ]) {
    expect(parse(text), text).toBeNaN();
  }
  const rounded = ['1e309', '-1e99999', '2e-324'].map((text) => parse(text, 'round'));
  expect(rounded).toEqual([Number.POSITIVE_INFINITY, Number.NEGATIVE_INFINITY, 0]);
});

test('a tie goes to the even neighbour, and a late digit breaks it', () => {
  expect(parse('9007199254740993')).toBe(9_007_199_254_740_992);
  expect(parse(`9007199254740993.${'0'.repeat(900)}1`)).toBe(9_007_199_254_740_994);
});

test('printing keeps every double', () => {
  const prng = newPrng([1]);
  const bits = new DataView(new ArrayBuffer(8));
  for (let n = 0; n < 2_000; n++) {
    for (let at = 0; at < 8; at++)
      bits.setUint8(at, at > 1 && n % 4 === 0 ? 0 : nextBelow(prng, 256));
    const value = bits.getFloat64(0);
    if (Number.isFinite(value)) expect(parse(formatDouble(value))).toBe(value);
  }
});

test('fixed decimals and whole numbers round a half to the even side, as in C', () => {
  const values = [200.0078125, 200.0234375, -0, -181.0000005, 1e22, Number.NEGATIVE_INFINITY];
  expect(values.map((value) => formatFixed(value, 6))).toEqual([
    ...['200.007812', '200.023438', '-0.000000', '-181.000000'],
    ...['10000000000000000000000.000000', '-inf'],
  ]);
  expect([0.5, 1.5, 2.5, 2.51].map(roundToEven)).toEqual([0, 2, 2, 3]);
});

test('the digits without big integers are those of Grisu2, and most numbers have them', () => {
  const prng = newPrng([1]);
  const digit = () => nextBelow(prng, 10);
  const numbers = Array.from({ length: 30_000 }, (_, n) => {
    const digits = Array.from({ length: 1 + (n % 19) }, digit).join('');
    return n < 12
      ? 1 / (2 << n)
      : Number(`0.1${digits}e${nextBelow(prng, 18) - 2}`) * (1 + digit());
  }).filter((size) => !Number.isInteger(size));
  const clear = numbers.filter((size) => clearDigits(size) !== null);
  const textOf = (digits: typeof clearDigits, size: number) => JSON.stringify(digits(size));
  expect(clear.filter((size) => textOf(clearDigits, size) !== textOf(grisu2, size))).toEqual([]);
  expect(clear.length).toBeGreaterThan(0.9 * numbers.length);
});

test('the neighbours of a short decimal keep their own digits', () => {
  const bits = new BigInt64Array(1);
  const double = new Float64Array(bits.buffer);
  const decimals = [10, 100, 1000].flatMap((ten) =>
    Array.from({ length: 1000 }, (_, n) => (n + 1) / ten),
  );
  const neighbours = [-1n, 1n].flatMap((step) =>
    decimals.map((decimal) => {
      double[0] = decimal;
      bits[0]! += step;
      return double[0];
    }),
  );
  expect(neighbours.filter((value) => Number(formatDouble(value)) !== value)).toEqual([]);
  expect(formatDouble(0.06999999999999999)).toBe('0.06999999999999999');
});
