/** The commands that find, delete, move and describe keys. */
import { equalBytes } from '../../../../base/bytes.ts';
import { parseI64 } from '../../../../base/text.ts';
import { TX, TX_FLAG } from '../../../transaction.ts';
import { KEY_OVERHEAD_BYTES, STATUS } from '../../../types.ts';
import type { Arguments } from '../arguments.ts';
import {
  ALL_KEYS,
  commandGroup,
  type KeyWords,
  NO_KEY,
  ONE_KEY,
  type Translate,
  TWO_KEYS,
} from '../command.ts';
import {
  COUNT,
  either,
  error,
  literal,
  NOT_AN_INTEGER,
  NULL,
  OK,
  type Reply,
  SYNTAX_ERROR,
} from '../replies.ts';
import { databaseError } from './connection.ts';
import { forEachKey } from './strings.ts';

const SECOND_WORD: KeyWords = [2, 2, 1];
const TYPE = either(literal('+string\r\n'), literal('+none\r\n'));
const NO_SUCH_KEY = error('ERR no such key');
const RENAMED = either(OK, NO_SUCH_KEY);

const RENAMED_IF_NEW: Reply = (out, rows) => {
  if (rows.next() === STATUS.NOT_FOUND) NO_SUCH_KEY(out, rows);
  else out.integer(rows.status === STATUS.OK ? 1 : 0);
};

const rename: Translate = ({ args, payload }) => {
  payload.add(TX.RENAME, args, 1).target(args, 2);
  return RENAMED;
};

const renamenx: Translate = ({ args, payload }) => {
  payload.add(TX.RENAME, args, 1).target(args, 2).flags(TX_FLAG.IF_NEW);
  return RENAMED_IF_NEW;
};

const copy: Translate = ({ args, payload }) => {
  let flags: number = TX_FLAG.IF_NEW;
  for (let word = 3; word < args.count; word++) {
    if (args.is(word, 'REPLACE')) flags = 0;
    else if (args.is(word, 'DB') && ++word < args.count) {
      const fault = databaseError(args, word);
      if (fault !== null) return fault;
    } else return SYNTAX_ERROR;
  }
  if (equalBytes(args.view(1), args.view(2))) {
    return error('ERR source and destination objects are the same');
  }
  payload.add(TX.COPY, args, 1).target(args, 2).flags(flags);
  return COUNT;
};

export const hasFlushSyntax = (args: Arguments, word: number): boolean =>
  args.count === word || (args.count === word + 1 && args.oneOf(word, ['SYNC', 'ASYNC']) !== null);

const flush: Translate = ({ args, payload }) => {
  if (!hasFlushSyntax(args, 1)) return SYNTAX_ERROR;
  payload.addWithKey(TX.FLUSH);
  return OK;
};

/** Redis calls a string up to this length `embstr`. */
const EMBEDDED_BYTES_MAX = 44;

const ENCODING = either((out, { source, valueAt, valueBytes }) => {
  if (parseI64(source, valueAt, valueAt + valueBytes) !== null) out.string('int');
  else out.string(valueBytes > EMBEDDED_BYTES_MAX ? 'raw' : 'embstr');
}, NULL);

const encoding: Translate = ({ args, payload }) => {
  payload.add(TX.GET_RANGE, args, 2).second(EMBEDDED_BYTES_MAX);
  return ENCODING;
};

const usage: Translate = ({ args, payload }) => {
  if (args.count !== (args.is(3, 'SAMPLES') ? 5 : 3)) return SYNTAX_ERROR;
  if (args.count === 5 && args.integer(4) === null) return NOT_AN_INTEGER;
  const keyBytes = args.bytes[2]!;
  payload.add(TX.LENGTH, args, 2);
  return either((out, rows) => out.integer(keyBytes + rows.number() + KEY_OVERHEAD_BYTES), NULL);
};

export const KEY_COMMANDS = commandGroup('generic', [
  ['del', -2, 'write', ALL_KEYS, forEachKey(TX.DELETE, COUNT), 'Deletes keys'],
  ['unlink', -2, 'write', ALL_KEYS, forEachKey(TX.DELETE, COUNT), 'The same as DEL'],
  ['exists', -2, 'read', ALL_KEYS, forEachKey(TX.LENGTH, COUNT), 'Counts the keys that exist'],
  ['touch', -2, 'read', ALL_KEYS, forEachKey(TX.LENGTH, COUNT), 'The same as EXISTS'],
  ['type', 2, 'read', ONE_KEY, forEachKey(TX.LENGTH, TYPE), 'Returns string or none'],
  ['rename', 3, 'write', TWO_KEYS, rename, 'Moves a value and its expiry to another key'],
  ['renamenx', 3, 'write', TWO_KEYS, renamenx, 'Renames a key if the new name is free'],
  ['copy', -3, 'write', TWO_KEYS, copy, 'Copies a value and its expiry to another key'],
  ['flushdb', -1, 'write', NO_KEY, flush, 'Deletes all keys'],
  ['flushall', -1, 'write', NO_KEY, flush, 'The same as FLUSHDB'],
  ['object|encoding', 3, 'read', SECOND_WORD, encoding, 'Names the encoding that Redis would use'],
  ['memory|usage', -3, 'read', SECOND_WORD, usage, 'Returns the bytes that count for the quota'],
]);
