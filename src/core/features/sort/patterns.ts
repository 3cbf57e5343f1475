/**
 * The patterns of SORT's BY and GET. An element takes the place of the first star, which gives the
 * name of a string. With `->field` at the end it is that of a hash.
 */
import { WORK } from '../../budget/budget.ts';
import { SINCE } from '../../capabilities.ts';
import { Arguments } from '../../commands/arguments.ts';
import { type Span, spanOf, TYPE, viewOf } from '../../commands/collection.ts';
import type { KeySpace } from '../../commands/key-space.ts';
import { HASH } from '../../commands/value-types.ts';
import { KEY_BYTES_MAX } from '../../types.ts';

const [STAR, DASH, GREATER] = [0x2a, 0x2d, 0x3e] as const;

/** In a shorter word, a loop finds the star in less time than it takes to make a view. */
const LONG_PATTERN_BYTES = 128;

export function hasStar(args: Arguments, word: number): boolean {
  const { source, at, bytes } = args;
  if (bytes[word]! >= LONG_PATTERN_BYTES) return args.view(word).includes(STAR);
  const end = at[word]! + bytes[word]!;
  for (let next = at[word]!; next < end; next++) if (source[next] === STAR) return true;
  return false;
}

/** The bytes before the star of the pattern in `word`, with which all its keys start. */
export function prefixOf(args: Arguments, word: number): Uint8Array {
  const pattern = args.view(word);
  return pattern.subarray(0, pattern.indexOf(STAR));
}

/** Why this option cannot have a pattern, or null. Neither routing nor the node's check sees its keys. */
export function refusalOf(option: 'BY' | 'GET', keys: KeySpace): string | null {
  const start = `ERR ${option} option of SORT`;
  if (keys.level < SINCE.moreKeyCommands) {
    return `${start} is not supported with a pattern. Read the other keys in a script.`;
  }
  if (!keys.isHome) return `${start} denied with several groups.`;
  return keys.mayReadAll ? null : `${start} denied due to insufficient ACL permissions.`;
}

/** Where the key's part of a pattern ends. */
function arrowIn(pattern: Uint8Array, star: number): number {
  for (let at = star + 1; at + 2 < pattern.length; at++) {
    if (pattern[at] === DASH && pattern[at + 1] === GREATER) return at;
  }
  return pattern.length;
}

export class Patterns {
  /** Its only word is the name that is being looked up. */
  readonly #name = new Arguments();
  readonly #args: Arguments;
  readonly #keys: KeySpace;

  constructor(args: Arguments, keys: KeySpace) {
    this.#args = args;
    this.#keys = keys;
  }

  /** What the pattern in `word` gives for an element. It is valid until the next call. Null: nothing. */
  valueFor(word: number, element: Span): Span | null {
    if (this.#args.is(word, '#')) return element;
    const keys = this.#keys;
    const pattern = this.#args.view(word);
    const bytes = this.#keyFor(pattern, element);
    if (bytes === null) return null;
    const arrow = bytes.length + 1 - element.bytes;
    const name = this.#name;
    name.begin(bytes);
    name.push(0, bytes.length);
    const type = keys.typeOf(name, 0);
    if (arrow === pattern.length) {
      return type === TYPE.STRING ? spanOf(keys.bytes(keys.anyKey(name, 0))) : null;
    }
    const hash = type === TYPE.HASH ? keys.collection(name, 0, HASH) : null;
    const fields = hash?.expiring ?? hash?.cells;
    return fields?.find(spanOf(pattern.subarray(arrow + 2))) ? fields.value : null;
  }

  /** Whether the pattern in `word` gives a key of another group for an element. */
  leavesGroup(word: number, element: Span): boolean {
    const key = this.#keyFor(this.#args.view(word), element);
    return key !== null && !this.#keys.holdsKey(key);
  }

  /** Null: the pattern has no star, or the name would be too long for a key. */
  #keyFor(pattern: Uint8Array, element: Span): Uint8Array | null {
    this.#keys.charge(WORK.KEY / 4 + pattern.length + element.bytes);
    this.#keys.spend(2 * WORK.KEY);
    const star = pattern.indexOf(STAR);
    const arrow = arrowIn(pattern, star);
    const nameBytes = arrow - 1 + element.bytes;
    if (star < 0 || nameBytes > KEY_BYTES_MAX) return null;
    // The request keeps the name, so each needs bytes of its own.
    const bytes = new Uint8Array(nameBytes);
    bytes.set(pattern.subarray(0, star));
    bytes.set(viewOf(element), star);
    bytes.set(pattern.subarray(star + 1, arrow), star + element.bytes);
    return bytes;
  }
}
