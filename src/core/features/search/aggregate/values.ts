/** The values in the rows of an aggregation, their order and their text. */

import { parseDouble } from '../../../../base/double.ts';
import { formatGeneral } from '../../../../base/general-format.ts';
import { WORK } from '../../../budget/budget.ts';
import { latin1Bytes } from '../../../commands/arguments.ts';
import { type Exact, exact, exactIn } from '../definitions/numbers.ts';
import type { AggregateMeter } from './limits.ts';

/** A string has one character for each byte. Null stands for a missing field and an undefined result. */
export type Scalar = null | Exact | string;
export type Value = Scalar | readonly Scalar[];

export const isList = (value: Value): value is readonly Scalar[] => Array.isArray(value);
export const isNumber = (value: Value): value is Exact =>
  typeof value === 'number' || typeof value === 'bigint';
export const scalarsOf = (value: Value): readonly Scalar[] => (isList(value) ? value : [value]);

export const lowerAscii = (text: string): string =>
  text.replace(/[A-Z]+/g, (it) => it.toLowerCase());
export const upperAscii = (text: string): string =>
  text.replace(/[a-z]+/g, (it) => it.toUpperCase());

const DIGITS = 12;
const WHOLE_LIMIT = 2 ** 63;
const NUMBER_BYTES_MAX = 64;
/** Reading or writing the digits of a number. */
const NUMBER_WORK = WORK.KEY;
const ITEM_WORK = 4 * WORK.STEP;
/** Roughly the memory of a value, beside the characters of a text. */
const VALUE_BYTES = 32;

/** A whole number has all its digits, and any other at most 12. */
export function formatNumber(value: Exact): string {
  if (typeof value === 'bigint' || Number.isSafeInteger(value)) return `${value}`;
  if (Number.isNaN(value)) return 'nan';
  if (!Number.isFinite(value)) return value > 0 ? 'inf' : '-inf';
  const isWhole = Number.isInteger(value) && Math.abs(value) < WHOLE_LIMIT;
  return isWhole ? `${BigInt(value)}` : formatGeneral(value, DIGITS);
}

/** Null: the text spells no number. */
export function parseNumber(text: string): number | null {
  if (text.length > NUMBER_BYTES_MAX) return null;
  const number = parseDouble(latin1Bytes(text), 0, text.length, 'round');
  return Number.isNaN(number) ? null : number;
}

/** A text that spells a number counts as one, because the fields of a hash are all texts. */
export function exactOf(value: Value, meter: AggregateMeter): Exact | null {
  if (typeof value !== 'string') return isNumber(value) ? value : null;
  meter.work(NUMBER_WORK);
  return parseExact(value, meter);
}

export function parseExact(text: string, { isExact }: AggregateMeter): Exact | null {
  const number = parseNumber(text);
  return number !== null && isExact ? exactIn(text, number) : number;
}

/** The same as the nearest double. */
export function numberOf(value: Value, meter: AggregateMeter): number | null {
  const number = exactOf(value, meter);
  return number === null ? null : Number(number);
}

/** An operation on two doubles, and the same on two integers. The second is null if its result is no integer. */
export type Operation = readonly [
  ofDoubles: (left: number, right: number) => number,
  ofIntegers: (left: bigint, right: bigint) => bigint | null,
];

export const ADDITION: Operation = [(left, right) => left + right, (left, right) => left + right];

const isInteger = (value: Exact): boolean =>
  typeof value === 'bigint' || Number.isSafeInteger(value);

/** The result is exact if it and both operands are integers of 64 bits. */
export function calculate(
  operation: Operation,
  left: Exact,
  right: Exact,
  meter: AggregateMeter,
): Exact {
  const double = operation[0](Number(left), Number(right));
  const isSmall =
    typeof left === 'number' && typeof right === 'number' && Math.abs(double) < 2 ** 53;
  if (isSmall || !meter.isExact) return double;
  meter.work(NUMBER_WORK);
  const areIntegers = isInteger(left) && isInteger(right);
  return exact((areIntegers ? operation[1](BigInt(left), BigInt(right)) : null) ?? double);
}

export function textOf(value: Value, meter: AggregateMeter): string | null {
  if (!isNumber(value)) return typeof value === 'string' ? value : null;
  meter.work(NUMBER_WORK);
  return formatNumber(value);
}

/** Call it before a loop over the value's scalars that counts nothing itself. */
export function countItems(value: Value, meter: AggregateMeter): void {
  if (isList(value)) meter.work(ITEM_WORK * value.length);
}

export function isTrue(value: Value): boolean {
  if (value === null) return false;
  return isNumber(value) ? value !== 0 && !Number.isNaN(value) : value.length > 0;
}

export function bytesOf(value: Value): number {
  if (!isList(value)) return VALUE_BYTES + (typeof value === 'string' ? value.length : 0);
  return value.reduce<number>((sum, item) => sum + bytesOf(item), VALUE_BYTES);
}

/** Numbers come first, then NaN, texts, lists and null. */
function rankOf(value: Value): number {
  if (isNumber(value)) return Number.isNaN(value) ? 1 : 0;
  return typeof value === 'string' ? 2 : value === null ? 4 : 3;
}

/** A total order. Texts go by their bytes, and lists by their first elements. */
export function compareValues(left: Value, right: Value, meter: AggregateMeter): number {
  const order = rankOf(left) - rankOf(right);
  if (order !== 0 || left === null || right === null) return order;
  if (isList(left) || isList(right)) {
    return compareValues(scalarsOf(left)[0] ?? null, scalarsOf(right)[0] ?? null, meter);
  }
  if (typeof left === 'string') meter.spend(Math.min(left.length, `${right}`.length));
  return left < right ? -1 : left > right ? 1 : 0;
}

/** Like `compareValues`, in either direction. Null is last in both. */
export function compareSorted(
  left: Value,
  right: Value,
  isDescending: boolean,
  meter: AggregateMeter,
) {
  const order = compareValues(left, right, meter);
  return isDescending && left !== null && right !== null ? -order : order;
}

/** The engine hashes only the length of a much longer string, so a Map of those takes quadratic time. */
const PIECE_BYTES = 8192;

/** Gives equal lists of values, and only those, the same short text. */
export class Identities {
  readonly #pieces = new Map<string, number>();
  readonly #meter: AggregateMeter;

  constructor(meter: AggregateMeter) {
    this.#meter = meter;
  }

  of(values: readonly Scalar[]): string {
    let text = '';
    for (const value of values) {
      this.#meter.work(bytesOf(value));
      text += typeof value === 'string' ? `s${value.length}:${value}` : `n${value};`;
    }
    while (text.length > PIECE_BYTES) text = this.#shortened(text);
    return text;
  }

  #shortened(text: string): string {
    let numbers = '#';
    for (let at = 0; at < text.length; at += PIECE_BYTES) {
      const piece = text.slice(at, at + PIECE_BYTES);
      if (!this.#pieces.has(piece)) {
        this.#meter.hold(bytesOf(piece));
        this.#pieces.set(piece, this.#pieces.size);
      }
      numbers += `${this.#pieces.get(piece)},`;
    }
    return numbers;
  }
}
