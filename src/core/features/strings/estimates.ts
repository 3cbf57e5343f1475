/**
 * The estimates that PFCOUNT has computed on this replica. They affect only speed.
 *
 * Redis keeps its estimate in the value. Here PFCOUNT is a read, so it must not change the value.
 */
import { getU32 } from '../../../base/bytes.ts';
import type { KeySpace, StringKey } from '../../commands/key-space.ts';
import { featureState } from '../../engine/hooks.ts';
import { CRC_AT } from '../../engine/table/record.ts';
import { storeOf } from '../../engine/transactions/call.ts';
import type { DraftKey } from '../../engine/transactions/draft-key.ts';

const ROWS = 4096;
/** A revision alone does not tell values apart: it repeats in other databases, and after a restore. */
const ROW = { HASH: 0, REVISION: 1, CRC: 2, ESTIMATE: 3, LENGTH: 4 } as const;

const rowsOf = featureState(() => new Float64Array(ROWS * ROW.LENGTH).fill(-1));

const rowAt = (key: StringKey): number => ROW.LENGTH * ((key as DraftKey).hashLow & (ROWS - 1));

function crcOf(keys: KeySpace, key: StringKey): number {
  const { slab } = storeOf(keys);
  const { address } = key as DraftKey;
  return getU32(slab.bytesAt(address), slab.offsetAt(address) + CRC_AT);
}

/** Returns the estimate of an existing key's value, or -1. Only a lone read may ask, because it then counts less work. */
export function recallEstimate(keys: KeySpace, key: StringKey): number {
  const rows = rowsOf(storeOf(keys));
  const at = rowAt(key);
  const isSame =
    rows[at + ROW.HASH] === (key as DraftKey).hashHigh &&
    rows[at + ROW.REVISION] === key.revision &&
    rows[at + ROW.CRC] === crcOf(keys, key);
  return isSame ? rows[at + ROW.ESTIMATE]! : -1;
}

export function rememberEstimate(keys: KeySpace, key: StringKey, estimate: number): void {
  const row = [(key as DraftKey).hashHigh, key.revision, crcOf(keys, key), estimate];
  rowsOf(storeOf(keys)).set(row, rowAt(key));
}
