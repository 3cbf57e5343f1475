/** The words that SCAN shares with the commands that scan a collection. */
import { PATTERN_BYTES_MAX } from '../transaction.ts';

export const INVALID_CURSOR = 'ERR invalid cursor';
export const LONG_PATTERN_TEXT = `ERR the pattern is longer than ${PATTERN_BYTES_MAX} bytes`;
/** Accepts what C's `strtoul` does. Null: invalid. */
export function readCursor(text: string): number | null {
  if (!/^([+-]?[0-9]+)?$/.test(text)) return null;
  const digits = BigInt(text.replace(/^[+-]/, ''));
  return digits < 2n ** 64n ? Number(BigInt.asUintN(53, digits)) : null;
}
