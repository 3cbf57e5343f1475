/**
 * Reads a value file from its start to its end, to scrub it or to move its live values out.
 *
 * Damage in garbage does not matter, and neither does the torn end of a file that was written during
 * a crash. So a sweep only adds up the valid items that stubs name. If stubs name more than that, a
 * live value is damaged.
 */
import type { DiskOperation } from '../../disk.ts';
import type { StoreState } from '../state.ts';
import { newRecordView } from '../table/record.ts';
import { checkStored } from './file-format.ts';
import { type Batch, ownerOf } from './spill.ts';
import type { ValueFile } from './values.ts';

export class Sweep {
  readonly file: ValueFile;
  readonly #endBytes: number;
  readonly #namedBefore: number;
  #offset = 0;
  /** The next read must be at least this long, because its first item is. */
  #neededBytes = 0;
  #foundBytes = 0;

  /** The store must not be loading a snapshot. */
  constructor(file: ValueFile) {
    this.file = file;
    this.#endBytes = file.bytes;
    this.#namedBefore = file.namedBytes;
  }

  get isDone(): boolean {
    return this.#offset >= this.#endBytes || this.file.liveBytes === 0;
  }

  /** After the end, and once no table is being loaded or freed: whether every live value was valid. */
  get hasFoundAll(): boolean {
    const { liveBytes, namedBytes } = this.file;
    return this.#foundBytes + namedBytes - this.#namedBefore >= liveBytes;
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
    while (at < bytes.length) {
      const place = { file: this.file.number, offset: this.#offset + at };
      const length = checkStored(bytes, at, place, item);
      if (length < 0 && !isShort) {
        this.#neededBytes = -length;
        break;
      }
      const table = length > 0 ? ownerOf(state, at, item, place) : null;
      if (table !== null) this.#foundBytes += length;
      if (table !== null) batchOf?.().add(table, item);
      at += Math.max(8, length);
    }
    this.#offset += isShort ? askedBytes : at;
  }
}
