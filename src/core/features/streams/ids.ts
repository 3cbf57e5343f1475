/** An entry's id is one number of 128 bits: milliseconds, then a sequence number. Cells have it big-endian. */
import { getU32BE, getU64BE, putDigits, putInteger, putU32BE } from '../../../base/bytes.ts';
import type { Arguments } from '../../commands/arguments.ts';
import type { Span } from '../../commands/collection.ts';

import type { RespWriter } from '../../commands/writer.ts';

export type Id = bigint;

export const ID_BYTES = 16;
export const PART_MAX = (1n << 64n) - 1n;
export const ID_MAX = (1n << 128n) - 1n;
export const INVALID_ID = 'ERR Invalid stream ID specified as stream command argument';

const TEXT_BYTES_MAX = 127;
/** Below this, the high half of a part leaves it exact as a number. */
const SAFE_HIGH = 0x20_0000;
/** What `strtoull` takes. */
const UNSIGNED = /^[ \t-\r]*([+-]?)(\d+)$/;
const PLAIN = /^(\d{1,19})-(\d{1,19})$/;
/** A number holds any part with so many digits. */
const EXACT_DIGITS = 15;
const BILLION = 1_000_000_000;
/** They hold nothing between calls. */
const BITS = new DataView(new ArrayBuffer(ID_BYTES));
const TEXT = new Uint8Array(32);

export const idInView = (view: DataView, at: number): Id =>
  (view.getBigUint64(at) << 64n) | view.getBigUint64(at + 8);

export function putIdInView(view: DataView, at: number, id: Id): void {
  view.setBigUint64(at, id >> 64n);
  view.setBigUint64(at + 8, id);
}

export function getId(bytes: Uint8Array, at: number): Id {
  for (let n = 0; n < ID_BYTES; n += 4) BITS.setUint32(n, getU32BE(bytes, at + n));
  return idInView(BITS, 0);
}

export function copyId(bytes: Uint8Array, at: number, view: DataView, from: number): void {
  for (let n = 0; n < ID_BYTES; n += 4) putU32BE(bytes, at + n, view.getInt32(from + n));
}

export function putId(bytes: Uint8Array, at: number, id: Id): void {
  putIdInView(BITS, 0, id);
  copyId(bytes, at, BITS, 0);
}

/** The id at the end of a cell's key. */
export const idIn = ({ source, at, bytes }: Span): Id => getId(source, at + bytes - ID_BYTES);

export const formatId = (id: Id): string => `${id >> 64n}-${id & PART_MAX}`;

/** Like `formatId(idIn(key))`, but usual ids need no big integer. */
export function formatIdIn(key: Span): string {
  const { source } = key;
  const at = key.at + key.bytes - ID_BYTES;
  const isSafe = getU32BE(source, at) < SAFE_HIGH && getU32BE(source, at + 8) < SAFE_HIGH;
  return isSafe ? `${getU64BE(source, at)}-${getU64BE(source, at + 8)}` : formatId(idIn(key));
}

/** Like `out.string(formatIdIn(key))`, but usual ids need no text. */
export function writeIdIn(out: RespWriter, key: Span): void {
  const { source } = key;
  const at = key.at + key.bytes - ID_BYTES;
  const sequence = getU64BE(source, at + 8);
  if (getU32BE(source, at) >= SAFE_HIGH || sequence >= BILLION) {
    out.string(formatIdIn(key));
    return;
  }
  let from = putDigits(TEXT, TEXT.length, sequence, 1) - 1;
  TEXT[from] = 0x2d;
  from = putInteger(TEXT, from, getU64BE(source, at));
  out.bulk(TEXT, from, TEXT.length - from);
}

/** Like Redis, it refuses a negative i64, and lets any other negative number wrap around. */
function parsePart(text: string): bigint | null {
  const [, sign, digits] = UNSIGNED.exec(text) ?? [];
  const size = digits === undefined ? null : BigInt(digits);
  if (size === null || size > PART_MAX) return null;
  if (sign !== '-') return size;
  return text === `${-size}` && size <= 1n << 63n ? null : -size & PART_MAX;
}

/** `sequence` stands in for a missing second part. Null: the text is no id. */
export function parseId(text: string, sequence: bigint): Id | null {
  const plain = PLAIN.exec(text);
  if (plain !== null) return (BigInt(plain[1]!) << 64n) | BigInt(plain[2]!);
  const dash = text.indexOf('-');
  const high = parsePart(dash < 0 ? text : text.slice(0, dash));
  const low = dash < 0 ? sequence : parsePart(text.slice(dash + 1));
  return high === null || low === null ? null : (high << 64n) | low;
}

/** The word from byte `skipped` on, as a C string. It is empty if it is too long for an id. */
export function idText(args: Arguments, word: number, skipped = 0): string {
  if (args.bytes[word]! - skipped > TEXT_BYTES_MAX) return '';
  return args.quoted(word, TEXT_BYTES_MAX + skipped).slice(skipped);
}

/** Options that hold ids are read in one slice, so they may not repeat without end. */
export const OPTION_WORDS_MAX = 1024;
/** The work of `readId`. */
export const ID_WORK = 1024;

/** Reads an id without a string, if it has only one or two short runs of digits. Otherwise it returns null. */
function readPlainId({ source, at, bytes }: Arguments, word: number, sequence: bigint): Id | null {
  let ms = -1;
  let part = 0;
  let digits = 0;
  for (let next = at[word]!, end = next + bytes[word]!; next < end; next++) {
    const digit = source[next]! - 0x30;
    if (digit >= 0 && digit <= 9 && ++digits <= EXACT_DIGITS) part = 10 * part + digit;
    else if (source[next] !== 0x2d || ms >= 0 || digits === 0) return null;
    else {
      ms = part;
      part = 0;
      digits = 0;
    }
  }
  if (digits === 0) return null;
  return ms < 0 ? (BigInt(part) << 64n) | sequence : (BigInt(ms) << 64n) | BigInt(part);
}

export const readId = (args: Arguments, word: number): Id | null =>
  readPlainId(args, word, 0n) ?? parseId(idText(args, word), 0n);

/** Like `readId`, but it also takes `-` and `+`. */
export function readAnyId(args: Arguments, word: number, sequence: bigint): Id | null {
  const plain = readPlainId(args, word, sequence);
  if (plain !== null) return plain;
  const text = idText(args, word);
  return text === '-' ? 0n : text === '+' ? ID_MAX : parseId(text, sequence);
}

/** The first or last id that an end of an interval includes, or the text of an error. */
export function readEnd(args: Arguments, word: number, end: 'start' | 'end'): Id | string {
  const sequence = end === 'start' ? 0n : PART_MAX;
  const isOpen = args.bytes[word]! > 1 && args.source[args.at[word]!] === 0x28;
  if (!isOpen) return readAnyId(args, word, sequence) ?? INVALID_ID;
  const id = parseId(idText(args, word, 1), sequence);
  if (id === null) return INVALID_ID;
  const inner = end === 'start' ? id + 1n : id - 1n;
  return inner < 0n || inner > ID_MAX ? `ERR invalid ${end} ID for the interval` : inner;
}
