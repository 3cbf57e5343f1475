/** Invariants of the repair machine. */
import { assert } from '../../base/assert.ts';
import type { MendingState } from './state.ts';

export function checkMending(state: MendingState): void {
  const { config, missing, rounds, fruitlessRounds } = state;
  assert(
    missing.length <= config.missing.length,
    'internal',
    'more entries are missing than at the start',
  );
  assert(fruitlessRounds <= rounds, 'internal', 'more failed rounds than rounds');
}
