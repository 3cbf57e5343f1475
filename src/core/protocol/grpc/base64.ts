/** Base64 (RFC 4648), in which JSON carries bytes. */
import { asciiBytes } from '../../../base/text.ts';
import type { Arena } from '../../arena.ts';

const DIGITS = asciiBytes('ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789+/');
const PAD = 0x3d;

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

/** Null: it is not Base64, in either alphabet. Padding may be left out, and line breaks are skipped. */
export function decodeBase64(text: string): Uint8Array | null {
  // JavaScript would skip these too, but etcd refuses them.
  if (/[ \t\f]/.test(text)) return null;
  try {
    return Uint8Array.fromBase64(text.replaceAll('-', '+').replaceAll('_', '/'));
  } catch {
    return null;
  }
}
