/**
 * Runs SET with a time to live as a native PUT runs, without a draft.
 *
 * It takes only the plain case: database 0, and no collection, expired key or lack of room. Otherwise it
 * changes nothing, and the command takes the general way.
 */

import { asciiBytes } from '../../../base/text.ts';
import { COMMAND_FLAG, type CommandView } from '../../command.ts';
import { timeToLive } from '../../commands/frequent.ts';
import { RESULT_HEAD_BYTES } from '../../commands/result-reader.ts';
import type { Command } from '../../commands/row.ts';
import type { StoreState } from '../../engine/state.ts';
import { isLarge } from '../../engine/table/record.ts';
import type { ResultLane } from '../../results.ts';
import { STATUS } from '../../types.ts';
import { NOT_PLAIN, setOnTable } from '../native-writes.ts';

const OK_RESULT = asciiBytes(`${'\0'.repeat(RESULT_HEAD_BYTES)}+OK\r\n`);

/** `command` is the only command of the context's list. Returns false if nothing was done. */
export function tryTimedSet(
  state: StoreState,
  command: Command,
  { flags, valueBytes }: CommandView,
  lane: ResultLane,
): boolean {
  const { write, transaction } = state.scratch;
  const { args, database } = transaction.list;
  if (state.notifier !== null || (flags & COMMAND_FLAG.NO_GROWTH) !== 0) return false;
  const ms = database === 0 && !isLarge(valueBytes) ? timeToLive(command, args) : 0;
  if (ms === 0) return false;
  const valueWord = args.count === 5 ? 2 : 3;
  write.key = args.source;
  write.keyAt = args.at[1]!;
  write.keyBytes = args.bytes[1]!;
  write.value = args.source;
  write.valueAt = args.at[valueWord]!;
  write.valueBytes = args.bytes[valueWord]!;
  write.deadline = Math.min(state.logTime + ms, Number.MAX_SAFE_INTEGER);
  if (setOnTable(state, true) === NOT_PLAIN) return false;
  lane.push(STATUS.VALUE, state.revision, OK_RESULT, 0, OK_RESULT.length);
  return true;
}
