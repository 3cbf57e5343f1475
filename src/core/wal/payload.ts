/**
 * Encodes records as the parts of one gather write, and decodes them.
 *
 * 1. Entry bytes go to the disk without being copied.
 * 2. A flush is valid only if the chained CRC, each record's CRC, each entry body's CRC, the count
 *    and the length all match.
 */
import { assert } from '../../base/assert.ts';
import { crc32c } from '../../base/crc32c.ts';
import type { StoreId } from '../../base/units.ts';
import { ENTRY_HEADER_BYTES } from '../entry.ts';
import type { FlushHeader } from './flush.ts';
import {
  BLOCK_BYTES,
  FLUSH_HEADER_BYTES,
  flushBytes,
  payloadSeed,
  sealFlushHeader,
  segmentSalt,
  writeFlushHeader,
} from './flush.ts';
import type { LoggedRecord } from './record.ts';
import { encodedBytes, RECORD_HEADER_BYTES, readRecord, writeRecord } from './record.ts';

/** Zeros that pad a flush. Never modified. */
const PADDING = new Uint8Array(BLOCK_BYTES);

/** The parts of a flush. Their total length is a multiple of 4096. */
export function encodeFlush(
  storeId: StoreId,
  header: Omit<FlushHeader, 'payloadCrc'>,
  records: readonly LoggedRecord[],
): Uint8Array[] {
  const paddingBytes = flushBytes(header.payloadBytes) - FLUSH_HEADER_BYTES - header.payloadBytes;
  let ownBytes = FLUSH_HEADER_BYTES;
  for (const logged of records) ownBytes += encodedBytes(logged);
  const own = new Uint8Array(ownBytes);
  const salt = segmentSalt(storeId, header.position.sequence);
  const parts: Uint8Array[] = [];
  let crc = writeFlushHeader(own, storeId, header);
  let at = FLUSH_HEADER_BYTES;
  let partFrom = 0;
  let position = header.position.offset + FLUSH_HEADER_BYTES;
  for (const logged of records) {
    writeRecord(own, at, logged, salt ^ position);
    crc = crc32c(own, at, at + encodedBytes(logged), crc);
    at += encodedBytes(logged);
    position += logged.bytes;
    if (logged.record.kind !== 'entry') continue;
    const entry = logged.record.bytes;
    crc = crc32c(entry, 0, ENTRY_HEADER_BYTES, crc);
    parts.push(own.subarray(partFrom, at), entry);
    partFrom = at;
  }
  sealFlushHeader(own, crc);
  assert(at === own.length, 'internal', 'flush parts do not add up');
  if (partFrom < own.length) parts.push(own.subarray(partFrom));
  if (paddingBytes > 0) parts.push(PADDING.subarray(0, paddingBytes));
  return parts;
}

/** The records of the flush with this header, or null if any check fails. */
export function readFlushRecords(
  bytes: Uint8Array,
  header: FlushHeader,
  salt: number,
): LoggedRecord[] | null {
  const from = header.position.offset + FLUSH_HEADER_BYTES;
  const end = from + header.payloadBytes;
  if (header.position.offset + flushBytes(header.payloadBytes) > bytes.length) return null;
  const records: LoggedRecord[] = [];
  let crc = payloadSeed(bytes, header.position.offset);
  let at = from;
  while (at < end) {
    const logged = readRecord(bytes, at, end, salt);
    if (logged === null || !logged.intact) return null;
    const isEntry = logged.record.kind === 'entry';
    const coveredBytes = isEntry ? RECORD_HEADER_BYTES + ENTRY_HEADER_BYTES : logged.bytes;
    crc = crc32c(bytes, at, at + coveredBytes, crc);
    records.push(logged);
    at += logged.bytes;
  }
  if (at !== end || crc !== header.payloadCrc || records.length !== header.count) return null;
  return records;
}

/**
 * Finds all valid records in bytes [from, to) of a segment, in order. Records start at multiples of
 * 8. An entry with a damaged body is returned as not `intact`.
 */
export function salvageRecords(
  bytes: Uint8Array,
  from: number,
  to: number,
  salt: number,
): LoggedRecord[] {
  const end = Math.min(to, bytes.length);
  const records: LoggedRecord[] = [];
  let at = from;
  while (at < end) {
    const logged = readRecord(bytes, at, end, salt);
    if (logged !== null) records.push(logged);
    at += logged === null ? 8 : logged.bytes;
  }
  return records;
}
