/**
 * Runs SET with a time to live straight on the table.
 *
 * It takes only the plain case: database 0, and no collection, expired key or lack of room. Otherwise it
 * changes nothing, and the command takes the general way.
 */

import { asciiBytes } from '../../../base/text.ts';
import { COMMAND_FLAG, type CommandView } from '../../command.ts';
import type { Arguments } from '../../commands/arguments.ts';
import { timeToLive } from '../../commands/frequent.ts';
import { RESULT_HEAD_BYTES } from '../../commands/result-reader.ts';
import type { Command } from '../../commands/row.ts';
import { nextRevision, storeRecord } from '../../engine/changes.ts';
import { fitsEasily } from '../../engine/quota/ceilings.ts';
import type { StoreState } from '../../engine/state.ts';
import { HEAD_ONLY, hasPassed, isLarge, readRecord } from '../../engine/table/record.ts';
import { logicalBytesOf } from '../../engine/table/table.ts';
import type { ResultLane } from '../../results.ts';
import { KEY_OVERHEAD_BYTES, STATUS } from '../../types.ts';

const NONE = new Uint8Array(0);
const OK_RESULT = asciiBytes(`${'\0'.repeat(RESULT_HEAD_BYTES)}+OK\r\n`);

/** `command` is the lone one of the context's list. False: it has done nothing. */
export function tryTimedSet(
  state: StoreState,
  command: Command,
  { flags, valueBytes }: CommandView,
  lane: ResultLane,
): boolean {
  const { args, database } = state.scratch.transaction.list;
  if (state.notifier !== null || (flags & COMMAND_FLAG.NO_GROWTH) !== 0) return false;
  const ms = database === 0 && !isLarge(valueBytes) ? timeToLive(command, args) : 0;
  if (ms === 0 || !set(state, args, ms)) return false;
  lane.push(STATUS.VALUE, state.revision, OK_RESULT, 0, OK_RESULT.length);
  return true;
}

function set(state: StoreState, { source, at, bytes, count }: Arguments, ms: number): boolean {
  const { table, slab, logTime } = state;
  const { record, write } = state.scratch;
  const value = count === 5 ? 2 : 3;
  let addedBytes = bytes[1]! + bytes[value]! + KEY_OVERHEAD_BYTES;
  if (table.locate(source, at[1]!, at[1]! + bytes[1]!)) {
    readRecord(slab.bytesAt(table.address), slab.offsetAt(table.address), record, HEAD_ONLY);
    if (record.isTyped || hasPassed(record.deadline, logTime)) return false;
    addedBytes -= logicalBytesOf(record, table.level);
  }
  if (addedBytes > 0 && !fitsEasily(state, addedBytes)) return false;
  write.key = source;
  write.keyAt = at[1]!;
  write.keyBytes = bytes[1]!;
  write.head = source;
  write.headAt = at[value]!;
  write.headBytes = bytes[value]!;
  write.tail = NONE;
  write.tailBytes = 0;
  write.isTyped = false;
  write.deadline = Math.min(logTime + ms, Number.MAX_SAFE_INTEGER);
  write.revision = nextRevision(state);
  storeRecord(state);
  return true;
}
