/** Lists the keys in which a real store differs from the reference at the same index. */

import type { Millis } from '../../../src/base/units.ts';
import { store as machine } from '../../../src/core/apply/step.ts';
import { encodeCommand } from '../../../src/core/command.ts';
import { encodeCommandList } from '../../../src/core/commands/payload.ts';
import {
  clearStoreOut,
  newStoreOut,
  type StoreState,
  timesAt,
} from '../../../src/core/engine/state.ts';
import { TableIterator } from '../../../src/core/engine/table/iterator.ts';
import {
  isLease,
  NO_DEADLINE,
  newRecordView,
  type RecordView,
  readRecord,
} from '../../../src/core/engine/table/record.ts';
import { OPERATION, PAGES } from '../../../src/core/types.ts';
import { REPLIES_AT } from './command-list.ts';
import { textIn } from './commands.ts';
import { DATABASES, nextDeadlineOf, type Place, type StoredKey, typeOf } from './key-space.ts';
import { showBoth, showText, showWords } from './show.ts';
import type { ReferenceStore } from './store.ts';

export interface Difference extends Place {
  /** It continues a sentence whose subject is the key. */
  readonly what: string;
}

const OUT = newStoreOut();

/** It compares the elements of collections only `withElements`, because that takes many reads. */
export function differencesOf(
  state: StoreState,
  reference: ReferenceStore,
  withElements: boolean,
): Difference[] {
  const { databases } = reference.keys;
  const differences: Difference[] = [];
  const record = newRecordView();
  const found = new Set<StoredKey | undefined>();
  for (const table of state.tables.filter(({ database }) => database < PAGES)) {
    const { database } = table;
    const walk = new TableIterator(table);
    for (walk.seek(0, 0); walk.address !== 0; walk.next()) {
      readRecord(state.slab.bytesAt(walk.address), state.slab.offsetAt(walk.address), record);
      const key = textIn(record.bytes, record.keyAt, record.keyBytes);
      const stored = databases[database]!.get(key);
      found.add(stored);
      const what = recordDifference(state, record, stored);
      const where = record.isCold ? '; its value has left memory and lies in a value file' : '';
      if (what !== null) differences.push({ database, key, what: what + where });
    }
  }
  for (const [database, keys] of databases.entries()) {
    for (const [key, stored] of keys) {
      const isCompared = withElements && isTyped(stored) && database < DATABASES;
      const what = !found.has(stored)
        ? `is missing, but the reference has ${showStored(stored)}`
        : isCompared
          ? elementDifference(state, reference, { database, key })
          : null;
      if (what !== null) differences.push({ database, key, what });
    }
  }
  return differences;
}

const isTyped = ({ value, blockBytes = 0 }: StoredKey): boolean =>
  typeof value === 'object' || blockBytes > 0;

const showStored = ({ value }: StoredKey): string =>
  typeof value === 'string' ? showText(value) : `a ${typeOf(value)}`;

function recordDifference(state: StoreState, record: RecordView, stored?: StoredKey) {
  if (stored === undefined) return 'exists, but not in the reference';
  const value = record.isTyped ? null : textIn(record.bytes, record.valueAt, record.valueBytes);
  if (record.isTyped !== isTyped(stored))
    return `is ${value === null ? 'a collection' : 'a string'}, but the reference has ${showStored(stored)}`;
  if (typeof stored.value === 'string' && value !== null && value !== stored.value)
    return `has the value ${showBoth(value, stored.value)}`;
  if (record.revision !== stored.revision)
    return `has the revision ${record.revision}, but the reference has ${stored.revision}`;
  const [deadline, expected] = [deadlineOf(record, state), nextDeadlineOf(stored)];
  return deadline === expected
    ? null
    : `has the deadline ${deadline}, but the reference has ${expected}`;
}

/** In log time as of the last entry, whatever a read has looked at since. */
function deadlineOf(record: RecordView, { leaseClock }: StoreState): number {
  if (!isLease(record) || record.deadline === NO_DEADLINE) return record.deadline;
  return Math.min(record.deadline + leaseClock.lagMs, Number.MAX_SAFE_INTEGER);
}

/** Reads all of a collection or long string that the reference has from both stores. Null: the replies are the same. */
export function elementDifference(
  state: StoreState,
  reference: ReferenceStore,
  { database, key }: Place,
): string | null {
  const { value } = reference.keys.databases[database]!.get(key)!;
  const reads = typeof value === 'string' ? [['GET', key]] : value.probes(key);
  const probes = [['MEMORY', 'USAGE', key], ['PEXPIRETIME', key], ...reads];
  const repliesTo = (commands: readonly string[][]) => {
    const list = encodeCommandList(commands.map((words) => ({ words, database })));
    const bytes = encodeCommand({ operation: OPERATION.READ_COMMANDS, value: list });
    const batch = { bytes, used: bytes.length, count: 1, ordinals: new Uint32Array(1) };
    clearStoreOut(OUT);
    machine.step(state, { kind: 'read', batch, times: timesAt(0) }, 0 as Millis, OUT);
    const { values, valueAt, valueBytes } = OUT.reads;
    const actual = textIn(values, valueAt[0]!, valueBytes[0]!).slice(REPLIES_AT);
    const expected = reference.readCommands(textIn(list, 0, list.length)).value!.slice(REPLIES_AT);
    return actual === expected
      ? null
      : `answers ${showWords(commands[0]!)} with ${showBoth(actual, expected)}`;
  };
  const difference = repliesTo(probes);
  // The last commands show the elements, which say more than a size.
  for (const words of difference === null ? [] : probes.toReversed()) {
    const own = repliesTo([words]);
    if (own !== null) return own;
  }
  return difference;
}
