/** Reads the stored keys of database 0 for an index. */

import type { Job } from '../../../budget/job.ts';
import type { Meter } from '../../../budget/meter.ts';
import { awaitValue } from '../../../engine/cold/damage.ts';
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

/**
 * Analyzes a key as it is stored, even if it has expired. `bytes` is what the key counts towards the quota.
 * It uses the draft, so no request may be running, and no pages may be uncommitted. It waits for a damaged
 * value, and a key with a lost one counts as missing.
 */
export function* analyzeStored(
  state: StoreState,
  definition: Definition,
  name: string,
  meter: Meter,
  fingerprint = '',
): Job<{ readonly outcome: Outcome; readonly bytes: number }> {
  const { draft } = state.scratch.transaction;
  for (;;) {
    draft.begin(state);
    draft.logTime = 0;
    const attempt = new Attempt(meter);
    try {
      const key = findKey(draft, name);
      const source = sourceOf(draft, key, definition, 'stored');
      const outcome = yield* analyze(definition, source, attempt, fingerprint);
      const bytes = key.logicalBytes;
      draft.end();
      return { outcome, bytes };
    } catch (error) {
      draft.end();
      meter.spend(-attempt.work);
      if (!awaitValue(state, error)) return { outcome: null, bytes: 0 };
      yield;
    }
  }
}

/** The work of a step is replicated, so an attempt that has met a damaged value must take its own back. */
class Attempt implements Meter {
  work = 0;
  readonly #meter: Meter;

  constructor(meter: Meter) {
    this.#meter = meter;
  }

  spend(work: number): void {
    this.work += work;
    this.#meter.spend(work);
  }

  get isDue(): boolean {
    return this.#meter.isDue;
  }
}

/** Makes the index hold the key as it is stored. The conditions of `analyzeStored` hold. */
export function* indexStored(
  state: StoreState,
  definition: Definition,
  name: string,
  update: IndexUpdate,
) {
  const fingerprint = update.fingerprintOf(definition, name);
  const stored = yield* analyzeStored(state, definition, name, update, fingerprint);
  yield* update.put(definition, name, stored.outcome);
  return stored;
}
