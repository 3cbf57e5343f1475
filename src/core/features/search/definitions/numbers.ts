/**
 * Numbers that keep all digits of an integer of 64 bits.
 *
 * From 2⁵³ to 2⁶⁴ in magnitude, a number is always a bigint, and elsewhere a double. So each number has
 * one form, and `===` and `<` compare any two. An index of level 7 has only doubles.
 */
import { formatDouble } from '../../../../base/double.ts';

export type Exact = number | bigint;

const INTEGER = /^([+-]?)0*(\d{16,20})(?:\.0*)?$/;

/** Whether the numbers with this nearest double are bigints. */
export const isWide = (double: number): boolean =>
  Math.abs(double) >= 2 ** 53 && Math.abs(double) <= 2 ** 64;

/** The one form of a computed number. */
export const exact = (value: Exact): Exact =>
  isWide(Number(value)) ? BigInt(value) : Number(value);

/** The number that `text` spells. `double` is its nearest double. */
export function exactIn(text: string, double: number): Exact {
  if (!isWide(double)) return double;
  const found = INTEGER.exec(text);
  return BigInt(found === null ? double : found[1]! + found[2]!);
}

export const formatExact = (value: Exact): string =>
  typeof value === 'bigint' ? `${value}` : formatDouble(value);
