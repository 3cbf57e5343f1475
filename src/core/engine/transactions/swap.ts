/**
 * SWAPDB. It moves each key on the draft, as MOVE does.
 *
 * Exchanging the two tables would be faster. But a key's digest covers its database, and WATCH,
 * watchers, waiters and indexes all follow the changes of single keys. This way they need not know.
 */

import { WORK } from '../../budget/budget.ts';
import type { Job } from '../../budget/job.ts';
import { Sorter } from '../../commands/cells/sorter.ts';
import { TYPE } from '../../commands/collection.ts';
import type { KeySpace } from '../../commands/key-space.ts';
import { draftOf } from './call.ts';
import type { Draft } from './draft.ts';
import type { DraftKey } from './draft-key.ts';
import { KeyWalk } from './key-walk.ts';

/** Returns false, and changes nothing, if one of the databases has a lease. */
export function* swapDatabases(keys: KeySpace, one: number, other: number): Job<boolean> {
  const draft = draftOf(keys);
  const names = new Sorter(keys);
  for (const database of [one, other]) {
    if (!(yield* addNames(draft, keys, database, names))) return false;
  }
  for (let row = 0; row < names.count; row++) {
    const { source, at, bytes } = names.memberOf(row);
    swapKeys(draft, draft.find(source, at, bytes, one), draft.find(source, at, bytes, other));
    keys.spend(2 * WORK.KEY);
    if (keys.isDue) yield;
  }
  return true;
}

function* addNames(draft: Draft, keys: KeySpace, database: number, names: Sorter) {
  const selected = draft.database;
  let hasLease = false;
  draft.database = database;
  const walk = new KeyWalk(draft, { hashHigh: 0, hashLow: 0 });
  while (!hasLease) {
    if (keys.isDue) yield;
    if (!walk.step()) continue;
    if (walk.isAtEnd) break;
    keys.charge(WORK.KEY / 2);
    if (!walk.exists) continue;
    hasLease = walk.type === TYPE.LEASE;
    const name = { source: walk.bytes, at: walk.keyAt, bytes: walk.keyBytes };
    names.addOnce(name, 0, keys.hashOf(name));
  }
  draft.database = selected;
  return !hasLease;
}

/** As in Redis, it has no keyspace events. */
function swapKeys(draft: Draft, one: DraftKey, other: DraftKey): void {
  const { notifier } = draft;
  draft.notifier = null;
  const [ofOne, ofOther] = [take(draft, one), take(draft, other)];
  give(draft, one, ofOther);
  give(draft, other, ofOne);
  draft.notifier = notifier;
}

/** The key lets go of its collection, so that its next value does not drop that. */
function take(draft: Draft, key: DraftKey) {
  if (!key.exists) return null;
  const collection = key.type === TYPE.STRING ? null : draft.collections.of(key);
  const { value, valueAt, valueBytes, edits, isInSlab, origin, deadline } = key;
  key.collection = null;
  key.type = TYPE.STRING;
  return { collection, value, valueAt, valueBytes, edits, isInSlab, origin, deadline };
}

function give(draft: Draft, key: DraftKey, taken: ReturnType<typeof take>): void {
  if (taken === null) draft.remove(key);
  else if (taken.collection !== null) draft.setCollection(key, taken.collection, taken.deadline);
  else {
    draft.setValue(key, taken.value, taken.valueAt, taken.valueBytes);
    key.edits = taken.edits;
    key.isInSlab = taken.isInSlab;
    key.origin = taken.origin;
    key.deadline = taken.deadline;
  }
}
