/**
 * Reads a value file from its start to its end, to scrub it or to move its live values out.
 *
 * Damage in garbage does not matter, and neither does the torn end of a file that was written during
 * a crash. So a sweep notes the valid items that stubs name, and takes back those whose stubs go. If
 * stubs name more than that, a walk over the records finds each stub whose item was not valid.
 */

import { grown } from '../../../base/lists.ts';
import type { DiskOperation } from '../../disk.ts';
import type { StoreState } from '../state.ts';
import { fileOfStub, newRecordView, offsetOfStub, type RecordView } from '../table/record.ts';
import { walkRecords } from './damage.ts';
import { checkStored } from './file-format.ts';
import { type Batch, ownerOf } from './spill.ts';
import type { ValueFile } from './values.ts';

/** No two items start within so many bytes. */
const ITEM_BYTES_MIN = 32;

export class Sweep {
  readonly file: ValueFile;
  readonly #endBytes: number;
  /** A bit for each ITEM_BYTES_MIN of the file: a valid item starts there, and a stub names it. */
  #found: Uint8Array;
  #offset = 0;
  /** The next read must be at least this long, because its first item is. */
  #neededBytes = 0;
  #foundBytes = 0;

  /** The store must not be loading a snapshot. Call `end` when the sweep is over. */
  constructor(file: ValueFile) {
    this.file = file;
    this.#endBytes = file.bytes;
    this.#found = new Uint8Array(Math.ceil(file.bytes / ITEM_BYTES_MIN / 8));
    file.sweep = this;
  }

  end(): void {
    this.file.sweep = null;
  }

  /** Notes an item as valid and named (1), or as no longer named (-1). The item of a new stub was just read back. */
  count(offset: number, bytes: number, sign: number): void {
    if (this.#has(offset) === sign > 0) return;
    const bit = Math.floor(offset / ITEM_BYTES_MIN);
    if (bit >>> 3 >= this.#found.length)
      this.#found = grown(this.#found, new Uint8Array((bit >>> 2) + 1));
    this.#found[bit >>> 3]! ^= 1 << (bit & 7);
    this.#foundBytes += sign * bytes;
  }

  #has(offset: number): boolean {
    const bit = Math.floor(offset / ITEM_BYTES_MIN);
    return ((this.#found[bit >>> 3] ?? 0) & (1 << (bit & 7))) !== 0;
  }

  get isDone(): boolean {
    return this.#offset >= this.#endBytes || this.file.liveBytes === 0;
  }

  /**
   * After the end, and once no table is being loaded or freed: shows `visit` each stub whose item was not valid,
   * until it returns true. It yields as `walkRecords` does.
   */
  *findMissing(state: StoreState, visit: (stub: RecordView, database: number) => boolean) {
    if (this.#foundBytes >= this.file.liveBytes) return;
    const isMissing = (record: RecordView): boolean =>
      record.isCold && fileOfStub(record) === this.file.number && !this.#has(offsetOfStub(record));
    yield* walkRecords(
      state,
      ({ coldBytes }) => coldBytes > 0,
      (record, database) => isMissing(record) && visit(record, database),
    );
  }

  /** It reads past the page cache, which would hide damage, and which it would fill in vain. */
  nextRead(bytesMax: number): DiskOperation & { readonly kind: 'read' } {
    const length = Math.max(bytesMax, this.#neededBytes);
    return { kind: 'read', file: this.file.name, offset: this.#offset, length, fresh: true };
  }

  /**
   * Takes what a read of `askedBytes` has returned, which is nothing after an error. With `batchOf`,
   * it adds the live values to that batch.
   */
  take(state: StoreState, bytes: Uint8Array, askedBytes: number, batchOf: (() => Batch) | null) {
    const item = newRecordView();
    const isShort = bytes.length < askedBytes;
    let at = 0;
    this.#neededBytes = 0;
    if (batchOf !== null) this.file.takesCopies = false;
    while (at < bytes.length) {
      const place = { file: this.file.number, offset: this.#offset + at };
      const length = checkStored(bytes, at, place, item);
      if (length < 0 && !isShort) {
        this.#neededBytes = -length;
        break;
      }
      const table = length > 0 ? ownerOf(state, at, item, place) : null;
      if (table !== null) this.count(place.offset, length, 1);
      if (table !== null) batchOf?.().add(table, item);
      at += Math.max(8, length);
    }
    this.#offset += isShort ? askedBytes : at;
  }
}
