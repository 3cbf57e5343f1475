/** Reads the stored keys of database 0 for an index. */

import type { Job } from '../../../budget/job.ts';
import type { Meter } from '../../../budget/meter.ts';
import { awaitValue, isLoss } from '../../../engine/cold/damage.ts';
import type { StoreState } from '../../../engine/state.ts';
import { HEAD_ONLY, readRecord } from '../../../engine/table/record.ts';
import { coversKey, type Definition, KEY_TYPES } from '../definitions/definition.ts';
import { analyze, type Outcome } from './analysis.ts';
import { nameIn } from './cells.ts';
import { findKey, sourceOf } from './key-source.ts';
import type { IndexUpdate } from './update.ts';

/** The name of the record at this address, if the index covers it and it has the index's type. */
export function coveredName(state: StoreState, address: number, definition: Definition) {
  const { slab, scratch, budget } = state;
  const { record } = scratch;
  readRecord(slab.bytesAt(address), slab.offsetAt(address), record, HEAD_ONLY);
  if (!record.isTyped || record.bytes[record.valueAt] !== KEY_TYPES[definition.keyType])
    return null;
  budget.spent += record.keyBytes;
  const name = nameIn(record.bytes, record);
  return coversKey(definition, name) ? name : null;
}

const MISSING = { outcome: null, bytes: 0 };

/**
 * Analyzes a key as it is stored, even if it has expired. `bytes` is what the key counts towards the quota.
 * It uses the draft, so no request may be running, and no pages may be uncommitted. A key with a lost value
 * counts as missing.
 */
export function* analyzeStored(
  state: StoreState,
  definition: Definition,
  name: string,
  meter: Meter,
  fingerprint = '',
): Job<{ readonly outcome: Outcome; readonly bytes: number }> {
  const { draft } = state.scratch.transaction;
  draft.begin(state);
  draft.logTime = 0;
  try {
    const key = findKey(draft, name);
    const source = sourceOf(draft, key, definition, 'stored');
    const outcome = yield* analyze(definition, source, meter, fingerprint);
    return { outcome, bytes: key.logicalBytes };
  } catch (error) {
    if (isLoss(error)) return MISSING;
    throw error;
  } finally {
    draft.end();
  }
}

/**
 * Makes the index hold the key as it is stored, and commits the pages. No request may be running. If the key or the
 * index's own tree has a damaged value, the changes are undone, and are made again after the repair.
 */
export function* indexStored(
  state: StoreState,
  definition: Definition,
  name: string,
  update: IndexUpdate,
  isRemoved = false,
) {
  for (;;) {
    const undo = update.checkpoint();
    try {
      const stored = isRemoved
        ? MISSING
        : yield* analyzeStored(
            state,
            definition,
            name,
            update,
            update.fingerprintOf(definition, name),
          );
      yield* update.put(definition, name, stored.outcome);
      state.pages.commit();
      return stored;
    } catch (error) {
      undo();
      if (!awaitValue(state, error)) return MISSING;
      yield;
    }
  }
}
