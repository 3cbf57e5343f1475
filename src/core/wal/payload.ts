/**
 * Encodes records as the parts of one gather write, and decodes them.
 *
 * 1. Entry bytes go to the disk without being copied. But a flush of one block is assembled in a
 *    reused buffer: the copy costs less than a new buffer and the views of its parts.
 * 2. A flush is valid only if the chained CRC, each record's CRC, each entry body's CRC, the count
 *    and the length all match.
 */
import { assert } from '../../base/assert.ts';
import { fromHex } from '../../base/bytes.ts';
import { crc32c } from '../../base/crc32c.ts';
import type { StoreId } from '../../base/units.ts';
import { ENTRY_HEADER_BYTES } from '../entry.ts';
import {
  BLOCK_BYTES,
  FLUSH_HEADER_BYTES,
  type FlushHeader,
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

type Head = Omit<FlushHeader, 'payloadCrc'>;

export class FlushEncoder {
  readonly #storeId: StoreId;
  readonly #storeIdBytes: Uint8Array;
  /** The segment of the last flush, and its salt. */
  #sequence = -1;
  #salt = 0;
  /** The parts of a completed flush of one block. */
  #spare: readonly Uint8Array[] | null = null;

  constructor(storeId: StoreId) {
    this.#storeId = storeId;
    this.#storeIdBytes = fromHex(storeId);
  }

  /** The parts of a flush. Their total length is a multiple of 4096. */
  encode(header: Head, records: readonly LoggedRecord[]): readonly Uint8Array[] {
    const usedBytes = FLUSH_HEADER_BYTES + header.payloadBytes;
    if (usedBytes <= BLOCK_BYTES) {
      const block = this.#spare ?? [new Uint8Array(BLOCK_BYTES)];
      this.#spare = null;
      this.#write(block[0]!.fill(0), header, records, null);
      return block;
    }
    let ownBytes = FLUSH_HEADER_BYTES;
    for (const logged of records) ownBytes += encodedBytes(logged);
    const parts: Uint8Array[] = [];
    this.#write(new Uint8Array(ownBytes), header, records, parts);
    const paddingBytes = flushBytes(header.payloadBytes) - usedBytes;
    if (paddingBytes > 0) parts.push(PADDING.subarray(0, paddingBytes));
    return parts;
  }

  /** Call it only after the disk has completed the write of `parts`. */
  recycle(parts: readonly Uint8Array[]): void {
    if (parts.length === 1 && parts[0]!.length === BLOCK_BYTES) this.#spare = parts;
  }

  /** Adds the pieces of `own` and the entries to `parts`. Without it, copies the entries into `own`. */
  #write(
    own: Uint8Array,
    header: Head,
    records: readonly LoggedRecord[],
    parts: Uint8Array[] | null,
  ): void {
    const { sequence, offset } = header.position;
    if (sequence !== this.#sequence) this.#salt = segmentSalt(this.#storeId, sequence) | 0;
    this.#sequence = sequence;
    const salt = this.#salt;
    let crc = writeFlushHeader(own, this.#storeIdBytes, header);
    let at = FLUSH_HEADER_BYTES;
    let partFrom = 0;
    let position = offset + FLUSH_HEADER_BYTES;
    for (const logged of records) {
      const end = at + encodedBytes(logged);
      writeRecord(own, at, logged, salt ^ position);
      crc = crc32c(own, at, end, crc);
      at = end;
      position += logged.bytes;
      if (logged.record.kind !== 'entry') continue;
      const entry = logged.record.bytes;
      crc = crc32c(entry, 0, ENTRY_HEADER_BYTES, crc);
      if (parts === null) {
        own.set(entry, at);
        at += entry.length;
      } else {
        parts.push(own.subarray(partFrom, at), entry);
        partFrom = at;
      }
    }
    sealFlushHeader(own, crc);
    if (parts === null) return;
    assert(at === own.length, 'internal', 'flush parts do not add up');
    if (partFrom < own.length) parts.push(own.subarray(partFrom));
  }
}

/** For a single flush. */
export const encodeFlush = (
  storeId: StoreId,
  header: Head,
  records: readonly LoggedRecord[],
): readonly Uint8Array[] => new FlushEncoder(storeId).encode(header, records);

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
