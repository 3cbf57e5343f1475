/**
 * Adds up the keys of one database by prefix, in bounded memory. A prefix ends at `:` or `/`.
 *
 * Names such as `user:ID:cart` have a prefix for every few keys, so not all can have a counter:
 *
 * 1. The first prefixes below each prefix get one at once. Their figures are exact.
 * 2. The bytes of the other keys are summed. Whenever that sum reaches a share of all bytes so far,
 *    the key at hand gets counters for its prefixes (Estan and Varghese's "sample and hold", 2002).
 *    Keys come in the order of their hashes, so a large prefix is found early and misses little.
 * 3. A key without a counter still counts for its shorter prefixes.
 */

import { STORED_TYPE_NAMES } from '../../core/apply/data-types.ts';
import { shownType, TYPE } from '../../core/commands/collection.ts';
import {
  endOfHash,
  HAS_FIELD_DEADLINES,
  TYPED,
} from '../../core/engine/collections/typed-value.ts';
import { NO_DEADLINE, type RecordView } from '../../core/engine/table/record.ts';
import { logicalBytesOf } from '../../core/engine/table/table.ts';
import type { KeyType } from '../collections/types.ts';
import { encodeKey } from '../http/key-text.ts';
import { largestFirst } from './sums.ts';
import {
  LARGEST_MAX,
  type LargeKey,
  type Measure,
  NAME_BYTES_MAX,
  type PrefixUsage,
  type Usage,
} from './types.ts';

const DEPTH_MAX = 4;
/** How many prefixes get a counter at once: below one prefix, and in all (rule 1). */
const FIRST_CHILDREN = 64;
const FIRST_COUNTERS = 512;
/** A key gets counters when the uncounted bytes reach one part in so many (rule 2). */
const HOLD_SHARE = 128;
export const COUNTERS_MAX = 4096;
/** With the longest names, an answer stays below what a node reads from a peer. */
export const ROWS_MAX = 250;
const [COLON, SLASH] = [0x3a, 0x2f];
const TYPE_NAMES = STORED_TYPE_NAMES as readonly KeyType[];

/** Its figures leave out the keys that a longer prefix has counted, until `addUp`. */
interface Counter {
  readonly parent: Counter | null;
  readonly prefix: Uint8Array;
  children: number;
  keys: number;
  bytes: number;
  memoryBytes: number;
  lastingBytes: number;
  readonly typeBytes: number[];
}

const newCounter = (parent: Counter | null, prefix: Uint8Array): Counter => ({
  parent,
  prefix,
  children: 0,
  keys: 0,
  bytes: 0,
  memoryBytes: 0,
  lastingBytes: 0,
  typeBytes: TYPE_NAMES.map(() => 0),
});

export class Tally {
  readonly #db: number;
  readonly #by: Measure;
  readonly #root: Counter;
  /** By a hash of the prefix, parents first. Of two prefixes with one hash, the second has none. */
  readonly #counters = new Map<number, Counter>();
  readonly #largest: LargeKey[] = [];
  #bytes = 0;
  #unheldBytes = 0;

  /** The rules count bytes by the measure `by`. */
  constructor(db: number, prefix: Uint8Array, by: Measure) {
    this.#db = db;
    this.#by = by;
    this.#root = newCounter(null, prefix);
  }

  get counters(): number {
    return this.#counters.size;
  }

  /** Whether the key has the prefix. Only such a key may be added. */
  wants(record: RecordView): boolean {
    const { prefix } = this.#root;
    return record.keyBytes >= prefix.length && continues(record, prefix, 0);
  }

