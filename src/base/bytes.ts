/**
 * Reading and writing integers in byte arrays.
 *
 * 1. Our own formats (WAL, peer frames, snapshots, entries) are little-endian: `get…`/`put…`.
 *    Client frames are big-endian: `get…BE`/`put…BE`.
 * 2. u64 values are numbers at or below 2^53 - 1; a larger one read from outside is reported by
 *    `isSafeU64` before it is used.
 * 3. Integers need no DataView and no BigInt: plain indexing is faster and allocates nothing.
 */
import { assert } from './assert.ts';
import { LOOP_BLOCK_BYTES, skipEqualBlocks } from './copy.ts';

const TWO_32 = 0x1_0000_0000;

export function getU16(bytes: Uint8Array, at: number): number {
  return bytes[at]! | (bytes[at + 1]! << 8);
}

export function getU32(bytes: Uint8Array, at: number): number {
  return (
    (bytes[at]! | (bytes[at + 1]! << 8) | (bytes[at + 2]! << 16) | (bytes[at + 3]! << 24)) >>> 0
  );
}

/** The 64-bit functions call no others: they are the most frequent, and V8 inlines only so much. */
export function getU64(bytes: Uint8Array, at: number): number {
  const low = bytes[at]! | (bytes[at + 1]! << 8) | (bytes[at + 2]! << 16) | (bytes[at + 3]! << 24);
  const high =
    bytes[at + 4]! | (bytes[at + 5]! << 8) | (bytes[at + 6]! << 16) | (bytes[at + 7]! << 24);
  return high === 0 ? low >>> 0 : (high >>> 0) * TWO_32 + (low >>> 0);
}

/** `high` × 2^32 + `low`. Skips the sum for small values, because V8 would make it a double. */
export function joinU64(high: number, low: number): number {
  return high === 0 ? low : high * TWO_32 + low;
}

/** Whether the u64 at `at` fits a number exactly. Check this before using untrusted bytes. */
export function isSafeU64(bytes: Uint8Array, at: number): boolean {
  return (bytes[at + 6]! | (bytes[at + 7]! << 8)) < 0x20;
}

export function putU16(bytes: Uint8Array, at: number, value: number): void {
  bytes[at] = value;
  bytes[at + 1] = value >>> 8;
}

export function putU32(bytes: Uint8Array, at: number, value: number): void {
  bytes[at] = value;
  bytes[at + 1] = value >>> 8;
  bytes[at + 2] = value >>> 16;
  bytes[at + 3] = value >>> 24;
}

export function putU64(bytes: Uint8Array, at: number, value: number): void {
  let high = 0;
  if (value >>> 0 !== value) {
    assert(Number.isSafeInteger(value) && value >= 0, 'internal', 'u64 out of range');
    high = Math.floor(value / TWO_32);
  }
  bytes[at] = value;
  bytes[at + 1] = value >>> 8;
  bytes[at + 2] = value >>> 16;
  bytes[at + 3] = value >>> 24;
  bytes[at + 4] = high;
  bytes[at + 5] = high >>> 8;
  bytes[at + 6] = high >>> 16;
  bytes[at + 7] = high >>> 24;
}

export function getU16BE(bytes: Uint8Array, at: number): number {
  return (bytes[at]! << 8) | bytes[at + 1]!;
}

export function getU32BE(bytes: Uint8Array, at: number): number {
  return (
    ((bytes[at]! << 24) | (bytes[at + 1]! << 16) | (bytes[at + 2]! << 8) | bytes[at + 3]!) >>> 0
  );
}

export function getU64BE(bytes: Uint8Array, at: number): number {
  return joinU64(getU32BE(bytes, at), getU32BE(bytes, at + 4));
}

export function putU16BE(bytes: Uint8Array, at: number, value: number): void {
  bytes[at] = value >>> 8;
  bytes[at + 1] = value;
}

