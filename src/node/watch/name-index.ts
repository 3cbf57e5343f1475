/** Finds the items whose key or prefix matches a changed key, in one pass over its bytes. */
import { equalRanges } from '../../base/copy.ts';
import { WORK } from '../../core/budget/budget.ts';
import type { HistoryReader } from '../../core/engine/history.ts';
import { PREFIX_BYTES_MAX } from '../../core/protocol/resp/watching.ts';

const CANDIDATE_WORK = 16 * WORK.STEP;

export interface Named {
  readonly name: Uint8Array;
  readonly isPrefix: boolean;
}

export type Key = Pick<HistoryReader, 'bytes' | 'keyAt' | 'keyBytes'>;

/** A step of FNV-1a. */
const mix = (hash: number, byte: number): number => Math.imul(hash ^ byte, 0x0100_0193);

export function matchesKey({ name, isPrefix }: Named, record: Key): boolean {
  const fits = isPrefix ? name.length <= record.keyBytes : name.length === record.keyBytes;
  return fits && equalRanges(name, 0, record.bytes, record.keyAt, name.length);
}

export class NameIndex<Item extends Named> {
  readonly #byHash = new Map<number, Set<Item>>();
  /** By length: how many prefixes have it. */
  readonly #prefixes = new Uint32Array(PREFIX_BYTES_MAX + 1);
  #longestPrefix = -1;
  #keys = 0;
  readonly #seed: number;

  constructor(seed: number) {
    this.#seed = seed | 0;
  }

  add(item: Item): void {
    const hash = this.#hashOf(item);
    this.#byHash.getOrInsertComputed(hash, () => new Set<Item>()).add(item);
    this.#count(item, 1);
  }

  remove(item: Item): void {
    const hash = this.#hashOf(item);
    const items = this.#byHash.get(hash)!;
    items.delete(item);
    if (items.size === 0) this.#byHash.delete(hash);
    this.#count(item, -1);
  }

  /** Calls `visit` for each item that matches the record's key. Returns the work. */
  find(record: Key, visit: (item: Item) => void): number {
    const { bytes, keyAt, keyBytes } = record;
    const longest = this.#longestPrefix;
    const last = this.#keys > 0 ? keyBytes : Math.min(keyBytes, longest);
    let work = last;
    for (let length = 0, hash = this.#seed; length <= last; length++) {
      const isWanted = length === keyBytes || (length <= longest && this.#prefixes[length]! > 0);
      const items = isWanted ? this.#byHash.get(hash >> 2) : undefined;
      if (length < last) hash = mix(hash, bytes[keyAt + length]!);
      if (items === undefined) continue;
      for (const item of items) {
        work += CANDIDATE_WORK + length;
        if (item.name.length === length && matchesKey(item, record)) visit(item);
      }
    }
    return work;
  }

  #hashOf({ name }: Item): number {
    return name.reduce(mix, this.#seed) >> 2;
  }

  #count({ name: { length }, isPrefix }: Item, step: number): void {
    if (!isPrefix) {
      this.#keys += step;
      return;
    }
    this.#prefixes[length]! += step;
    this.#longestPrefix = Math.max(this.#longestPrefix, length);
    while (this.#prefixes[this.#longestPrefix] === 0) this.#longestPrefix--;
  }
}
