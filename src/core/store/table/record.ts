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
 * 1. The record omits the hash. It follows from the key, and the slot holds its upper half.
 * 2. In memory only. Snapshots have a layout of their own (docs/formats/snapshot.md).
 * 3. Because a large value is aligned, a head of any size fits before it (large-records.ts).
 */
import { getU16, getU32, getU64, joinU64, putU16, putU32, putU64 } from '../../../base/bytes.ts';
import { copyBytes } from '../../../base/copy.ts';
import { TYPE } from '../../commands/collections/collection.ts';
import { UNIT_BYTES } from './blocks.ts';

const HEAD_BYTES = 16;
const DEADLINE_BYTES = 12;
const IN_USE = 0x80;
const HAS_DEADLINE = 0x40;
const KEY_BIT_16 = 0x20;
const TYPED = 0x10;
const REVISION_BITS = 0x0f;
export const REVISION_MAX = 2 ** 52 - 1;
export const CRC_AT = 12;
const TWO_32 = 0x1_0000_0000;

/** A record with such a value has its own run of blocks. */
export const LARGE_VALUE_BYTES = 16 * 1024;

export const isLarge = (valueBytes: number): boolean => valueBytes >= LARGE_VALUE_BYTES;

/** Where the value starts, if the key ends at `keyEnd`. */
const valueStart = (keyEnd: number, valueBytes: number): number =>
  valueBytes < LARGE_VALUE_BYTES ? keyEnd : (keyEnd + UNIT_BYTES - 1) & -UNIT_BYTES;

/** The `deadline` of a record that never expires. */
export const NO_DEADLINE = Number.POSITIVE_INFINITY;

/** A deadline has passed only when log time is strictly greater. */
export const hasPassed = (deadline: number, time: number): boolean => time > deadline;

/** Units that a record of this shape takes. */
export function recordUnits(keyBytes: number, valueBytes: number, deadline: number): number {
  const fixed = deadline === NO_DEADLINE ? HEAD_BYTES : HEAD_BYTES + DEADLINE_BYTES;
  return Math.ceil((valueStart(fixed + keyBytes, valueBytes) + valueBytes) / UNIT_BYTES);
}

/** Units of the record at `at`. */
export function unitsOfRecord(bytes: Uint8Array, at: number): number {
  const fixed = recordKeyAt(bytes, at) - at;
  const valueBytes = bytes[at]! | (bytes[at + 1]! << 8) | (bytes[at + 2]! << 16);
  const valueAt = valueStart(fixed + recordKeyBytes(bytes, at), valueBytes);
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
  /** That of a lease is not in log time: see `LeaseClock.deadlineOf`. */
  deadline: number;
  /** CRC32C of the value. */
  valueCrc: number;
  /** The value is no string, but a collection (collections/typed-value.ts). */
  isTyped: boolean;
}

export const isLease = ({ isTyped, bytes, valueAt }: RecordView): boolean =>
  isTyped && bytes[valueAt] === TYPE.LEASE;

export function newRecordView(): RecordView {
  return {
    bytes: new Uint8Array(0),
    keyAt: 0,
    keyBytes: 0,
    valueAt: 0,
    valueBytes: 0,
    revision: 0,
    deadline: NO_DEADLINE,
    valueCrc: 0,
    isTyped: false,
  };
}

export function readRecord(bytes: Uint8Array, at: number, view: RecordView): void {
  const top = bytes[at + 3]!;
  view.bytes = bytes;
  view.keyBytes = recordKeyBytes(bytes, at);
  view.valueBytes = bytes[at]! | (bytes[at + 1]! << 8) | (bytes[at + 2]! << 16);
  view.keyAt = recordKeyAt(bytes, at);
  view.valueAt = valueStart(view.keyAt + view.keyBytes, view.valueBytes);
  view.revision = recordRevision(bytes, at);
  view.isTyped = (top & TYPED) !== 0;
  view.valueCrc = getU32(bytes, at + CRC_AT);
  view.deadline = hasDeadline(bytes, at) ? getU64(bytes, at + HEAD_BYTES) : NO_DEADLINE;
}

export function recordRevision(bytes: Uint8Array, at: number): number {
  const high = getU16(bytes, at + 6) + (bytes[at + 3]! & REVISION_BITS) * 0x1_0000;
  return joinU64(high, getU32(bytes, at + 8));
}

export function setRevision(bytes: Uint8Array, at: number, revision: number): void {
  const high = Math.floor(revision / TWO_32);
  bytes[at + 3] = (bytes[at + 3]! & ~REVISION_BITS) | (high >>> 16);
  putU16(bytes, at + 6, high);
  putU32(bytes, at + 8, revision >>> 0);
}

/** Writes all but key and value at `at`, and sets `view.keyAt`, `view.valueAt`, `view.bytes`. */
export function writeRecordHead(bytes: Uint8Array, at: number, view: RecordView): void {
  const expires = view.deadline !== NO_DEADLINE;
  const revisionHigh = Math.floor(view.revision / TWO_32);
  bytes[at] = view.valueBytes;
  bytes[at + 1] = view.valueBytes >>> 8;
  bytes[at + 2] = view.valueBytes >>> 16;
  bytes[at + 3] =
    IN_USE |
    (expires ? HAS_DEADLINE : 0) |
    (view.keyBytes > 0xffff ? KEY_BIT_16 : 0) |
    (view.isTyped ? TYPED : 0) |
    (revisionHigh >>> 16);
  putU16(bytes, at + 4, view.keyBytes);
  putU16(bytes, at + 6, revisionHigh);
  putU32(bytes, at + 8, view.revision >>> 0);
  putU32(bytes, at + CRC_AT, view.valueCrc);
  view.bytes = bytes;
  view.keyAt = at + HEAD_BYTES;
  if (expires) {
    putU64(bytes, at + HEAD_BYTES, view.deadline);
    view.keyAt += DEADLINE_BYTES;
  }
  view.valueAt = valueStart(view.keyAt + view.keyBytes, view.valueBytes);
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

/** The record's index in its shard's expiry heap. The record must have a deadline. */
export const heapIndex = (bytes: Uint8Array, at: number): number =>
  getU32(bytes, at + HEAD_BYTES + 8);

export function setHeapIndex(bytes: Uint8Array, at: number, place: number): void {
  putU32(bytes, at + HEAD_BYTES + 8, place);
}
