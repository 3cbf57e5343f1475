/**
 * Prefetches a batch of keys that the store will soon look up.
 *
 * A lookup has two cache misses, for the slot and for the record. They are half the cost of a GET.
 * In a batch they overlap. Native key lookup finds all keys in one call. Without it, the table
 * hashes the keys and touches their slots and records.
 *
 * 1. A result is valid only for the same buffer and offset, and while no slot of its shard shifts
 *    (table-map.ts). The buffer must not change until `reset`.
 * 2. Native key lookup also computes the CRCs of the values to store.
 * 3. The caller locates keys in the order it added them. A key out of order costs one extra hash.
 */
import type { FoundKeys } from '../../../base/key-lookup.ts';
import type { Arguments } from '../../commands/arguments.ts';

/** Batch size, chosen to suit the CPU cache and the processor's outstanding loads. */
export const LOOK_AHEAD_KEYS = 64;

const NONE = new Uint8Array(0);

export class LookAhead implements FoundKeys {
  #bytes: Uint8Array = NONE;
  count = 0;
  /** The rows of the key and of the value that were asked for last. */
  #next = 0;
  #nextValue = 0;
  readonly from = new Uint32Array(LOOK_AHEAD_KEYS);
  readonly to = new Uint32Array(LOOK_AHEAD_KEYS);
  readonly high = new Uint32Array(LOOK_AHEAD_KEYS);
  readonly low = new Uint32Array(LOOK_AHEAD_KEYS);
  /** At a read's first key: its size if it is a plain GET or MGET, else 0. */
  readonly directBytes = new Uint32Array(LOOK_AHEAD_KEYS);
  /** There too: the keys of such an MGET, else 0, and its protocol. */
  readonly mgetKeys = new Uint8Array(LOOK_AHEAD_KEYS);
  readonly isResp3 = new Uint8Array(LOOK_AHEAD_KEYS);
  /** The range of the value to store under the key; empty if there is none. */
  readonly valueFrom = new Uint32Array(LOOK_AHEAD_KEYS);
  readonly valueTo = new Uint32Array(LOOK_AHEAD_KEYS);
  readonly valueCrc = new Uint32Array(LOOK_AHEAD_KEYS);
  /** The keys are too few, and were not hashed. */
  isSkipped = false;
  /** Whether `valueCrc` is filled in. */
  hasCrcs = false;
  /** Whether native key lookup has filled in `slot` and `address`. */
  hasNativeResults = false;
  readonly slot = new Uint32Array(LOOK_AHEAD_KEYS);
  /** The record's address, or 0. Without native key lookup it is only a prefetch hint. */
  readonly address = new Uint32Array(LOOK_AHEAD_KEYS);
  /** Stores the prefetched bytes so that the compiler cannot remove the reads. */
  touched = 0;

  /** Starts an empty batch of keys in `bytes`. */
  begin(bytes: Uint8Array): void {
    this.#bytes = bytes;
    this.count = 0;
    this.#next = 0;
    this.#nextValue = 0;
    this.isSkipped = false;
    this.hasCrcs = false;
    this.hasNativeResults = false;
  }

  get isFull(): boolean {
    return this.count === LOOK_AHEAD_KEYS;
  }

  /** A key, and the value that will be stored under it, if any. */
  add(from: number, to: number, valueFrom = 0, valueTo = 0): void {
    this.from[this.count] = from;
    this.to[this.count] = to;
    this.valueFrom[this.count] = valueFrom;
    this.valueTo[this.count] = valueTo;
    this.count++;
  }

  addMget({ at, bytes, count }: Arguments, isResp3: boolean): void {
    this.isResp3[this.count] = Number(isResp3);
    for (let word = 1; word < count; word++) this.add(at[word]!, at[word]! + bytes[word]!);
  }

  reset(): void {
    this.begin(NONE);
  }

  /** Whether `crc` is that of the value in bytes [from, to). Ask for values in their order. */
  hasCrcOf(bytes: Uint8Array, from: number, to: number): boolean {
    if (!this.hasCrcs || bytes !== this.#bytes) return false;
    let row = this.#nextValue;
    while (row < this.count && this.valueFrom[row]! < from) row++;
    this.#nextValue = row;
    return row < this.count && this.valueFrom[row] === from && this.valueTo[row] === to;
  }

  /** It is signed, so that V8 need not box it. */
  get crc(): number {
    return this.valueCrc[this.#nextValue]! | 0;
  }

  /** The row of the key that starts at `from`; -1 if it was not prefetched. */
  rowOf(bytes: Uint8Array, from: number): number {
    if (this.isSkipped || bytes !== this.#bytes) return -1;
    while (this.#next < this.count && this.from[this.#next]! < from) this.#next++;
    return this.#next < this.count && this.from[this.#next] === from ? this.#next : -1;
  }
}
