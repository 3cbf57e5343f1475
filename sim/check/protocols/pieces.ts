/** What a store holds of staged words (ADR 0132). */
import type { StoreState } from '../../../src/core/engine/state.ts';
import { recordsOf } from '../../../src/core/engine/stored-records.ts';
import { CATALOG, STAGED_MARK } from '../../../src/core/types.ts';

export function stagedParts({ tables }: StoreState): number {
  const catalog = tables.find(({ database }) => database === CATALOG);
  let parts = 0;
  for (const { bytes, keyAt } of catalog === undefined ? [] : recordsOf(catalog))
    if (bytes[keyAt] === STAGED_MARK) parts++;
  return parts;
}
