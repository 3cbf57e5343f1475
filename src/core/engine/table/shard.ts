/**
 * One shard's slots: Robin Hood hashing with linear probing, ordered by the key's hash h (Celis,
 * Larson, Munro 1985; Amble and Knuth, "Ordered hash tables", 1974).
 *
 * 1. A slot is two words: the upper half of h and the record's address (0: empty). A probe reads
 *    one cache line. There is no object or pointer per key.
 * 2. The home slot grows with h: home = ⌊(h without the six shard bits) · capacity / 2^58⌋. So
 *    iteration is in hash order, and resizing is one linear pass.
 * 3. A record is at or after its home slot, with no empty slot in between. Slots are ordered by (h,
 *    key bytes). Probes do not wrap: overflow slots are added at the end as needed.
 * 4. Removal shifts later records back, up to an empty slot or a record in its home slot.
 *
 *     home    0   1   2   3   4   5 | overflow
 *     h      .03 .21 .22 .24 .58 .97  .98  ─     .22 and .24 are displaced by .21's neighbours
 *
 * A snapshot inserts records in hash order. In a small shard they would all cluster far from their
 * home slots, so the loader reserves capacity first. A restore or an import of the cluster's own keys
 * has that order too, and cannot reserve. So a probe that gets long goes on by bisection.
 *
 * A shard resizes in one step, copying 8 bytes per slot. That takes about 4 ns per key: 1 ms with
 * 16 million keys in the 64 shards, 10 ms with 160 million. Incremental resizing would double the
 * cost of every lookup while it runs.
 */
import { assert } from '../../../base/assert.ts';
import type { ExpiryHeap } from './expiry.ts';

const CAPACITY_MIN = 8;
const SPARE_SLOTS = 8;
/** The initial length of `slots`. */
export const WORDS_MIN = 2 * (CAPACITY_MIN + SPARE_SLOTS);
/** A probe bisects after this many words. Keys in a random order hardly ever get that far. */
export const PROBE_WORDS_MAX = 128;
const TWO_32 = 0x1_0000_0000;
/** A shard grows by half when its load factor exceeds 13/16. */
const LOAD_NUMERATOR = 13;
const LOAD_DENOMINATOR = 16;

/** Shards per table. The top six bits of the hash select one. */
export const SHARDS = 64;
export const SHARD_SHIFT = 26;
export const shardOf = (high: number): number => high >>> SHARD_SHIFT;

export class Shard {
  /** Pairs of upper hash half and record address. */
  slots: Uint32Array<ArrayBuffer>;
  /** The number of slots, without the overflow slots. */
  capacity: number;
  count = 0;
  /** Counts the operations that may have moved keys to other slots. */
  shifts = 0;
  readonly expiry: ExpiryHeap;

  /** Takes ownership of `slots`, which holds WORDS_MIN zeros. */
  constructor(slots: Uint32Array<ArrayBuffer>, expiry: ExpiryHeap) {
    this.expiry = expiry;
    this.capacity = CAPACITY_MIN;
    this.slots = slots;
  }

  /** All slots, overflow included. */
  get length(): number {
    return this.slots.length >>> 1;
  }

  home(high: number): number {
    return Math.floor((((high << 6) >>> 0) * this.capacity) / TWO_32);
  }

  /** The first record with this upper half of a hash, which may be signed. 0: there is none. */
  addressOf(hashHigh: number): number {
    const { slots } = this;
    const high = hashHigh >>> 0;
    for (let at = 2 * this.home(high); at < slots.length && slots[at + 1] !== 0; at += 2) {
      if (slots[at]! >= high) return slots[at] === high ? slots[at + 1]! : 0;
    }
    return 0;
  }

  /** The first slot from `from` on that is empty, or has at least this upper half of a hash. `from` is not before its home. */
  bisect(from: number, hashHigh: number): number {
    const [{ slots }, high] = [this, hashHigh >>> 0];
    for (let end = this.length; from < end;) {
      const middle = (from + end) >>> 1;
      if (slots[2 * middle + 1] !== 0 && slots[2 * middle]! < high) from = middle + 1;
      else end = middle;
    }
    return from;
  }

  /** Whether the shard must grow before the next insert. */
  shouldGrow(): boolean {
    return (this.count + 1) * LOAD_DENOMINATOR > this.capacity * LOAD_NUMERATOR;
  }

  /** Whether so few records are left that half of the slots would do. */
  shouldShrink(): boolean {
    return this.capacity > CAPACITY_MIN && this.count * 4 < this.capacity;
  }

  grow(): void {
    this.#resize(Math.ceil(this.capacity * 1.5));
  }

  /** Reserves capacity for this many records. */
  reserve(records: number): void {
    const capacity = Math.ceil((records * LOAD_DENOMINATOR) / LOAD_NUMERATOR);
    if (capacity > this.capacity) this.#resize(capacity);
  }

  shrink(): void {
    this.#resize(Math.max(CAPACITY_MIN, this.count * 2));
  }

  /** Inserts a record at `slot`. Later records shift up, as far as the next empty slot. */
  insert(slot: number, high: number, address: number): void {
    this.shifts++;
    let empty = slot;
    while (empty < this.length && this.slots[2 * empty + 1] !== 0) empty++;
    if (empty === this.length) this.#extend();
    if (empty > slot) this.slots.copyWithin(2 * slot + 2, 2 * slot, 2 * empty);
    this.slots[2 * slot] = high;
    this.slots[2 * slot + 1] = address;
    this.count++;
  }

  remove(slot: number): void {
    const slots = this.slots;
    assert(slots[2 * slot + 1] !== 0, 'internal', 'removed an empty slot');
    this.shifts++;
    let end = slot + 1;
    while (end < this.length && slots[2 * end + 1] !== 0) {
      if (this.home(slots[2 * end]!) === end) break;
      end++;
    }
    if (end > slot + 1) slots.copyWithin(2 * slot, 2 * slot + 2, 2 * end);
    slots[2 * end - 2] = 0;
    slots[2 * end - 1] = 0;
    this.count--;
  }

  /** The first used slot at or after `slot`; `length` if there is none. */
  usedFrom(slot: number): number {
    const slots = this.slots;
    let at = 2 * slot + 1;
    while (at < slots.length && slots[at] === 0) at += 2;
    return at >>> 1;
  }

  #extend(): void {
    const longer = new Uint32Array(this.slots.length + 2 * (this.length - this.capacity));
    longer.set(this.slots);
    this.slots = longer;
  }

  /** Each record goes to its home slot, or right after the previous record. */
  #resize(capacity: number): void {
    const before = this.slots;
    this.shifts++;
    this.capacity = capacity;
    let next = 0;
    for (let at = 1; at < before.length; at += 2) {
      if (before[at] !== 0) next = Math.max(next, this.home(before[at - 1]!)) + 1;
    }
    this.slots = new Uint32Array(2 * (Math.max(next, capacity) + SPARE_SLOTS));
    next = 0;
    for (let at = 1; at < before.length; at += 2) {
      if (before[at] === 0) continue;
      const slot = Math.max(next, this.home(before[at - 1]!));
      this.slots[2 * slot] = before[at - 1]!;
      this.slots[2 * slot + 1] = before[at]!;
      next = slot + 1;
    }
  }
}
