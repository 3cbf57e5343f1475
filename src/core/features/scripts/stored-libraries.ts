/** A group's libraries outside any request. The bytes are valid until the store's next step. */
import { latin1 } from '../../commands/arguments.ts';
import { readCatalog } from '../../engine/catalog.ts';
import type { StoreState } from '../../engine/state.ts';
import { ADOPTED_RECORD, LIBRARIES_RECORD, libraryKey, readList } from './functions/records.ts';

/** Their records, in the order of their names. */
export function storedLibraries(state: StoreState): Uint8Array[] {
  const list = readCatalog(state, LIBRARIES_RECORD);
  const names = list === null ? [] : [...readList(list.value).keys()];
  return names.map((name) => readCatalog(state, libraryKey(name))!.value);
}

/** 0: the group has never had one. */
export const librariesRevision = (state: StoreState): number =>
  readCatalog(state, LIBRARIES_RECORD)?.revision ?? 0;

/** The `librariesRevision` of group 0 that this group has copied. */
export function adoptedRevision(state: StoreState): number {
  const record = readCatalog(state, ADOPTED_RECORD);
  return record === null ? 0 : Number(latin1(record.value));
}
