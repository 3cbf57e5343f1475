/** Unix times in seconds as dates in UTC, and their texts as C's `strftime` and `strptime` have them. */

import { refuse } from '../../../budget/refusal.ts';
import { shown } from './limits.ts';

export const DAY_SECONDS = 86_400;
/** Times count from the year 0 to the year 9999. */
export const isTime = (seconds: number): boolean =>
  seconds >= -62_167_219_200 && seconds < 253_402_300_800;

const MONTHS =
  'January February March April May June July August September October November December'.split(
    ' ',
  );
const WEEKDAYS = 'Sunday Monday Tuesday Wednesday Thursday Friday Saturday'.split(' ');
/** The formats that stand for several others. */
const COMPOSITES: Readonly<Partial<Record<string, string>>> = {
  F: '%Y-%m-%d',
  T: '%H:%M:%S',
  D: '%m/%d/%y',
  R: '%H:%M',
  h: '%b',
  n: '\n',
  t: '\t',
};

/** The days from 1970 to the start of a month, from 0. Years start in March here, so leap days come last. */
export function daysBefore(year: number, month: number): number {
  const years = month < 2 ? year - 1 : year;
  const leapDays = Math.floor(years / 4) - Math.floor(years / 100) + Math.floor(years / 400);
  return 365 * years + leapDays + Math.floor((153 * ((month + 10) % 12) + 2) / 5) - 719_468;
}

/** Only `day` counts from 1. */
export function dateOf(seconds: number) {
  const days = Math.floor(seconds / DAY_SECONDS);
  let year = 1969 + Math.floor(days / 365.2425);
  while (daysBefore(year + 1, 0) <= days) year++;
  let month = 11;
  while (daysBefore(year, month) > days) month--;
  const rest = Math.floor(seconds) - DAY_SECONDS * days;
  return {
    year,
    month,
    day: days - daysBefore(year, month) + 1,
    dayOfYear: days - daysBefore(year, 0),
    dayOfWeek: ((days % 7) + 11) % 7,
    hour: Math.floor(rest / 3600),
    minute: Math.floor(rest / 60) % 60,
    second: rest % 60,
    seconds: Math.floor(seconds),
  };
}

export type DateParts = ReturnType<typeof dateOf>;

const padded = (number: number, digits = 2): string => `${number}`.padStart(digits, '0');

const FORMATS: Readonly<Partial<Record<string, (date: DateParts) => string | number>>> = {
  Y: ({ year }) => year,
  y: ({ year }) => padded(year % 100),
  m: ({ month }) => padded(month + 1),
  B: ({ month }) => MONTHS[month]!,
  b: ({ month }) => MONTHS[month]!.slice(0, 3),
  d: ({ day }) => padded(day),
  e: ({ day }) => `${day}`.padStart(2),
  j: ({ dayOfYear }) => padded(dayOfYear + 1, 3),
  A: ({ dayOfWeek }) => WEEKDAYS[dayOfWeek]!,
  a: ({ dayOfWeek }) => WEEKDAYS[dayOfWeek]!.slice(0, 3),
  w: ({ dayOfWeek }) => dayOfWeek,
  u: ({ dayOfWeek }) => dayOfWeek || 7,
  U: ({ dayOfYear, dayOfWeek }) => padded(Math.floor((dayOfYear + 7 - dayOfWeek) / 7)),
  W: ({ dayOfYear, dayOfWeek }) => padded(Math.floor((dayOfYear + 7 - ((dayOfWeek + 6) % 7)) / 7)),
  H: ({ hour }) => padded(hour),
  I: ({ hour }) => padded(hour % 12 || 12),
  p: ({ hour }) => (hour < 12 ? 'AM' : 'PM'),
  M: ({ minute }) => padded(minute),
  S: ({ second }) => padded(second),
  s: ({ seconds }) => seconds,
  z: () => '+0000',
  Z: () => 'GMT',
  '%': () => '%',
};

const expanded = (format: string): string =>
  format.replace(/%(.)/gs, (whole, letter: string) => COMPOSITES[letter] ?? whole);

const unsupported = (name: string, letter: string): never =>
  refuse(`ERR ${name} does not support the format ${shown(`%${letter}`)}`);

export function formatTime(seconds: number, format: string): string {
  const date = dateOf(seconds);
  return expanded(format).replace(
    /%(.?)/gs,
    (_, letter: string) => `${FORMATS[letter]?.(date) ?? unsupported('timefmt', letter)}`,
  );
}

/** For each number: its most digits, and its least and greatest value. */
const NUMBERS: Readonly<Partial<Record<string, readonly [number, number, number]>>> = {
  Y: [4, 0, 9999],
  y: [2, 0, 99],
  m: [2, 1, 12],
  d: [2, 1, 31],
  H: [2, 0, 23],
  M: [2, 0, 59],
  S: [2, 0, 60],
};

/** What one format reads at the start of `text`, and how many characters. Null: it does not fit. */
function readPart(text: string, letter: string): readonly [value: number, length: number] | null {
  if (letter === 'b' || letter === 'B') {
    const month = MONTHS.findIndex((name) => text.startsWith(name.slice(0, 3)));
    if (month < 0) return null;
    return [month + 1, text.startsWith(MONTHS[month]!) ? MONTHS[month]!.length : 3];
  }
  const [digits, least, most] = NUMBERS[letter] ?? unsupported('parsetime', letter);
  const number = /^\d*/.exec(text.slice(0, digits))![0];
  const isValid = number !== '' && Number(number) >= least && Number(number) <= most;
  return isValid ? [Number(number), number.length] : null;
}

/** Null: the text does not have this format. What follows the format is ignored, as in C. */
export function parseTime(text: string, givenFormat: string): number | null {
  const format = expanded(givenFormat);
  const parts = { Y: 1900, m: 1, d: 1, H: 0, M: 0, S: 0 };
  for (let place = 0, at = 0; place < format.length; place++) {
    const isLiteral = format[place] !== '%' || format[++place] === '%';
    const letter = format[place] ?? '';
    if (isLiteral && text[at++] !== letter) return null;
    if (isLiteral) continue;
    const part = readPart(text.slice(at, at + 9), letter);
    if (part === null) return null;
    const [value, length] = part;
    if (letter === 'y') parts.Y = value + (value < 69 ? 2000 : 1900);
    else if (letter === 'b' || letter === 'B') parts.m = value;
    else parts[letter as keyof typeof parts] = value;
    at += length;
  }
  const days = daysBefore(parts.Y, parts.m - 1) + parts.d - 1;
  return DAY_SECONDS * days + 3600 * parts.H + 60 * parts.M + parts.S;
}
