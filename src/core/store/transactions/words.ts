/**
 * Runs commands that are logged as their words. See docs/protocol/commands.md.
 *
 *   validate → conditions → each command on a draft → limits and quota → commit → one result row
 */
import { putU32BE } from '../../../base/bytes.ts';
import type { CommandView } from '../../command.ts';
import { CONDITION_KIND } from '../../commands/list.ts';
import { COMMAND, type Command } from '../../commands/row.ts';
import { RESULT_HEAD_BYTES } from '../../commands/rows.ts';
import type { ResultLane } from '../../results.ts';
import { TX_BYTES_MAX, TX_RESULT_BYTES_MAX, TX_WORK_BYTES_MAX } from '../../transaction.ts';
import { OPERATION, STATUS } from '../../types.ts';
import type { StoreState } from '../state.ts';
import { commit, endDraft, exceedsQuota } from './commit.ts';
import type { TxContext } from './context.ts';
import type { DraftKey } from './draft.ts';
import { pushFailedCondition, runSteps } from './run.ts';

const NONE = new Uint8Array(0);

/** Pushes the result of the COMMANDS or READ_COMMANDS that `view` describes. */
export function runWords(
  state: StoreState,
  bytes: Uint8Array,
  { operation, valueAt, valueBytes }: CommandView,
  lane: ResultLane,
): void {
  const context = state.scratch.transaction;
  const { list, call } = context;
  const isRead = operation === OPERATION.READ_COMMANDS;
  const isValid = list.validate(bytes, valueAt, valueAt + valueBytes) === null;
  if (isValid && !(isRead && (list.flags & COMMAND.WRITES) !== 0)) {
    list.begin(bytes, valueAt, valueAt + valueBytes);
    context.draft.begin(state, context.logTime);
    context.hasDatabases = true;
    call.begin(isRead ? ++call.reads : state.revision + state.logTime);
    const observed: DraftKey[] = [];
    if (checkConditions(context, observed, lane)) runAndCommit(state, { isRead, observed }, lane);
    endDraft(context, lane);
    call.end();
  } else {
    lane.push(STATUS.MALFORMED, 0, NONE, 0, 0);
  }
  list.end();
}

function checkConditions(context: TxContext, observed: DraftKey[], lane: ResultLane): boolean {
  const { list, draft } = context;
  for (let position = 0; position < list.conditions; position++) {
    list.nextCondition();
    const key = draft.find(list.bytes, list.keyAt, list.keyBytes, list.database);
    if (list.kind === CONDITION_KIND.OBSERVED) {
      key.isObserved = true;
      observed.push(key);
    } else if (key.revision !== list.revision)
      return pushFailedCondition(context, position, key, lane);
  }
  return true;
}

interface Request {
  readonly isRead: boolean;
  readonly observed: readonly DraftKey[];
}

function runAndCommit(state: StoreState, { isRead, observed }: Request, lane: ResultLane): void {
  const context = state.scratch.transaction;
  const { list, draft, call } = context;
  const { arena } = call.out;
  arena.reserve(RESULT_HEAD_BYTES);
  let isFitting = true;
  for (let left = list.commands; left > 0 && isFitting; left--) {
    const command = list.next();
    draft.database = list.database;
    call.out.isResp3 = list.isResp3;
    isFitting = runCommand(context, command);
  }
  if (!isFitting) lane.push(STATUS.TRANSACTION_TOO_LARGE, 0, NONE, 0, 0);
  else if (exceedsQuota(state, draft)) lane.push(STATUS.QUOTA_EXCEEDED, 0, NONE, 0, 0);
  else {
    if (draft.isChanged) commit(state, draft);
    const { bytes, start, pendingBytes } = arena;
    putU32BE(bytes, start, isRead ? draft.hits : 0);
    putU32BE(bytes, start + 4, isRead ? draft.misses : 0);
    putU32BE(bytes, start + 8, Number(observed.some(({ wasTouched }) => wasTouched)));
    lane.push(STATUS.VALUE, draft.isChanged ? draft.revision : 0, bytes, start, pendingBytes);
  }
}

/**
 * Runs the command in `call.args` on the draft, and appends its reply to `call.out`. Returns false if
 * the replies or the work exceed their limit.
 */
function runCommand(context: TxContext, command: Command): boolean {
  const { call, draft, rows } = context;
  const { args, payload, out } = call;
  if (command.run !== null) command.run(args, call, out);
  else {
    // The draft refers to the steps of earlier commands, so these are appended.
    const { used, count } = payload;
    call.targetDatabase = draft.database;
    const reply = command.translate!(call);
    if (payload.used > TX_BYTES_MAX) return false;
    context.command.beginAt(payload.bytes, used, payload.used);
    rows.used = 0;
    if (!runSteps(context, payload.count - count)) return false;
    call.rows.beginRows(rows.bytes, rows.used);
    reply(out, call.rows);
  }
  return out.arena.pendingBytes <= TX_RESULT_BYTES_MAX && draft.workBytes <= TX_WORK_BYTES_MAX;
}
