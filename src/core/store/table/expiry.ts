/**
 * One shard's keys that have a deadline, ordered by (deadline, hash, key): a binary heap in typed
 * arrays (Williams 1964).
 *
 * 1. Each record stores its heap index, so a delete or a new deadline removes it at once. With lazy
 *    removal, renewing one key's deadline would pile up stale items without bound.
 * 2. The order is total and depends only on content. Replicas expire keys in the same order even if
 *    their heaps have different shapes.
 * 3. Keys of one entry often share a deadline. The heap has half of each hash, so that it seldom
 *    has to read their records.
 */
import { assert } from '../../../base/assert.ts';
import { heapIndex, setHeapIndex } from './record.ts';
import type { Slab } from './slab.ts';

/** Compares two records of one shard by hash, then key. */
export type RecordOrder = (left: number, right: number) => number;

const SIZE_MIN = 4;
/** An item is 16 bytes of one buffer, so it costs one cache miss: the deadline, then these words. */
const ADDRESS = 2;
const RANK = 3;
/** Most shards of a small table have no deadlines, so they share these empty arrays. */
const NO_DEADLINES = new Float64Array(0);
const NO_ADDRESSES = new Uint32Array(0);
const NO_RANKS = new Int32Array(0);

export class ExpiryHeap {
  count = 0;
  readonly #slab: Slab;
  readonly #order: RecordOrder;
  #deadlines = NO_DEADLINES;
  #addresses = NO_ADDRESSES;
  /** The upper half of the hash, moved into the range of small integers. */
  #ranks = NO_RANKS;

  constructor(slab: Slab, order: RecordOrder) {
    this.#slab = slab;
    this.#order = order;
  }

  /** The earliest deadline; Infinity when there is none. */
  get deadline(): number {
    return this.count === 0 ? Number.POSITIVE_INFINITY : this.#deadlines[0]!;
  }

  /** Memory that the heap uses. */
  get bytes(): number {
    return this.#deadlines.byteLength;
  }

  /** The record that expires first. */
  get first(): number {
    assert(this.count > 0, 'internal', 'no deadline in this shard');
    return this.#addresses[ADDRESS]!;
  }

