/** What a line of JSON or a row of CSV says, and the fields that both have. */

import { DATABASES } from '../../core/types.ts';
import { parseMoment } from '../../terminal/time.ts';
import type { Part } from '../parts.ts';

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

/** Takes a remark. Only the first of a topic is shown. */
export type Note = (topic: string, text: string) => void;

const SHOWN_LENGTH = 40;

export const shown = (text: string): string =>
  JSON.stringify(text.length > SHOWN_LENGTH ? `${text.slice(0, SHOWN_LENGTH)}…` : text);

const ALIASES: ReadonlyMap<string, string> = new Map([
  ['database', 'db'],
  ['expires', 'expiresat'],
  ['expiry', 'expiresat'],
  ['ttlseconds', 'ttl'],
]);

/** `Expires at`, `expires_at` and `expiresAt` are one name. */
export function plainName(name: string): string {
  const plain = name.toLowerCase().replace(/[\s_-]/g, '');
  return ALIASES.get(plain) ?? plain;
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

/** Reads an expiry from a time, or from seconds to live. An empty text and a ttl of -1 count as not given. */
export function expiryIn(given: { at: string; ttl: string }, note: Note): number | null {
  const [at, ttl] = [given.at.trim(), given.ttl.trim().replace(/^-1$/, '')];
  if (ttl === '') return at === '' ? null : timeIn(at, note);
  if (at !== '') throw new FileFault('it has both a time of expiry and a ttl. Remove one');
  const ms = Date.now() + 1000 * wholeIn(ttl);
  if (wholeIn(ttl) > 0 && Number.isSafeInteger(ms)) return ms;
  throw new FileFault(`the ttl ${shown(ttl)} is not a positive whole number of seconds`);
}

export function bytesOfBase64(text: string): Uint8Array {
  const bytes = Buffer.from(text, 'base64');
  if (bytes.toString('base64') === text.replace(/\s/g, '')) return bytes;
  throw new FileFault(`${shown(text)} is not valid base64`);
}

export const bufferOf = (bytes: Uint8Array): Buffer =>
  Buffer.from(bytes.buffer, bytes.byteOffset, bytes.length);
