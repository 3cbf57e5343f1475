/** Invariants of the repair machine. */
import { assert } from '../../base/assert.ts';
import type { RepairState } from './state.ts';

export function checkRepair(state: RepairState): void {
  const { config, missing, rounds, failedRounds } = state;
  assert(
    missing.length <= config.missing.length,
    'internal',
    'more entries are missing than at the start',
  );
  assert(failedRounds <= rounds, 'internal', 'more failed rounds than rounds');
}
