/**
 * A value file: batches of stored items, each batch padded with zeros to a multiple of 4 KiB
 * (docs/internals/formats/value-files.md).
 *
 *   0  u32 CRC32C of the value
 *   4  u32 CRC32C of the item's head and key, seeded with the value's CRC and the item's place
 *   8  the record, as an item of a snapshot (../snapshot/items.ts)
 *
 * 1. The seed makes an item invalid at any other place, so a misdirected read or write shows.
 * 2. No two batches share a block, so a torn write cannot damage an earlier batch.
 * 3. A file has no header and no index. Only stubs say which of its items count, and a reader finds
 *    the next item after padding or damage by trying each multiple of 8.
 * 4. A change of a key's expiry leaves its item as it is. Only the stub has the new revision and deadline.
 */
import { align8, getU32, putU32 } from '../../../base/bytes.ts';
import { crc32c } from '../../../base/crc32c.ts';
import { valueFilePrefix } from '../../disk.ts';
import type { BlockSink } from '../snapshot/format.ts';
import { putRecord, readItem } from '../snapshot/items.ts';
import { marksOfStub, NO_DEADLINE, offsetOfStub, type RecordView } from '../table/record.ts';

export const FRAME_BYTES = 8;
export const BATCH_ALIGN_BYTES = 4096;
/** The frame and the longest head of an item. */
const HEAD_BYTES_MAX = FRAME_BYTES + 24;

/** Where an item lies. */
export interface Place {
  readonly file: number;
  readonly offset: number;
}

/** The stub of a lost value names this file, which never exists (damage.ts). */
export const LOST_FILE = 0;

/** `.damaged` is an empty file that makes a start check the value file with its number. */
export const valueFileName = (
  group: number,
  number: number,
  suffix: 'values' | 'damaged' = 'values',
): string => `${valueFilePrefix(group)}${number.toString(16).padStart(8, '0')}.${suffix}`;

/** The marks of a stub whose expiry has changed: its item has an older head, and that head has a deadline. */
export const MARK = { OLD_HEAD: 1, OLD_DEADLINE: 2 } as const;

/** The offset of a stub's item together with its marks, as `newStub` takes it. */
export const markedOffsetOf = (stub: RecordView): number => offsetOfStub(stub) + marksOfStub(stub);

/** The marks that describe the item of this stub after a change of its expiry. */
export const oldHeadMarksOf = (stub: RecordView): number =>
  MARK.OLD_HEAD | (keyOffsetOf(stub) === HEAD_BYTES_MAX ? MARK.OLD_DEADLINE : 0);

/** The offset of the key in a record's stored item. Pass `marks` unless the record is a stub in memory. */
export function keyOffsetOf(record: RecordView, marks = marksOfStub(record)): number {
  const isLong = marks === 0 ? record.deadline !== NO_DEADLINE : (marks & MARK.OLD_DEADLINE) !== 0;
  return isLong ? HEAD_BYTES_MAX : HEAD_BYTES_MAX - 8;
}

/** The length of that item. */
export const storedBytesOf = (record: RecordView, marks = marksOfStub(record)): number =>
  align8(keyOffsetOf(record, marks) + record.keyBytes + record.valueBytes);

function headCrc(bytes: Uint8Array, at: number, valueAt: number, { file, offset }: Place): number {
  const seed = getU32(bytes, at) ^ Math.imul(file, 0x9e37_79b1) ^ offset;
  return crc32c(bytes, at + FRAME_BYTES, valueAt, seed >>> 0);
}

/** Appends a record that has its value in `record.bytes`. */
export function putStored(sink: BlockSink, record: RecordView, database: number, place: Place) {
  const at = sink.reserve(FRAME_BYTES);
  putRecord(sink, record, database);
  putU32(sink.bytes, at, record.valueCrc);
  const valueAt = at + keyOffsetOf(record, 0) + record.keyBytes;
  putU32(sink.bytes, at + 4, headCrc(sink.bytes, at, valueAt, place));
}

/** Decodes an item that is known to be valid, and returns the offset after it. */
export function readStored(bytes: Uint8Array, at: number, record: RecordView): number {
  record.valueCrc = getU32(bytes, at);
  return readItem(bytes, at + FRAME_BYTES, Number.MAX_SAFE_INTEGER, record);
}

/**
 * Decodes and checks the item at `at`, which was read from `place`. Returns its length, or 0 if no
 * valid item starts there. If `bytes` ends too early to tell, it returns minus the length it needs.
 */
export function checkStored(bytes: Uint8Array, at: number, place: Place, record: RecordView) {
  if (at + HEAD_BYTES_MAX > bytes.length) return -HEAD_BYTES_MAX;
  const end = readStored(bytes, at, record);
  if (end < 0 || record.valueBytes === 0 || record.isCold) return 0;
  const { valueAt, valueBytes } = record;
  if (valueAt > bytes.length) return at - valueAt;
  if (headCrc(bytes, at, valueAt, place) !== getU32(bytes, at + 4)) return 0;
  if (end > bytes.length) return at - end;
  return crc32c(bytes, valueAt, valueAt + valueBytes) === record.valueCrc ? end - at : 0;
}
