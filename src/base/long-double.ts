/**
 * The 80-bit floats of x87, as Redis uses them for INCRBYFLOAT. Big integers emulate them exactly,
 * so every machine gets the same digits.
 *
 * 1. Parsing follows `strtold`: decimal or hexadecimal, an optional exponent, `inf`. Like Redis, it
 *    refuses spaces, NaN, overflow, and underflow to zero.
 * 2. Parsing and addition round to 64 bits of mantissa, ties to even, with subnormal numbers.
 * 3. Printing is `%.17Lf` without trailing zeros, and without the sign of a zero.
 */
import { decodeUtf8 } from './text.ts';

/** mantissa · 2^exponent. The mantissa carries the sign. */
export interface Finite {
  readonly mantissa: bigint;
  readonly exponent: number;
}

/** Infinity has no sign here: any sum with it is refused. */
export type LongDouble = Finite | 'infinite';

export const LONG_DOUBLE_ZERO: Finite = { mantissa: 0n, exponent: 0 };

export interface Format {
  readonly mantissaBits: number;
  /** The value of the lowest bit of a subnormal number. */
  readonly exponentMin: number;
  /** Finite numbers are below 2 to this power. */
  readonly magnitudeMax: number;
}

const X87: Format = { mantissaBits: 64, exponentMin: -16_445, magnitudeMax: 16_384 };
export const TEXT_BYTES_MAX = 5119;
/** No mantissa of TEXT_BYTES_MAX digits brings a number with this exponent into range. */
const WRITTEN_EXPONENT_MAX = 40_000;
const DECIMALS = 17;
const DECIMAL_SCALE = 100_000_000_000_000_000n;

const DECIMAL = /^([+-]?)(\d*)(?:\.(\d*))?(?:e([+-]?\d+))?$/i;
const HEXADECIMAL = /^([+-]?)0x([\da-f]*)(?:\.([\da-f]*))?(?:p([+-]?\d+))?$/i;
const INFINITY = /^[+-]?inf(inity)?$/i;

/** The number that bytes [from, to) spell, or null. */
export function parseLongDouble(bytes: Uint8Array, from: number, to: number): LongDouble | null {
  if (to - from > TEXT_BYTES_MAX) return null;
  const value = readFloat(decodeUtf8(bytes, from, to), X87);
  return value === 'overflow' || value === 'underflow' ? null : value;
}

/** The nearest float of that format. Null: the text is no number. It has at most TEXT_BYTES_MAX. */
export function readFloat(
  text: string,
  format: Format,
): LongDouble | 'overflow' | 'underflow' | null {
  if (INFINITY.test(text)) return 'infinite';
  const hexadecimal = HEXADECIMAL.exec(text);
  const [, sign, whole = '', fraction = '', written = '0'] =
    hexadecimal ?? DECIMAL.exec(text) ?? [];
  if (whole === '' && fraction === '') return null;
  const digits = BigInt(`${hexadecimal === null ? '' : '0x'}${whole}${fraction}`);
  if (digits === 0n) return LONG_DOUBLE_ZERO;
  const exponent = Number.parseInt(written, 10);
  if (Math.abs(exponent) > WRITTEN_EXPONENT_MAX) return exponent < 0 ? 'underflow' : 'overflow';
  const mantissa = sign === '-' ? -digits : digits;
  const value =
    hexadecimal === null
      ? roundDecimal(mantissa, exponent - fraction.length, format)
      : round(mantissa, 1n, exponent - 4 * fraction.length, format);
  return value === 'infinite' ? 'overflow' : value.mantissa === 0n ? 'underflow' : value;
}

/** digits · 10^exponent, as digits · 5^exponent · 2^exponent. */
function roundDecimal(digits: bigint, exponent: number, format: Format): LongDouble {
  // Far out of range, the power would be large for nothing.
  if (3 * exponent > format.magnitudeMax) return 'infinite';
  if (bitLength(absolute(digits)) + 3 * exponent < format.exponentMin - 1) return LONG_DOUBLE_ZERO;
  const fives = 5n ** BigInt(Math.abs(exponent));
  return exponent < 0
    ? round(digits, fives, exponent, format)
    : round(digits * fives, 1n, exponent, format);
}

export function addLongDoubles(left: LongDouble, right: LongDouble): LongDouble {
  if (left === 'infinite' || right === 'infinite') return 'infinite';
  const exponent = Math.min(left.exponent, right.exponent);
  const aligned = (value: Finite): bigint => value.mantissa << BigInt(value.exponent - exponent);
  return round(aligned(left) + aligned(right), 1n, exponent, X87);
}

export function formatLongDouble({ mantissa, exponent }: Finite): string {
  const scaled = divide(absolute(mantissa) * DECIMAL_SCALE, 1n, exponent);
  const digits = scaled.toString().padStart(DECIMALS + 1, '0');
  const sign = mantissa < 0n && scaled > 0n ? '-' : '';
  const fraction = digits.slice(-DECIMALS).replace(/0+$/, '');
  return `${sign}${digits.slice(0, -DECIMALS)}${fraction === '' ? '' : '.'}${fraction}`;
}

/** The float nearest to numerator / denominator · 2^exponent. */
function round(
  numerator: bigint,
  denominator: bigint,
  exponent: number,
  format: Format,
): LongDouble {
  if (numerator === 0n) return LONG_DOUBLE_ZERO;
  const size = absolute(numerator);
  // The quotient's whole part has this many bits, or one more.
  let bits = bitLength(size) - bitLength(denominator);
  if (size << BigInt(Math.max(0, -bits)) >= denominator << BigInt(Math.max(0, bits))) bits++;
  const lowest = Math.max(format.exponentMin, exponent + bits - format.mantissaBits);
  const mantissa = divide(size, denominator, exponent - lowest);
  if (bitLength(mantissa) + lowest > format.magnitudeMax) return 'infinite';
  return { mantissa: numerator < 0n ? -mantissa : mantissa, exponent: lowest };
}

/** numerator / denominator · 2^shift, rounded to the nearest integer, ties to even. */
function divide(numerator: bigint, denominator: bigint, shift: number): bigint {
  const dividend = numerator << BigInt(Math.max(0, shift));
  const divisor = denominator << BigInt(Math.max(0, -shift));
  const quotient = dividend / divisor;
  const twiceRest = 2n * (dividend % divisor);
  const isUp = twiceRest > divisor || (twiceRest === divisor && quotient % 2n === 1n);
  return isUp ? quotient + 1n : quotient;
}

const absolute = (value: bigint): bigint => (value < 0n ? -value : value);

/** Of a natural number. 0 has one bit. Its text has four bits in each digit but the first. */
function bitLength(value: bigint): number {
  const text = value.toString(16);
  return 4 * text.length + 28 - Math.clz32(Number.parseInt(text[0]!, 16) || 1);
}
