/** What a line of JSON or a row of CSV says, and the fields that both have. */

import { KEY_TYPE_NAMES } from '../../core/apply/data-types.ts';
import { DATABASES } from '../../core/types.ts';
import { parseMoment } from '../../terminal/time.ts';
import type { Part } from '../parts.ts';
import { rangeOf } from '../string-ranges.ts';

export interface KeyRecord {
  readonly db: number;
  readonly key: Uint8Array;
  readonly part: Part;
  /**
   * The key's expiry in Unix milliseconds, or null if it has none. Only a key's last record carries
   * the expiry.
   */
  readonly expiresAt: number | null;
  /** `more`: the next record continues this key. `gone`: the key was lost while it was exported. */
  readonly end: 'last' | 'more' | 'gone';
}

export interface ReadRecord extends KeyRecord {
  readonly line: number;
}

/**
 * The records of a file, a page at a time, because a promise for each would cost more than its parsing.
 * A page is parsed as it is iterated, so read it to its end before you ask for the next.
 */
export type RecordPages = AsyncGenerator<Iterable<ReadRecord>>;

/** A fault in an imported file. The message says what is wrong, and what to do. */
export class FileFault extends Error {
  /** The line of the fault. It is null until `atLine` adds it, or if the fault is about the whole file. */
  line: number | null;

  constructor(message: string, line: number | null = null) {
    super(message);
    this.line = line;
  }
}

/** Runs the parser of one line. */
export function atLine<Result>(line: number, parse: () => Result): Result {
  try {
    return parse();
  } catch (error) {
    if (error instanceof FileFault) error.line ??= line;
    throw error;
  }
}

/** The longest line or row. It holds the longest value of a collection as base64, and fits into a string of JavaScript. */
export const LINE_LENGTH_MAX = 384 * 1024 * 1024;
/** An export writes a longer value as base64, even if it is text. */
export const TEXT_BYTES_MAX = 32 * 1024 * 1024;

/** Reads a range of a long string. `before` is the part of the previous record, if this one must continue it. */
export function rangeIn(
  lengthText: string,
  offsetText: string,
  bytes: Uint8Array,
  before: Part | null,
) {
  const [length, offset] = [wholeIn(lengthText), wholeIn(offsetText)];
  const isSequel =
    before === null ||
    ('offset' in before &&
      before.length === length &&
      before.offset + before.bytes.length <= offset);
  if (length > 0 && offset + bytes.length <= length && isSequel)
    return rangeOf(length, offset, bytes);
  throw new FileFault('the parts of a long string must have its length, lie within it, and ascend');
}

/** Takes a remark. Only the first of a topic is shown. */
export type Note = (topic: string, text: string) => void;

const SHOWN_LENGTH = 40;

export const shown = (text: string): string =>
  JSON.stringify(text.length > SHOWN_LENGTH ? `${text.slice(0, SHOWN_LENGTH)}…` : text);

const ALIASES: ReadonlyMap<string, string> = new Map([
  ['database', 'db'],
  ['expires', 'expiresat'],
  ['expiry', 'expiresat'],
  ['expireat', 'expiresat'],
  ['expiration', 'expiresat'],
  ['pttl', 'ttlms'],
  ['keytype', 'type'],
  ['datatype', 'type'],
]);

/** Nearly every line has these names, so they skip the work below. */
const PLAIN_ALREADY = new Set(['db', 'key', 'type', 'value']);

/** `Expires at`, `expires_at` and `expiresAt` are one name. */
export function plainName(name: string): string {
  if (PLAIN_ALREADY.has(name)) return name;
  const plain = name.toLowerCase().replace(/[\s_()-]/g, '');
  return ALIASES.get(plain) ?? plain;
}

/** Plain names that speak of an expiry, a type, a database, an element, or how a value is encoded. */
const TELLING_NAME =
  /ttl|expir|timeout|timetolive|lifetime|deadline|until|maxage|ablauf|gültig|过期|有效期|类型|(?<!content|mime)typ|base64|^(p?ex(p|at)?|px(at)?|valid\w+|kind|(db|database)(index|id|num\w*)|field|member|score|encoding)$/;
