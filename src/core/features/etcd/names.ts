/**
 * One tree holds all that etcd's keys need in order. A cell's first byte tells its list.
 *
 *   LIVE      key             the keys that exist
 *   GONE      key             those whose newest version is a delete that is not yet swept
 *   ATTACHED  lease, key      the keys of each lease
 *   LEASES    lease
 *   DEADLINES deadline, lease
 *
 * LIVE comes first, so a change to another list moves none of its ranks.
 */
import { assert } from '../../../base/assert.ts';
import { putU64BE } from '../../../base/bytes.ts';
import { copyBytes, equalRanges } from '../../../base/copy.ts';
import { newPart } from '../../engine/collections/cursor.ts';
import { storedSpace } from '../../engine/collections/stored-space.ts';
import { StoredTree } from '../../engine/collections/stored-tree.ts';
import type { StoreState } from '../../engine/state.ts';
import { ETCD_KEY_BYTES_MAX } from '../../etcd/checks.ts';
import { hasNoEnd, type KeyRange } from '../../etcd/requests.ts';
import { LEASE_ID_BYTES } from './records.ts';

export const LIST = { LIVE: 1, GONE: 2, ATTACHED: 3, LEASES: 4, DEADLINES: 5 } as const;

/** No key is this long, so a longer bound may be cut here. */
const BOUND_BYTES_MAX = ETCD_KEY_BYTES_MAX + 1;

/** Builds the key of a cell. */
export class Cell {
  readonly span = newPart();
  readonly #words: DataView;

  constructor() {
    this.span.source = new Uint8Array(1 + LEASE_ID_BYTES + BOUND_BYTES_MAX);
    this.#words = new DataView(this.span.source.buffer);
  }

  of(list: number): this {
    this.span.source[0] = list;
    this.span.bytes = 1;
    return this;
  }

  lease(id: bigint): this {
    this.#words.setBigInt64(this.span.bytes, id);
    this.span.bytes += LEASE_ID_BYTES;
    return this;
  }

  deadline(time: number): this {
    putU64BE(this.span.source, this.span.bytes, time);
    this.span.bytes += 8;
    return this;
  }

  key(key: Uint8Array): this {
    const bytes = Math.min(key.length, BOUND_BYTES_MAX);
    copyBytes(this.span.source, this.span.bytes, key, 0, bytes);
    this.span.bytes += bytes;
    return this;
  }
}

export class Names extends StoredTree {
  readonly #cell: Cell;

  constructor(state: StoreState, root: number, cell: Cell) {
    super(storedSpace(state), root);
    this.#cell = cell;
  }

  add({ span }: Cell): void {
    this.insert(span);
    this.space.pages.commit();
  }

  remove({ span }: Cell): void {
    assert(this.locate(span), 'internal', "a list of etcd's keys lacks a cell");
    this.cut();
    this.space.pages.commit();
  }

  /** Lets this cursor read the tree as `other` has left it. */
  follow(other: Names): void {
    this.setRoot(other.root);
    this.count = other.count;
  }

  /**
   * Goes to the first key of LIVE or GONE in a range that has an end. Returns the number of keys in
   * the range.
   */
  seekRange(list: number, range: KeyRange): number {
    if (this.root === 0) return 0;
    const cell = this.#cell;
    this.locate((hasNoEnd(range) ? cell.of(list + 1) : cell.of(list).key(range.end)).span);
    const to = this.rank;
    return Math.max(0, to - this.seekFrom(cell.of(list).key(range.key).span));
  }

  /** Goes to the first cell from `cell` on. Returns false unless the two share their first `prefixBytes`. */
  seekWithin({ span }: Cell, prefixBytes: number): boolean {
    if (this.root === 0 || this.seekFrom(span) === this.count) return false;
    return this.hasPrefix(span.source, prefixBytes);
  }

  /** Whether the current cell starts with so many bytes of `prefix`. */
  hasPrefix(prefix: Uint8Array, prefixBytes: number): boolean {
    const { source, at, bytes } = this.key;
    return bytes >= prefixBytes && equalRanges(source, at, prefix, 0, prefixBytes);
  }

  /** A view of the current cell's key, without its first `bytes`. */
  keyAfter(bytes: number): Uint8Array {
    const { source, at } = this.key;
    return source.subarray(at + bytes, at + this.key.bytes);
  }

  /** The id that ends the current cell of LEASES or DEADLINES. */
  lastLease(): bigint {
    const { source, at, bytes } = this.key;
    return new DataView(source.buffer).getBigInt64(source.byteOffset + at + bytes - LEASE_ID_BYTES);
  }
}
