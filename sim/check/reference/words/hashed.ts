/**
 * Keys with values in the order of a hash or a set, written from
 * docs/internals/formats/collections.md. And the commands that hashes, sets and sorted sets share.
 */

import { SINCE } from '../../../../src/core/capabilities.ts';
import { bytesOf } from '../commands.ts';
import type { Draft } from '../draft.ts';
import { matchesGlob } from '../glob.ts';
import { integerOf } from '../values.ts';
import { checkPattern, cursorIn } from './keys.ts';
import { fail, integer, type Reply, SYNTAX, upper } from './row.ts';

export const CELL_OVERHEAD = 24;
const SMALL = { cells: 128, bytes: 4096 };
export const SMALL_HASH = { cells: 512, bytes: 12_288 };
const SMALL_AGAIN = { cells: 32, bytes: 1024 };
const PAGE_BYTES_MAX = 1024 * 1024;

export type Entry = readonly [key: string, value: string];

const rankOf = (draft: Draft, key: string): number => Number(draft.hashOf(key) >> 33n);

/** It never changes. Each change returns another. */
export class Hashed {
  static readonly EMPTY = new Hashed([], true, 0);
  readonly entries: readonly Entry[];
  /** Then the entries are in the order of insertion, else in that of their hashes. */
  readonly isSmall: boolean;
  readonly #partBytes: number;

  private constructor(entries: readonly Entry[], isSmall: boolean, partBytes: number) {
    this.entries = entries;
    this.isSmall = isSmall;
    this.#partBytes = partBytes;
  }

  get keys(): string[] {
    return this.entries.map(([key]) => key);
  }

  get size(): number {
    return this.entries.length;
  }

  get bytes(): number {
    return this.#partBytes + CELL_OVERHEAD * this.size;
  }

  get overhead(): number {
    return (this.isSmall ? 4 : 10) * this.size;
  }

  /** Whether Redis would use a listpack. */
  get isCompact(): boolean {
    return this.size <= 128 && this.hasShortParts;
  }

  get hasShortParts(): boolean {
    return this.entries.every((parts) => parts.every((it) => it.length <= 64));
  }

  get(key: string): string | null {
    return this.entries.find(([other]) => other === key)?.[1] ?? null;
  }

  with(draft: Draft, key: string, value: string, small = SMALL): Hashed {
    const at = this.entries.findIndex(([other]) => other === key);
    const old = this.entries[at]?.[1];
    const entries =
      old === undefined
        ? [...this.entries, [key, value] as const]
        : this.entries.with(at, [key, value]);
    const bytes = this.#partBytes + value.length + (old === undefined ? key.length : -old.length);
    const next = this.#next(entries, bytes, small);
    if (next.isSmall || (!this.isSmall && old !== undefined)) return next;
    const precedes = ([a]: Entry, [b]: Entry) =>
      rankOf(draft, a) - rankOf(draft, b) || (a < b ? -1 : 1);
    if (this.isSmall) entries.sort(precedes);
    else {
      const added = entries.pop()!;
      let [low, high] = [0, entries.length];
      while (low < high) {
        const middle = (low + high) >>> 1;
        if (precedes(entries[middle]!, added) < 0) low = middle + 1;
        else high = middle;
      }
      entries.splice(low, 0, added);
    }
    return next;
  }

  without(key: string): Hashed {
    const value = this.get(key);
    if (value === null) return this;
    const entries = this.entries.filter(([other]) => other !== key);
    // With the highest limits, a small one stays small.
    return this.#next(entries, this.#partBytes - key.length - value.length, SMALL_HASH);
  }

  #next(entries: readonly Entry[], bytes: number, small: typeof SMALL): Hashed {
    const limit = this.isSmall ? small : SMALL_AGAIN;
    return new Hashed(entries, entries.length <= limit.cells && bytes <= limit.bytes, bytes);
  }
}

/** `find` gets the collection, or fails. `show` gives the items of an entry. */
export function scanOf(
  draft: Draft,
  find: () => Hashed,
  [cursorWord, ...rest]: string[],
  show: (entry: Entry) => Reply[],
  onlyKeys: string | null = null,
): Reply {
  const cursor = Number(cursorIn(cursorWord!) % 2n ** 31n);
  const { entries, isSmall } = find();
  const options = new Map<string, string>();
  while (entries.length > 0 && rest.length > 0) {
    const name = upper(rest.shift());
    const isFlag = name === onlyKeys && draft.level >= SINCE.moreKeyCommands;
    const operand = isFlag ? '' : (rest.shift() ?? fail(SYNTAX));
    if (name === 'COUNT' ? integer(operand) < 1n : name !== 'MATCH' && !isFlag) fail(SYNTAX);
    options.set(name, operand);
  }
  const pattern = options.get('MATCH') ?? '*';
  checkPattern(pattern);
  const left = entries.filter(([key]) => isSmall || rankOf(draft, key) >= cursor);
  const count = Math.min(Number(options.get('COUNT') ?? 10), 65_536);
  const page: Entry[] = [];
  let bytes = 0;
  for (const entry of left) {
    const isFull = !isSmall && (page.length >= count || bytes >= PAGE_BYTES_MAX);
    if (isFull && rankOf(draft, entry[0]) !== rankOf(draft, page.at(-1)![0])) break;
    page.push(entry);
    bytes += entry[0].length + entry[1].length;
  }
  const next = page.length < left.length ? rankOf(draft, left[page.length]![0]) : 0;
  const glob = bytesOf(pattern);
  const found = page.filter(([key]) => matchesGlob(glob, bytesOf(key), 0, key.length));
  const shown = options.has(onlyKeys!) ? 1 : undefined;
  return [`${next}`, found.flatMap((entry) => show(entry).slice(0, shown))];
}

/** An integer that can be negated. */
export function signedIn(word: string): number {
  if (integer(word) > -(2n ** 63n)) return Number(word);
  fail('value is out of range, value must between -9223372036854775807 and 9223372036854775807');
}

export function atLeast(word: string, least: number, error: string): number {
  const value = integerOf(word);
  return value !== null && value >= least ? Number(value) : fail(error);
}

export const countIn = (word: string): number =>
  atLeast(word, 0, 'value is out of range, must be positive');

/**
 * The entries for a count. The choices of a read are not replicated, so a workload asks only for
 * all entries or for none. Other counts give the same as all.
 */
export const sampleOf = ({ entries }: Hashed, count: number): readonly Entry[] =>
  count === 0 ? [] : entries;
