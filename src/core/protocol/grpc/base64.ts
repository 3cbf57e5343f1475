/** Base64 (RFC 4648), in which JSON carries bytes. */
import { asciiBytes } from '../../../base/text.ts';
import type { Arena } from '../../arena.ts';

const DIGITS = asciiBytes('ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789+/');
const PAD = 0x3d;

/** By character. The alphabet for URLs is accepted too. */
const VALUES = new Int8Array(128).fill(-1);
for (const [value, digit] of DIGITS.entries()) VALUES[digit] = value;
VALUES['-'.charCodeAt(0)] = 62;
VALUES['_'.charCodeAt(0)] = 63;

export function putBase64(arena: Arena, source: Uint8Array, from: number, to: number): void {
  let next = arena.reserve(4 * Math.ceil((to - from) / 3));
  const { bytes } = arena;
  for (let at = from; at < to; at += 3) {
    const left = to - at;
    const second = left > 1 ? source[at + 1]! : 0;
    const bits = (source[at]! << 16) | (second << 8) | (left > 2 ? source[at + 2]! : 0);
    bytes[next++] = DIGITS[bits >>> 18]!;
    bytes[next++] = DIGITS[(bits >>> 12) & 63]!;
    bytes[next++] = left > 1 ? DIGITS[(bits >>> 6) & 63]! : PAD;
    bytes[next++] = left > 2 ? DIGITS[bits & 63]! : PAD;
  }
}

/** Null: it is not Base64. Padding may be left out, and line breaks are skipped. */
export function decodeBase64(text: string): Uint8Array | null {
  const bytes = new Uint8Array(Math.floor((text.length * 3) / 4));
  let [size, bits, count, pads] = [0, 0, 0, 0];
  for (let at = 0; at < text.length; at++) {
    const unit = text.charCodeAt(at);
    if (unit === PAD) pads++;
    if (unit === PAD || unit === 0x0a || unit === 0x0d) continue;
    const value = unit < 128 ? VALUES[unit]! : -1;
    if (value < 0 || pads > 0) return null;
    bits = (bits << 6) | value;
    count += 6;
    if (count < 8) continue;
    count -= 8;
    bytes[size++] = bits >>> count;
  }
  return count === 6 || (pads > 0 && 2 * pads !== count) ? null : bytes.subarray(0, size);
}
