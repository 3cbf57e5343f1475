/** The commands that read values, change parts of them, count, or delete by value. */

import { formatI64, I64_MIN } from '../../../base/text.ts';
import type { Job } from '../../budget/job.ts';
import { SINCE } from '../../capabilities.ts';
import { type Arguments, spanOfText } from '../../commands/arguments.ts';
import { isString, type Ranks, spanOf, TYPE } from '../../commands/collection.ts';
import { failureText, statusCode } from '../../commands/failures.ts';
import { byteRange, type KeySpace, type StringKey } from '../../commands/key-space.ts';
import {
  COUNT,
  error,
  NOT_AN_INTEGER,
  NUMBER,
  type Reply,
  SYNTAX_ERROR,
  VALUE,
  WRONG_TYPE,
} from '../../commands/replies.ts';
import {
  ALL_KEYS,
  EXPANDS,
  FREES,
  GROWS,
  holdsCollection,
  type Native,
  NO_OPERAND,
  ONE_KEY,
  READS,
  SHALLOW,
  STREAMED,
  type Translate,
  translated,
} from '../../commands/row.ts';
import type { RespWriter } from '../../commands/writer.ts';
import { draftOf } from '../../engine/transactions/call.ts';
import { CONDITION, TX } from '../../transaction.ts';
import { STATUS } from '../../types.ts';
import { DIGEST_OPTIONS, digestCondition } from './digests.ts';
import { CONDITIONS } from './whole-values.ts';

/** A command that runs one operation on each of its words. */
export const forEachKey =
  (operation: number, reply: Reply): Translate =>
  ({ args, payload }) => {
    for (let word = 1; word < args.count; word++) payload.add(operation, args, word);
    return reply;
  };

/** Makes the step that a command's native operation stands for, for MULTI and scripts. */
const asStep =
  ({ operation, operandOf, reply }: Native): Translate =>
  ({ args, payload }) => {
    const operand = operandOf(args);
    if (typeof operand === 'function') return operand;
    payload.add(operation, args, 1).valueSpan(operand);
    return reply;
  };

const GET: Native = { operation: TX.GET, operandOf: () => NO_OPERAND, reply: VALUE };
const APPEND: Native = { operation: TX.APPEND, operandOf: (args) => args.span(2), reply: NUMBER };

const adding = (operandOf: Native['operandOf']): Native => ({
  operation: TX.INCREMENT,
  operandOf,
  reply: NUMBER,
});

const ONE = spanOfText('1');
const MINUS_ONE = spanOfText('-1');
const INCR = adding(() => ONE);
const DECR = adding(() => MINUS_ONE);
const INCRBY = adding((args) => (args.integer(2) === null ? NOT_AN_INTEGER : args.span(2)));
const DECRBY = adding((args) => {
  const amount = args.bigint(2);
  if (amount === null) return NOT_AN_INTEGER;
  return amount === I64_MIN ? error('ERR decrement would overflow') : spanOf(formatI64(-amount));
});

const VALUES: Reply = (out, rows) => {
  const { at } = rows;
  let count = 0;
  for (; rows.hasMore; rows.next()) count++;
  rows.at = at;
  out.array(count);
  for (let row = 0; row < count; row++) {
    if (rows.next() === STATUS.VALUE) out.bulk(rows.source, rows.valueAt, rows.valueBytes);
    else out.null();
  }
};

const PIECE_BYTES = 256 * 1024;

/** Writes the bytes [from, to) of a string as a bulk string. */
function* writeInPieces(keys: KeySpace, key: StringKey, out: RespWriter, { from, to }: Ranks): Job {
  out.beginPieces(to - from);
  for (let at = from; at < to;) {
    // A value in one record is read as a whole anyway.
    const end = key.type === TYPE.STRING ? to : Math.min(to, at + PIECE_BYTES);
    const { offset, bytes } = keys.partAt(key, at, end) ?? {
      offset: end,
      bytes: NO_OPERAND.source,
    };
    out.zeros(offset - at);
    out.copy(bytes, 0, bytes.length);
    at = offset + bytes.length;
    if (keys.isDue) yield;
  }
  out.endPieces();
}

/** The steps have already counted the lookups, and a lone GET has found a string. */
function* getInPieces(args: Arguments, keys: KeySpace, out: RespWriter): Job {
  for (let word = 1; word < args.count; word++) {
    const key = keys.named(args.view(word));
    if (!key.exists || !isString(key.type)) out.null();
    else yield* writeInPieces(keys, key, out, { from: 0, to: keys.length(key) });
    draftOf(keys).trimBorrowed();
  }
}

function mgetInPieces(args: Arguments, keys: KeySpace, out: RespWriter): Job {
  out.array(args.count - 1);
  return getInPieces(args, keys, out);
}

function getrangeInPieces(args: Arguments, keys: KeySpace, out: RespWriter): Job {
  const key = keys.named(args.view(1));
  const range = byteRange(keys.length(key), args.integer(2)!, args.integer(3)!);
  return writeInPieces(keys, key, out, range);
}

const READS_RANGE = { readsRange: true, ...STREAMED, inPieces: getrangeInPieces };

const getdel: Translate = (call) => {
  const { args, payload } = call;
  if (holdsCollection(call)) return WRONG_TYPE;
  payload.add(TX.GET, args, 1).add(TX.DELETE, args, 1);
  return VALUE;
};

