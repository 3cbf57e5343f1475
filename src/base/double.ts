/**
 * Doubles as text, as Redis 7.2 reads and writes them. Integers do the arithmetic, so every engine
 * gets the same digits.
 *
 * Redis prints with Grisu2 (Loitsch, "Printing floating-point numbers quickly and accurately with
 * integers", 2010). Its digits always keep the value, but are not always the fewest: 1e23 becomes
 * 99999999999999990000000. So the engine's own conversion would differ for some numbers.
 */
import { type Format, readFloat, TEXT_BYTES_MAX } from './long-double.ts';
import { decodeUtf8 } from './text.ts';

const BINARY64: Format = { mantissaBits: 53, exponentMin: -1074, magnitudeMax: 1024 };
const HIDDEN_BIT = 1n << 52n;
/** Up to this size, a whole number is written with all its digits. */
const WHOLE_MAX = 0x4000_0000_0000_0000;
/** ECMAScript demands correct rounding for this many digits. */
const ROUNDED_DIGITS = 20;
const TENS = Array.from({ length: 40 }, (_, power) => 10n ** BigInt(power));
const EXACT_TENS = TENS.slice(0, ROUNDED_DIGITS + 1).map(Number);

/** It holds nothing between calls. */
const BITS = new DataView(new ArrayBuffer(8));

/** What to do with a number that a double cannot hold. */
export type OutOfRange = 'refuse' | 'round';

/** The number that bytes [from, to) spell for `strtod`, without spaces. NaN: they spell none. */
export function parseDouble(
  bytes: Uint8Array,
  from: number,
  to: number,
  outOfRange: OutOfRange,
): number {
  const plain = readPlain(bytes, from, to);
  if (!Number.isNaN(plain) || to - from > TEXT_BYTES_MAX) return plain;
  const infinity = readInfinity(bytes, from, to);
  if (!Number.isNaN(infinity)) return infinity;
  const value = readFloat(decodeUtf8(bytes, from, to), BINARY64);
  if (value === null) return Number.NaN;
  const sign = bytes[from] === 0x2d ? -1 : 1;
  if (typeof value === 'string') {
    if (value !== 'infinite' && outOfRange === 'refuse') return Number.NaN;
    return sign * (value === 'underflow' ? 0 : Number.POSITIVE_INFINITY);
  }
  if (value.mantissa === 0n) return sign * 0;
  // The hidden bit of a normal number carries into the exponent.
  const exponent = BigInt(value.exponent - BINARY64.exponentMin) << 52n;
  BITS.setBigUint64(0, exponent + BigInt(sign) * value.mantissa);
  return sign * BITS.getFloat64(0);
}

/** A few digits with an optional minus and point. NaN for anything else. */
function readPlain(bytes: Uint8Array, from: number, to: number): number {
  const first = bytes[from] === 0x2d ? from + 1 : from;
  if (to - first > ROUNDED_DIGITS) return Number.NaN;
  let digits = 0;
  let point = -1;
  for (let at = first; at < to; at++) {
    const digit = bytes[at]! - 0x30;
    if (digit >= 0 && digit <= 9) digits = digits * 10 + digit;
    else if (bytes[at] === 0x2e && point < 0) point = at;
    else return Number.NaN;
  }
  if (to - first <= (point < 0 ? 0 : 1)) return Number.NaN;
  if (digits > Number.MAX_SAFE_INTEGER) return Number(decodeUtf8(bytes, from, to));
  // Both operands are exact, so the quotient is rounded once.
  const size = point < 0 ? digits : digits / EXACT_TENS[to - point - 1]!;
  return first === from ? size : -size;
}

/** `+inf` and `-inf`, with which most intervals of scores end. NaN for anything else. */
function readInfinity(bytes: Uint8Array, from: number, to: number): number {
  const isInf =
    to - from === 4 &&
    bytes[from + 1] === 0x69 &&
    bytes[from + 2] === 0x6e &&
    bytes[from + 3] === 0x66;
  if (isInf && bytes[from] === 0x2b) return Number.POSITIVE_INFINITY;
  return isInf && bytes[from] === 0x2d ? Number.NEGATIVE_INFINITY : Number.NaN;
}

/** Not for NaN. */
export function formatDouble(value: number): string {
  if (Number.isSafeInteger(value)) return Object.is(value, -0) ? '-0' : `${value}`;
  const size = Math.abs(value);
  if (Number.isInteger(value) && size <= WHOLE_MAX) return `${BigInt(value)}`;
  const text =
    size === Number.POSITIVE_INFINITY ? 'inf' : layOut(clearDigits(size) ?? grisu2(size));
  return value < 0 ? `-${text}` : text;
}

/** The nearest whole number. A half goes to the even one, as in C. */
export function roundToEven(value: number): number {
  const rounded = Math.round(value);
  return rounded - value === 0.5 && rounded % 2 !== 0 ? rounded - 1 : rounded;
}

/** From here on, `toFixed` writes an exponent. */
const FIXED_MAX = 1e21;

/** As C's `%.*f`, with 1 to 30 decimals. Not for NaN. ECMAScript defines each digit of `toFixed`. */
export function formatFixed(value: number, decimals: number): string {
  if (value < 0 || Object.is(value, -0)) return `-${formatFixed(-value, decimals)}`;
  if (value === Number.POSITIVE_INFINITY) return 'inf';
  if (value >= FIXED_MAX) return `${BigInt(value)}.${'0'.repeat(decimals)}`;
  // Only such a number lies halfway between two texts. `toFixed` takes the larger, and C the even one.
  const isHalfway = (value * (1 << decimals)) % 1 === 0.5;
  const lower = isHalfway ? value.toFixed(decimals + 1).slice(0, -1) : '';
  return isHalfway && Number(lower.at(-1)) % 2 === 0 ? lower : value.toFixed(decimals);
}

