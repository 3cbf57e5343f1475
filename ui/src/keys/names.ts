/** Keys as people see and type them, and the tree of their prefixes. */

import { decodeKey, encodeKey } from '../../../src/runtime/api/key-text.ts';
import type { Branches } from '../../../src/runtime/api/range-types.ts';
import { printable } from '../../../src/terminal/quoting.ts';

const SHOWN_LENGTH_MAX = 600;
/** A prefix ends with one of these. */
const SEPARATOR = /[:/]/g;

export const typedKey = (text: string): string => encodeKey(new TextEncoder().encode(text));

export const plainKey = (key: string): string => new TextDecoder().decode(decodeKey(key));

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
