/**
 * A change of the expiry reads no cold string, but watchers get that string with it. So the history notes where
 * it lies, as `u32 file · u32 offset · u32 bytes · u32 CRC32C`, and only a watcher's event reads it.
 */
import { getU32, putU32 } from '../../../base/bytes.ts';
import { crc32c } from '../../../base/crc32c.ts';
import { TYPE } from '../../commands/collection.ts';
import { COLD_STRING, HISTORY_VALUE_BYTES_MAX, type History } from '../history.ts';
import { recordAt } from '../stored-records.ts';
import {
  fileOfStub,
  HEAD_ONLY,
  newRecordView,
  offsetOfStub,
  type RecordView,
  type RecordWrite,
  readRecord,
} from '../table/record.ts';
import type { Table } from '../table/table.ts';
import type { Tables } from '../totals.ts';
import { keyOffsetOf } from './file-format.ts';
import type { KeyName } from './value-id.ts';
import { type ColdValues, READ_ATTEMPTS } from './values.ts';

type Store = Tables & Pick<Table, 'slab'>;

/** Puts the place of the string located last into `write`, or the string itself for other nodes. Returns its type for the history. */
export function describeUnread({ slab, address }: Table, write: RecordWrite, history: History) {
  if (write.isTyped || write.valueBytes > HISTORY_VALUE_BYTES_MAX) return TYPE.STRING;
  const [{ cold }, record] = [slab, newRecordView()];
  readRecord(slab.bytesAt(address), slab.offsetAt(address), record, HEAD_ONLY);
  const place = placeOf(record);
  const value = history.isForOthers ? readAt(cold, place) : null;
  if (value !== null) cold.onRead?.(value.length, true);
  write.value = value ?? place;
  [write.valueAt, write.valueBytes] = [0, write.value.length];
  return value === null ? COLD_STRING : TYPE.STRING;
}

/** Reads the string from its place, or else from its key. Null: the file is gone or damaged, and the key does not help. */
export function readReported(state: Store, { database, key }: KeyName, place: Uint8Array) {
  const value = readAt(state.slab.cold, place);
  const record = value === null ? recordAt(state, database, key, HEAD_ONLY) : null;
  if (record?.valueBytes !== getU32(place, 8) || record.valueCrc !== getU32(place, 12))
    return value;
  if (record.isCold) return readAt(state.slab.cold, placeOf(record));
  return record.bytes.subarray(record.valueAt, record.valueAt + record.valueBytes);
}

function placeOf(stub: RecordView): Uint8Array {
  const [place, offset] = [new Uint8Array(16), offsetOfStub(stub) + keyOffsetOf(stub)];
  const fields = [fileOfStub(stub), offset + stub.keyBytes, stub.valueBytes, stub.valueCrc];
  for (const [n, field] of fields.entries()) putU32(place, 4 * n, field);
  return place;
}

function readAt(cold: ColdValues, place: Uint8Array): Uint8Array | null {
  const [file, offset] = [cold.files.get(getU32(place, 0)), getU32(place, 4)];
  const value = new Uint8Array(getU32(place, 8));
  for (let left = READ_ATTEMPTS; left > 0 && offset < (file?.bytes ?? 0); left--) {
    const isRead = cold.readNow!(file!.name, offset, value);
    if (isRead && crc32c(value, 0, value.length) === getU32(place, 12)) return value;
  }
  return null;
}
