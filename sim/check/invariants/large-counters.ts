/**
 * state-hash: a store still works when its counters exceed 32 bits, as they do after years. At the
 * end of a run the check raises the counters, writes a key and loads a snapshot into a new store.
 */

import { asciiBytes } from '../../../src/base/text.ts';
import type { GroupId, LogIndex, Millis, Term } from '../../../src/base/units.ts';
import { store as machine } from '../../../src/core/apply/step.ts';
import { Budget } from '../../../src/core/budget/budget.ts';
import { encodeCommand } from '../../../src/core/command.ts';
import {
  newStoreOut,
  newStoreState,
  type StoreEvent,
  type StoreState,
  timesAt,
} from '../../../src/core/engine/state.ts';
import { ENTRY_KIND, encodeEntry } from '../../../src/core/entry.ts';
import { OPERATION, STATUS } from '../../../src/core/types.ts';
import { violate } from '../online/violate.ts';

const YEARS = 2 ** 33;
const SLICE_BYTES = 1_000;
const KEY = asciiBytes('aged');

/** Raises the counters and copies the store through a snapshot. Null if it has no settings yet. */
export function ageAndCopy(state: StoreState): StoreState | null {
  if (state.settings === null) return null;
  state.revision += YEARS;
  state.sessions.useCount += YEARS;
  state.appliedIndex = (state.appliedIndex + YEARS) as LogIndex;
  state.appliedTerm = (state.appliedTerm + YEARS) as Term;
  write(state);
  const { config } = state;
  const allocate = (bytes: number): Uint8Array => new Uint8Array(bytes);
  const copy = newStoreState({ ...config, allocate, keyLookup: null }, new Budget());
  copy.slab.cold.open([...state.slab.cold.files.values()]);
  copy.slab.cold.readNow = state.slab.cold.readNow;
  step(copy, { kind: 'load-begin', rebuild: false });
  for (const bytes of snapshotOf(state)) step(copy, { kind: 'load', bytes });
  const { failed } = step(copy, { kind: 'load-end' });
  if (failed === null) return copy;
  return violate('state-hash', `a snapshot of group ${config.group} is refused: ${failed}`);
}

function step(state: StoreState, event: StoreEvent): ReturnType<typeof newStoreOut> {
  const out = newStoreOut();
  machine.step(state, event, 0 as Millis, out);
  return out;
}

/** Writes a key and checks that a read returns the same revision. */
function write(state: StoreState): void {
  const put = encodeCommand({ operation: OPERATION.PUT, key: KEY, value: KEY });
  const head = { kind: ENTRY_KIND.COMMANDS, group: state.config.group as GroupId, count: 1 };
  const place = { term: state.appliedTerm, index: (state.appliedIndex + 1) as LogIndex };
  const entry = encodeEntry({ ...head, ...place, stamp: state.logTime }, put);
  const { writes } = step(state, { kind: 'apply', entry, reads: null });
  if (writes.status[0] !== STATUS.OK) return;
  const bytes = encodeCommand({ operation: OPERATION.GET, key: KEY });
  const batch = { bytes, used: bytes.length, count: 1, ordinals: new Uint32Array(1) };
  const { reads } = step(state, { kind: 'read', batch, times: timesAt(0) });
  if (reads.revision[0] === writes.revision[0]) return;
  const message = `a value written at revision ${writes.revision[0]} is read`;
  violate('state-machine-safety', `${message} with revision ${reads.revision[0]}`);
}

/** Yields a snapshot in slices, then checks that no bytes remain pending. */
function* snapshotOf(state: StoreState): Generator<Uint8Array> {
  const { config, appliedIndex: index, appliedTerm: term, configuration } = state;
  const meta = { group: config.group as GroupId, index, term, configuration: configuration! };
  step(state, { kind: 'snapshot-begin', meta });
  const writer = state.snapshot!;
  while (state.snapshot !== null) {
    yield step(state, { kind: 'snapshot-slice', bytesMax: SLICE_BYTES }).snapshot!;
  }
  if (writer.pendingBytes === 0) return;
  violate('memory-bound', `a finished snapshot still has ${writer.pendingBytes} pending bytes`);
}