const TIME_START = /^(\d{4}-\d\d-\d\d|\d{10}$|\d{13}$)/;
/** A number that starts a word, or a duration such as PT5M, may be an expiry under any name. */
const NUMBER = /(^|[\s+])\d|^PT?\d/;
/** Plain names under which a number is known to be harmless. A table's row numbers often have no name. */
const HARMLESS_NAME =
  /^(|#|unnamed:0|id|row|line|comments?|notes?|description|(size|length|mem|memory(usage)?)(bytes)?|bytes|idle(time)?|freq)$/;
/** A later time than now plus this may be an expiry. An earlier one may tell when the file was written. */
const CLOCK_SLACK_MS = 60_000;

/** Throws if an unknown column or member could change what the key is, by its name or by its text. */
export function demandHarmless(what: string, name: string, text: string): void {
  if (text === '' || text === '-1') return;
  const moment = TIME_START.test(text) ? parseMoment(text, Date.now(), 'UTC') : '';
  const isPast = typeof moment !== 'string' && moment.ms < Date.now() + CLOCK_SLACK_MS;
  const plain = plainName(name);
  const mayBeExpiry = text !== '0' && !isPast && NUMBER.test(text) && !HARMLESS_NAME.test(plain);
  const isType = (KEY_TYPE_NAMES as readonly string[]).includes(text.toLowerCase());
  if (!mayBeExpiry && !isType && !TELLING_NAME.test(plain)) return;
  const cause = `the ${what} ${shown(name)} with ${shown(text)} is unknown, and could change the key's type, expiry or value`;
  throw new FileFault(
    `${cause}. Remove it, or name it db, type, expires_at, ttl_seconds or ttl_ms`,
  );
}

/** A spreadsheet may write 3 as 3.0 or 3,00. */
const wholeIn = (text: string): number =>
  Number(/^\+?(\d+)(?:[.,]0{1,2})?$/.exec(text.trim())?.[1]);

export function databaseIn(text: string): number {
  const isPlain = /^\s*(\d(\.\d+)?E\+0[01])?\s*$/i.test(text);
  const db = isPlain ? Number(text) : wholeIn(text);
  if (Number.isInteger(db) && db < DATABASES) return db;
  throw new FileFault(`the database ${shown(text)} is not a number from 0 to 15`);
}

const YEAR_10000_MS = 253_402_300_800_000;
const EXPORTED_TIME = /^\d{4}-\d\d-\d\dT\d\d:\d\d:\d\d\.\d{3}Z$/;

export const timeText = (ms: number): string =>
  ms < YEAR_10000_MS ? new Date(ms).toISOString() : `${ms}`;

export function timeIn(text: string, note: Note): number {
  const quick = EXPORTED_TIME.test(text) ? Date.parse(text) : Number.NaN;
  if (quick > 0 && timeText(quick) === text) return quick;
  if (/^\d{13,16}$/.test(text)) return Math.min(Number(text), Number.MAX_SAFE_INTEGER);
  // Without a year, the day of the import would decide.
  const moment = /\d{4}/.test(text) ? parseMoment(text) : 'It has no year';
  if (typeof moment === 'string') {
    const cause = moment.startsWith('Expected') ? 'It is no time, or has two readings' : moment;
    throw new FileFault(`cannot use ${shown(text)}. ${cause}. Write it as 2027-03-01T14:30:00Z`);
  }
  if (moment.assumedZone !== null) {
    note('zone', `times without a zone, such as ${shown(text)}, are read in ${moment.assumedZone}`);
  }
  return moment.ms;
}

/** The plain names that give an expiry. */
export const EXPIRY_NAMES = ['expiresat', 'ttl', 'ttlseconds', 'ttlms'];
/** The digits of a Unix time in our centuries. */
const UNIX_DIGITS = { SECONDS: 10, MS: 13 };

/** Reads a key's expiry. `textOf` gives the text under a plain name. An empty text and -1 count as not given. */
export function expiryIn(textOf: (name: string) => string, note: Note): number | null {
  let [name, text] = ['', ''];
  for (const each of EXPIRY_NAMES) {
    const given = textOf(each).trim();
    if (given === '' || /^-1([.,]0+)?$/.test(given)) continue;
    if (text !== '') throw new FileFault('it gives its expiry twice. Remove one');
    [name, text] = [each, given];
  }
  if (text === '') return null;
  if (name === 'expiresat') return timeIn(text, note);
  const number = wholeIn(text);
  // RIOT writes the moment of expiry as `ttl`.
  if (name === 'ttl' && `${number}`.length === UNIX_DIGITS.MS) return number;
  if (name === 'ttl' && `${number}`.length >= UNIX_DIGITS.SECONDS) {
    const remedy = 'Name it expires_at, ttl_seconds or ttl_ms';
    throw new FileFault(`the ttl ${shown(text)} could be a moment or a duration. ${remedy}`);
  }
  const ms = Date.now() + (name === 'ttlms' ? 1 : 1000) * number;
  if (number > 0 && Number.isSafeInteger(ms)) return ms;
  throw new FileFault(`the ttl ${shown(text)} is neither a positive whole number, nor -1 for none`);
}

export function bytesOfBase64(text: string): Uint8Array {
  const bytes = Buffer.from(text, 'base64');
  if (bytes.toString('base64') === text.replace(/\s/g, '')) return bytes;
  throw new FileFault(`${shown(text)} is not valid base64`);
}

export const bufferOf = (bytes: Uint8Array): Buffer =>
  Buffer.from(bytes.buffer, bytes.byteOffset, bytes.length);