/** digits · 10^exponent. */
interface Decimal {
  readonly digits: string;
  readonly exponent: number;
}

function layOut({ digits, exponent }: Decimal): string {
  const whole = digits.length + exponent;
  if (exponent >= 0 && exponent < 8) return digits.padEnd(whole, '0');
  if (exponent < 0 && (exponent > -7 || Math.abs(whole - 1) < 4)) {
    if (whole <= 0) return `0.${'0'.repeat(-whole)}${digits}`;
    return `${digits.slice(0, whole)}.${digits.slice(whole)}`;
  }
  const fraction = digits.length > 1 ? `.${digits.slice(1)}` : '';
  return `${digits[0]}${fraction}e${whole > 0 ? '+' : ''}${whole - 1}`;
}

/** Multiplying by it splits a double into two halves whose products are exact (Dekker, 1971). */
const SPLITTER = 0x800_0001;

function upperHalf(value: number): number {
  const scaled = SPLITTER * value;
  return scaled - (scaled - value);
}

/**
 * The digits of `grisu2`, without big integers. It tries one more decimal at a time, until the nearest number with
 * so many lies within half a step of `size`. Grisu2's own rounding errors matter only near that edge, or
 * between two such numbers. Then, and for a whole or a tiny number, the result is null.
 */
export function clearDigits(size: number): Decimal | null {
  if (size < 0.001 || Number.isInteger(size)) return null;
  BITS.setFloat64(0, size);
  BITS.setInt32(0, (BITS.getInt32(0) & 0x7ff0_0000) - (53 << 20));
  BITS.setInt32(4, 0);
  const halfStep = BITS.getFloat64(0);
  const high = upperHalf(size);
  const low = size - high;
  for (let decimals = 1; decimals < EXACT_TENS.length; decimals++) {
    const ten = EXACT_TENS[decimals]!;
    const tenHigh = upperHalf(ten);
    const product = size * ten;
    const error =
      high * tenHigh - product + high * (ten - tenHigh) + low * tenHigh + low * (ten - tenHigh);
    // Next to a whole number `rest` must be near 0. Near 1, it would lose the digits that decide.
    const whole = Math.round(product);
    const rest = product - whole + error;
    const more = Math.floor(rest + 0.5);
    const distance = Math.abs(rest - more);
    if (distance > 1.01 * halfStep * ten) continue;
    if (distance > 0.99 * halfStep * ten || distance > 0.45) return null;
    const isExact = whole + more <= Number.MAX_SAFE_INTEGER;
    return {
      digits: `${isExact ? whole + more : BigInt(whole) + BigInt(more)}`,
      exponent: -decimals,
    };
  }
  return null;
}

/** Every eighth power of ten, as 64 rounded bits · 2^exponent. */
const POWERS = Array.from({ length: 87 }, (_, row) => {
  const power = 8 * row - 348;
  const format = { mantissaBits: 64, exponentMin: -2000, magnitudeMax: 2000 };
  const value = readFloat(`1e${power}`, format) as { mantissa: bigint; exponent: number };
  return { power, ...value };
});

/** The scaled numbers have 32 to 60 bits behind the point. */
const FRACTION_BITS_MAX = 60;
/** With so many decimals, the two ends of the interval differ. */
const DECIMALS = 17;
const HALF = 1n << 63n;

/** `size` is positive and finite. */
export function grisu2(size: number): Decimal {
  BITS.setFloat64(0, size);
  const biased = BITS.getUint16(0) >>> 4;
  const stored = BITS.getBigUint64(0) & (HIDDEN_BIT - 1n);
  const mantissa = biased === 0 ? stored : stored | HIDDEN_BIT;
  const shift = biased === 0 ? 64 - mantissa.toString(2).length : 11;
  const binary = Math.max(biased, 1) - 1075 - shift;
  let row = Math.max(0, Math.floor((1095 - binary) / 26.6) - 1);
  while (binary + POWERS[row]!.exponent + 64 < -FRACTION_BITS_MAX) row++;
  const ten = POWERS[row]!;
  const point = BigInt(-(binary + ten.exponent + 64));
  const scaled = (bits: bigint): bigint => (bits * ten.mantissa + HALF) >> 64n;
  // All numbers strictly between the ends round to `size`.
  const middle = mantissa << BigInt(shift);
  const halfStep = 1n << BigInt(shift - 1);
  const below = mantissa === HIDDEN_BIT ? halfStep >> 1n : halfStep;
  const upper = (scaled(middle + halfStep) - 1n) * TENS[DECIMALS]!;
  const lower = (scaled(middle - below) + 1n) * TENS[DECIMALS]!;
  const high = `${upper >> point}`;
  const low = `${lower >> point}`.padStart(high.length, '0');
  let kept = 1;
  while (high[kept - 1] === low[kept - 1]) kept++;
  // The last digit moves down while that comes closer to the value.
  const unit = TENS[high.length - kept]! << point;
  const target = scaled(middle) * TENS[DECIMALS]!;
  let digits = upper / unit;
  for (let at = digits * unit; at - unit >= lower && 2n * (at - target) > unit; at -= unit)
    digits--;
  return { digits: `${digits}`, exponent: high.length - kept - DECIMALS - ten.power };
}
