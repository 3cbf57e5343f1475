/** Reads the records of a store between its steps. A view is valid until the store's next step. */

import { TableIterator } from './table/iterator.ts';
import { newRecordView, type RecordView, readRecord } from './table/record.ts';
import type { Table } from './table/table.ts';
import type { Tables } from './totals.ts';

/** Yields one view, which it reuses for each record. */
export function* recordsOf(table: Table, isHeadOnly = false): Generator<RecordView> {
  const [record, walk, { slab }] = [newRecordView(), new TableIterator(table), table];
  for (walk.seek(0, 0); walk.address !== 0; walk.next()) {
    readRecord(slab.bytesAt(walk.address), slab.offsetAt(walk.address), record, isHeadOnly);
    yield record;
  }
}

/** Returns the key's record even if it has expired, or null. */
export function recordAt(state: Tables, database: number, key: Uint8Array, isHeadOnly = false) {
  const table = state.tables.find((it) => it.database === database);
  if (table === undefined || !table.locate(key, 0, key.length)) return null;
  const [record, { slab, address }] = [newRecordView(), table];
  readRecord(slab.bytesAt(address), slab.offsetAt(address), record, isHeadOnly);
  return record;
}
