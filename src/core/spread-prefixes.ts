/**
 * Prefixes such as `cache:`, whose keys are spread over the ring. All other keys stay together in
 * the home group (ADR 0036).
 *
 * A prefix is literal. In the stored form no prefix starts with another, so a key has at most one.
 */
import { asciiBytes } from '../base/text.ts';

export const SPREAD_PREFIXES_BYTES_MAX = 255;
export const SPREAD_PREFIXES_HELP = `prefixes like cache: of up to ${SPREAD_PREFIXES_BYTES_MAX} bytes in all. Each is printable ASCII without *[]?\\ or a comma`;

/** The characters of Redis' wildcards would mislead. */
export const isSpreadPrefix = (text: string): boolean =>
  /^[!-~]+$/.test(text) && !/[*[\]?\\,]/.test(text);

export const prefixesIn = (stored: string): string[] => (stored === '' ? [] : stored.split(' '));

/** Sorts the prefixes, and drops those that a shorter or equal one covers. */
export function shortestPrefixes(prefixes: readonly string[]): string[] {
  const kept: string[] = [];
  for (const prefix of prefixes.toSorted()) {
    if (kept.length === 0 || !prefix.startsWith(kept.at(-1)!)) kept.push(prefix);
  }
  return kept;
}

/** The stored form is sorted, with one space between two prefixes. Empty: there is no home group. */
export const areSpreadPrefixes = (text: string): boolean =>
  text.length <= SPREAD_PREFIXES_BYTES_MAX &&
  prefixesIn(text).every(isSpreadPrefix) &&
  shortestPrefixes(prefixesIn(text)).join(' ') === text;

/**
 * Returns the stored form of prefixes with spaces or commas between them, or null if one is invalid.
 * A final star is ignored, as in `maxmemory-prefixes`.
 */
export function readSpreadPrefixes(text: string): string | null {
  const prefixes = (text.match(/[^\s,]+/g) ?? []).map((word) => word.replace(/\*$/, ''));
  if (!prefixes.every(isSpreadPrefix)) return null;
  const stored = shortestPrefixes(prefixes).join(' ');
  return areSpreadPrefixes(stored) ? stored : null;
}

export class SpreadPrefixes {
  readonly #texts: readonly string[];
  readonly #prefixes: readonly Uint8Array[];

  constructor(stored: string) {
    this.#texts = prefixesIn(stored);
    this.#prefixes = this.#texts.map(asciiBytes);
  }

  /** Whether the key in bytes [from, to) starts with one of them. Allocates nothing. */
  spreads(bytes: Uint8Array, from: number, to: number): boolean {
    for (const prefix of this.#prefixes) {
      if (sharedBytes(prefix, bytes, from, to) === prefix.length) return true;
    }
    return false;
  }

  /** The first prefix that a key which starts with these bytes can have, or null. */
  overlapping(bytes: Uint8Array): string | null {
    const found = this.#prefixes.findIndex(
      (it) => sharedBytes(it, bytes, 0, bytes.length) === Math.min(it.length, bytes.length),
    );
    return this.#texts[found] ?? null;
  }
}

/** The length of the common start of `prefix` and bytes [from, to). */
function sharedBytes(prefix: Uint8Array, bytes: Uint8Array, from: number, to: number): number {
  const limit = Math.min(prefix.length, to - from);
  let count = 0;
  while (count < limit && bytes[from + count] === prefix[count]) count++;
  return count;
}
