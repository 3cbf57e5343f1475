/**
 * The reference for transactions, written from docs/internals/protocol/transactions.md.
 *
 * It does not count a transaction's work, since no simulated one comes near that limit.
 */

import { CONDITION, EXPIRY, TX, TX_FLAG } from '../../../src/core/transaction.ts';
import { STATUS } from '../../../src/core/types.ts';
import { type Answer, answer } from './answer.ts';
import type { Draft } from './draft.ts';
import { NEVER, type StoredKey } from './key-space.ts';
import { noteFlush } from './trail.ts';
import { isRequired, type TextTransaction, type TextTxCommand } from './transaction-payload.ts';
import { bigEndian, floatSum, integerSum, overwritten, rangeOf } from './values.ts';

/** The key of a FLUSH that acts on every database. */
const ALL_DATABASES = '\0all';

const ON_STRINGS: readonly number[] = [
  ...[TX.GET, TX.LENGTH, TX.GET_RANGE],
  ...[TX.INCREMENT, TX.INCREMENT_FLOAT, TX.APPEND, TX.SET_RANGE],
];

/** The caller still has to check the size of the result and the quota. */
export function runTransaction(draft: Draft, { conditions, commands }: TextTransaction): Answer {
  const failed = conditions.findIndex((condition) => !holds(draft, condition));
  if (failed >= 0) {
    const revision = reportedFor(draft, conditions[failed]!);
    return answer(STATUS.CONDITION_FAILED, revision, bigEndian(failed, 4));
  }
  const rows: string[] = [];
  for (const [position, command] of commands.entries()) {
    if (position < rows.length) continue;
    const isSkipping = command.operation === TX.CHECK && !holds(draft, command);
    rows.push(execute(draft, command));
    const status = rows.at(-1)!.charCodeAt(0);
    if (isRequired(command) && status !== STATUS.VALUE && status !== STATUS.CONDITION_FAILED) {
      draft.undo();
      return answer(status);
    }
    for (let n = 0; isSkipping && n < command.number; n++) rows.push(row(STATUS.SKIPPED));
  }
  return answer(STATUS.VALUE, draft.isChanged ? draft.revision : 0, rows.join(''));
}

const sized = (text: string): string => bigEndian(text.length, 4) + text;

const row = (status: number, revision = 0, value: string | number = ''): string =>
  `${String.fromCharCode(status)}\0\0\0${bigEndian(revision, 8)}${sized(`${value}`)}`;

const done = (draft: Draft, isChanged: boolean): string =>
  row(STATUS.OK, isChanged ? draft.revision : 0);

const revisionOf = (draft: Draft, key: string): number => draft.find(key)?.revision ?? 0;

const reportedFor = (draft: Draft, { key, second }: TextTxCommand): number =>
  draft.reportedRevision({ database: draft.database, key }, second);

/** Empty for a missing key and for a collection. */
function textOf(draft: Draft, key: string): string {
  const value = draft.find(key)?.value;
  return typeof value === 'string' ? value : '';
}

function holds(draft: Draft, { condition, key, expected, second }: TextTxCommand): boolean {
  const stored = draft.find(key);
  if (condition === CONDITION.ABSENT) return stored === null;
  if (condition === CONDITION.PRESENT) return stored !== null;
  if (condition === CONDITION.EQUALS) return stored?.value === expected;
  if (condition === CONDITION.DIFFERS) return stored?.value !== expected;
  return (
    condition !== CONDITION.REVISION || draft.hasRevision({ database: draft.database, key }, second)
  );
}

/** Returns the command's row. */
function execute(draft: Draft, command: TextTxCommand): string {
  const { operation, key, value } = command;
  const stored = draft.find(key);
  const revision = stored?.revision ?? 0;
  if (!holds(draft, command)) return row(STATUS.CONDITION_FAILED, reportedFor(draft, command));
  if (typeof stored?.value === 'object' && ON_STRINGS.includes(operation)) {
    return row(STATUS.WRONG_TYPE, revision, stored.value.type);
  }
  const text = textOf(draft, key);
  switch (operation) {
    case TX.CHECK:
      return row(STATUS.OK, revision);
    case TX.COUNT:
      return row(STATUS.VALUE, 0, draft.count());
    case TX.SCAN:
      return row(STATUS.VALUE, 0, page(draft, command));
    case TX.RANDOM_KEY: {
      const found = draft.keyAt(command.number);
      return found === null ? row(STATUS.NOT_FOUND) : row(STATUS.VALUE, 0, found);
    }
    case TX.FLUSH:
      draft.flush(key === ALL_DATABASES ? 'all' : 'database');
      draft.flushHeldPops(key === ALL_DATABASES ? null : draft.database);
      noteFlush(draft.actions, key === ALL_DATABASES ? null : draft.database);
      return done(draft, draft.isChanged);
    case TX.SET:
      if (command.expiry !== EXPIRY.KEEP) {
        return done(draft, draft.putUntil(key, value, deadlineOf(draft, command)));
      }
      draft.rewrite(key, value);
      return done(draft, true);
    case TX.INCREMENT:
    case TX.INCREMENT_FLOAT:
      return add(draft, command, stored === null ? '0' : text);
    case TX.APPEND:
      return overwrite(draft, command, text.length);
    case TX.SET_RANGE:
      if (value !== '') return overwrite(draft, command, Number(command.number));
      return row(STATUS.VALUE, revision, text.length);
    default:
      return stored === null ? row(STATUS.NOT_FOUND) : onExisting(draft, command, stored);
  }
}

