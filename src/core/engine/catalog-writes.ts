/** Writes of the store itself to its catalog. The commands of clients write there through a draft. */
import { CATALOG } from '../types.ts';
import { storeRecord } from './changes.ts';
import { select } from './databases.ts';
import type { StoreState } from './state.ts';
import { NO_DEADLINE } from './table/record.ts';

/** Stores a record without a draft, so no limit can refuse it. Database 0 is selected afterwards. */
export function writeCatalog(
  state: StoreState,
  name: Uint8Array,
  value: Uint8Array,
  revision: number,
): void {
  const { write } = state.scratch;
  select(state, CATALOG);
  state.table.locate(name, 0, name.length);
  write.key = name;
  write.keyAt = 0;
  write.keyBytes = name.length;
  write.value = value;
  write.valueAt = 0;
  write.valueBytes = value.length;
  write.deadline = NO_DEADLINE;
  write.revision = revision;
  write.isTyped = false;
  storeRecord(state);
  select(state, 0);
}
