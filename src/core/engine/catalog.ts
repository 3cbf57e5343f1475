/** The catalog: named records about the cluster, in a table that clients cannot name (ADR 0028). */

import { CATALOG } from '../types.ts';
import type { StoreState } from './state.ts';
import { recordAt } from './stored-records.ts';

export interface CatalogRecord {
  /** Valid until the store's next step. */
  readonly value: Uint8Array;
  readonly revision: number;
}

export function readCatalog(state: StoreState, name: Uint8Array): CatalogRecord | null {
  const record = recordAt(state, CATALOG, name);
  if (record === null) return null;
  const { bytes, valueAt, valueBytes, revision } = record;
  return { value: bytes.subarray(valueAt, valueAt + valueBytes), revision };
}