const VALUE_OR_EMPTY: Reply = (out, rows) => {
  if (rows.next() === STATUS.WRONG_TYPE) WRONG_TYPE(out, rows);
  else out.bulk(rows.source, rows.valueAt, rows.valueBytes);
};

const getrange: Translate = ({ args, payload }) => {
  const first = args.integer(2);
  const last = args.integer(3);
  if (first === null || last === null) return NOT_AN_INTEGER;
  payload.add(TX.GET_RANGE, args, 1).number(first).second(last);
  return VALUE_OR_EMPTY;
};

const setrange: Translate = ({ args, payload }) => {
  const offset = args.integer(2);
  if (offset === null) return NOT_AN_INTEGER;
  if (offset < 0) return error('ERR offset is out of range');
  payload.add(TX.SET_RANGE, args, 1).value(args, 3).number(offset);
  return NUMBER;
};

const FLOAT: Reply = (out, rows) => {
  const status = rows.next();
  if (status === STATUS.VALUE) out.bulk(rows.source, rows.valueAt, rows.valueBytes);
  else if (status === STATUS.OUT_OF_RANGE) out.error('ERR increment would produce NaN or Infinity');
  else out.error(failureText(statusCode(status)));
};

const incrbyfloat: Translate = ({ args, payload }) => {
  payload.add(TX.INCREMENT_FLOAT, args, 1).value(args, 2);
  return FLOAT;
};

const delifeq: Translate = (call) => {
  const { args, payload } = call;
  if (holdsCollection(call)) return WRONG_TYPE;
  payload.add(TX.DELETE, args, 1).condition(CONDITION.EQUALS).expected(args, 2);
  return COUNT;
};

const DELEX_OPTIONS = ['IFEQ', 'IFNE'] as const;

const deleteByDigest: Translate = (call) => {
  if (holdsCollection(call)) return WRONG_TYPE;
  const condition = digestCondition(call, 3);
  if (typeof condition !== 'number') return condition;
  call.payload.add(TX.DELETE, call.args, 1).condition(condition);
  return COUNT;
};

const delex: Translate = (call) => {
  const { args, payload } = call;
  const hasDigest = args.count === 4 && args.oneOf(2, DIGEST_OPTIONS) !== null;
  if (hasDigest && (call.level ?? 0) >= SINCE.redis8) return deleteByDigest(call);
  const option = args.oneOf(2, DELEX_OPTIONS);
  if (args.count !== (option === null ? 2 : 4)) return SYNTAX_ERROR;
  if (option !== null && holdsCollection(call)) return WRONG_TYPE;
  payload.add(TX.DELETE, args, 1);
  if (option !== null) payload.condition(CONDITIONS[option]).expected(args, 3);
  return COUNT;
};

// biome-ignore format: a table
export const STRING_COMMANDS = translated('string', SINCE.transactions, [
  ['GET key', 2, READS, ONE_KEY, forEachKey(TX.GET, VALUE), "Returns a key's string value", { native: GET, ...STREAMED, inPieces: getInPieces }],
  ['MGET key [key ...]', -2, READS, ALL_KEYS, forEachKey(TX.GET, VALUES),
    'Returns several values at once', { split: 'by-key', merge: 'in-key-order', ...STREAMED, inPieces: mgetInPieces }],
  ['GETDEL key', 2, FREES, ONE_KEY, getdel, 'Returns a value and deletes its key'],
  ['STRLEN key', 2, READS | SHALLOW, ONE_KEY, forEachKey(TX.LENGTH, NUMBER), 'Returns the length of a value'],
  ['GETRANGE key start end', 4, READS, ONE_KEY, getrange, 'Returns a part of a value', READS_RANGE],
  ['SUBSTR key start end', 4, READS, ONE_KEY, getrange, 'The same as GETRANGE', READS_RANGE],
  ['SETRANGE key offset value', 4, GROWS | EXPANDS | SHALLOW, ONE_KEY, setrange,
    'Overwrites a part of a value', { reach: (args) => (args.integer(2) ?? 0) + args.bytes[3]! }],
  ['APPEND key value', 3, GROWS | SHALLOW, ONE_KEY, asStep(APPEND), "Appends to a key's string", { native: APPEND }],
  ['INCR key', 2, GROWS, ONE_KEY, asStep(INCR), "Adds 1 to a key's integer", { native: INCR }],
  ['DECR key', 2, GROWS, ONE_KEY, asStep(DECR), "Subtracts 1 from a key's integer", { native: DECR }],
  ['INCRBY key increment', 3, GROWS, ONE_KEY, asStep(INCRBY), "Adds an amount to a key's integer", { native: INCRBY }],
  ['DECRBY key decrement', 3, GROWS, ONE_KEY, asStep(DECRBY), "Subtracts an amount from a key's integer", { native: DECRBY }],
  ['INCRBYFLOAT key increment', 3, GROWS, ONE_KEY, incrbyfloat,
    "Adds a floating-point amount to a key's number"],
  ['DELIFEQ key value', 3, FREES, ONE_KEY, delifeq, 'Deletes a key if it has a given value'],
  ['DELEX key [IFEQ expected | IFNE expected | IFDEQ digest | IFDNE digest]', -2, FREES, ONE_KEY, delex,
    'Deletes a key if its value meets a condition'],
]);
