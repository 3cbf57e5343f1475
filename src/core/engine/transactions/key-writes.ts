/** The commands of a transaction that change one key, or two. Each pushes one row. */
import {
  addLongDoubles,
  formatLongDouble,
  LONG_DOUBLE_ZERO,
  parseLongDouble,
  TEXT_BYTES_MAX,
} from '../../../base/long-double.ts';
import { addI64, asciiBytes } from '../../../base/text.ts';
import { WORK } from '../../budget/budget.ts';
import type { Job } from '../../budget/job.ts';
import { SINCE } from '../../capabilities.ts';
import { stepBytesOf } from '../../commands/cells/blocks.ts';
import { type Span, spanOf, TYPE } from '../../commands/collection.ts';
import { fitsMemory } from '../../commands/key-space.ts';
import { stringBytesMaxOf } from '../../settings.ts';
import { EXPIRY, TX, TX_FLAG } from '../../transaction.ts';
import { STATUS } from '../../types.ts';
import { NO_DEADLINE } from '../table/record.ts';
import type { TxContext } from './context.ts';
import type { DraftKey } from './draft-key.ts';
import {
  beginEdit,
  countAsBlocks,
  isLong,
  lengthOf,
  rangeOf,
  setBlocks,
  setString,
  writeAt,
} from './draft-values.ts';
import { refusesCollection } from './key-reads.ts';

/** Runs the step, whose condition has held. The COPY of a collection, and the write of a staged word, only start a job in `context.listing`. */
export function writeKey(context: TxContext, key: DraftKey): void {
  const { command } = context;
  const needsString = command.operation >= TX.INCREMENT && command.operation <= TX.SET_RANGE;
  if (needsString && refusesCollection(context.rows, key)) return;
  switch (command.operation) {
    case TX.SET:
      set(context, key);
      break;
    case TX.INCREMENT:
      increment(context, key);
      break;
    case TX.INCREMENT_FLOAT:
      incrementFloat(context, key);
      break;
    case TX.APPEND:
      writeRange(context, key, lengthOf(key));
      break;
    case TX.SET_RANGE:
      if (command.valueBytes > 0) writeRange(context, key, command.number);
      else context.rows.pushNumber(key.revision, lengthOf(key));
      break;
    default:
      if (key.exists) changeExisting(context, key);
      else context.rows.push(STATUS.NOT_FOUND, 0);
  }
}

function changeExisting(context: TxContext, key: DraftKey): void {
  const { command, draft, rows } = context;
  switch (command.operation) {
    case TX.DELETE:
      draft.remove(key);
      rows.push(STATUS.OK, draft.revision);
      break;
    case TX.EXPIRE:
      expireIf(context, key, mayExpire(context, key), deadlineOf(context));
      break;
    case TX.PERSIST:
      expireIf(context, key, key.deadline !== NO_DEADLINE, NO_DEADLINE);
      break;
    default:
      renameOrCopy(context, key);
  }
}

function set(context: TxContext, key: DraftKey): void {
  const { command, draft, rows } = context;
  key.wasTouched = true;
  const isKept = command.expiry === EXPIRY.KEEP;
  const deadline = isKept ? NO_DEADLINE : deadlineOf(context);
  if (deadline > draft.logTime) {
    const { valueSource, valueAt, valueBytes } = command;
    const staged = context.progress.staged?.stringAt(valueSource, valueAt, valueBytes) ?? null;
    if (staged === null) setString(draft, key, valueSource, valueAt, valueBytes);
    else setBlocks(draft, key, draft.collections.of(staged));
    if (!isKept) key.deadline = deadline;
    rows.push(STATUS.OK, draft.revision);
  } else if (key.exists) {
    draft.remove(key);
    rows.push(STATUS.OK, draft.revision);
  } else if (draft.table.level >= SINCE.watchedAbsence) {
    // The key comes and goes, which fails a WATCH as in Redis. It has no event.
    const { notifier } = draft;
    draft.notifier = null;
    draft.remove(key);
    draft.notifier = notifier;
    rows.push(STATUS.OK, draft.revision);
  } else {
    rows.push(STATUS.OK, 0);
  }
}

/** A relative time counts from the entry's stamp, which is the same on every replica. */
function deadlineOf({ command, draft, now }: TxContext): number {
  const { expiry, number } = command;
  if (expiry === EXPIRY.NONE) return NO_DEADLINE;
  if (expiry === EXPIRY.AT) return Math.min(number + draft.clockOffset, Number.MAX_SAFE_INTEGER);
  return now + Math.min(number, Number.MAX_SAFE_INTEGER - now);
}

function expireIf(context: TxContext, key: DraftKey, isAllowed: boolean, deadline: number): void {
  const { draft, rows } = context;
  if (!isAllowed) {
    rows.push(STATUS.CONDITION_FAILED, key.revision);
    return;
  }
  if (deadline > draft.logTime) draft.setDeadline(key, deadline);
  else draft.remove(key);
  rows.push(STATUS.OK, draft.revision);
}

/** Whether the flags of an EXPIRE allow it. */
function mayExpire(context: TxContext, key: DraftKey): boolean {
  const { flags } = context.command;
  if (key.deadline === NO_DEADLINE) return (flags & (TX_FLAG.IF_EXPIRY | TX_FLAG.IF_LATER)) === 0;
  const before = comparable(context, key.deadline);
  const after = comparable(context, deadlineOf(context));
  const unmet =
    TX_FLAG.IF_NO_EXPIRY |
    (after > before ? 0 : TX_FLAG.IF_LATER) |
    (after < before ? 0 : TX_FLAG.IF_EARLIER);
  return (flags & unmet) === 0;
}