  add(address: number, deadline: number, hashHigh: number): void {
    if (2 * this.count === this.#deadlines.length) this.#resize(Math.max(SIZE_MIN, this.count * 2));
    this.#siftUp(this.count++, address, deadline, hashHigh ^ 0x8000_0000);
  }

  remove(address: number): void {
    const index = this.#indexOf(address);
    const last = --this.count;
    if (index !== last) {
      this.#sift(
        index,
        this.#addresses[4 * last + ADDRESS]!,
        this.#deadlines[2 * last]!,
        this.#ranks[4 * last + RANK]!,
      );
    }
    if (last > SIZE_MIN && last * 8 < this.#deadlines.length) this.#resize(last * 2);
  }

  /** Gives a record of the heap another deadline. */
  renew(address: number, deadline: number): void {
    const index = this.#indexOf(address);
    const rank = this.#ranks[4 * index + RANK]!;
    if (deadline > this.#deadlines[2 * index]!) this.#siftDown(index, address, deadline, rank);
    else this.#siftUp(index, address, deadline, rank);
  }

  /** Updates the address of a moved record. The copy already holds its heap index. */
  moved(from: number, to: number): void {
    const index = heapIndex(this.#slab.bytesAt(to), this.#slab.offsetAt(to));
    assert(this.#addresses[4 * index + ADDRESS] === from, 'internal', 'expiry heap lost a record');
    this.#addresses[4 * index + ADDRESS] = to;
  }

  /** How many deadlines have passed at `time`, up to `most`. Visits only those and their children. */
  countExpired(time: number, most = this.count): number {
    if (!(time > this.deadline)) return 0;
    const deadlines = this.#deadlines;
    let expired = 0;
    for (let index = 0; expired < most; ) {
      if (index < this.count && time > deadlines[2 * index]!) {
        expired++;
        index = 2 * index + 1;
        continue;
      }
      // Go up to the nearest left child, whose index is odd, and on to its sibling.
      while (index > 0 && (index & 1) === 0) index = (index - 1) >>> 1;
      if (index === 0) break;
      index++;
    }
    return expired;
  }

  /** The records whose deadline has passed at `time`, in an order that differs between replicas. */
  *expired(time: number): Iterable<number> {
    for (const left = [0]; left.length > 0; ) {
      const index = left.pop()!;
      if (index >= this.count || !(time > this.#deadlines[2 * index]!)) continue;
      yield this.#addresses[4 * index + ADDRESS]!;
      left.push(2 * index + 1, 2 * index + 2);
    }
  }

  /** Whether the heap has the record at the index that the record stores. */
  contains(address: number): boolean {
    const index = heapIndex(this.#slab.bytesAt(address), this.#slab.offsetAt(address));
    return index < this.count && this.#addresses[4 * index + ADDRESS] === address;
  }

  /** Checks the heap order and each record's heap index. */
  check(): void {
    for (let index = 0; index < this.count; index++) {
      const address = this.#addresses[4 * index + ADDRESS]!;
      assert(this.#indexOf(address) === index, 'internal', 'record has a wrong heap index');
      if (index === 0) continue;
      const parent = (index - 1) >>> 1;
      const gap = this.#deadlines[2 * index]! - this.#deadlines[2 * parent]!;
      const isInOrder = (gap || this.#order(address, this.#addresses[4 * parent + ADDRESS]!)) > 0;
      assert(isInOrder, 'internal', 'child before its parent in the expiry heap');
    }
  }

  #indexOf(address: number): number {
    assert(this.contains(address), 'internal', 'expiry heap lost a record');
    return heapIndex(this.#slab.bytesAt(address), this.#slab.offsetAt(address));
  }

  #isBefore(address: number, deadline: number, rank: number, index: number): boolean {
    const other = this.#deadlines[2 * index]!;
    if (deadline !== other) return deadline < other;
    if (rank !== this.#ranks[4 * index + RANK]) return rank < this.#ranks[4 * index + RANK]!;
    return this.#order(address, this.#addresses[4 * index + ADDRESS]!) < 0;
  }

  #sift(index: number, address: number, deadline: number, rank: number): void {
    if (index > 0 && this.#isBefore(address, deadline, rank, (index - 1) >>> 1)) {
      this.#siftUp(index, address, deadline, rank);
    } else this.#siftDown(index, address, deadline, rank);
  }

  #siftUp(from: number, address: number, deadline: number, rank: number): void {
    let index = from;
    while (index > 0) {
      const parent = (index - 1) >>> 1;
      if (!this.#isBefore(address, deadline, rank, parent)) break;
      this.#put(
        index,
        this.#addresses[4 * parent + ADDRESS]!,
        this.#deadlines[2 * parent]!,
        this.#ranks[4 * parent + RANK]!,
      );
      index = parent;
    }
    this.#put(index, address, deadline, rank);
  }

  #siftDown(from: number, address: number, deadline: number, rank: number): void {
    let index = from;
    for (;;) {
      let child = 2 * index + 1;
      if (child >= this.count) break;
      const other = child + 1;
      if (
        other < this.count &&
        this.#isBefore(
          this.#addresses[4 * other + ADDRESS]!,
          this.#deadlines[2 * other]!,
          this.#ranks[4 * other + RANK]!,
          child,
        )
      ) {
        child = other;
      }
      if (this.#isBefore(address, deadline, rank, child)) break;
      this.#put(
        index,
        this.#addresses[4 * child + ADDRESS]!,
        this.#deadlines[2 * child]!,
        this.#ranks[4 * child + RANK]!,
      );
      index = child;
    }
    this.#put(index, address, deadline, rank);
  }

  #put(index: number, address: number, deadline: number, rank: number): void {
    this.#ranks[4 * index + RANK] = rank;
    this.#addresses[4 * index + ADDRESS] = address;
    this.#deadlines[2 * index] = deadline;
    setHeapIndex(this.#slab.bytesAt(address), this.#slab.offsetAt(address), index);
  }

  #resize(size: number): void {
    const addresses = new Uint32Array(4 * size);
    addresses.set(this.#addresses.subarray(0, 4 * this.count));
    this.#addresses = addresses;
    this.#deadlines = new Float64Array(addresses.buffer);
    this.#ranks = new Int32Array(addresses.buffer);
  }
}
