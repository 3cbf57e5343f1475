/** Reads the records of a store between its steps. A view is valid until the store's next step. */

import { TableIterator } from './table/iterator.ts';
import {
  fileOfStub,
  HEAD_ONLY,
  newRecordView,
  offsetOfStub,
  type RecordView,
  readRecord,
} from './table/record.ts';
import type { Table } from './table/table.ts';
import type { Tables } from './totals.ts';

const ADDRESSES = 0x1_0000_0000;

/** Yields one view, which it reuses for each record. */
export function* recordsOf(table: Table, isHeadOnly = false): Generator<RecordView> {
  const [record, walk, { slab }] = [newRecordView(), new TableIterator(table), table];
  for (walk.seek(0, 0); walk.address !== 0; walk.next()) {
    readRecord(slab.bytesAt(walk.address), slab.offsetAt(walk.address), record, isHeadOnly);
    yield record;
  }
}

/**
 * Like `recordsOf` with HEAD_ONLY, but the cold records come last and in the order of their files. In the
 * order of hashes, each value would cost a seek. It needs eight bytes for each cold record.
 */
export function* headsInFileOrder(table: Table): Generator<RecordView> {
  const [record, walk, { slab }] = [newRecordView(), new TableIterator(table), table];
  const read = (address: number): RecordView => {
    readRecord(slab.bytesAt(address), slab.offsetAt(address), record, HEAD_ONLY);
    return record;
  };
  // A safe integer has room for the address, and for the upper 21 bits of the offset.
  const placesByFile = new Map<number, number[]>();
  for (walk.seek(0, 0); walk.address !== 0; walk.next()) {
    if (read(walk.address).isCold) {
      const places = placesByFile.getOrInsertComputed(fileOfStub(record), () => []);
      places.push((offsetOfStub(record) >>> 11) * ADDRESSES + walk.address);
    } else yield record;
  }
  for (const [, places] of [...placesByFile].sort(([left], [right]) => left - right))
    for (const place of Float64Array.from(places).sort()) yield read(place % ADDRESSES);
}

/** Returns the key's record even if it has expired, or null. */
export function recordAt(state: Tables, database: number, key: Uint8Array, isHeadOnly = false) {
  const table = state.tables.find((it) => it.database === database);
  if (table === undefined || !table.locate(key, 0, key.length)) return null;
  const [record, { slab, address }] = [newRecordView(), table];
  readRecord(slab.bytesAt(address), slab.offsetAt(address), record, isHeadOnly);
  return record;
}
