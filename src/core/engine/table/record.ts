/**
 * The layout of a record in the slab, aligned to 16 bytes.
 *
 *   0  u32 bits 0…23 value bytes · 24…27 revision bits 48…51 · 28 typed · 29 key bytes bit 16
 *          · 30 has a deadline · 31 in use
 *   4  u16 key bytes bits 0…15
 *   6  u16 revision bits 32…47
 *   8  u32 revision bits 0…31
 *  12  u32 CRC32C of the value: what the digest covers, and what the scrub compares
 *  16  only with a deadline: u64 deadline, u32 place in the shard's expiry heap
 *   .  key, value; a large value starts at the next multiple of 16
 *
 * A *stub* stands for a record whose value is in a file (../cold/values.ts). It has the same head and
 * key, except that STUB replaces the upper two bits of the length. Those go into the upper two bits of
 * the file's number. After the key come:
 *
 *   a string       u32 file, u32 offset
 *   a collection   from the next multiple of 16: u8 zero, u8 bytes of the skeleton, u32 file,
 *                  u32 offset, the skeleton (../cold/stubs.ts)
 *
 * The offset is a multiple of 8, and its low bits are marks (../cold/file-format.ts).
 *
 * 1. The record omits the hash. It follows from the key, and the slot holds its upper half.
 * 2. In memory only. Snapshots have a layout of their own (docs/internals/formats/snapshot.md).
 * 3. Because a large value is aligned, a head of any size fits before it (large-records.ts).
 * 4. The native reader takes a stub for a large value, and the zero for the wrong type. So it leaves
 *    every read of a cold value to the core.
 */
import { assert } from '../../../base/assert.ts';
import { getU16, getU32, joinU64, putU16, putU32 } from '../../../base/bytes.ts';
import { copyBytes } from '../../../base/copy.ts';
import { TYPE } from '../../commands/collection.ts';
import { STORED_KEY_BYTES_MAX } from '../../types.ts';
import { type Blocks, UNIT_BYTES } from './blocks.ts';

export const HEAD_BYTES = 16;
export const DEADLINE_BYTES = 12;
export const HEAP_INDEX_AT = HEAD_BYTES + 8;
/** The bits of byte 3. */
const IN_USE = 0x80;
export const HAS_DEADLINE = 0x40;
export const KEY_BIT_16 = 0x20;
export const TYPED = 0x10;
export const REVISION_BITS = 0x0f;
export const REVISION_MAX = 2 ** 52 - 1;
export const CRC_AT = 12;
const TWO_32 = 0x1_0000_0000;

/** A record with such a value has its own run of blocks. */
export const LARGE_VALUE_BYTES = 16 * 1024;

export const isLarge = (valueBytes: number): boolean => valueBytes >= LARGE_VALUE_BYTES;

/** Where the value starts, if the key ends at `keyEnd`. */
export const valueStart = (keyEnd: number, valueBytes: number): number =>
  valueBytes < LARGE_VALUE_BYTES ? keyEnd : (keyEnd + UNIT_BYTES - 1) & -UNIT_BYTES;

/** No value is this long, so these two bits of the length mark a stub. */
export const STUB = 0xc0_0000;
export const PLACE_BYTES = 8;
export const FILE_BITS = 0x3fff_ffff;
export const MARK_BITS = 7;

/** These two take the record at `at`, and cost less than `readRecord`. */
export const isStub = (bytes: Uint8Array, at: number): boolean => bytes[at + 2]! << 16 >= STUB;
export const isTypedAt = (bytes: Uint8Array, at: number): boolean => (bytes[at + 3]! & TYPED) !== 0;

/** The length of a stub's value, from the length in its head and from the place before `valueAt`. */
export const coldLength = (bytes: Uint8Array, valueAt: number, length: number): number =>
  (length - STUB) | ((bytes[valueAt - PLACE_BYTES + 3]! & 0xc0) << 16);

/** Where a stub's skeleton starts, if the key ends at `keyEnd`. Its place stands before that. */
export const stubValueStart = (keyEnd: number, isTyped: boolean): number =>
  isTyped ? ((keyEnd + UNIT_BYTES - 1) & -UNIT_BYTES) + 2 + PLACE_BYTES : keyEnd + PLACE_BYTES;

/** These four take a stub that was read with HEAD_ONLY. */
export const fileOfStub = ({ bytes, valueAt }: RecordView): number =>
  getU32(bytes, valueAt - PLACE_BYTES) & FILE_BITS;
export const offsetOfStub = ({ bytes, valueAt }: RecordView): number =>
  (getU32(bytes, valueAt - PLACE_BYTES + 4) & ~MARK_BITS) >>> 0;
export const marksOfStub = ({ bytes, valueAt }: RecordView): number =>
  bytes[valueAt - PLACE_BYTES + 4]! & MARK_BITS;
