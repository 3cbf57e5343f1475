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
