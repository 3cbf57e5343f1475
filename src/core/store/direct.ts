/**
 * Runs MGET, and SET with a time to live, straight on the table. They are the most frequent commands
 * that arrive as words, and a draft would double their cost.
 *
 * Each takes only the plain case: a lone command on database 0, with small strings. Otherwise it
 * changes nothing, and the command runs as any other. Both ways give the same result and state.
 */
import { putU32BE } from '../../base/bytes.ts';
import { asciiBytes } from '../../base/text.ts';
import { WORK } from '../budget.ts';
import { COMMAND_FLAG, type CommandView } from '../command.ts';
import type { Arguments } from '../commands/arguments.ts';
import { mayBeMget, mayBeTimedSet, nameStartAt, timeToLive } from '../commands/frequent.ts';
import { LIST_HEAD_BYTES } from '../commands/payload.ts';
import { RESULT_HEAD_BYTES } from '../commands/result-reader.ts';
import type { ResultLane } from '../results.ts';
import { KEY_OVERHEAD_BYTES, OPERATION, STATUS } from '../types.ts';
import { nextRevision, storeRecord } from './changes.ts';
import { isAtCommandsLevel } from './databases.ts';
import { isRestoring } from './restore.ts';
import { logicalBytes, type StoreState } from './state.ts';
import { LOOK_AHEAD_KEYS } from './table/look-ahead.ts';
import { hasPassed, isLarge, NO_DEADLINE, readRecord } from './table/record.ts';
import { logicalBytesOf } from './table/table.ts';

const NONE = new Uint8Array(0);
const OK_RESULT = asciiBytes(`${'\0'.repeat(RESULT_HEAD_BYTES)}+OK\r\n`);
/** The offset of a lone command's name in its payload. The name's length stands before it. */
const NAME_AT = LIST_HEAD_BYTES + 12;

/** The first four bytes of the first command's name, in lower case. 0: the payload is not plain. */
function nameOf(bytes: Uint8Array, { valueAt, valueBytes }: CommandView): number {
  if (valueBytes < NAME_AT + 4 || isLarge(valueBytes)) return 0;
  return nameStartAt(bytes, valueAt + NAME_AT);
}

/** The words of a payload that has one command on database 0 and nothing else. */
function loneWords(state: StoreState, bytes: Uint8Array, view: CommandView): Arguments | null {
  const { list } = state.scratch.transaction;
  if (!isAtCommandsLevel(state) || isRestoring(state)) return null;
  list.begin(bytes, view.valueAt, view.valueAt + view.valueBytes);
  const isLone = list.conditions === 0 && list.commands === 1 && list.rightsBytes === 0;
  return isLone && list.nextCommand() && list.isAtEnd && list.database === 0 ? list.args : null;
}

/** Runs SET … EX, SET … PX, SETEX or PSETEX. False: it has done nothing. */
export function trySet(state: StoreState, bytes: Uint8Array, view: CommandView, lane: ResultLane) {
  const name = nameOf(bytes, view);
  if (!mayBeTimedSet(name)) return false;
  if (state.notifier !== null || (view.flags & COMMAND_FLAG.NO_GROWTH) !== 0) return false;
  const args = loneWords(state, bytes, view);
  const ms = args === null ? 0 : timeToLive(args, name);
  const isDone = ms > 0 && set(state, args!, ms);
  state.scratch.transaction.list.end();
  if (isDone) lane.push(STATUS.VALUE, state.revision, OK_RESULT, 0, OK_RESULT.length);
  return isDone;
}

function set(state: StoreState, { source, at, bytes, count }: Arguments, ms: number): boolean {
  const { table, slab, logTime } = state;
  const { record, write } = state.scratch;
  const value = count === 5 ? 2 : 3;
  let addedBytes = bytes[1]! + bytes[value]! + KEY_OVERHEAD_BYTES;
  if (table.locate(source, at[1]!, at[1]! + bytes[1]!)) {
    readRecord(slab.bytesAt(table.address), slab.offsetAt(table.address), record);
    if (record.isTyped || hasPassed(record.deadline, logTime)) return false;
    addedBytes -= logicalBytesOf(record);
  }
  if (addedBytes > 0 && logicalBytes(state) + addedBytes > state.settings!.quotaBytes) return false;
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

/** The words of a plain MGET whose keys fit one look-ahead. The caller ends the list afterwards. */
export function mgetWords(state: StoreState, bytes: Uint8Array, view: CommandView) {
  if (view.operation !== OPERATION.READ_COMMANDS || !mayBeMget(nameOf(bytes, view))) return null;
  const args = view.flags === 0 && view.keyBytes === 0 ? loneWords(state, bytes, view) : null;
  const isFitting = args !== null && args.count > 1 && args.count <= LOOK_AHEAD_KEYS + 1;
  return isFitting && args.bytes[0] === 4 ? args : null;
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
    if (isStored) readRecord(slab.bytesAt(table.address), slab.offsetAt(table.address), record);
    const deadline = isStored ? state.leaseClock.deadlineOf(record) : NO_DEADLINE;
    if (!isStored || hasPassed(deadline, logTime)) {
      out.null();
      continue;
    }
    if (isLarge(record.valueBytes)) {
      arena.rewind();
      return false;
    }
    hits++;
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
