/**
 * Results of a batch in typed arrays: one row per command, no object per operation.
 *
 * The store pushes rows and the protocol writer reads them. The node matches rows to requests by
 * position.
 * 1. Rows live until `clear`. Bytes shared through `show` are not overwritten, even after that.
 * 2. A lane may leave headroom before each result, so the writer can frame it without a copy. A row
 *    without a value gets less headroom (`bare`):
 *
 *      values  │ headroom │ value of row 0 │ headroom │ value of row 1 │ bare │ …
 *
 * 3. A lane limits its value bytes, because a few small requests can ask for a lot. A row whose
 *    value does not fit is *short*: it keeps its status, revision and length, and the reply reports
 *    that. The results that apply stores do not depend on the limit: in a lane of writes, the
 *    newest row stays readable.
 * 4. A buffer that grew for a large turn is freed once later turns need far less.
 */
import { assert } from '../base/assert.ts';
import { Copier } from '../base/copier.ts';
import { LargeBuffer } from '../base/large-buffer.ts';
import { grown } from '../base/lists.ts';

const VALUES_FIRST = 4096;
/**
 * Buffer size of a lane that shares its bytes. It lasts several turns: shared bytes are not reused.
 */
const SHOWN_BYTES = 256 * 1024;
/**
 * A lane that holds so many bytes grows to this size at once, because each further doubling would copy
 * them in one turn. The kernel provides only the pages that are written.
 */
const LEAP = { FROM: 8 * 1024 * 1024, TO: 256 * 1024 * 1024 } as const;

/** Bytes left free before a result with a value, and before one without. */
export interface Headroom {
  readonly value: number;
  readonly bare: number;
}

const NO_HEADROOM: Headroom = { value: 0, bare: 0 };
/** The offset of a row whose value did not fit. */
const SHORT = 0xffff_ffff;

/** The default limit. It keeps offsets within 32 bits. */
const UNBOUNDED = 0x8000_0000;

export class ResultLane {
  readonly headroom: Headroom;
  /** Limit on value bytes per turn. The first value is always stored. */
  readonly bytesMax: number;
  count = 0;
  /** STATUS of each row (types.ts). */
  status = new Uint8Array(64);
  /** The revision after the command; 0 where there is none. */
  revision = new Float64Array(64);
  /** The offset of the row's value in `values`. */
  valueAt = new Uint32Array(64);
  valueBytes = new Uint32Array(64);
  values = new Uint8Array(VALUES_FIRST);
  /** Start of the current rows in `values`. Earlier bytes are shared. */
  #base = 0;
  #used = 0;
  #isShown = false;
  /** The value of the last row, if that row is short. */
  #newest: Uint8Array | null = null;
  readonly #keepsNewest: boolean;
  readonly #copier = new Copier();
  readonly #large = new LargeBuffer();

  constructor(headroom = NO_HEADROOM, bytesMax = UNBOUNDED, keepsNewest = false) {
    this.#keepsNewest = keepsNewest;
    this.headroom = headroom;
    this.bytesMax = bytesMax;
  }

  clear(): void {
    if (this.count === 0 && this.#used === this.#base) return;
    this.count = 0;
    this.#newest = null;
    this.#copier.release();
    if (this.#isTooLarge(this.#used - this.#base)) this.#shrink();
    else if (this.#isShown) this.#base = this.#used;
    this.#used = this.#base;
    this.#isShown = false;
  }

  #isTooLarge(used: number): boolean {
    const { length } = this.values;
    if (used === 0 || length <= SHOWN_BYTES) return false;
    // The next such turn would leap again, and each leap causes a full garbage collection.
    if (used >= LEAP.FROM && length <= LEAP.TO && !this.#isShown) return false;
    return !this.#large.isWorthKeeping(length, used) && length > 4 * used;
  }

  #shrink(): void {
    this.values = new Uint8Array(VALUES_FIRST);
    this.#base = 0;
  }

  /** Returns bytes of `values` to send. With `isKept` they are never overwritten. */
  show(from: number, to: number, isKept: boolean): Uint8Array {
    this.#isShown ||= isKept;
    return this.values.subarray(from, to);
  }

  /** Appends a row whose value is copied from `source`; `bytes === 0`: no value. */
  push(status: number, revision: number, source: Uint8Array, at: number, bytes: number): void {
    if (this.count === this.status.length) this.#growRows();
    const row = this.count++;
    const headroom = bytes === 0 ? this.headroom.bare : this.headroom.value;
    this.status[row] = status;
    this.revision[row] = revision;
    if (this.#used + headroom + bytes > this.values.length && !this.#reserve(headroom, bytes)) {
      this.valueAt[row] = SHORT;
      this.valueBytes[row] = bytes;
      if (this.#keepsNewest) this.#newest = source.slice(at, at + bytes);
      return;
    }
    const valueAt = this.#used + headroom;
    this.valueAt[row] = valueAt;
    this.valueBytes[row] = bytes;
    if (bytes > 0) this.#copier.copy(this.values, valueAt, source, at, bytes);
    this.#used = valueAt + bytes;
  }

  /** Whether the row has a value that is not held here. */
  isShort(row: number): boolean {
    return this.valueAt[row] === SHORT;
  }

  /** Whether a row from `first` on has the status. */
  hasStatus(status: number, first: number): boolean {
    for (let row = first; row < this.count; row++) if (this.status[row] === status) return true;
    return false;
  }

  /** Drops the row's value and sets its status. */
  drop(row: number, status: number): void {
    this.status[row] = status;
    this.valueBytes[row] = 0;
  }

  /** Takes back the last row. */
  pop(): void {
    const row = --this.count;
    if (!this.isShort(row)) this.#used = this.valueAt[row]!;
  }

  /** A view of row `row`'s value; valid until `clear`. */
  value(row: number): Uint8Array {
    assert(row < this.count, 'internal', 'no such row');
    const at = this.valueAt[row]!;
    const bytes = this.valueBytes[row]!;
    if (at !== SHORT || bytes === 0) return this.values.subarray(at, at + bytes);
    assert(row === this.count - 1 && this.#newest !== null, 'internal', 'a short row');
    return this.#newest;
  }

  #growRows(): void {
    const size = this.status.length * 2;
    this.status = grown(this.status, new Uint8Array(size));
    this.revision = grown(this.revision, new Float64Array(size));
    this.valueAt = grown(this.valueAt, new Uint32Array(size));
    this.valueBytes = grown(this.valueBytes, new Uint32Array(size));
  }

  /** Returns false if a value of `bytes` does not fit. A row without a value always fits. */
  #reserve(headroom: number, bytes: number): boolean {
    const used = this.#used - this.#base;
    if (bytes > 0 && used > 0 && used + headroom + bytes > this.bytesMax) return false;
    this.#growValues(headroom + bytes);
    return true;
  }

  /** Moves the rows to the front of a larger buffer. Shared views keep the old one. */
  #growValues(more: number): void {
    const used = this.#used - this.#base;
    const least = this.headroom === NO_HEADROOM ? 0 : SHOWN_BYTES;
    const bound = Math.max(this.bytesMax, used + more);
    const wanted = Math.max(2 * (used + more), used >= LEAP.FROM ? LEAP.TO : 0);
    const values = new Uint8Array(Math.max(least, Math.min(wanted, bound)));
    values.set(this.values.subarray(this.#base, this.#used));
    for (let row = 0; row < this.count; row++) {
      if (this.valueAt[row] !== SHORT) this.valueAt[row]! -= this.#base;
    }
    this.values = values;
    this.#base = 0;
    this.#used = used;
  }
}
