/** Gives a running snapshot the records that are about to change. */
import { HEAD_ONLY, type RecordView, readRecord } from '../table/record.ts';
import type { Slab } from '../table/slab.ts';
import type { Table } from '../table/table.ts';
import type { SnapshotWriter } from './writer.ts';

/** The fields of the store's state that this file uses. */
interface Saving {
  snapshot: SnapshotWriter | null;
  snapshotAbandoned: boolean;
  readonly slab: Slab;
  readonly scratch: { readonly record: RecordView };
}

/** Gives a running snapshot the record that the table located last. Returns the bytes that adds. */
export function saveLocated(state: Saving, table: Table): number {
  const { snapshot, slab } = state;
  if (snapshot === null || !snapshot.sources.includes(table)) return 0;
  const { record } = state.scratch;
  readRecord(slab.bytesAt(table.address), slab.offsetAt(table.address), record, HEAD_ONLY);
  const { pendingBytes } = snapshot;
  snapshot.saveRecord(record, table);
  dropFullSnapshot(state);
  return snapshot.pendingBytes - pendingBytes;
}

/** Abandons a snapshot whose buffer is full, because apply never waits for one. */
export function dropFullSnapshot(state: Saving): void {
  if (state.snapshot === null || !state.snapshot.isFull) return;
  state.snapshot = null;
  state.snapshotAbandoned = true;
}
