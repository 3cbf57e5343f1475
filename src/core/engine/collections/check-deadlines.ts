/** The invariants of hashes whose fields have deadlines, for `checkWholeStore`. */

import { assert } from '../../../base/assert.ts';
import { getU32, getU64BE } from '../../../base/bytes.ts';
import { NO_DEADLINE } from '../../commands/cells/expiring-fields.ts';
import { HASH } from '../../commands/value-types.ts';
import type { StoreState } from '../state.ts';
import { recordsOf } from '../stored-records.ts';
import type { RecordView } from '../table/record.ts';
import type { Table } from '../table/table.ts';
import { Draft } from '../transactions/draft.ts';
import { DraftCollections } from './draft-collections.ts';
import { OpenCollection } from './open-collection.ts';
import type { Sequence } from './sequence.ts';
import { EXPIRING, endOfHash, HAS_FIELD_DEADLINES, ownDeadlineOf, TYPED } from './typed-value.ts';

export function checkFieldDeadlines(state: StoreState): void {
  for (const table of state.tables) if (table.typedKeys > 0) checkTable(state, table);
}

function checkTable(state: StoreState, table: Table): void {
  let [hashes, lasting, expired] = [0, 0, 0];
  for (const record of recordsOf(table)) {
    const { bytes, valueAt, isTyped } = record;
    if (!isTyped || bytes[valueAt + TYPED.TREES]! < HAS_FIELD_DEADLINES) continue;
    checkHash(state, record);
    hashes++;
    if (ownDeadlineOf(bytes, valueAt) === NO_DEADLINE) lasting++;
    expired += getU32(bytes, valueAt + EXPIRING.EXPIRED);
  }
  const isCounted = hashes === table.expiringHashes && lasting === table.lastingHashes;
  assert(isCounted && expired === table.expiredFields, 'internal', 'expiring hashes miscounted');
}

function checkHash(state: StoreState, { bytes, valueAt, deadline }: RecordView): void {
  const hash = new OpenCollection(new DraftCollections(state, new Draft(state.budget)), HASH);
  hash.open(bytes, valueAt);
  const fields = hash.withDeadlines();
  const [cells, deadlines, queue] = hash.sequences as [Sequence, Sequence, Sequence];
  assert(
    queue.count > 0 && queue.count === deadlines.count,
    'internal',
    'deadlines of fields differ',
  );
  for (let has = queue.seek(0); has; has = queue.next()) {
    const { source, at, bytes: size } = queue.key;
    const field = { source, at: at + 8, bytes: size - 8 };
    const isKnown = cells.find(field) && fields.deadlineOf(field) === getU64BE(source, at);
    assert(isKnown, 'internal', 'a deadline has no field');
  }
  const own = ownDeadlineOf(bytes, valueAt);
  const isDue = deadline === Math.min(own, fields.firstDeadline);
  assert(isDue, 'memory-bound', 'no entry would remove a field when it expires');
  const isEnding = endOfHash(bytes, valueAt) === Math.min(own, fields.lastDeadline);
  assert(isEnding, 'state-machine-safety', 'a hash would not end with its last field');
}
