/**
 * The copies of cold values that the keys of one request have borrowed.
 *
 * A stub has only the CRC of its whole value. So when a request drops the copy of a large string, it notes
 * the CRC of each block. A script that goes round many bitmaps then reads each of them whole only once.
 */
import { crc32c } from '../../../base/crc32c.ts';
import { TYPE } from '../../commands/collection.ts';
import { HEAD_ONLY, newRecordView, readRecord } from '../table/record.ts';
import type { Slab } from '../table/slab.ts';

/** The copies of blobs that a request's open collections may keep. */
export const BORROWED_BYTES_MAX = 32 * 1024 * 1024;
const BLOCK_BYTES = 16 * 1024;
const NONE = new Uint8Array(0);

/** The fields of a draft's key that borrowing needs. ../transactions/draft-key.ts explains them. */
interface Key {
  readonly address: number;
  readonly type: number;
  readonly valueBytes: number;
  readonly isCold: boolean;
  readonly isChanged: boolean;
  readonly hasOnlyNewDeadline: boolean;
  readonly collection: { open(bytes: Uint8Array, at: number): void } | null;
  value: Uint8Array;
  valueAt: number;
  isUnread: boolean;
}

/** What fetches the values of a draft's keys. A streamed read does that itself. */
export type Lender = Pick<BorrowedValues, 'bytes' | 'add' | 'rangeOrAdd' | 'trim' | 'clear'>;

export class BorrowedValues {
  /** The total length of the copies, and of the CRCs of those that were dropped. */
  bytes = 0;
  readonly #keys: Key[] = [];
  readonly #record = newRecordView();
  /** The CRCs of the blocks of dropped strings, by the address of the stub. */
  readonly #blockCrcs = new Map<number, Uint32Array>();
  #crcBytes = 0;

  /** Fetches the value of a key that `isUnread`. */
  add(slab: Slab, key: Key): void {
    key.isUnread = false;
    if (key.isChanged && !key.hasOnlyNewDeadline) return;
    this.#read(slab, key, !HEAD_ONLY);
    // A change of the expiry has opened only the skeleton.
    key.collection?.open(key.value, key.valueAt);
    this.#keys.push(key);
    this.bytes += key.valueBytes;
  }

  /**
   * Returns the bytes [from, to) of a string that `isUnread`, if the request has dropped its copy before.
   * Otherwise it fetches the whole value into the key, and returns null.
   */
  rangeOrAdd(slab: Slab, key: Key, from: number, to: number): Uint8Array | null {
    const crcs = key.isChanged ? undefined : this.#blockCrcs.get(key.address);
    if (crcs === undefined) {
      this.add(slab, key);
      return null;
    }
    const end = Math.min(to, key.valueBytes);
    if (from >= end) return NONE;
    const first = Math.floor(from / BLOCK_BYTES);
    const start = first * BLOCK_BYTES;
    const length = Math.min(Math.ceil(end / BLOCK_BYTES) * BLOCK_BYTES, key.valueBytes) - start;
    const isRight = (blocks: Uint8Array): boolean =>
      blockCrcsOf(blocks, 0, length).every((crc, n) => crc === crcs[first + n]);
    readRecord(slab.bytesAt(key.address), slab.offsetAt(key.address), this.#record, HEAD_ONLY);
    const blocks = slab.cold.readPart(this.#record, start, length, isRight);
    this.#record.bytes = NONE;
    return blocks.subarray(from - start, end - start);
  }

  /**
   * Drops the copies that no later command needs, so that a request cannot borrow more than the memory.
   * It keeps half of `request-memory`, because a command that needs a dropped value reads it again.
   */
  trim(slab: Slab, requestMemoryBytes: number): void {
    if (2 * this.bytes < requestMemoryBytes) return;
    for (const key of this.#keys) {
      if (!key.isCold || key.isChanged || key.collection !== null) continue;
      if (key.type === TYPE.STRING && key.valueBytes > 4 * BLOCK_BYTES) this.#noteBlocks(key);
      this.#read(slab, key, HEAD_ONLY);
      key.isUnread = true;
    }
    this.#keys.length = 0;
    this.bytes = this.#crcBytes;
  }

  clear(): void {
    this.#keys.length = 0;
    this.#blockCrcs.clear();
    this.#crcBytes = 0;
    this.bytes = 0;
  }

  #noteBlocks({ address, value, valueAt, valueBytes }: Key): void {
    if (this.#blockCrcs.has(address)) return;
    const crcs = blockCrcsOf(value, valueAt, valueBytes);
    this.#blockCrcs.set(address, crcs);
    this.#crcBytes += crcs.byteLength;
  }

  #read(slab: Slab, key: Key, isHeadOnly: boolean): void {
    readRecord(slab.bytesAt(key.address), slab.offsetAt(key.address), this.#record, isHeadOnly);
    key.value = this.#record.bytes;
    key.valueAt = this.#record.valueAt;
    this.#record.bytes = NONE;
  }
}

const blockCrcsOf = (bytes: Uint8Array, at: number, length: number): Uint32Array =>
  Uint32Array.from({ length: Math.ceil(length / BLOCK_BYTES) }, (_, n) =>
    crc32c(bytes, at + n * BLOCK_BYTES, at + Math.min(length, (n + 1) * BLOCK_BYTES)),
  );
