/**
 * Records and sessions in the blocks of a snapshot.
 *
 *   record                                   session
 *    0  u32 key bytes; 30 typed, 31 deadline  0  u64 id
 *    4  u24 value bytes, u8 database          8  u64 floor
 *    8  u64 revision                         16  u64 last use
 *   16  only then: u64 deadline              24  u64 log time of the last use
 *    .  key, value, zero padding to 8        32  u32 results, u32 zero
 *                                            40  results, ascending:
 *                                                 0  u64 sequence
 *                                                 8  u64 revision
 *                                                16  u32 value bytes; 2^32 - 1: not kept
 *                                                20  u8 status, u8 zero, u16 zero
 *                                                24  value, zero padding to 8
 *
 * Only a node's own snapshots have stubs. A stub has bit 29 in its first word, and in place of the value:
 * u32 value bytes, u32 CRC32C of the value, u32 file, u32 offset, and a collection's skeleton.
 *
 * A result of more than 4 KiB is not among these. It has a block of its own, with the session's u64
 * id before it.
 */
import { align8, getU32, getU64, isSafeU64, putU32, putU64 } from '../../../base/bytes.ts';
import { copyBytes } from '../../../base/copy.ts';
import { crc32c, joinCrc32c } from '../../../base/crc32c.ts';
import { CELL_PART_BYTES_MAX, EMPTY, type Span } from '../../commands/collection.ts';
import {
  PAGES,
  SESSION_RESULT_BYTES_MAX,
  SESSION_WINDOW,
  STORED_KEY_BYTES_MAX,
  VALUE_BYTES_MAX,
} from '../../types.ts';
import type { Place } from '../cold/file-format.ts';
import { skeletonOf } from '../collections/typed-value.ts';
import type { Session, SessionFields } from '../sessions/sessions.ts';
import { type CachedResult, NO_VALUE } from '../sessions/window.ts';
import {
  copyKeyAndValue,
  FILE_BITS,
  NO_DEADLINE,
  newRecordView,
  PLACE_BYTES,
  type RecordView,
  STUB,
  skeletonBytesOf,
} from '../table/record.ts';
import { areSafe, BLOCK_KIND, type BlockSink } from './format.ts';

const HAS_DEADLINE = 0x8000_0000;
const TYPED = 0x4000_0000;
const IS_STUB = 0x2000_0000;
const STUB_BYTES = 8 + PLACE_BYTES;
const NOT_CACHED = 0xffff_ffff;
const SESSION_BYTES = 40;
const RESULT_BYTES = 24;

const DATABASE_AT = 7;
const PADDING = new Uint8Array(8);
/** The first two words of an item. It holds nothing between calls. */
const LENGTHS = new Uint8Array(8);

/** A stub must have been read with HEAD_ONLY. */
export function putRecord(sink: BlockSink, record: RecordView, database: number): void {
  const hasDeadline = record.deadline !== NO_DEADLINE;
  const fixed = hasDeadline ? 24 : 16;
  const { isCold, keyBytes } = record;
  const valueBytes = isCold ? STUB_BYTES + skeletonBytesOf(record) : record.valueBytes;
  const at = sink.reserve(fixed + keyBytes + valueBytes);
  const { bytes } = sink;
  const flags = (hasDeadline ? HAS_DEADLINE : 0) + (record.isTyped ? TYPED : 0);
  putU32(bytes, at, keyBytes + flags + (isCold ? IS_STUB : 0));
  putU32(bytes, at + 4, valueBytes);
  bytes[at + DATABASE_AT] = database;
  putU64(bytes, at + 8, record.revision);
  if (hasDeadline) putU64(bytes, at + 16, record.deadline);
  const valueAt = at + fixed + keyBytes;
  if (!isCold) {
    copyKeyAndValue(bytes, at + fixed, valueAt, record);
    return;
  }
  copyBytes(bytes, at + fixed, record.bytes, record.keyAt, keyBytes);
  putU32(bytes, valueAt, record.valueBytes);
  putU32(bytes, valueAt + 4, record.valueCrc);
  copyBytes(bytes, valueAt + 8, record.bytes, record.valueAt - PLACE_BYTES, valueBytes - 8);
}

