/**
 * Patterns such as `jobs:*:`, which give a key a tag without braces (ADR 0036).
 *
 * 1. A pattern matches the start of a key. Each `*` takes as few bytes as it can, perhaps none.
 * 2. It sees only the bytes before the key's first `{`.
 * 3. The matched bytes are the tag. Of several matches the shortest counts.
 *
 * So a key keeps its tag when bytes are appended. Scans, ranges and watches of a prefix rely on that.
 */

import { asciiBytes } from '../base/text.ts';
import { PROGRAMS } from './programs.ts';

export const TAG_PATTERNS_BYTES_MAX = 255;
export const TAG_PATTERNS_HELP = `patterns like ${PROGRAMS.keysWithoutTags.pattern} of up to ${TAG_PATTERNS_BYTES_MAX} bytes in all. Each is printable ASCII without {}[]?\\ or a comma, and does not end in *`;

/** Printable ASCII. The characters of Redis' other wildcards would mislead. */
const isPattern = (text: string): boolean => /^[!-~]+$/.test(text) && !/[{}[\]?\\,]|\*$/.test(text);

/** The stored form has one space between two patterns. Empty: there are none. */
export const areTagPatterns = (text: string): boolean =>
  text === '' || (text.length <= TAG_PATTERNS_BYTES_MAX && text.split(' ').every(isPattern));

/** The stored form of patterns with spaces or commas between them. Null: one is invalid. */
export function readTagPatterns(text: string): string | null {
  const stored = [...new Set(text.match(/[^\s,]+/g))].sort().join(' ');
  return areTagPatterns(stored) ? stored : null;
}

export class TagPatterns {
  /** For each pattern, the texts around its stars. */
  readonly #patterns: readonly (readonly Uint8Array[])[];

  /** `stored` is not empty. */
  constructor(stored: string) {
    this.#patterns = stored.split(' ').map((pattern) => pattern.split('*').map(asciiBytes));
  }

  /** Where the shortest match in bytes [from, to) ends, or -1. Allocates nothing. */
  endIn(bytes: Uint8Array, from: number, to: number): number {
    let shortest = -1;
    for (const texts of this.#patterns) {
      const limit = shortest < 0 ? to : shortest;
      let end = endOf(texts[0]!, bytes, from, Math.min(limit, from + texts[0]!.length));
      for (let at = 1; at < texts.length && end >= 0; at++)
        end = endOf(texts[at]!, bytes, end, limit);
      if (end >= 0) shortest = end;
    }
    return shortest;
  }
}

/** Where the first `text` in bytes [from, to) ends, or -1. */
function endOf(text: Uint8Array, bytes: Uint8Array, from: number, to: number): number {
  for (let start = from; start + text.length <= to; start++) {
    let count = 0;
    while (count < text.length && bytes[start + count] === text[count]) count++;
    if (count === text.length) return start + count;
  }
  return -1;
}
