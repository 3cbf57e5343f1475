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
import type { Blocks } from './blocks.ts';
import { HEAD_BYTES, HEAP_INDEX_AT } from './record.ts';

/** Compares two records of one shard by hash, then key. */
export type RecordOrder = (left: number, right: number) => number;

const TWO_32 = 0x1_0000_0000;
const SIZE_MIN = 4;
/** An item is 16 bytes of one buffer, so it costs one cache miss: the deadline, then these words. */
const ADDRESS = 2;
const RANK = 3;
/** Most shards of a small table have no deadlines, so they share these empty arrays. */
const NO_DEADLINES = new Float64Array(0);
const NO_ADDRESSES = new Uint32Array(0);
const NO_RANKS = new Int32Array(0);

/** The item that a sift places. As an argument, V8 would box its deadline. No sift is interrupted. */
const moving = { address: 0, deadline: Number.POSITIVE_INFINITY, rank: 0 };

export class ExpiryHeap {
  count = 0;
  readonly #blocks: Blocks;
  readonly #order: RecordOrder;
  #deadlines = NO_DEADLINES;
  #addresses = NO_ADDRESSES;
  /** The upper half of the hash, moved into the range of small integers. */
  #ranks = NO_RANKS;

  constructor(blocks: Blocks, order: RecordOrder) {
    this.#blocks = blocks;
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

  /** The record holds its deadline. */
  add(address: number, hashHigh: number): void {
    if (2 * this.count === this.#deadlines.length) this.#resize(Math.max(SIZE_MIN, this.count * 2));
    this.#lift(address, hashHigh ^ 0x8000_0000);
    this.#siftUp(this.count++);
  }

  remove(address: number): void {
    const index = this.#indexOf(address);
    const last = --this.count;
    if (index !== last) {
      moving.address = this.#addresses[4 * last + ADDRESS]!;
      moving.deadline = this.#deadlines[2 * last]!;
      moving.rank = this.#ranks[4 * last + RANK]!;
      if (index > 0 && this.#belongsBefore((index - 1) >>> 1)) this.#siftUp(index);
      else this.#siftDown(index);
    }
    if (last > SIZE_MIN && last * 8 < this.#deadlines.length) this.#resize(last * 2);
  }

  /** A record of the heap may have got another deadline. */
  renew(address: number): void {
    const index = this.#indexOf(address);
    this.#lift(address, this.#ranks[4 * index + RANK]!);
    if (moving.deadline > this.#deadlines[2 * index]!) this.#siftDown(index);
    else if (moving.deadline < this.#deadlines[2 * index]!) this.#siftUp(index);
  }

  /** Updates the address of a moved record. The copy already holds its heap index. */
  moved(from: number, to: number): void {
    const index = this.#storedIndex(to);
    assert(this.#addresses[4 * index + ADDRESS] === from, 'internal', 'expiry heap lost a record');
    this.#addresses[4 * index + ADDRESS] = to;
  }

  /** How many deadlines have passed at `time`, up to `most`. Visits only those and their children. */
  countExpired(time: number, most = this.count): number {
    if (!(time > this.deadline)) return 0;
    const deadlines = this.#deadlines;
    let expired = 0;
    for (let index = 0; expired < most;) {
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
    for (const left = [0]; left.length > 0;) {
      const index = left.pop()!;
      if (index >= this.count || !(time > this.#deadlines[2 * index]!)) continue;
      yield this.#addresses[4 * index + ADDRESS]!;
      left.push(2 * index + 1, 2 * index + 2);
    }
  }

  /** Whether the heap has the record at the index that the record stores. */
  contains(address: number): boolean {
    const index = this.#storedIndex(address);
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
    return this.#storedIndex(address);
  }

  #storedIndex(address: number): number {
    const blocks = this.#blocks;
    return blocks.viewAt(address).getUint32(blocks.offsetAt(address) + HEAP_INDEX_AT, true);
  }

  /** Makes the record the moving item. */
  #lift(address: number, rank: number): void {
    const view = this.#blocks.viewAt(address);
    const at = this.#blocks.offsetAt(address) + HEAD_BYTES;
    moving.address = address;
    moving.deadline = view.getUint32(at + 4, true) * TWO_32 + view.getUint32(at, true);
    moving.rank = rank;
  }

  /** Whether the moving item comes before the one at `index`. */
  #belongsBefore(index: number): boolean {
    const deadline = this.#deadlines[2 * index]!;
    if (moving.deadline !== deadline) return moving.deadline < deadline;
    const rank = this.#ranks[4 * index + RANK]!;
    if (moving.rank !== rank) return moving.rank < rank;
    return this.#order(moving.address, this.#addresses[4 * index + ADDRESS]!) < 0;
  }

  #isBefore(left: number, right: number): boolean {
    const gap =
      this.#deadlines[2 * left]! - this.#deadlines[2 * right]! ||
      this.#ranks[4 * left + RANK]! - this.#ranks[4 * right + RANK]!;
    if (gap !== 0) return gap < 0;
    const addresses = this.#addresses;
    return this.#order(addresses[4 * left + ADDRESS]!, addresses[4 * right + ADDRESS]!) < 0;
  }

  #siftUp(from: number): void {
    let index = from;
    while (index > 0) {
      const parent = (index - 1) >>> 1;
      if (!this.#belongsBefore(parent)) break;
      this.#move(parent, index);
      index = parent;
    }
    this.#place(index);
  }

  #siftDown(from: number): void {
    let index = from;
    for (let child = 2 * index + 1; child < this.count; child = 2 * index + 1) {
      if (child + 1 < this.count && this.#isBefore(child + 1, child)) child++;
      if (this.#belongsBefore(child)) break;
      this.#move(child, index);
      index = child;
    }
    this.#place(index);
  }

  #move(from: number, to: number): void {
    this.#ranks[4 * to + RANK] = this.#ranks[4 * from + RANK]!;
    this.#deadlines[2 * to] = this.#deadlines[2 * from]!;
    this.#link(to, this.#addresses[4 * from + ADDRESS]!);
  }

  #place(index: number): void {
    this.#ranks[4 * index + RANK] = moving.rank;
    this.#deadlines[2 * index] = moving.deadline;
    this.#link(index, moving.address);
  }

  #link(index: number, address: number): void {
    const blocks = this.#blocks;
    this.#addresses[4 * index + ADDRESS] = address;
    blocks.viewAt(address).setUint32(blocks.offsetAt(address) + HEAP_INDEX_AT, index, true);
  }

  #resize(size: number): void {
    const addresses = new Uint32Array(4 * size);
    addresses.set(this.#addresses.subarray(0, 4 * this.count));
    this.#addresses = addresses;
    this.#deadlines = new Float64Array(addresses.buffer);
    this.#ranks = new Int32Array(addresses.buffer);
  }
}
