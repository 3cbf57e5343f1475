/**
 * The numbers of JSON. An integer from -2^63 to 2^64 - 1 is exact, and any other number is a double.
 * A double is written with the fewest digits that identify it, and never looks like an integer.
 */
import { parseDouble } from '../../../base/double.ts';
import { decodeUtf8, I64_MIN } from '../../../base/text.ts';
import { WORK } from '../../budget/budget.ts';
import { refuse } from '../../budget/refusal.ts';
import type { Span } from '../../commands/collection.ts';

export type JsonNumber = bigint | number;

const U64_MAX = 2n ** 64n - 1n;
/** ECMAScript demands that `Number` rounds this many significant digits correctly. */
const ROUNDED_DIGITS = 20;
/** Doubles in this range are written without an exponent. */
const PLAIN = { FROM: 1e-5, BELOW: 1e16 } as const;

/** The work of turning a number's text into its value, or back. */
export const NUMBER_WORK = WORK.KEY;

export const fitsInteger = (value: bigint): boolean => value >= I64_MIN && value <= U64_MAX;

/** Whether the text of a number has neither a point nor an exponent. */
export function isInteger({ source, at, bytes }: Span): boolean {
  for (let next = at + 1; next < at + bytes; next++) {
    if (source[next]! < 0x30 || source[next]! > 0x39) return false;
  }
  return true;
}

/** Returns the double that is nearest to the valid number in [from, to). It may be infinite. */
export function readDouble(source: Uint8Array, from: number, to: number): number {
  let digits = 0;
  for (let at = from; at < to && source[at]! <= 0x39; at++) {
    if (source[at]! > 0x30 || (source[at] === 0x30 && digits > 0)) digits++;
  }
  if (digits > ROUNDED_DIGITS) return parseDouble(source, from, to, 'round');
  return Number(decodeUtf8(source, from, to));
}

/** `text` is compact. */
export function readNumber(text: Span): JsonNumber {
  const digits = decodeUtf8(text.source, text.at, text.at + text.bytes);
  return isInteger(text) ? BigInt(digits) : Number(digits);
}

/** Returns the compact text of a finite number. */
export function numberText(value: JsonNumber): string {
  if (typeof value === 'bigint') return `${value}`;
  if (value === 0) return Object.is(value, -0) ? '-0.0' : '0.0';
  const size = Math.abs(value);
  if (size < PLAIN.FROM || size >= PLAIN.BELOW) return value.toExponential().replace('+', '');
  return Number.isInteger(value) ? `${value}.0` : `${value}`;
}

export type Arithmetic = (value: JsonNumber, operand: JsonNumber) => JsonNumber;

function checked(result: JsonNumber): JsonNumber {
  if (typeof result === 'bigint') {
    return fitsInteger(result) ? result : refuse('ERR result does not fit into 64 bits');
  }
  return Number.isFinite(result) ? result : refuse('ERR result is not a number');
}

export const sum: Arithmetic = (value, operand) =>
  checked(
    typeof value === 'bigint' && typeof operand === 'bigint'
      ? value + operand
      : Number(value) + Number(operand),
  );

export const product: Arithmetic = (value, operand) =>
  checked(
    typeof value === 'bigint' && typeof operand === 'bigint'
      ? value * operand
      : Number(value) * Number(operand),
  );

/** It squares and multiplies, because engines round `Math.pow` differently. */
export const power: Arithmetic = (value, operand) => {
  const exponent = Number(operand);
  if (exponent !== (exponent | 0)) {
    refuse('ERR JSON.NUMPOWBY supports only whole exponents of up to 32 bits');
  }
  const isExact = typeof value === 'bigint' && typeof operand === 'bigint' && exponent >= 0;
  const times: Arithmetic = isExact ? product : (left, right) => Number(left) * Number(right);
  let result: JsonNumber = isExact ? 1n : 1;
  let square = value;
  for (let left = Math.abs(exponent); left > 0; left >>>= 1) {
    if ((left & 1) === 1) result = times(result, square);
    if (left > 1) square = times(square, square);
  }
  return checked(exponent < 0 ? 1 / Number(result) : result);
};
