/**
 * Names a value in the same way on every replica, wherever it lies. Little-endian.
 *
 *   0  u64 revision            12  u32 CRC32C of the value
 *   8  u32 value bytes         16  u32 bits 0…23 key bytes · 24…31 database       20  the key
 */
import { getU32, getU64, isSafeU64, putU32, putU64 } from '../../../base/bytes.ts';
import { equalRanges } from '../../../base/copy.ts';
import { DATABASES, PAGES } from '../../types.ts';
import type { RecordView } from '../table/record.ts';

const HEAD_BYTES = 20;

export interface KeyName {
  readonly database: number;
  readonly key: Uint8Array;
}

/** A long element of a collection is a blob. Its database is PAGES, and its key is the blob's id. */
export interface ValueId extends KeyName {
  readonly revision: number;
  readonly valueBytes: number;
  readonly valueCrc: number;
}

export function idOfRecord(record: RecordView, database: number): ValueId {
  const { bytes, keyAt, keyBytes, revision, valueBytes, valueCrc } = record;
  return { database, key: bytes.slice(keyAt, keyAt + keyBytes), revision, valueBytes, valueCrc };
}

/** It does not compare the database, which a record does not have. */
export const isRecordOf = (record: RecordView, id: ValueId): boolean =>
  record.revision === id.revision &&
  record.valueCrc === id.valueCrc &&
  record.valueBytes === id.valueBytes &&
  record.keyBytes === id.key.length &&
  equalRanges(record.bytes, record.keyAt, id.key, 0, record.keyBytes);

export const valueIdBytes = ({ key }: ValueId): number => HEAD_BYTES + key.length;

export function encodeValueId(id: ValueId): Uint8Array {
  const bytes = new Uint8Array(valueIdBytes(id));
  putU64(bytes, 0, id.revision);
  putU32(bytes, 8, id.valueBytes);
  putU32(bytes, 12, id.valueCrc);
  putU32(bytes, 16, id.key.length | (id.database << 24));
  bytes.set(id.key, HEAD_BYTES);
  return bytes;
}

/** Decodes the id at the start of `bytes`. Null: it is malformed, or names a table whose values stay in memory. */
export function decodeValueId(bytes: Uint8Array): ValueId | null {
  if (bytes.length < HEAD_BYTES || !isSafeU64(bytes, 0)) return null;
  const [end, database] = [HEAD_BYTES + (getU32(bytes, 16) & 0xff_ffff), bytes[19]!];
  if (end > bytes.length || (database >= DATABASES && database !== PAGES)) return null;
  return {
    database,
    key: bytes.slice(HEAD_BYTES, end),
    revision: getU64(bytes, 0),
    valueBytes: getU32(bytes, 8),
    valueCrc: getU32(bytes, 12),
  };
}