/** Writes the stub for the item at `at`, which `item` has decoded. Its value now lies at that place. */
export function putStub(sink: BlockSink, item: RecordView, at: number, { file, offset }: Place) {
  const skeleton = item.isTyped ? skeletonOf(item.bytes, item.valueAt) : EMPTY;
  const to = sink.reserve(item.valueAt - at + STUB_BYTES + skeleton.bytes);
  const [{ bytes }, valueAt] = [sink, to + item.valueAt - at];
  copyBytes(bytes, to, item.bytes, at, item.valueAt - at);
  putU32(bytes, to, getU32(bytes, to) + IS_STUB);
  putU32(bytes, to + 4, getU32(bytes, to + 4) - item.valueBytes + STUB_BYTES + skeleton.bytes);
  putU32(bytes, valueAt, item.valueBytes);
  putU32(bytes, valueAt + 4, item.valueCrc);
  putU32(bytes, valueAt + 8, (file | ((item.valueBytes & STUB) << 8)) >>> 0);
  putU32(bytes, valueAt + 12, offset);
  copyBytes(bytes, valueAt + STUB_BYTES, skeleton.source, skeleton.at, skeleton.bytes);
}

/** Copies a block's body, without the records that `takes` has taken. False: it is malformed. */
export function copyItems(
  body: Uint8Array,
  sink: BlockSink,
  takes: (item: RecordView, at: number, sink: BlockSink) => boolean,
): boolean {
  const item = newRecordView();
  if (sink.kind !== BLOCK_KIND.RECORDS) sink.append(body, 0, body.length);
  for (let at = 0, end = 0; sink.kind === BLOCK_KIND.RECORDS && at < body.length; at = end) {
    end = readItem(body, at, body.length, item);
    if (end < 0) return false;
    if (!takes(item, at, sink)) sink.append(body, at, end);
  }
  return true;
}

/** After `readItem` of a stub: gives `record` the length and the CRC of the value that it stands for. */
export function readStubItem(record: RecordView) {
  const { bytes, valueAt, valueBytes } = record;
  record.valueBytes = getU32(bytes, valueAt);
  record.valueCrc = getU32(bytes, valueAt + 4);
  const place = {
    file: getU32(bytes, valueAt + 8) & FILE_BITS,
    offset: getU32(bytes, valueAt + 12),
  };
  const skeleton: Span = {
    source: bytes,
    at: valueAt + STUB_BYTES,
    bytes: valueBytes - STUB_BYTES,
  };
  return { place, skeleton };
}

/** After `readStubItem` of the stub at `at`: the CRC of the item that it stands for. */
export function crcOfFullItem(stub: RecordView, at: number): number {
  const { bytes, keyBytes, valueAt, valueBytes, valueCrc } = stub;
  putU32(LENGTHS, 0, getU32(bytes, at) - IS_STUB);
  putU32(LENGTHS, 4, valueBytes);
  LENGTHS[DATABASE_AT] = itemDatabase(bytes, at);
  const head = crc32c(bytes, at + 8, valueAt, crc32c(LENGTHS, 0, 8));
  return crc32c(PADDING, 0, -(keyBytes + valueBytes) & 7, joinCrc32c(head, valueCrc, valueBytes));
}

/** Decodes the record at `at` into `record`. Returns the next offset, or -1 if malformed. */
export function readItem(bytes: Uint8Array, at: number, end: number, record: RecordView): number {
  if (end - at < 16 || !isSafeU64(bytes, at + 8)) return -1;
  const first = getU32(bytes, at);
  const hasDeadline = first >= HAS_DEADLINE;
  const fixed = hasDeadline ? 24 : 16;
  record.bytes = bytes;
  record.keyBytes = first & (IS_STUB - 1);
  record.isCold = (first & IS_STUB) !== 0;
  record.isTyped = (first & TYPED) !== 0;
  record.valueBytes = getU32(bytes, at + 4) & 0xff_ffff;
  const valueBytesMax = itemDatabase(bytes, at) === PAGES ? CELL_PART_BYTES_MAX : VALUE_BYTES_MAX;
  if (record.keyBytes > STORED_KEY_BYTES_MAX || record.valueBytes > valueBytesMax) return -1;
  if (record.isCold && (record.valueBytes < STUB_BYTES || record.valueBytes > STUB_BYTES + 255))
    return -1;
  const next = at + align8(fixed + record.keyBytes + record.valueBytes);
  if (next > end || (hasDeadline && !isSafeU64(bytes, at + 16))) return -1;
  record.revision = getU64(bytes, at + 8);
  record.deadline = hasDeadline ? getU64(bytes, at + 16) : NO_DEADLINE;
  record.keyAt = at + fixed;
  record.valueAt = record.keyAt + record.keyBytes;
  return next;
}

