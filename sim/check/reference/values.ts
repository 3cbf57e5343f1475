/**
 * Calculations on values, for transactions and for commands as words.
 *
 * It shares floats with the real store. Their own tests compare them with C.
 */
import {
  addLongDoubles,
  formatLongDouble,
  parseLongDouble,
} from '../../../src/base/long-double.ts';
import { STATUS } from '../../../src/core/types.ts';
import { bytesOf } from './commands.ts';

/** Parses a canonical decimal i64. Returns null for any other text. */
export function integerOf(text: string): bigint | null {
  if (text.length > 20 || !/^(0|-?[1-9][0-9]*)$/.test(text)) return null;
  const value = BigInt(text);
  return BigInt.asIntN(64, value) === value ? value : null;
}

/** The new value, or the status of the failure. */
export type Calculated = string | number;

export function integerSum(left: string, right: string): Calculated {
  const [a, b] = [integerOf(left), integerOf(right)];
  if (a === null || b === null) return STATUS.NOT_AN_INTEGER;
  return BigInt.asIntN(64, a + b) === a + b ? `${a + b}` : STATUS.OUT_OF_RANGE;
}

const floatOf = (text: string) => parseLongDouble(bytesOf(text), 0, text.length);

export function floatSum(left: string, right: string): Calculated {
  const [a, b] = [floatOf(left), floatOf(right)];
  if (a === null || b === null) return STATUS.NOT_A_FLOAT;
  const sum = addLongDoubles(a, b);
  return sum === 'infinite' ? STATUS.OUT_OF_RANGE : formatLongDouble(sum);
}

/** `value` with `part` written at `offset`. A gap is filled with zeros. */
export function overwritten(
  value: string,
  offset: number,
  part: string,
  bytesMax: number,
): Calculated {
  const end = offset + part.length;
  if (end > bytesMax) return STATUS.VALUE_TOO_LARGE;
  return value.padEnd(offset, '\0').slice(0, offset) + part + value.slice(end);
}

/** Both ends are inclusive. Negative ones count from the end. */
export function rangeOf(value: string, first: bigint, last: bigint): string {
  if (first < 0n && last < 0n && first > last) return '';
  const place = (n: bigint): number => Math.max(0, Number(n) + (n < 0n ? value.length : 0));
  return value.slice(place(first), place(last) + 1);
}

export function bigEndian(value: number | bigint, bytes: number): string {
  let text = '';
  for (let byte = bytes - 1; byte >= 0; byte--) {
    text += String.fromCharCode(Number((BigInt(value) >> BigInt(8 * byte)) & 0xffn));
  }
  return text;
}
