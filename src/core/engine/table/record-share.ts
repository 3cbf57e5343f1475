/**
 * What one record adds to its table's digest and totals. Each write reads that twice, so it comes
 * straight from the words of the record's head (record.ts).
 *
 * A digest element covers the hash, revision, deadline, both lengths and the value's CRC.
 */

import { TYPE } from '../../commands/collection.ts';
import {
  CATALOG,
  DATABASES,
  HELD_ELEMENTS_AT,
  HELD_MARK,
  HELD_NAME_BYTES,
  KEY_OVERHEAD_BYTES,
  PAGES,
  TRAIL_MARK,
} from '../../types.ts';
import { PAGE_BYTES, TRIM_BYTES } from '../collections/page.ts';
import {
  discountOfTyped,
  EXPIRING,
  HAS_FIELD_DEADLINES,
  TYPED as TYPED_VALUE,
} from '../collections/typed-value.ts';
import { Element } from '../digest.ts';
import type { Blocks } from './blocks.ts';
import { MOVABLE_BYTES_MIN } from './pinned.ts';
import {
  CRC_AT,
  coldLength,
  DEADLINE_BYTES,
  HAS_DEADLINE,
  HEAD_BYTES,
  KEY_BIT_16,
  REVISION_BITS,
  STUB,
  stubValueStart,
  TYPED,
  valueStart,
} from './record.ts';

/** The kind of a digest element is this, plus 256 times the database. */
const RECORD_ELEMENT = 1;
const TYPED_ELEMENT = 129;
const TWO_32 = 0x1_0000_0000;
/** The words of an element. It holds nothing between calls. */
const WORDS = new Int32Array(9);

export class RecordShare {
  readonly element = new Element();
  /** Key, value and overhead as they are stored, and as the quota counts them up to level 5. */
  storedBytes = 0;
  logicalBytes = 0;
  /** The length of the value, if a value of that size can leave memory in this table. Otherwise it is 0. */
  movableBytes = 0;
  /** Only with `isTyped`: what the record counts less from level 6 on. */
  discountBytes = 0;
  isTyped = false;
  isLease = false;
  hasDeadline = false;
  isCold = false;
  /** Only with `isTyped`. */
  isLongString = false;
  /** Only with `isTyped`. The other two only with this one. */
  hasFieldDeadlines = false;
  hasOwnDeadline = false;
  expiredFields = 0;
  /** Only in the catalog: the elements of the held pop whose first record this is. */
  heldElements = 0;
  readonly #blocks: Blocks;
  readonly #database: number;

  constructor(blocks: Blocks, database: number) {
    this.#blocks = blocks;
    this.#database = database;
  }

  /** The halves of the key's hash are signed, so that V8 need not box them. */
  read(address: number, hashHigh: number, hashLow: number): void {
    const view = this.#blocks.viewAt(address);
    const at = this.#blocks.offsetAt(address);
    const first = view.getInt32(at, true);
    const second = view.getInt32(at + 4, true);
    const top = first >>> 24;
    const keyBytes = (second & 0xffff) | ((top & KEY_BIT_16) << 11);
    let valueBytes = first & 0xff_ffff;
    const isTyped = (top & TYPED) !== 0;
    const hasDeadline = (top & HAS_DEADLINE) !== 0;
    const keyEnd = at + HEAD_BYTES + (hasDeadline ? DEADLINE_BYTES : 0) + keyBytes;
    const isCold = valueBytes >= STUB;
    const stubAt = isCold ? stubValueStart(keyEnd, isTyped) : 0;
    if (isCold) valueBytes = coldLength(this.#blocks.bytesAt(address), stubAt, valueBytes);
    const words = WORDS;
    let count = 0;
    words[count++] = hashHigh;
    words[count++] = hashLow;
    words[count++] = view.getInt32(at + 8, true);
    words[count++] = (second >>> 16) | ((top & REVISION_BITS) << 16);
    if (hasDeadline) {
      words[count++] = view.getInt32(at + HEAD_BYTES, true);
      words[count++] = view.getInt32(at + HEAD_BYTES + 4, true);
    }
    words[count++] = keyBytes;
    words[count++] = valueBytes;
    words[count++] = view.getInt32(at + CRC_AT, true);
    this.element.begin((isTyped ? TYPED_ELEMENT : RECORD_ELEMENT) | (this.#database << 8));
    this.element.words(words, count);
    this.element.end();
    this.storedBytes = keyBytes + valueBytes + KEY_OVERHEAD_BYTES;
    this.logicalBytes = this.#database === PAGES ? 0 : this.storedBytes;
    const mayBePage = valueBytes <= PAGE_BYTES && (PAGE_BYTES - valueBytes) % TRIM_BYTES === 0;
    const mayLeave = this.#database === PAGES ? !mayBePage : this.#database < DATABASES;
    this.movableBytes = mayLeave && valueBytes >= MOVABLE_BYTES_MIN ? valueBytes : 0;
    if (this.#database === CATALOG) this.#readCatalog(view, at + HEAD_BYTES, keyBytes, valueBytes);
    this.isTyped = isTyped;
    this.isLease = false;
    this.hasDeadline = hasDeadline;
    this.isCold = isCold;
    if (!isTyped) return;
    this.#readTyped(address, isCold ? stubAt : valueStart(keyEnd, valueBytes), keyBytes);
  }

  /** No record of the catalog has a deadline. */
  #readCatalog(view: DataView, keyAt: number, keyBytes: number, valueBytes: number): void {
    const mark = view.getUint8(keyAt);
    if (mark === TRAIL_MARK) this.logicalBytes = 0;
    const isHeldPop = mark === HELD_MARK && keyBytes === HELD_NAME_BYTES;
    const valueAt = valueStart(keyAt + keyBytes, valueBytes);
    this.heldElements = isHeldPop ? view.getInt32(valueAt + HELD_ELEMENTS_AT) : 0;
  }

  #readTyped(address: number, valueAt: number, keyBytes: number): void {
    const view = this.#blocks.viewAt(address);
    this.discountBytes = discountOfTyped(this.#blocks.bytesAt(address), valueAt);
    const high = view.getUint16(valueAt + TYPED_VALUE.QUOTA + 4, true);
    const low = view.getUint32(valueAt + TYPED_VALUE.QUOTA, true);
    this.logicalBytes = keyBytes + (high === 0 ? low : high * TWO_32 + low) + KEY_OVERHEAD_BYTES;
    const type = view.getUint8(valueAt + TYPED_VALUE.TYPE);
    this.isLease = type === TYPE.LEASE;
    this.isLongString = type === TYPE.LONG_STRING;
    this.hasFieldDeadlines = view.getUint8(valueAt + TYPED_VALUE.TREES) >= HAS_FIELD_DEADLINES;
    if (!this.hasFieldDeadlines) return;
    this.hasOwnDeadline = view.getBigUint64(valueAt + EXPIRING.OWN) !== 0n;
    this.expiredFields = view.getUint32(valueAt + EXPIRING.EXPIRED, true);
  }
}
