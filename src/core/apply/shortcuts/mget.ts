/**
 * Runs MGET straight on the table, with its keys in the look-ahead.
 *
 * It takes only the plain case: a lone command on database 0, with small strings in memory. Otherwise it
 * changes nothing, and the command takes the general way.
 */
import { putU32BE } from '../../../base/bytes.ts';
import { WORK } from '../../budget/budget.ts';
import { SINCE } from '../../capabilities.ts';
import type { CommandView } from '../../command.ts';
import { TYPE } from '../../commands/collection.ts';
import { mayBeMget } from '../../commands/frequent.ts';
import { LIST_HEAD_BYTES } from '../../commands/payload.ts';
import { RESULT_HEAD_BYTES } from '../../commands/result-reader.ts';
import { hasCapability } from '../../engine/databases.ts';
import type { StoreState } from '../../engine/state.ts';
import { LOOK_AHEAD_KEYS } from '../../engine/table/look-ahead.ts';
import {
  HEAD_ONLY,
  hasPassed,
  isLarge,
  NO_DEADLINE,
  readRecord,
} from '../../engine/table/record.ts';
import type { ResultLane } from '../../results.ts';
import { OPERATION, STATUS } from '../../types.ts';

const NONE = new Uint8Array(0);
/** The offset of a lone command's name in its payload. The name's length stands before it. */
const NAME_AT = LIST_HEAD_BYTES + 12;

/** The words of a plain MGET whose keys fit one look-ahead. */
export function mgetWords(state: StoreState, bytes: Uint8Array, view: CommandView) {
  const { operation, flags, keyBytes, valueAt, valueBytes } = view;
  if (operation !== OPERATION.READ_COMMANDS || flags !== 0 || keyBytes !== 0) return null;
  if (valueBytes < NAME_AT + 4 || !mayBeMget(bytes, valueAt + NAME_AT)) return null;
  if (isLarge(valueBytes) || !hasCapability(state, SINCE.commandWords) || state.fence.isRestoring)
    return null;
  const { list } = state.scratch.transaction;
  const isMget = list.readLone(bytes, valueAt, valueAt + valueBytes)?.name === 'mget';
  return isMget && list.database === 0 && list.args.count <= LOOK_AHEAD_KEYS + 1 ? list.args : null;
}

/** Answers the MGET whose keys start at this row of the look-ahead. False: it has done nothing. */
export function tryMget(state: StoreState, bytes: Uint8Array, first: number, lane: ResultLane) {
  const { table, slab, budget } = state;
  const { record, transaction } = state.scratch;
  const { logTime, sentAt } = transaction;
  const { out } = transaction.call;
  const { arena } = out;
  const keys = table.ahead.mgetKeys[first]!;
  let hits = 0;
  let earliest = NO_DEADLINE;
  out.isResp3 = table.ahead.isResp3[first] === 1;
  arena.reserve(RESULT_HEAD_BYTES);
  out.array(keys);
  for (let row = first; row < first + keys; row++) {
    const isStored = table.findRow(bytes, row);
    if (isStored)
      readRecord(slab.bytesAt(table.address), slab.offsetAt(table.address), record, HEAD_ONLY);
    const deadline = isStored ? state.leaseClock.deadlineOf(record) : NO_DEADLINE;
    if (!isStored || hasPassed(deadline, logTime)) {
      out.null();
      continue;
    }
    const isLong = record.isTyped && record.bytes[record.valueAt] === TYPE.LONG_STRING;
    if (isLong || record.isCold || isLarge(record.valueBytes)) {
      arena.rewind();
      return false;
    }
    hits++;
    state.hooks.uses?.readAhead(table, row);
    if (deadline < earliest) earliest = deadline;
    if (record.isTyped) out.null();
    else out.bulk(record.bytes, record.valueAt, record.valueBytes);
  }
  putU32BE(arena.bytes, arena.start, hits);
  putU32BE(arena.bytes, arena.start + 4, keys - hits);
  putU32BE(arena.bytes, arena.start + 8, 0);
  if (hasPassed(earliest, sentAt)) lane.push(STATUS.EXPIRY_PENDING, 0, NONE, 0, 0);
  else lane.push(STATUS.VALUE, 0, arena.bytes, arena.start, arena.pendingBytes);
  budget.spent += WORK.KEY * keys + arena.pendingBytes;
  arena.rewind();
  return true;
}
