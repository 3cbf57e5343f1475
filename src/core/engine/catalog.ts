/** The catalog: named records about the cluster, in a table that clients cannot name (ADR 0028). */

import { CATALOG } from '../types.ts';
import type { StoreState } from './state.ts';
import { newRecordView, readRecord } from './table/record.ts';

export interface CatalogRecord {
  /** Valid until the store's next step. */
  readonly value: Uint8Array;
  readonly revision: number;
}

export function readCatalog({ tables, slab }: StoreState, name: Uint8Array): CatalogRecord | null {
  const table = tables.find(({ database }) => database === CATALOG);
  if (table === undefined || !table.locate(name, 0, name.length)) return null;
  const record = newRecordView();
  readRecord(slab.bytesAt(table.address), slab.offsetAt(table.address), record);
  const { bytes, valueAt, valueBytes, revision } = record;
  return { value: bytes.subarray(valueAt, valueAt + valueBytes), revision };
}