export const skeletonBytesOf = ({ bytes, valueAt, isTyped }: RecordView): number =>
  isTyped ? bytes[valueAt - PLACE_BYTES - 1]! : 0;

/** For each region of a slab, who fetches the values of its stubs. So a record's bytes suffice to read it. */
export const LENDERS = new WeakMap<Uint8Array, { borrow(stub: RecordView): void }>();

/** The `deadline` of a record that never expires. */
export const NO_DEADLINE = Number.POSITIVE_INFINITY;

/** A deadline has passed only when log time is strictly greater. */
export const hasPassed = (deadline: number, time: number): boolean => time > deadline;

/** The units that a record takes. The deadline itself is no argument, because V8 would box it. */
export function recordUnits(keyBytes: number, valueBytes: number, expires: boolean): number {
  const fixed = expires ? HEAD_BYTES + DEADLINE_BYTES : HEAD_BYTES;
  return Math.ceil((valueStart(fixed + keyBytes, valueBytes) + valueBytes) / UNIT_BYTES);
}

/** Units of the record at `at`. */
export function unitsOfRecord(bytes: Uint8Array, at: number): number {
  const top = bytes[at + 3]!;
  const fixed = (top & HAS_DEADLINE) === 0 ? HEAD_BYTES : HEAD_BYTES + DEADLINE_BYTES;
  const keyBytes = bytes[at + 4]! | (bytes[at + 5]! << 8) | ((top & KEY_BIT_16) << 11);
  const valueBytes = bytes[at]! | (bytes[at + 1]! << 8) | (bytes[at + 2]! << 16);
  if (valueBytes >= STUB) {
    const start = stubValueStart(fixed + keyBytes, (top & TYPED) !== 0);
    const skeletonBytes = (top & TYPED) === 0 ? 0 : bytes[at + start - PLACE_BYTES - 1]!;
    return Math.ceil((start + skeletonBytes) / UNIT_BYTES);
  }
  const valueAt = valueStart(fixed + keyBytes, valueBytes);
  return Math.ceil((valueAt + valueBytes) / UNIT_BYTES);
}

/** A decoded record; reused. `bytes` is the region, `…At` are offsets in it. */
export interface RecordView {
  bytes: Uint8Array;
  keyAt: number;
  keyBytes: number;
  valueAt: number;
  valueBytes: number;
  revision: number;
  /** That of a lease is not in log time, and that of a hash may be a field's: see `LeaseClock.deadlineOf`. */
  deadline: number;
  /** CRC32C of the value. */
  valueCrc: number;
  /** The value is no string, but a collection (collections/typed-value.ts). */
  isTyped: boolean;
  /** The record is a stub. `bytes` is then a borrowed copy, unless only the head was read. */
  isCold: boolean;
}

export const isLease = ({ isTyped, bytes, valueAt }: RecordView): boolean =>
  isTyped && bytes[valueAt] === TYPE.LEASE;

/** An empty typed array costs ten times as much as one of a few bytes. */
const NO_BYTES = new Uint8Array(0);

export function newRecordView(): RecordView {
  return {
    bytes: NO_BYTES,
    keyAt: 0,
    keyBytes: 0,
    valueAt: 0,
    valueBytes: 0,
    revision: 0,
    deadline: NO_DEADLINE,
    valueCrc: 0,
    isTyped: false,
    isCold: false,
  };
}

/** For a caller that needs no more of a value than its length, and of a collection its skeleton. */
export const HEAD_ONLY = true;

/**
 * Without HEAD_ONLY, it waits for the disk if the value is cold.
 * It passes no deadline or CRC between functions: V8 would box it, unless it inlines the call.
 */
export function readRecord(bytes: Uint8Array, at: number, view: RecordView, isHeadOnly = false) {
  const top = bytes[at + 3]!;
  const keyBytes = bytes[at + 4]! | (bytes[at + 5]! << 8) | ((top & KEY_BIT_16) << 11);
  const valueBytes = bytes[at]! | (bytes[at + 1]! << 8) | (bytes[at + 2]! << 16);
  const revisionHigh = bytes[at + 6]! | (bytes[at + 7]! << 8) | ((top & REVISION_BITS) << 16);
  let keyAt = at + HEAD_BYTES;
  view.deadline = NO_DEADLINE;
  if ((top & HAS_DEADLINE) !== 0) {
    view.deadline = wordAt(bytes, keyAt + 4) * TWO_32 + (wordAt(bytes, keyAt) >>> 0);
    keyAt += DEADLINE_BYTES;
  }
  view.bytes = bytes;
  view.keyAt = keyAt;
  view.keyBytes = keyBytes;
  view.valueAt = valueStart(keyAt + keyBytes, valueBytes);
  view.valueBytes = valueBytes;
  view.revision = joinU64(revisionHigh, wordAt(bytes, at + 8) >>> 0);
  view.isTyped = (top & TYPED) !== 0;
  view.valueCrc = wordAt(bytes, at + CRC_AT) >>> 0;
  view.isCold = valueBytes >= STUB;
  if (valueBytes < STUB) return;
  view.valueAt = stubValueStart(keyAt + keyBytes, view.isTyped);
  view.valueBytes = coldLength(bytes, view.valueAt, valueBytes);
  if (!isHeadOnly) LENDERS.get(bytes)!.borrow(view);
}