/** The remaining time in ms, or rounded to seconds with IN_SECONDS. -1 if it is up. */
function comparable({ command, draft }: TxContext, deadline: number): number {
  if (deadline <= draft.logTime) return -1;
  const left = deadline - draft.logTime;
  if ((command.flags & TX_FLAG.IN_SECONDS) === 0) return left;
  const rest = left % 1000;
  return (left - rest) / 1000 + (rest < 500 ? 0 : 1);
}

function renameOrCopy(context: TxContext, key: DraftKey): void {
  const { command, draft, rows, call } = context;
  const target = draft.find(
    command.valueSource,
    command.valueAt,
    command.valueBytes,
    call.targetDatabase,
  );
  if (target.exists && (command.flags & TX_FLAG.IF_NEW) !== 0) {
    rows.push(STATUS.CONDITION_FAILED, key.revision);
    return;
  }
  if (target !== key) {
    if (command.operation === TX.RENAME) draft.rename(key, target);
    else if (key.type === TYPE.STRING) draft.copy(key, target);
    else {
      context.listing = copyCollection(context, key, target);
      return;
    }
  }
  rows.push(STATUS.OK, target.revision);
}

function* copyCollection({ call, draft, rows }: TxContext, key: DraftKey, target: DraftKey): Job {
  const source = draft.collections.of(key);
  if (isLong(key) && !fitsMemory(source, call.memoryBytesMax)) {
    rows.push(STATUS.VALUE_TOO_LARGE, key.revision);
    return;
  }
  const copy = draft.collections.fresh(source.type, target.database);
  let { workBytes } = draft;
  yield* copy.copy(source, () => {
    if (isLong(key)) countAsBlocks(draft, workBytes);
    workBytes = draft.workBytes;
    return draft.isDue;
  });
  draft.setCollection(target, copy, key.deadline);
  rows.push(STATUS.OK, target.revision);
}

/** The parsers of integers and floats refuse a large value by its length, so they need not see its edits or its end. */
const numberIn = ({ draft }: TxContext, key: DraftKey): Span =>
  isLong(key)
    ? spanOf(rangeOf(draft, key, 0, TEXT_BYTES_MAX + 1))
    : { source: key.value, at: key.valueAt, bytes: key.valueBytes };

/** The length of the lowest integer. A longer value is refused unread. */
const I64_BYTES_MAX = 20;

function increment(context: TxContext, key: DraftKey): void {
  const { command, draft, rows } = context;
  const isTooLong = lengthOf(key) > I64_BYTES_MAX;
  if (key.isUnread && !isTooLong) draft.borrowed.add(draft.store.slab, key);
  const delta = { source: command.valueSource, at: command.valueAt, bytes: command.valueBytes };
  const sum = isTooLong
    ? 'not-an-integer'
    : addI64(key.exists ? numberIn(context, key) : null, delta);
  if (sum === 'not-an-integer') rows.push(STATUS.NOT_AN_INTEGER, key.revision);
  else if (sum === 'out-of-range') rows.push(STATUS.OUT_OF_RANGE, key.revision);
  else setSum(context, key, sum);
}

/** A float may have thousands of digits, and each goes through big integers. */
const FLOAT_DIGIT_WORK = 8 * WORK.STEP;

function incrementFloat(context: TxContext, key: DraftKey): void {
  const { command, rows } = context;
  const { valueSource: bytes, valueAt, valueBytes } = command;
  const delta = parseLongDouble(bytes, valueAt, valueAt + valueBytes);
  const text = numberIn(context, key);
  const current = key.exists
    ? parseLongDouble(text.source, text.at, text.at + text.bytes)
    : LONG_DOUBLE_ZERO;
  if (delta === null || current === null) {
    rows.push(STATUS.NOT_A_FLOAT, key.revision);
    return;
  }
  const sum = addLongDoubles(current, delta);
  if (sum === 'infinite') rows.push(STATUS.OUT_OF_RANGE, key.revision);
  else setSum(context, key, asciiBytes(formatLongDouble(sum)));
  context.budget.spent += FLOAT_DIGIT_WORK * (valueBytes + lengthOf(key));
}

function setSum({ draft, rows }: TxContext, key: DraftKey, text: Uint8Array): void {
  setString(draft, key, text, 0, text.length);
  rows.push(STATUS.VALUE, draft.revision);
  rows.append(text, 0, text.length);
}

/** Writes the command's value at `offset` of the key's value. */
function writeRange(context: TxContext, key: DraftKey, offset: number): void {
  const { command, draft, rows } = context;
  const { valueSource: bytes, valueAt, valueBytes } = command;
  if (offset > stringBytesMaxOf(draft.store.settings!) - valueBytes) {
    rows.push(STATUS.VALUE_TOO_LARGE, key.revision);
    return;
  }
  beginEdit(draft, key, offset + valueBytes, valueBytes);
  const value = bytes.subarray(valueAt, valueAt + valueBytes);
  if (bytes === context.progress.staged?.buffer && isLong(key)) {
    context.listing = writeInSteps(context, key, offset, value);
    return;
  }
  writeAt(draft, key, offset, value);
  rows.pushNumber(draft.revision, lengthOf(key));
}

/** A staged word can be far longer than an entry, so one turn must not write all of it. */
function* writeInSteps(
  { draft, rows }: TxContext,
  key: DraftKey,
  offset: number,
  value: Uint8Array,
): Job {
  const step = stepBytesOf(key.collection!);
  for (let at = 0; at < value.length; at += step) {
    writeAt(draft, key, offset + at, value.subarray(at, at + step));
    if (draft.isDue) yield;
  }
  rows.pushNumber(draft.revision, lengthOf(key));
}