function onExisting(draft: Draft, command: TextTxCommand, stored: StoredKey): string {
  const { operation, key } = command;
  const { revision, deadline } = stored;
  const text = textOf(draft, key);
  switch (operation) {
    case TX.GET:
      return row(STATUS.VALUE, revision, text);
    case TX.LENGTH:
      return row(STATUS.VALUE, revision, text.length);
    case TX.GET_RANGE:
      return row(STATUS.VALUE, revision, rangeOf(text, command.number, command.second));
    case TX.TTL:
      return row(STATUS.VALUE, revision, draft.timeToLive(stored));
    case TX.EXPIRE_TIME:
      return row(STATUS.VALUE, revision, draft.expiryTime(stored));
    case TX.DELETE:
      return done(draft, draft.remove(key));
    case TX.EXPIRE:
      if (!mayExpire(draft, command, deadline)) return row(STATUS.CONDITION_FAILED, revision);
      return done(draft, draft.expireAt(key, deadlineOf(draft, command)));
    case TX.PERSIST:
      if (deadline === NEVER) return row(STATUS.CONDITION_FAILED, revision);
      return done(draft, draft.expireAt(key, NEVER));
    default:
      return move(draft, command, stored);
  }
}

const deadlineOf = (draft: Draft, { expiry, number }: TextTxCommand): number =>
  expiry === EXPIRY.NONE ? NEVER : draft.deadline(number, expiry === EXPIRY.AT);

function mayExpire(draft: Draft, command: TextTxCommand, current: number): boolean {
  const has = (flag: number): boolean => (command.flags & flag) !== 0;
  const before = draft.remaining(current, has(TX_FLAG.IN_SECONDS));
  const after = draft.remaining(deadlineOf(draft, command), has(TX_FLAG.IN_SECONDS));
  if (has(current === NEVER ? TX_FLAG.IF_EXPIRY : TX_FLAG.IF_NO_EXPIRY)) return false;
  return (!has(TX_FLAG.IF_LATER) || after > before) && (!has(TX_FLAG.IF_EARLIER) || after < before);
}

function move(draft: Draft, command: TextTxCommand, stored: StoredKey): string {
  const { operation, key, value: target, flags } = command;
  if (flags === TX_FLAG.IF_NEW && draft.find(target) !== null) {
    return row(STATUS.CONDITION_FAILED, stored.revision);
  }
  if (target === key) return row(STATUS.OK, stored.revision);
  draft.copy(stored, target);
  if (operation === TX.RENAME) draft.remove(key);
  return done(draft, true);
}

function add(draft: Draft, command: TextTxCommand, current: string): string {
  const { operation, key, value } = command;
  const sum = (operation === TX.INCREMENT ? integerSum : floatSum)(current, value);
  if (typeof sum === 'number') return row(sum, revisionOf(draft, key));
  draft.rewrite(key, sum);
  return row(STATUS.VALUE, draft.revision, sum);
}

function overwrite(draft: Draft, { key, value }: TextTxCommand, offset: number): string {
  const whole = overwritten(textOf(draft, key), offset, value, draft.stringBytesMax);
  if (typeof whole === 'number') return row(whole, revisionOf(draft, key));
  draft.edit(key, whole);
  return row(STATUS.VALUE, draft.revision, whole.length);
}

function page(draft: Draft, { number, second, value, expected }: TextTxCommand): string {
  const { cursor, keys } = draft.page(number, Number(second), value, expected);
  const found = keys.filter((key) => key.startsWith(expected));
  return bigEndian(cursor, 8) + bigEndian(found.length, 4) + found.map(sized).join('');
}