const wordAt = (bytes: Uint8Array, at: number): number =>
  bytes[at]! | (bytes[at + 1]! << 8) | (bytes[at + 2]! << 16) | (bytes[at + 3]! << 24);

export function recordRevision(words: DataView, at: number): number {
  const high = words.getUint16(at + 6, true) | ((words.getUint8(at + 3) & REVISION_BITS) << 16);
  return joinU64(high, words.getUint32(at + 8, true));
}

export function setRevision(bytes: Uint8Array, at: number, revision: number): void {
  const high = Math.floor(revision / TWO_32);
  bytes[at + 3] = (bytes[at + 3]! & ~REVISION_BITS) | (high >>> 16);
  putU16(bytes, at + 6, high);
  putU32(bytes, at + 8, revision >>> 0);
}

/** Writes all but key and value, and sets `view.keyAt`, `view.valueAt`, `view.bytes`. */
export function writeRecordHead(blocks: Blocks, address: number, view: RecordView): void {
  const words = blocks.viewAt(address);
  const at = blocks.offsetAt(address);
  const { keyBytes, valueBytes, revision, deadline } = view;
  if (keyBytes > STORED_KEY_BYTES_MAX || valueBytes > 0xff_ffff) {
    assert(false, 'internal', 'a key or value is too long for the head of its record');
  }
  const expires = deadline !== NO_DEADLINE;
  const revisionHigh = revision < TWO_32 ? 0 : Math.floor(revision / TWO_32);
  const top =
    IN_USE |
    (expires ? HAS_DEADLINE : 0) |
    (keyBytes > 0xffff ? KEY_BIT_16 : 0) |
    (view.isTyped ? TYPED : 0) |
    (revisionHigh >>> 16);
  words.setInt32(at, valueBytes | (top << 24), true);
  words.setInt32(at + 4, (keyBytes & 0xffff) | (revisionHigh << 16), true);
  // Without `| 0`, V8 calls a built-in for a number above 31 bits.
  words.setInt32(at + 8, revision | 0, true);
  words.setInt32(at + CRC_AT, view.valueCrc | 0, true);
  view.bytes = blocks.bytesAt(address);
  view.keyAt = at + HEAD_BYTES;
  if (expires) {
    const isSafe = deadline >= 0 && deadline <= Number.MAX_SAFE_INTEGER;
    assert(isSafe && Math.floor(deadline) === deadline, 'internal', 'u64 out of range');
    words.setInt32(at + HEAD_BYTES, deadline | 0, true);
    words.setInt32(at + HEAD_BYTES + 4, (deadline / TWO_32) | 0, true);
    view.keyAt += DEADLINE_BYTES;
  }
  view.valueAt = valueStart(view.keyAt + keyBytes, valueBytes);
}

/** Copies the key and the value of `source` to these offsets of `bytes`. */
export function copyKeyAndValue(
  bytes: Uint8Array,
  keyAt: number,
  valueAt: number,
  source: RecordView,
): void {
  const { keyBytes, valueBytes } = source;
  if (isLarge(valueBytes)) {
    copyBytes(bytes, keyAt, source.bytes, source.keyAt, keyBytes);
    copyBytes(bytes, valueAt, source.bytes, source.valueAt, valueBytes);
  } else {
    copyBytes(bytes, keyAt, source.bytes, source.keyAt, keyBytes + valueBytes);
  }
}

export function recordKeyBytes(bytes: Uint8Array, at: number): number {
  return getU16(bytes, at + 4) + ((bytes[at + 3]! & KEY_BIT_16) === 0 ? 0 : 0x1_0000);
}

export const hasDeadline = (bytes: Uint8Array, at: number): boolean =>
  (bytes[at + 3]! & HAS_DEADLINE) !== 0;

export function recordKeyAt(bytes: Uint8Array, at: number): number {
  return at + ((bytes[at + 3]! & HAS_DEADLINE) === 0 ? HEAD_BYTES : HEAD_BYTES + DEADLINE_BYTES);
}

/** The record must not be a stub. */
export const recordValueAt = (bytes: Uint8Array, at: number): number =>
  valueStart(recordKeyAt(bytes, at) + recordKeyBytes(bytes, at), getU32(bytes, at) & 0xff_ffff);

/** A record to be written. Its key and its value are ranges of other bytes. */
export interface RecordWrite {
  key: Uint8Array;
  keyAt: number;
  keyBytes: number;
  value: Uint8Array;
  valueAt: number;
  valueBytes: number;
  deadline: number;
  revision: number;
  isTyped: boolean;
}