  add(record: RecordView, featureLevel: number, memoryBytes: number): void {
    const bytes = logicalBytesOf(record, featureLevel);
    const weight = this.#by === 'bytes' ? bytes : memoryBytes;
    const type = record.isTyped ? shownType(record.bytes[record.valueAt]!) : TYPE.STRING;
    const isLasting = lasts(record);
    this.#bytes += weight;
    const counter = this.#counterOf(record, weight);
    counter.keys++;
    counter.bytes += bytes;
    counter.memoryBytes += memoryBytes;
    counter.typeBytes[type]! += bytes;
    if (isLasting) counter.lastingBytes += bytes;
    const largest = this.#largest;
    if (largest.length === LARGEST_MAX && weight <= largest[LARGEST_MAX - 1]![this.#by]) return;
    const { keyAt, keyBytes } = record;
    const key = encodeKey(record.bytes.subarray(keyAt, keyAt + Math.min(keyBytes, NAME_BYTES_MAX)));
    const isCut = keyBytes > NAME_BYTES_MAX;
    const figures = { type: TYPE_NAMES[type]!, bytes, memoryBytes, isLasting };
    largest.push({ db: this.#db, key, isCut, ...figures });
    largest.sort(largestFirst(this.#by)).splice(LARGEST_MAX);
  }

  /** Call it once, after the last key. */
  addUp(): Usage {
    const counters = [...this.#counters.values()];
    for (let at = counters.length - 1; at >= 0; at--) addToParent(counters[at]!);
    // The sort is stable, so a parent stays before a child of the same size.
    const kept = counters.sort(largestFirst(this.#by)).slice(0, ROWS_MAX);
    const rows = this.#root.keys === 0 ? [] : [this.#root, ...kept];
    return { prefixes: rows.map((counter) => this.#rowOf(counter)), largest: this.#largest };
  }

  /** Returns the counter of the key's longest prefix that has one. */
  #counterOf(record: RecordView, bytes: number): Counter {
    const { bytes: source, keyAt } = record;
    const end = keyAt + Math.min(record.keyBytes, NAME_BYTES_MAX);
    let counter = this.#root;
    let isHeld = false;
    for (let at = keyAt + counter.prefix.length, depth = 0, hash = 0; at < end;) {
      const byte = source[at++]!;
      // 30 bits, which V8 does not box.
      hash = (Math.imul(hash ^ byte, 0x0100_0193) + 1) & 0x3fff_ffff;
      if (byte !== COLON && byte !== SLASH) continue;
      let child = this.#counters.get(hash);
      if (child === undefined) {
        const isFirst = counter.children < FIRST_CHILDREN && this.#counters.size < FIRST_COUNTERS;
        if (!isFirst) isHeld ||= this.#holds(bytes);
        if (!(isFirst || isHeld) || this.#counters.size >= COUNTERS_MAX) break;
        child = newCounter(counter, new Uint8Array(source.subarray(keyAt, at)));
        this.#counters.set(hash, child);
        counter.children++;
      } else {
        const isSame = child.parent === counter && child.prefix.length === at - keyAt;
        if (!isSame || !continues(record, child.prefix, counter.prefix.length)) break;
      }
      counter = child;
      if (++depth === DEPTH_MAX) break;
    }
    return counter;
  }

  #holds(bytes: number): boolean {
    this.#unheldBytes += bytes;
    if (this.#unheldBytes * HOLD_SHARE < this.#bytes) return false;
    this.#unheldBytes = 0;
    return true;
  }

  #rowOf({ parent, children, prefix, typeBytes, ...figures }: Counter): PrefixUsage {
    const types = TYPE_NAMES.map((name, at) => [name, typeBytes[at]!] as const);
    const used = Object.fromEntries(types.filter(([, own]) => own > 0));
    return { db: this.#db, prefix: encodeKey(prefix), ...figures, typeBytes: used };
  }
}

/** Whether the key has the bytes of `prefix` from `from` on. */
function continues({ bytes, keyAt }: RecordView, prefix: Uint8Array, from: number): boolean {
  for (let at = from; at < prefix.length; at++) if (bytes[keyAt + at] !== prefix[at]) return false;
  return true;
}

/** The record of a hash may have the deadline of just one field. */
function lasts({ deadline, isTyped, bytes, valueAt }: RecordView): boolean {
  if (deadline === NO_DEADLINE) return true;
  const hasFields = isTyped && bytes[valueAt + TYPED.TREES]! >= HAS_FIELD_DEADLINES;
  return hasFields && endOfHash(bytes, valueAt) === NO_DEADLINE;
}

function addToParent({ parent, keys, bytes, memoryBytes, lastingBytes, typeBytes }: Counter): void {
  parent!.keys += keys;
  parent!.bytes += bytes;
  parent!.memoryBytes += memoryBytes;
  parent!.lastingBytes += lastingBytes;
  for (let at = 0; at < typeBytes.length; at++) parent!.typeBytes[at]! += typeBytes[at]!;
}
