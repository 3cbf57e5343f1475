/** The catalog: named records about the cluster, in a table that clients cannot name (ADR 0028). */
import { newCommandView, readCommand } from '../command.ts';
import { ListReader } from '../commands/payload-reader.ts';

import { storeCommand } from '../commands/table.ts';
import { ENTRY_HEADER_BYTES, ENTRY_KIND, entryKind } from '../entry.ts';
import { CATALOG, OPERATION } from '../types.ts';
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

/** `mayChangeUsers` for one entry at a time. The function keeps its last entry in memory. */
export function newUsersFilter(): (entry: Uint8Array) => boolean {
  const list = new ListReader();
  return (entry) => mayChangeUsers([entry], list);
}

/**
 * Whether one of the entries may change the users or the revoked certificates. Such commands come
 * first in their payload.
 */
export function mayChangeUsers(entries: readonly Uint8Array[], list = new ListReader()): boolean {
  const view = newCommandView();
  for (const entry of entries) {
    if (entryKind(entry) !== ENTRY_KIND.COMMANDS) continue;
    const { length } = entry;
    for (let at = ENTRY_HEADER_BYTES; at < length; at += view.size) {
      if (!readCommand(entry, at, length, view)) break;
      if (view.operation !== OPERATION.COMMANDS) continue;
      list.begin(entry, view.valueAt, view.valueAt + view.valueBytes);
      const command = list.conditions === 0 && list.nextCommand() ? storeCommand(list.args) : null;
      if (command?.record === 'users' || command?.record === 'revoked') return true;
    }
  }
  return false;
}
