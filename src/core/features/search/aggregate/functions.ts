/** The functions of APPLY and FILTER. One that gets a value of the wrong type returns null. */
import { binaryLogarithm, exponential, naturalLogarithm } from '../../../../base/logarithm.ts';
import { squareRoot } from '../../../../base/trigonometry.ts';
import { WORK } from '../../../budget/budget.ts';
import { refuse } from '../../../budget/refusal.ts';
import { metersBetween, positionAt } from '../../geo/public.ts';
import { foldCase } from '../text/folding.ts';
import type { AggregateMeter } from './limits.ts';
import {
  DAY_SECONDS,
  type DateParts,
  dateOf,
  daysBefore,
  formatTime,
  isTime,
  parseTime,
} from './times.ts';
import { exactOf, isTrue, numberOf, scalarsOf, textOf, upperAscii, type Value } from './values.ts';

type Compute = (values: readonly Value[], meter: AggregateMeter) => Value;

/** The least and the greatest number of its arguments. */
export type Builtin = readonly [least: number, most: number, compute: Compute];

const FORMAT_ARGUMENTS_MAX = 256;
/** The work for each character of a text that a loop or a pattern goes through. */
const CHARACTER_WORK = 4 * WORK.STEP;
const DEFAULT_TIME_FORMAT = '%FT%TZ';

const ofNumber = (compute: (number: number) => number | null): Builtin => [
  1,
  1,
  ([value], meter) => {
    const number = numberOf(value!, meter);
    return number === null ? null : compute(number);
  },
];

/** A function that changes at most the sign of an integer. */
const keepingIntegers = (compute: (number: number) => number): Builtin => [
  1,
  1,
  ([value], meter) => {
    const number = exactOf(value!, meter);
    if (typeof number !== 'bigint') return number === null ? null : compute(number);
    return compute(Number(number)) === Number(number) ? number : -number;
  },
];

const ofTime = (compute: (date: DateParts) => number): Builtin =>
  ofNumber((seconds) => (isTime(seconds) ? compute(dateOf(seconds)) : null));

const roundedTo = (unit: number): Builtin =>
  ofTime(({ seconds }) => unit * Math.floor(seconds / unit));

/** A function of texts, which counts `work` for each of their characters. */
const ofTexts =
  (work: number, compute: (texts: readonly string[], meter: AggregateMeter) => Value): Compute =>
  (values, meter) => {
    const texts = values.map((value) => textOf(value, meter));
    if (!texts.every((text) => text !== null)) return null;
    for (const { length } of texts) meter.work(work * length);
    return compute(texts, meter);
  };

const upper = ofTexts(CHARACTER_WORK, ([text]) => upperAscii(text!));

/** Occurrences may overlap. */
const contains = ofTexts(WORK.STEP, ([text, part], meter) => {
  if (part === '') return text!.length + 1;
  // At worst, the search compares the part at every place.
  meter.work(text!.length * (part!.length >>> 3));
  let count = 0;
  for (let at = text!.indexOf(part!); at >= 0; at = text!.indexOf(part!, at + 1)) count++;
  return count;
});

/** A count of −1 reaches the end of the text, and each lower one leaves out one more byte. */
const substr: Compute = ([value, ...numbers], meter) => {
  const text = textOf(value!, meter);
  const [offset, count] = numbers.map((number) => numberOf(number, meter));
  if (text === null || offset === null || count === null) return null;
  const from = Math.max(0, Math.trunc(offset! < 0 ? text.length + offset! : offset!));
  return text.slice(from, Math.max(0, count! < 0 ? text.length + 1 + count! : from + count!));
};

const format: Compute = ([pattern, ...values], meter) => {
  if (typeof pattern !== 'string') return null;
  meter.work(CHARACTER_WORK * pattern.length);
  return pattern.replace(/%(.?)/gs, (_, letter: string) => {
    if (letter === '%') return letter;
    if (letter !== 's') refuse('ERR format knows only %s and %%');
    if (values.length === 0) refuse('ERR Not enough arguments for format');
    const texts = scalarsOf(values.shift()!).map((item) => textOf(item, meter) ?? '(null)');
    for (const { length } of texts) meter.work(WORK.CELL + WORK.STEP * length);
    return texts.join(',');
  });
};

