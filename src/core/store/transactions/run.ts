/**
 * Runs a transaction. docs/protocol/transactions.md has the rules for each command.
 *
 *   validate → conditions → commands on a draft → limits and quota → commit → one result row
 *
 * The table changes only in the commit, which cannot fail. Every changed key gets one revision.
 */
import { putU32BE } from '../../../base/bytes.ts';
import type { CommandView } from '../../command.ts';
import type { ResultLane } from '../../results.ts';
import {
  CONDITION,
  isWriting,
  TX,
  TX_WORK_BYTES_MAX,
  type TxReader,
  usesKey,
} from '../../transaction.ts';
import { OPERATION, STATUS } from '../../types.ts';
import { newTable, nextRevision, removeRecord, storeRecord, swapTable } from '../changes.ts';
import { hasPassed } from '../record.ts';
import type { StoreState } from '../state.ts';
import type { TxContext } from './context.ts';
import type { Draft, DraftKey } from './draft.ts';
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
  const { command, draft, rows } = context;
  const end = valueAt + valueBytes;
  if (command.validate(bytes, valueAt, end, operation === OPERATION.TRANSACTION) === null) {
    command.begin(bytes, valueAt, end);
    draft.begin(state.table, bytes, context.logTime, state.revision + 1);
    if (checkConditions(context, lane)) runAndCommit(state, context, lane);
    if (context.sentAt > context.logTime && hasPassed(draft.earliestDeadline, context.sentAt)) {
      lane.drop(lane.count - 1, STATUS.EXPIRY_PENDING);
    }
    draft.end();
    rows.clear();
  } else {
    lane.push(STATUS.MALFORMED, 0, NONE, 0, 0);
  }
  command.bytes = NONE;
}

/** Returns false after pushing the position of the first condition that fails. */
function checkConditions({ command, draft, rows }: TxContext, lane: ResultLane): boolean {
  for (let position = 0; position < command.conditions; position++) {
    command.next();
    const key = draft.find(command.keyAt, command.keyBytes);
    if (holds(command, key)) continue;
    putU32BE(rows.bytes, 0, position);
    lane.push(STATUS.CONDITION_FAILED, key.revision, rows.bytes, 0, 4);
    return false;
  }
  return true;
}

function runAndCommit(state: StoreState, context: TxContext, lane: ResultLane): void {
  const { draft, rows } = context;
  if (!runCommands(context)) {
    lane.push(STATUS.TRANSACTION_TOO_LARGE, 0, NONE, 0, 0);
  } else if (exceedsQuota(state, draft)) {
    lane.push(STATUS.QUOTA_EXCEEDED, 0, NONE, 0, 0);
  } else {
    if (draft.isChanged) commit(state, draft);
    lane.push(STATUS.VALUE, draft.isChanged ? draft.revision : 0, rows.bytes, 0, rows.used);
  }
}

/** The quota refuses only a transaction that raises the logical bytes. */
const exceedsQuota = ({ table, settings }: StoreState, { logicalBytes }: Draft): boolean =>
  logicalBytes > table.logicalBytes && logicalBytes > settings!.quotaBytes;

/** Returns false as soon as the result or the work exceeds its limit. */
function runCommands(context: TxContext): boolean {
  const { command, draft, rows } = context;
  let skipped = 0;
  for (let position = 0; position < command.commands; position++) {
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
  const key = draft.find(command.keyAt, command.keyBytes);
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
      if (draft.isChanged || draft.table.keys > 0) draft.flush();
      rows.push(STATUS.OK, draft.isChanged ? draft.revision : 0);
  }
}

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

function hasExpectedValue({ bytes, expectedAt, expectedBytes }: TxReader, key: DraftKey): boolean {
  if (!key.exists || key.valueBytes !== expectedBytes) return false;
  for (let offset = 0; offset < expectedBytes; offset++) {
    if (key.value[key.valueAt + offset] !== bytes[expectedAt + offset]) return false;
  }
  return true;
}

function commit(state: StoreState, draft: Draft): void {
  const { changed, changedCount } = draft;
  nextRevision(state);
  // Storing one key may free the record that holds the value of the next.
  for (let row = 0; row < changedCount; row++) copyOutOfSlab(changed[row]!);
  if (draft.isFlushed) swapTable(state, newTable(state, state.settings!.tableSeed));
  for (let row = 0; row < changedCount; row++) commitKey(state, draft.payload, changed[row]!);
}

function copyOutOfSlab(key: DraftKey): void {
  if (!key.exists || !key.isInSlab) return;
  key.value = key.value.slice(key.valueAt, key.valueAt + key.valueBytes);
  key.valueAt = 0;
}

function commitKey(state: StoreState, payload: Uint8Array, key: DraftKey): void {
  const isStored = state.table.locate(payload, key.keyAt, key.keyAt + key.keyBytes);
  if (!key.exists) {
    if (isStored) removeRecord(state);
    return;
  }
  const { write } = state.scratch;
  write.key = payload;
  write.keyAt = key.keyAt;
  write.keyBytes = key.keyBytes;
  write.head = key.value;
  write.headAt = key.valueAt;
  write.headBytes = key.valueBytes;
  write.tail = NONE;
  write.tailBytes = 0;
  write.deadline = key.deadline;
  write.revision = key.revision;
  storeRecord(state);
}
