/** Numbers as text and as 64-bit integers, as Redis has them on x86-64. */
import { I64_MIN } from '../base/text.ts';
import { FUEL } from './limits.ts';

const TWO_62 = 0x4000_0000_0000_0000;
export const TWO_63 = 2 * TWO_62;
const TWO_64 = 4 * TWO_62;

export const numberFuel = (value: number): number =>
  Number.isInteger(value) && Math.abs(value) < 1e14 ? 2 * FUEL.VALUE : 2 * FUEL.SLOW_NUMBER;

/** For `formatDouble`, which computes with BigInts. */
export const doubleFuel = (value: number): number =>
  Number.isSafeInteger(value) ? 2 * FUEL.VALUE : 4 * FUEL.SLOW_NUMBER;

/** C's cast to a signed integer. */
export function toI64(value: number): bigint {
  return Math.abs(value) < TWO_63 ? BigInt(Math.trunc(value)) : I64_MIN;
}

/** C's cast to an unsigned integer. */
export function toU64(value: number): bigint {
  if (value >= TWO_64) return 0n;
  return value >= TWO_63 ? BigInt(value) : BigInt.asUintN(64, toI64(value));
}

const infinity = (value: number): string => (value < 0 ? '-inf' : 'inf');

/** The digits without trailing zeros, and the power of ten of the first. */
function split(exponential: string): [string, number] {
  const at = exponential.indexOf('e');
  let end = at;
  while (end > 2 && exponential[end - 1] === '0') end--;
  return [exponential[0]! + exponential.slice(2, end), Number(exponential.slice(at + 1))];
}

function plain(digits: string, power: number): string {
  if (power < 0) return `0.${'0'.repeat(-power - 1)}${digits}`;
  if (digits.length <= power + 1) return digits.padEnd(power + 1, '0');
  return `${digits.slice(0, power + 1)}.${digits.slice(power + 1)}`;
}

function scientific(digits: string, power: number): string {
  const size = `${Math.abs(power)}`.padStart(2, '0');
  return `${plain(digits, 0)}e${power < 0 ? '-' : '+'}${size}`;
}

/** C's `%.14g`, or another precision. It must not be NaN, whose sign JavaScript does not keep. */
export function formatGeneral(value: number, precision = 14): string {
  if (value === 0) return Object.is(value, -0) ? '-0' : '0';
  const size = Math.abs(value);
  if (precision === 14 && size < 1e14 && Number.isInteger(value)) return `${value}`;
  if (!Number.isFinite(value)) return infinity(value);
  const [digits, power] = split(roundToEven(size, precision));
  const isPlain = power >= -4 && power < precision;
  return (value < 0 ? '-' : '') + (isPlain ? plain(digits, power) : scientific(digits, power));
}

/** `toExponential` rounds a tie up, and C rounds it to the even digit. */
function roundToEven(size: number, precision: number): string {
  const longer = size.toExponential(precision);
  const mayTie = /[02468]\.?5e/.test(longer) && Number(longer) === size;
  const isTie = mayTie && split(size.toExponential(60))[0].length === precision + 1;
  return isTie ? longer.replace('5e', 'e') : size.toExponential(precision - 1);
}

/** The integer of up to 15 digits in bytes [from, to), or NaN. */
export function readInteger(bytes: Uint8Array, from: number, to: number): number {
  const first = bytes[from] === 0x2d ? from + 1 : from;
  if (to <= first || to - first > 15) return Number.NaN;
  let value = 0;
  for (let at = first; at < to; at++) {
    const digit = bytes[at]! - 0x30;
    if (digit < 0 || digit > 9) return Number.NaN;
    value = value * 10 + digit;
  }
  return first === from ? value : -value;
}
