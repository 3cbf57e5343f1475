/**
 * Runs a transaction. docs/protocol/transactions.md has the rules for each command.
 *
 *   validate → conditions → commands on a draft → limits and quota → commit → one result row
 *
 * The table changes only in the commit, which cannot fail. Every changed key gets one revision.
 */
import { equalBytes, putU32BE } from '../../../base/bytes.ts';
import type { CommandView } from '../../command.ts';
import type { ResultLane } from '../../results.ts';
import {
  ALL_DATABASES,
  CONDITION,
  isWriting,
  TX,
  TX_WORK_BYTES_MAX,
  type TxReader,
  usesKey,
} from '../../transaction.ts';
import { OPERATION, STATUS } from '../../types.ts';
import { isAtCommandsLevel } from '../databases.ts';
import type { StoreState } from '../state.ts';
import { commit, endDraft, exceedsQuota } from './commit.ts';
import type { TxContext } from './context.ts';
import type { DraftKey } from './draft.ts';
import { hasValue } from './draft-values.ts';
import { readKey } from './key-reads.ts';
import { writeKey } from './key-writes.ts';
import { randomKey, scan } from './listing.ts';

const NONE = new Uint8Array(0);

/**
 * Pushes the result of the TRANSACTION or READ that `view` describes. The caller sets the times in
 * `scratch.transaction`.
 */
export function runTransaction(
  state: StoreState,
  bytes: Uint8Array,
  { operation, valueAt, valueBytes }: CommandView,
  lane: ResultLane,
): void {
  const context = state.scratch.transaction;
  const { command, draft } = context;
  const end = valueAt + valueBytes;
  if (command.validate(bytes, valueAt, end, operation === OPERATION.TRANSACTION) === null) {
    command.begin(bytes, valueAt, end);
    draft.begin(state, context.logTime);
    context.hasDatabases = isAtCommandsLevel(state);
    context.call.targetDatabase = draft.database;
    if (checkConditions(context, lane)) runAndCommit(state, context, lane);
    endDraft(context, lane);
  } else {
    lane.push(STATUS.MALFORMED, 0, NONE, 0, 0);
  }
  command.bytes = NONE;
}

/** Returns false after pushing the position of the first condition that fails. */
function checkConditions(context: TxContext, lane: ResultLane): boolean {
  const { command, draft } = context;
  for (let position = 0; position < command.conditions; position++) {
    command.next();
    const key = draft.find(command.bytes, command.keyAt, command.keyBytes, draft.database);
    if (!holds(command, key)) return pushFailedCondition(context, position, key, lane);
  }
  return true;
}

export function pushFailedCondition(
  { rows }: TxContext,
  position: number,
  key: DraftKey,
  lane: ResultLane,
): false {
  putU32BE(rows.bytes, 0, position);
  lane.push(STATUS.CONDITION_FAILED, key.revision, rows.bytes, 0, 4);
  return false;
}

function runAndCommit(state: StoreState, context: TxContext, lane: ResultLane): void {
  const { draft, rows } = context;
  if (!runSteps(context, context.command.commands)) {
    lane.push(STATUS.TRANSACTION_TOO_LARGE, 0, NONE, 0, 0);
  } else if (exceedsQuota(state, draft)) {
    lane.push(STATUS.QUOTA_EXCEEDED, 0, NONE, 0, 0);
  } else {
    if (draft.isChanged) commit(state, draft);
    lane.push(STATUS.VALUE, draft.isChanged ? draft.revision : 0, rows.bytes, 0, rows.used);
  }
}

/** Runs the next `count` steps. Returns false as soon as the result or the work exceeds its limit. */
export function runSteps(context: TxContext, count: number): boolean {
  const { command, draft, rows } = context;
  let skipped = 0;
  for (let position = 0; position < count; position++) {
    command.next();
    if (skipped > 0) {
      skipped--;
      rows.push(STATUS.SKIPPED, 0);
    } else if (!usesKey(command.operation)) runOnGroup(context);
    else if (!runOnKey(context) && command.operation === TX.CHECK) skipped = command.number;
    if (rows.isTooLarge || draft.workBytes > TX_WORK_BYTES_MAX) return false;
  }
  return true;
}

/** Returns false if the command's condition does not hold. */
function runOnKey(context: TxContext): boolean {
  const { command, draft, rows } = context;
  const key = draft.find(command.bytes, command.keyAt, command.keyBytes, draft.database);
  if (!holds(command, key)) {
    rows.push(STATUS.CONDITION_FAILED, key.revision);
    return false;
  }
  if (command.operation === TX.CHECK) rows.push(STATUS.OK, key.revision);
  else if (isWriting(command.operation)) writeKey(context, key);
  else readKey(context, key);
  return true;
}

function runOnGroup(context: TxContext): void {
  const { command, draft, rows } = context;
  switch (command.operation) {
    case TX.COUNT:
      rows.pushNumber(0, draft.count());
      break;
    case TX.SCAN:
      scan(context);
      break;
    case TX.RANDOM_KEY:
      randomKey(context);
      break;
    default:
      if (context.hasDatabases && namesAllDatabases(command)) draft.flushAll();
      else draft.flush(draft.database);
      rows.push(STATUS.OK, draft.isChanged ? draft.revision : 0);
  }
}

const namesAllDatabases = ({ bytes, keyAt, keyBytes }: TxReader): boolean =>
  equalBytes(bytes.subarray(keyAt, keyAt + keyBytes), ALL_DATABASES);

function holds(command: TxReader, key: DraftKey): boolean {
  switch (command.condition) {
    case CONDITION.ABSENT:
      return !key.exists;
    case CONDITION.PRESENT:
      return key.exists;
    case CONDITION.EQUALS:
      return hasExpectedValue(command, key);
    case CONDITION.DIFFERS:
      return !hasExpectedValue(command, key);
    case CONDITION.REVISION:
      return key.revision === command.second;
    default:
      return true;
  }
}

const hasExpectedValue = ({ bytes, expectedAt, expectedBytes }: TxReader, key: DraftKey): boolean =>
  hasValue(key, bytes, expectedAt, expectedBytes);