export function putU32BE(bytes: Uint8Array, at: number, value: number): void {
  bytes[at] = value >>> 24;
  bytes[at + 1] = value >>> 16;
  bytes[at + 2] = value >>> 8;
  bytes[at + 3] = value;
}

export function putU64BE(bytes: Uint8Array, at: number, value: number): void {
  assert(Number.isSafeInteger(value) && value >= 0, 'internal', 'u64 out of range');
  putU32BE(bytes, at, Math.floor(value / TWO_32));
  putU32BE(bytes, at + 4, value % TWO_32);
}

/** The next multiple of 8 at or above `size`. Works beyond 2^31. */
export function align8(size: number): number {
  return size < 0x4000_0000 ? (size + 7) & ~7 : Math.ceil(size / 8) * 8;
}

/** Byte-wise order: negative, zero or positive. A prefix sorts first. */
export function compareBytes(left: Uint8Array, right: Uint8Array): number {
  const shared = Math.min(left.length, right.length);
  const from = shared > LOOP_BLOCK_BYTES ? skipEqualBlocks(left, 0, right, 0, shared) : 0;
  for (let at = from; at < shared; at++) {
    const difference = left[at]! - right[at]!;
    if (difference !== 0) return difference;
  }
  return left.length - right.length;
}

export function equalBytes(left: Uint8Array, right: Uint8Array): boolean {
  return left.length === right.length && compareBytes(left, right) === 0;
}

export function concatBytes(parts: readonly Uint8Array[]): Uint8Array {
  let size = 0;
  for (const part of parts) size += part.length;
  const whole = new Uint8Array(size);
  let at = 0;
  for (const part of parts) {
    whole.set(part, at);
    at += part.length;
  }
  return whole;
}

export const toHex = (bytes: Uint8Array): string => bytes.toHex();

/** Asserts that `text` is an even number of lower-case hex digits. */
export function fromHex(text: string): Uint8Array {
  assert(text.length % 2 === 0, 'internal', 'odd hex');
  const bytes = new Uint8Array(text.length / 2);
  putHex(bytes, 0, text);
  return bytes;
}

/** Like `fromHex`, but writes into `bytes` at `at`. */
export function putHex(bytes: Uint8Array, at: number, text: string): void {
  const size = text.length >>> 1;
  for (let n = 0; n < size; n++) {
    const high = digitOf(text.charCodeAt(n * 2));
    const low = digitOf(text.charCodeAt(n * 2 + 1));
    assert(high >= 0 && low >= 0, 'internal', 'not hex');
    bytes[at + n] = (high << 4) | low;
  }
}

/** Returns -1 if `code` is not a hex digit. */
function digitOf(code: number): number {
  if (code >= 0x30 && code <= 0x39) return code - 0x30;
  return code >= 0x61 && code <= 0x66 ? code - 0x57 : -1;
}

const BILLION = 1_000_000_000;

/** The length of a safe integer in decimal. */
export function integerBytesOf(value: number): number {
  const size = Math.abs(value);
  let length = value < 0 ? 2 : 1;
  for (let power = 10; power <= size; power *= 10) length++;
  return length;
}

/** Writes a safe integer in decimal before `end`. Returns its start. V8 is slow to make text of a large one. */
export function putInteger(bytes: Uint8Array, end: number, value: number): number {
  const size = Math.abs(value);
  const billions = Math.floor(size / BILLION);
  let at = putDigits(bytes, end, size - billions * BILLION, billions > 0 ? 9 : 1);
  if (billions > 0) at = putDigits(bytes, at, billions, 0);
  if (value < 0) bytes[--at] = 0x2d;
  return at;
}

/** Writes a natural number below 2^31 before `end`, in at least `least` decimal digits. Returns their start. */
export function putDigits(bytes: Uint8Array, end: number, value: number, least: number): number {
  let at = end;
  for (let rest = value | 0; rest > 0 || end - at < least; rest = (rest / 10) | 0) {
    bytes[--at] = 0x30 + (rest % 10);
  }
  return at;
}