const split = ofTexts(CHARACTER_WORK, ([text = '', separators = ',', blanks = ' '], meter) => {
  const [isSeparator, isBlank] = [new Set(separators), new Set(blanks)];
  const parts: string[] = [];
  for (let from = 0, at = 0; at <= text.length; at++) {
    if (at < text.length && !isSeparator.has(text[at]!)) continue;
    let to = at;
    while (from < to && isBlank.has(text[from]!)) from++;
    while (from < to && isBlank.has(text[to - 1]!)) to--;
    meter.work(WORK.CELL);
    if (from < to) parts.push(text.slice(from, to));
    from = at + 1;
  }
  return parts;
});

const timefmt: Compute = ([value, pattern = DEFAULT_TIME_FORMAT], meter) => {
  const seconds = numberOf(value!, meter);
  if (seconds === null || !isTime(seconds) || typeof pattern !== 'string') return null;
  meter.work(WORK.KEY * pattern.length);
  return formatTime(seconds, pattern);
};

const parsetime = ofTexts(0, ([text, pattern = DEFAULT_TIME_FORMAT], meter) => {
  meter.work(WORK.KEY * pattern.length);
  return parseTime(text!, pattern);
});

/** Each place is one text, `longitude,latitude`, or two numbers. The meters have two decimals. */
const geodistance: Compute = (values, meter) => {
  const parts = values.flatMap<Value>((value) => {
    if (typeof value !== 'string') return [value];
    meter.work(value.length);
    return value.split(',', 3).map((part) => part.trim());
  });
  if (parts.length !== 4) return null;
  const numbers = parts.map((part) => numberOf(part, meter) ?? Number.NaN);
  const [from, to] = [0, 2].map((at) => positionAt(numbers[at]!, numbers[at + 1]!));
  meter.work(WORK.KEY);
  return from && to ? Math.round(100 * metersBetween(from, to)) / 100 : null;
};

export const FUNCTIONS: ReadonlyMap<string, Builtin> = new Map(
  Object.entries<Builtin>({
    exists: [1, 1, ([value]) => Number(value !== null)],
    case: [3, 3, ([condition, ifTrue, ifFalse]) => (isTrue(condition!) ? ifTrue! : ifFalse!)],
    to_number: keepingIntegers((number) => number),
    to_str: [1, 1, ([value], meter) => textOf(value!, meter)],

    abs: keepingIntegers(Math.abs),
    ceil: keepingIntegers(Math.ceil),
    floor: keepingIntegers(Math.floor),
    exp: ofNumber(exponential),
    log: ofNumber(naturalLogarithm),
    log2: ofNumber(binaryLogarithm),
    sqrt: ofNumber((number) => (number >= 0 ? squareRoot(number) : Number.NaN)),

    upper: [1, 1, upper],
    lower: [1, 1, ofTexts(CHARACTER_WORK, ([text]) => foldCase(text!))],
    strlen: [1, 1, ofTexts(0, ([text]) => text!.length)],
    startswith: [2, 2, ofTexts(1, ([text, start]) => Number(text!.startsWith(start!)))],
    contains: [2, 2, contains],
    substr: [3, 3, substr],
    format: [1, FORMAT_ARGUMENTS_MAX, format],
    split: [1, 3, split],

    timefmt: [1, 2, timefmt],
    parsetime: [1, 2, parsetime],
    minute: roundedTo(60),
    hour: roundedTo(3600),
    day: roundedTo(DAY_SECONDS),
    month: ofTime(({ year, month }) => DAY_SECONDS * daysBefore(year, month)),
    dayofweek: ofTime(({ dayOfWeek }) => dayOfWeek),
    dayofmonth: ofTime(({ day }) => day),
    dayofyear: ofTime(({ dayOfYear }) => dayOfYear),
    monthofyear: ofTime(({ month }) => month),
    year: ofTime(({ year }) => year),

    geodistance: [2, 4, geodistance],
  }),
);
