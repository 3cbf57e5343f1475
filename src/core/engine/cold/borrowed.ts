/** The copies of cold values that the keys of one request have borrowed. */
import { HEAD_ONLY, newRecordView, readRecord } from '../table/record.ts';
import type { Slab } from '../table/slab.ts';

/** The copies of blobs that a request's open collections may keep. */
export const BORROWED_BYTES_MAX = 32 * 1024 * 1024;
const NONE = new Uint8Array(0);

/** The fields of a draft's key that borrowing needs. ../transactions/draft-key.ts explains them. */
interface Key {
  readonly address: number;
  readonly valueBytes: number;
  readonly isCold: boolean;
  readonly isChanged: boolean;
  readonly collection: object | null;
  value: Uint8Array;
  valueAt: number;
  isUnread: boolean;
}

export class BorrowedValues {
  /** The total length of the copies. */
  bytes = 0;
  readonly #keys: Key[] = [];
  readonly #record = newRecordView();

  /** Fetches the value of a key that `isUnread`. */
  add(slab: Slab, key: Key): void {
    key.isUnread = false;
    if (key.isChanged) return;
    this.#read(slab, key, !HEAD_ONLY);
    this.#keys.push(key);
    this.bytes += key.valueBytes;
  }

  /**
   * Drops the copies that no later command needs, so that a request cannot borrow more than the memory.
   * It keeps half of `request-memory`, because a script that returns to dropped values reads each whole again.
   */
  trim(slab: Slab, requestMemoryBytes: number): void {
    if (2 * this.bytes < requestMemoryBytes) return;
    for (const key of this.#keys) {
      if (!key.isCold || key.isChanged || key.collection !== null) continue;
      this.#read(slab, key, HEAD_ONLY);
      key.isUnread = true;
    }
    this.clear();
  }

  clear(): void {
    this.#keys.length = 0;
    this.bytes = 0;
  }

  #read(slab: Slab, key: Key, isHeadOnly: boolean): void {
    readRecord(slab.bytesAt(key.address), slab.offsetAt(key.address), this.#record, isHeadOnly);
    key.value = this.#record.bytes;
    key.valueAt = this.#record.valueAt;
    this.#record.bytes = NONE;
  }
}
