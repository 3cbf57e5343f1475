/**
 * Removes the expired fields of a hash at the start of an entry (ADR 0032).
 *
 * The head of the hash's record has its next deadline, so the expiry heap finds it like an expired
 * key. If it has a field left, it is stored again instead of being removed.
 */
import { assert } from '../../base/assert.ts';
import { awaitValue } from './cold/damage.ts';
import { FIELDS_EXPIRED } from './key-events.ts';
import type { StoreState } from './state.ts';
import { HEAD_ONLY, hasPassed, readRecord } from './table/record.ts';
import { commit, readDeadlines } from './transactions/commit.ts';

/** A field counts as one key, and one more for each so many bytes of its name. */
const NAME_BYTES_PER_KEY = 1024;

/**
 * Removes fields of the record located last, until they count as `most` keys. Returns what they
 * count. 0: nothing has happened, because the whole key has expired or its fields are lost. Null: the store
 * waits for a damaged value. The caller has advanced the revision.
 */
export function removeExpiredFields(state: StoreState, most: number): number | null {
  const { table, slab, notifier } = state;
  const { record, transaction } = state.scratch;
  readRecord(slab.bytesAt(table.address), slab.offsetAt(table.address), record, HEAD_ONLY);
  if (hasPassed(state.leaseClock.deadlineOf(record), state.logTime)) return 0;
  const name = record.bytes.slice(record.keyAt, record.keyAt + record.keyBytes);
  const { draft } = transaction;
  // A notifier would take the change for a command's.
  state.notifier = null;
  draft.begin(state);
  draft.revision = state.revision;
  const key = draft.find(name, 0, name.length, table.database, HEAD_ONLY);
  let removed = 0;
  try {
    const fields = draft.collections.of(key).withDeadlines();
    while (removed < most && fields.expiredCount > 0) {
      removed += 1 + Math.floor(fields.removeExpired() / NAME_BYTES_PER_KEY);
    }
    readDeadlines(state, draft);
  } catch (error) {
    draft.end();
    state.notifier = notifier;
    if (awaitValue(state, error)) return null;
    table.locate(name, 0, name.length);
    return 0;
  }
  assert(
    removed > 0 && commit(state, draft),
    'internal',
    'a hash was due without an expired field',
  );
  notifier?.notify(FIELDS_EXPIRED, table.database, key);
  draft.end();
  state.notifier = notifier;
  return removed;
}