/** The database of the record at `at`. */
export const itemDatabase = (bytes: Uint8Array, at: number): number => bytes[at + DATABASE_AT]!;

/** Writes the session and its small results. Returns the sequences of the large ones. */
export function putSession(sink: BlockSink, session: Session): number[] {
  const { results } = session;
  const isLarge = (sequence: number): boolean =>
    (results.valueOf(sequence)?.length ?? 0) > SESSION_RESULT_BYTES_MAX;
  const sequences = results.sequences(session.floor);
  const large = sequences.filter(isLarge);
  const at = sink.reserve(SESSION_BYTES);
  putU64(sink.bytes, at, session.id);
  putU64(sink.bytes, at + 8, session.floor);
  putU64(sink.bytes, at + 16, session.lastUse);
  putU64(sink.bytes, at + 24, session.lastUsedTime);
  putU32(sink.bytes, at + 32, results.count - large.length);
  putU32(sink.bytes, at + 36, 0);
  for (const sequence of sequences) if (!isLarge(sequence)) putResult(sink, session, sequence);
  return large;
}

export function putLargeResult(sink: BlockSink, session: Session, sequence: number): void {
  const at = sink.reserve(8);
  putU64(sink.bytes, at, session.id);
  putResult(sink, session, sequence);
}

function putResult(sink: BlockSink, { results }: Session, sequence: number): void {
  const value = results.valueOf(sequence);
  const at = sink.reserve(RESULT_BYTES + (value?.length ?? 0));
  const { bytes } = sink;
  putU64(bytes, at, sequence);
  putU64(bytes, at + 8, results.revisionOf(sequence));
  putU32(bytes, at + 16, value === null ? NOT_CACHED : value.length);
  putU32(bytes, at + 20, results.statusOf(sequence));
  if (value !== null) bytes.set(value, at + RESULT_BYTES);
}

/** The session at `at`, whose results follow at `at` + 40; null: malformed. */
export function readSession(
  bytes: Uint8Array,
  at: number,
  end: number,
): (SessionFields & { readonly resultCount: number }) | null {
  if (end - at < SESSION_BYTES || !areSafe(bytes, at, [0, 8, 16, 24])) return null;
  const resultCount = getU32(bytes, at + 32);
  if (resultCount > SESSION_WINDOW) return null;
  return {
    floor: getU64(bytes, at + 8),
    id: getU64(bytes, at),
    lastUse: getU64(bytes, at + 16),
    lastUsedTime: getU64(bytes, at + 24),
    resultCount,
  };
}

export const resultsAt = (sessionAt: number): number => sessionAt + SESSION_BYTES;

export type DecodedResult = CachedResult & { readonly sequence: number; readonly next: number };

/** The result at `at`; `next` is where it ends; null: malformed. Copies the value. */
export function readResult(
  bytes: Uint8Array,
  at: number,
  end: number,
  bytesMax = SESSION_RESULT_BYTES_MAX,
): DecodedResult | null {
  if (end - at < RESULT_BYTES || !areSafe(bytes, at, [0, 8])) return null;
  const size = getU32(bytes, at + 16);
  const kept = size === NOT_CACHED ? 0 : size;
  const next = at + align8(RESULT_BYTES + kept);
  if (kept > bytesMax || next > end || getU32(bytes, at + 20) > 255) return null;
  const valueAt = at + RESULT_BYTES;
  const value = kept === 0 ? NO_VALUE : bytes.slice(valueAt, valueAt + kept);
  return {
    sequence: getU64(bytes, at),
    revision: getU64(bytes, at + 8),
    status: bytes[at + 20]!,
    value: size === NOT_CACHED ? null : value,
    next,
  };
}
