/**
 * Runs a native INCREMENT without a draft: it reads the record, and stores the sum as a PUT would.
 *
 * It takes only the plain case: a missing key or a number in memory, a valid sum, enough room, and no
 * keyspace notifications. Otherwise it changes nothing, and the operation runs as a step.
 */

import { addI64 } from '../../../base/text.ts';
import type { CommandView } from '../../command.ts';
import type { StoreState } from '../../engine/state.ts';
import { HEAD_ONLY, NO_DEADLINE, readRecord } from '../../engine/table/record.ts';
import type { ResultLane } from '../../results.ts';
import { STATUS } from '../../types.ts';
import { NOT_PLAIN, setOnTable } from '../native-writes.ts';

/** Returns false if nothing was done. */
export function tryIncrement(
  state: StoreState,
  bytes: Uint8Array,
  { keyAt, keyBytes, valueAt, valueBytes }: CommandView,
  lane: ResultLane,
): boolean {
  if (state.notifier !== null) return false;
  const { table, slab } = state;
  const { record, write } = state.scratch;
  const exists = table.locate(bytes, keyAt, keyAt + keyBytes);
  if (exists) {
    readRecord(slab.bytesAt(table.address), slab.offsetAt(table.address), record, HEAD_ONLY);
    if (record.isTyped || record.isCold) return false;
  }
  const current = { source: record.bytes, at: record.valueAt, bytes: record.valueBytes };
  const sum = addI64(exists ? current : null, { source: bytes, at: valueAt, bytes: valueBytes });
  if (typeof sum === 'string') return false;
  write.key = bytes;
  write.keyAt = keyAt;
  write.keyBytes = keyBytes;
  write.value = sum;
  write.valueAt = 0;
  write.valueBytes = sum.length;
  write.deadline = exists ? record.deadline : NO_DEADLINE;
  if (setOnTable(state, true) === NOT_PLAIN) return false;
  lane.push(STATUS.VALUE, write.revision, sum, 0, sum.length);
  return true;
}
