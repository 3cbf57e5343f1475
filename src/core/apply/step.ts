/**
 * The store machine: one per Raft group. Committed entries go in, results come out.
 *
 *   apply → writes, reads          snapshot-begin, snapshot-slice → snapshot bytes
 *   read  → reads                  load-begin, load, load-end → another state, or a fault
 *
 * `apply` and `read` pause when the budget is spent, perhaps in the middle of a command, and `resume`
 * goes on. Meanwhile the lanes must keep their rows, and nothing may see the state or move records.
 * A snapshot that began earlier may go on, because it has the pre-images. Between two commands of an
 * entry, values may also leave memory.
 *
 * This file only dispatches. apply.ts is the place to begin reading.
 */

import { assert, unreachable } from '../../base/assert.ts';
import { type Millis, NEVER } from '../../base/units.ts';
import type { Core } from '../core.ts';
import { restoreValue } from '../engine/cold/damage.ts';
import { dropCopies, restoreWanted } from '../engine/cold/spill.ts';
import {
  abortLoad,
  abortSnapshot,
  beginLoad,
  beginSnapshot,
  continueLoad,
  endLoad,
  takeSlice,
  vacate,
} from '../engine/snapshot/step.ts';
import {
  mayRepair,
  maySpill,
  type StoreEvent,
  type StoreOut,
  type StoreState,
} from '../engine/state.ts';
import { doBackground, hasReclaimable } from '../engine/table/reclaim.ts';
import { applyEntry } from './apply.ts';
import { checkStore } from './check.ts';
import { initStore, type StoreConfig } from './init.ts';
import { beginReads } from './reads.ts';

export const store: Core<StoreConfig, StoreState, StoreEvent, StoreOut> = {
  init: initStore,
  step,
  deadline,
  check: checkStore,
};

const EXCLUSIVE: ReadonlySet<StoreEvent['kind']> = new Set([
  'apply',
  'read',
  'snapshot-begin',
  'vacate',
  'load-end',
  'restore-wanted',
  'background',
]);

const NEEDS_CONTENT: ReadonlySet<StoreEvent['kind']> = new Set(['apply', 'read', 'snapshot-begin']);

function step(state: StoreState, event: StoreEvent, _now: Millis, out: StoreOut): void {
  const { paused } = state;
  assert(paused === null || !EXCLUSIVE.has(event.kind), 'internal', 'half a command is exposed');
  if (state.vacated !== null) {
    assert(!NEEDS_CONTENT.has(event.kind), 'state-machine-safety', 'a vacated store is used');
  }
  switch (event.kind) {
    case 'apply':
      applyEntry(state, event.entry, event.reads, out);
      return;
    case 'read':
      beginReads(state, event.batch, event.times, out.reads);
      return;
    case 'resume':
      paused!.resume(state, out);
      return;
    case 'snapshot-begin':
      beginSnapshot(state, event.meta);
      return;
    case 'snapshot-slice':
      takeSlice(state, event.bytesMax, out);
      return;
    case 'snapshot-abort':
      abortSnapshot(state);
      return;
    case 'vacate':
      vacate(state);
      return;
    case 'load-begin':
      beginLoad(state, event.rebuild);
      return;
    case 'load':
      continueLoad(state, event.bytes, out);
      return;
    case 'load-end':
      endLoad(state, out);
      return;
    case 'load-abort':
      abortLoad(state);
      return;
    case 'adopt':
      assert(maySpill(state), 'internal', 'values leave in the middle of a command');
      event.batch.adopt(state, event.itemsMax);
      return;
    case 'drop-copies':
      assert(maySpill(state), 'internal', 'values leave in the middle of a command');
      dropCopies(state, event.copies);
      return;
    case 'repair':
      assert(mayRepair(state), 'internal', 'a value is repaired in the middle of a command');
      restoreValue(state, event.id, event.value);
      return;
    case 'restore-wanted':
      restoreWanted(state);
      return;
    case 'background':
      doBackground(state, event.budget);
      return;
    default:
      unreachable(event);
  }
}

/** Keys expire by log time, which only entries advance, so expiry needs no timer. */
function deadline(state: StoreState): Millis {
  return hasReclaimable(state) ? (0 as Millis) : NEVER;
}
