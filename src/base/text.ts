/**
 * Text encoding and decoding for code that has no TextEncoder.
 *
 * 1. UTF-8 as in RFC 3629: no overlong forms, no surrogates, nothing above U+10FFFF.
 * 2. Bad input never throws. Decoding gives one U+FFFD for each maximal part of an ill-formed
 *    sequence (Unicode 16, section 3.9, "U+FFFD Substitution of Maximal Subparts", which is also
 *    what the WHATWG decoder does); encoding gives U+FFFD for a lone surrogate.
 * 3. Keys and values are bytes, never text: nothing here is on their path. This is for messages,
 *    names and numbers.
 */
import { assert } from './assert.ts';
import { integerBytesOf, putInteger } from './bytes.ts';

const REPLACEMENT = 0xfffd;

export function encodeUtf8(text: string): Uint8Array {
  return isAscii(text) ? asciiBytes(text) : encodeAny(text);
}

function isAscii(text: string): boolean {
  for (let at = 0; at < text.length; at++) if (text.charCodeAt(at) >= 0x80) return false;
  return true;
}

function encodeAny(text: string): Uint8Array {
  // A UTF-16 unit becomes at most three bytes; a pair of them becomes four.
  const bytes = new Uint8Array(text.length * 3);
  let size = 0;
  for (const character of text) {
    const point = character.codePointAt(0)!;
    size = putCodePoint(bytes, size, isSurrogate(point) ? REPLACEMENT : point);
  }
  return bytes.slice(0, size);
}

const isSurrogate = (point: number): boolean => point >= 0xd800 && point <= 0xdfff;

/** Writes the UTF-8 of a code point at `at`, and returns its end. */
export function putCodePoint(bytes: Uint8Array, at: number, point: number): number {
  if (point < 0x80) {
    bytes[at] = point;
    return at + 1;
  }
  const tail = point < 0x800 ? 1 : point < 0x1_0000 ? 2 : 3;
  // As many leading ones as the sequence has bytes, then a zero.
  bytes[at] = ((0xff00 >>> (tail + 1)) & 0xff) | (point >>> (6 * tail));
  for (let left = tail - 1; left >= 0; left--) {
    bytes[at + tail - left] = 0x80 | ((point >>> (6 * left)) & 0x3f);
  }
  return at + tail + 1;
}

/** Decodes bytes [from, to), replacing invalid UTF-8 with U+FFFD. */
export function decodeUtf8(bytes: Uint8Array, from = 0, to = bytes.length): string {
  let text = '';
  let at = from;
  while (at < to) {
    if (at + 8 <= to && areAscii(bytes, at)) {
      text += eightLetters(bytes, at);
      at += 8;
      continue;
    }
    const size = sequenceSize(bytes, at, to);
    text += String.fromCodePoint(size > 0 ? codePointAt(bytes, at, size) : REPLACEMENT);
    at += Math.abs(size);
  }
  return text;
}

/** Whether bytes [at, at + 8) are all ASCII. */
function areAscii(bytes: Uint8Array, at: number): boolean {
  let seen = 0;
  for (let next = at; next < at + 8; next++) seen |= bytes[next]!;
  return seen < 0x80;
}

/** Bytes [at, at + 8) as Latin-1: one flat string instead of a rope of eight. */
export function eightLetters(bytes: Uint8Array, at: number): string {
  return String.fromCharCode(
    bytes[at]!,
    bytes[at + 1]!,
    bytes[at + 2]!,
    bytes[at + 3]!,
    bytes[at + 4]!,
    bytes[at + 5]!,
    bytes[at + 6]!,
    bytes[at + 7]!,
  );
}

/** Whether bytes [from, to) are well-formed UTF-8. */
export function isUtf8(bytes: Uint8Array, from = 0, to = bytes.length): boolean {
  let at = from;
  while (at < to) {
    const size = sequenceSize(bytes, at, to);
    if (size < 0) return false;
    at += size;
  }
  return true;
}

/**
 * Bytes of the well-formed sequence at `at`, or minus the bytes of the maximal ill-formed part.
 * Only the second byte has a range that depends on the first (RFC 3629, section 4).
 */
export function sequenceSize(bytes: Uint8Array, at: number, to: number): number {
  const first = bytes[at]!;
  if (first < 0x80) return 1;
  if (first < 0xc2 || first > 0xf4) return -1;
  const size = first < 0xe0 ? 2 : first < 0xf0 ? 3 : 4;
  const low = first === 0xe0 ? 0xa0 : first === 0xf0 ? 0x90 : 0x80;
  const high = first === 0xed ? 0x9f : first === 0xf4 ? 0x8f : 0xbf;
  if (at + 1 >= to || bytes[at + 1]! < low || bytes[at + 1]! > high) return -1;
  for (let tail = 2; tail < size; tail++) {
    if (at + tail >= to || (bytes[at + tail]! & 0xc0) !== 0x80) return -tail;
  }
  return size;
}

/** The code point of the well-formed sequence of `size` bytes at `at`. */
export function codePointAt(bytes: Uint8Array, at: number, size: number): number {
  if (size === 1) return bytes[at]!;
  let point = bytes[at]! & (0x7f >>> size);
  for (let tail = 1; tail < size; tail++) point = (point << 6) | (bytes[at + tail]! & 0x3f);
  return point;
}

