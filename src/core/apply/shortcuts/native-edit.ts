/**
 * Runs a native INCREMENT or APPEND without a draft: it reads the record, and stores the new value as a PUT would.
 *
 * It takes only the plain case: a missing key or a string in memory, a short and valid operand, enough
 * room, and no keyspace notifications. Otherwise it changes nothing, and the operation runs as a step.
 */

import { copyBytes } from '../../../base/copy.ts';
import { addI64, formatInteger } from '../../../base/text.ts';
import type { CommandView } from '../../command.ts';
import type { Span } from '../../commands/collection.ts';
import type { StoreState } from '../../engine/state.ts';
import {
  HEAD_ONLY,
  isLarge,
  LARGE_VALUE_BYTES,
  NO_DEADLINE,
  readRecord,
} from '../../engine/table/record.ts';
import type { ResultLane } from '../../results.ts';
import { OPERATION, STATUS } from '../../types.ts';
import { setOnTable } from '../native-writes.ts';

/** A small value and what is appended to it are joined here. It holds nothing between calls. */
const JOINED = new Uint8Array(2 * LARGE_VALUE_BYTES);

/** Returns false if nothing was done. */
export function tryNativeEdit(
  state: StoreState,
  bytes: Uint8Array,
  { operation, keyAt, keyBytes, valueAt, valueBytes }: CommandView,
  lane: ResultLane,
): boolean {
  if (state.notifier !== null || isLarge(valueBytes)) return false;
  const { table, slab } = state;
  const { record, write } = state.scratch;
  const exists = table.locate(bytes, keyAt, keyAt + keyBytes);
  if (exists) {
    readRecord(slab.bytesAt(table.address), slab.offsetAt(table.address), record, HEAD_ONLY);
    if (record.isTyped || record.isCold) return false;
  }
  write.key = bytes;
  write.keyAt = keyAt;
  write.keyBytes = keyBytes;
  write.valueAt = 0;
  write.deadline = exists ? record.deadline : NO_DEADLINE;
  const stored = exists
    ? { source: record.bytes, at: record.valueAt, bytes: record.valueBytes }
    : null;
  const operand = { source: bytes, at: valueAt, bytes: valueBytes };
  const answer = (operation === OPERATION.INCREMENT ? increment : append)(state, stored, operand);
  if (answer !== null) lane.push(STATUS.VALUE, write.revision, answer, 0, answer.length);
  return answer !== null;
}

/** Returns the sum, or null if nothing was done. */
function increment(state: StoreState, stored: Span | null, operand: Span): Uint8Array | null {
  const sum = addI64(stored, operand);
  if (typeof sum === 'string') return null;
  state.scratch.write.value = sum;
  state.scratch.write.valueBytes = sum.length;
  return setOnTable(state, true) === STATUS.OK ? sum : null;
}

/** Returns the new length, or null if nothing was done. A large value grows in its record. */
function append(state: StoreState, stored: Span | null, operand: Span): Uint8Array | null {
  const { write } = state.scratch;
  const before = stored?.bytes ?? 0;
  write.value = JOINED;
  write.valueBytes = before + operand.bytes;
  if (!isLarge(before)) {
    if (stored !== null) copyBytes(JOINED, 0, stored.source, stored.at, before);
    copyBytes(JOINED, before, operand.source, operand.at, operand.bytes);
  }
  const status = setOnTable(state, true, isLarge(before) ? operand : null);
  return status === STATUS.OK ? formatInteger(write.valueBytes) : null;
}
