/** Keys as people see and type them, and the tree of their prefixes. */

import { Glob } from '../../../src/base/glob.ts';
import { escapePattern, splitPattern } from '../../../src/core/access/rights.ts';
import { decodeKey, encodeKey } from '../../../src/operator/http/key-text.ts';
import type { Branches } from '../../../src/operator/keys/types.ts';
import { printable } from '../../../src/terminal/quoting.ts';

const SHOWN_LENGTH_MAX = 600;
/** A prefix ends with one of these. */
const SEPARATOR = /[:/]/g;

export const typedKey = (text: string): string => encodeKey(new TextEncoder().encode(text));

export const plainKey = (key: string): string => new TextDecoder().decode(decodeKey(key));

/** For a key from a link, where it may have another spelling. */
export const canonicalKey = (key: string): string => encodeKey(decodeKey(key));

/** `change` gets and returns one character for each byte. */
function changed(key: string, change: (bytes: string) => string): string {
  const text = change(unescape(canonicalKey(key)));
  return encodeKey(Uint8Array.from(text, (character) => character.charCodeAt(0)));
}

/** What all matches of a Redis pattern start with. */
export const prefixOf = (pattern: string): string =>
  changed(pattern, (text) => splitPattern(text).start);

/** The pattern of all keys with a prefix. */
export const patternOf = (prefix: string): string =>
  changed(prefix, (text) => `${escapePattern(text)}*`);

export function matches(pattern: string, key: string): boolean {
  const bytes = decodeKey(key);
  return new Glob(decodeKey(pattern)).matches(bytes, 0, bytes.length);
}

/** As `kv client` shows it: in quotes and with escapes, unless it is plain text. */
export function shownKey(key: string): string {
  if (key === '') return '""';
  if (key.length <= SHOWN_LENGTH_MAX) return printable(decodeKey(key));
  // Drops the last character, which the cut may have split.
  const start = key
    .slice(0, SHOWN_LENGTH_MAX)
    .replace(/%.?$/, '')
    .replace(/%[C-F].(%[89AB].)*$/, '');
  return `${printable(decodeKey(start))}…`;
}

export interface Branch {
  readonly prefix: string;
  /** Its last part. */
  readonly name: string;
  readonly depth: number;
  /** The keys found below it. Null for the branches above the current prefix. */
  readonly count: number | null;
}

type Counted = Branches['branches'];

/** The children of `prefix` among `keys`. */
export function countBranches(prefix: string, keys: readonly string[]): Counted {
  const counts = new Map<string, number>();
  for (const key of keys) {
    const length = key.slice(prefix.length).search(SEPARATOR);
    if (length < 0) continue;
    const child = key.slice(0, prefix.length + length + 1);
    counts.set(child, (counts.get(child) ?? 0) + 1);
  }
  return [...counts].map(([child, count]) => ({ prefix: child, count }));
}

/** The path to `prefix`, and then its children, largest first. */
export function branchesOf(
  prefix: string,
  counted: Counted,
): { path: Branch[]; children: Branch[] } {
  const ends = [...prefix.matchAll(SEPARATOR)].map(({ index }) => index + 1);
  const path = ends.map((end, depth) => {
    return {
      prefix: prefix.slice(0, end),
      name: prefix.slice(ends[depth - 1] ?? 0, end),
      depth,
      count: null,
    };
  });
  const children = counted.map(({ prefix: child, count }) => {
    return { prefix: child, name: child.slice(ends.at(-1) ?? 0), depth: ends.length, count };
  });
  return { path, children: children.sort((left, right) => right.count - left.count) };
}