/** Asserts that `text` is ASCII. Not for untrusted input. */
export function asciiBytes(text: string): Uint8Array {
  const bytes = new Uint8Array(text.length);
  let seen = 0;
  for (let at = 0; at < text.length; at++) {
    const unit = text.charCodeAt(at);
    seen |= unit;
    bytes[at] = unit;
  }
  assert(seen < 0x80, 'internal', 'not ASCII');
  return bytes;
}

/** Whether bytes [from, to) equal `upper`, ignoring case. `upper` must be upper-case ASCII. */
export function equalsIgnoringCase(
  bytes: Uint8Array,
  from: number,
  to: number,
  upper: string,
): boolean {
  if (to - from !== upper.length) return false;
  for (let at = 0; at < upper.length; at++) {
    if (toUpperAscii(bytes[from + at]!) !== upper.charCodeAt(at)) return false;
  }
  return true;
}

/** Upper-cases an ASCII letter. Returns any other byte unchanged. */
export function toUpperAscii(byte: number): number {
  return byte >= 0x61 && byte <= 0x7a ? byte - 0x20 : byte;
}

export const I64_MIN = -(2n ** 63n);
export const I64_MAX = 2n ** 63n - 1n;
/** Any integer with this many digits fits a number exactly. */
const EXACT_DIGITS = 15;
/** Digits of the largest i64. */
const I64_DIGITS_MAX = 19;
const POSITIVE_LIMIT_TEXT = `${I64_MAX}`;
const NEGATIVE_LIMIT_TEXT = `${-I64_MIN}`;

/**
 * The i64 that bytes [from, to) spell in decimal, or null. Only the canonical form counts: no plus
 * sign, no space, no leading zero, no "-0"; so parsing and formatting undo each other.
 */
export function parseI64(bytes: Uint8Array, from: number, to: number): bigint | null {
  const value = parseClampedI64(bytes, from, to);
  if (value === null) return null;
  return BigInt(Math.abs(value) < Number.MAX_SAFE_INTEGER ? value : decodeUtf8(bytes, from, to));
}

/** Like `parseI64`, clamped to ±(2^53 − 1). It makes no bigint, which is most of the cost of parsing. */
export function parseClampedI64(bytes: Uint8Array, from: number, to: number): number | null {
  const negative = from < to && bytes[from] === 0x2d;
  const digitsAt = negative ? from + 1 : from;
  const digits = to - digitsAt;
  if (digits < 1 || digits > I64_DIGITS_MAX) return null;
  if (bytes[digitsAt] === 0x30 && (digits > 1 || negative)) return null;
  const limit = negative ? NEGATIVE_LIMIT_TEXT : POSITIVE_LIMIT_TEXT;
  // The length decides the comparison with the limit, or else the first digit that differs.
  let order = digits - I64_DIGITS_MAX;
  let value = 0;
  for (let at = digitsAt; at < to; at++) {
    const digit = bytes[at]! - 0x30;
    if (digit < 0 || digit > 9) return null;
    order ||= bytes[at]! - limit.charCodeAt(at - digitsAt);
    value = Math.min(value * 10 + digit, Number.MAX_SAFE_INTEGER);
  }
  if (order > 0) return null;
  return negative ? -value : value;
}

/** Text as a range of bytes. */
interface Spelled {
  readonly source: Uint8Array;
  readonly at: number;
  readonly bytes: number;
}

const ZERO: Spelled = { source: Uint8Array.of(0x30), at: 0, bytes: 1 };

/** The text of the sum of two i64s that are given as text. A missing `current` counts as 0. */
export function addI64(
  current: Spelled | null,
  delta: Spelled,
): Uint8Array | 'not-an-integer' | 'out-of-range' {
  const { source, at, bytes } = current ?? ZERO;
  // The sum of two short numbers is exact without big integers, which are slow.
  if (bytes <= EXACT_DIGITS && delta.bytes <= EXACT_DIGITS) {
    const left = parseClampedI64(source, at, at + bytes);
    const right = parseClampedI64(delta.source, delta.at, delta.at + delta.bytes);
    if (left === null || right === null) return 'not-an-integer';
    return formatInteger(left + right);
  }
  const left = parseI64(source, at, at + bytes);
  const right = parseI64(delta.source, delta.at, delta.at + delta.bytes);
  if (left === null || right === null) return 'not-an-integer';
  const sum = left + right;
  return sum < I64_MIN || sum > I64_MAX ? 'out-of-range' : formatI64(sum);
}

/** `value` in decimal ASCII. It must be a safe integer. */
export function formatInteger(value: number): Uint8Array {
  const text = new Uint8Array(integerBytesOf(value));
  putInteger(text, text.length, value);
  return text;
}

/** `value` in decimal ASCII. It must be an i64. */
export function formatI64(value: bigint): Uint8Array {
  assert(value >= I64_MIN && value <= I64_MAX, 'internal', 'not an i64');
  return asciiBytes(value.toString());
}
