/** The commands that find, delete, move and describe keys. */

import { equalBytes } from '../../../base/bytes.ts';
import { parseI64 } from '../../../base/text.ts';
import type { Job } from '../../budget/job.ts';
import { SINCE } from '../../capabilities.ts';
import { encodingOf } from '../../commands/cells/encodings.ts';
import { hasFlushSyntax, readDatabase } from '../../commands/databases.ts';
import { tooManyBlocksText } from '../../commands/key-space.ts';
import {
  COUNT,
  either,
  error,
  NOT_AN_INTEGER,
  NULL,
  OK,
  type Reply,
  SYNTAX_ERROR,
} from '../../commands/replies.ts';
import {
  ALL_KEYS,
  BLIND,
  CHANGES,
  COMMAND,
  commands,
  EXPANDS,
  FREES,
  GROWS,
  type KeyWords,
  NO_KEY,
  NO_OPERAND,
  NO_USE,
  ONE_KEY,
  READS,
  type Run,
  SHALLOW,
  SPANS_KEYS,
  type Translate,
  TWO_KEYS,
  translated,
} from '../../commands/row.ts';
import { LONG_STRING } from '../../commands/value-types.ts';
import { swapDatabases } from '../../engine/transactions/swap.ts';
import { ALL_DATABASES, TX, TX_FLAG } from '../../transaction.ts';
import { DATABASES, KEY_OVERHEAD_BYTES, STATUS } from '../../types.ts';
import { forEachKey } from '../strings/public.ts';

const SECOND_WORD: KeyWords = [2, 2, 1];
const NO_SUCH_KEY = error('ERR no such key');
const RENAMED = either(OK, NO_SUCH_KEY);

const TYPE: Reply = (out, rows) => {
  const status = rows.next();
  const { source, valueAt, valueBytes } = rows;
  if (status !== STATUS.WRONG_TYPE) return out.status(status === STATUS.VALUE ? 'string' : 'none');
  out.raw('+');
  out.copy(source, valueAt, valueBytes);
  out.raw('\r\n');
};

const RENAMED_IF_NEW: Reply = (out, rows) => {
  if (rows.next() === STATUS.NOT_FOUND) NO_SUCH_KEY(out, rows);
  else out.integer(rows.status === STATUS.OK ? 1 : 0);
};

const rename: Translate = ({ args, payload }) => {
  payload.add(TX.RENAME, args, 1).value(args, 2);
  return RENAMED;
};

const renamenx: Translate = ({ args, payload }) => {
  payload.add(TX.RENAME, args, 1).value(args, 2).flags(TX_FLAG.IF_NEW);
  return RENAMED_IF_NEW;
};

const SAME_OBJECT = error('ERR source and destination objects are the same');

const move: Translate = (call) => {
  const database = readDatabase(call, 2);
  if (typeof database !== 'number') return database;
  if (database === call.database) return SAME_OBJECT;
  call.targetDatabase = database;
  call.payload.add(TX.RENAME, call.args, 1).value(call.args, 1).flags(TX_FLAG.IF_NEW);
  return COUNT;
};

const copy: Translate = (call) => {
  const { args, payload } = call;
  let flags: number = TX_FLAG.IF_NEW;
  let target = call.database;
  for (let word = 3; word < args.count; word++) {
    if (args.is(word, 'REPLACE')) flags = 0;
    else if (args.is(word, 'DB') && ++word < args.count) {
      const database = readDatabase(call, word);
      if (typeof database !== 'number') return database;
      target = database;
    } else return SYNTAX_ERROR;
  }
  if (target === call.database && equalBytes(args.view(1), args.view(2))) return SAME_OBJECT;
  if (target !== call.database) call.targetDatabase = target;
  payload.add(TX.COPY, args, 1).value(args, 2).flags(flags);
  return (out, rows) => {
    if (rows.next() === STATUS.VALUE_TOO_LARGE) out.error(tooManyBlocksText(call.memoryBytesMax!));
    else out.integer(Number(rows.status === STATUS.OK));
  };
};

/** Their step tells the audit trail, because scripts and native transactions have it too. */
const FLUSHES = FREES | SPANS_KEYS | COMMAND.AUDITED;

const flush =
  (key?: Uint8Array): Translate =>
  ({ args, payload }) => {
    if (!hasFlushSyntax(args, 1)) return SYNTAX_ERROR;
    payload.addWithKey(TX.FLUSH, key);
    return OK;
  };

const swapdb: Run = function* (args, keys, out): Job {
  // Groups commit one by one, and clients must never see half of a swap.
  if (!keys.isOnlyGroup && !keys.isFollowing)
    return out.error('ERR SWAPDB is not allowed with several groups');
  const [one, other] = [args.integer(1), args.integer(2)];
  if (one === null || one !== (one | 0)) return out.error('ERR invalid first DB index');
  if (other === null || other !== (other | 0)) return out.error('ERR invalid second DB index');
  if (Math.min(one, other) < 0 || Math.max(one, other) >= DATABASES) {
    return out.error('ERR DB index is out of range');
  }
  if (one === other || (yield* swapDatabases(keys, one, other))) return out.raw('+OK\r\n');
  out.error('ERR SWAPDB cannot move a lease or a lock. End those of both databases first.');
};

/** Redis calls a string up to this length `embstr`. */
const EMBEDDED_BYTES_MAX = 44;

const ENCODING = either((out, { source, valueAt, valueBytes }) => {
  if (parseI64(source, valueAt, valueAt + valueBytes) !== null) out.string('int');
  else out.string(valueBytes > EMBEDDED_BYTES_MAX ? 'raw' : 'embstr');
}, NULL);

const encoding: Translate = (call) => {
  const { args, payload } = call;
  const collection = call.collectionAt?.(2) ?? null;
  if (collection?.type === LONG_STRING) return (out) => out.string('raw');
  if (collection !== null) return (out) => out.string(encodingOf(collection, call.level!));
  payload.add(TX.GET_RANGE, args, 2).second(EMBEDDED_BYTES_MAX);
  return ENCODING;
};

const usage: Translate = (call) => {
  const { args, payload } = call;
  if (args.count !== (args.is(3, 'SAMPLES') ? 5 : 3)) return SYNTAX_ERROR;
  if (args.count === 5 && args.integer(4) === null) return NOT_AN_INTEGER;
  const keyBytes = args.bytes[2]!;
  const cellBytes = call.collectionAt?.(2)?.bytes;
  if (cellBytes !== undefined)
    return (out) => out.integer(keyBytes + cellBytes + KEY_OVERHEAD_BYTES);
  payload.add(TX.LENGTH, args, 2);
  return either((out, rows) => out.integer(keyBytes + rows.number() + KEY_OVERHEAD_BYTES), NULL);
};

const native = { operation: TX.DELETE, operandOf: () => NO_OPERAND, reply: COUNT };
const DELETES = { native, split: 'by-key', merge: 'sum', effect: 'deletes' } as const;

// biome-ignore format: a table
export const KEY_COMMANDS = translated('generic', SINCE.transactions, [
  ['DEL key [key ...]', -2, FREES | SHALLOW | BLIND, ALL_KEYS, forEachKey(TX.DELETE, COUNT),
    'Deletes keys', DELETES],
  ['UNLINK key [key ...]', -2, FREES | SHALLOW | BLIND, ALL_KEYS, forEachKey(TX.DELETE, COUNT),
    'The same as DEL', DELETES],
  ['EXISTS key [key ...]', -2, READS | SHALLOW, ALL_KEYS, forEachKey(TX.LENGTH, COUNT),
    'Counts how many of the given keys exist', { ...NO_USE, split: 'by-key', merge: 'sum' }],
  ['TOUCH key [key ...]', -2, READS | SHALLOW, ALL_KEYS, forEachKey(TX.LENGTH, COUNT),
    'The same as EXISTS, but it counts as a use of the keys', { touches: true, split: 'by-key', merge: 'sum' }],
  ['TYPE key', 2, READS | SHALLOW, ONE_KEY, forEachKey(TX.LENGTH, TYPE), 'Names the type of a value', NO_USE],
  ['RENAME key newkey', 3, CHANGES | SHALLOW, TWO_KEYS, rename,
    'Moves a value and its expiry to another key', { effect: 'renames' }],
  ['RENAMENX key newkey', 3, CHANGES | SHALLOW, TWO_KEYS, renamenx, 'Renames a key if the new name is free', { effect: 'renames' }],
  ['COPY source destination [DB database] [REPLACE]', -3, GROWS | EXPANDS | COMMAND.MOVES, TWO_KEYS, copy,
    'Copies a value and its expiry to another key', { cost: 'copy', effect: 'copies' }],
  ['FLUSHDB [ASYNC | SYNC]', -1, FLUSHES, NO_KEY, flush(),
    'Deletes all keys of the database', { split: 'to-all', scope: 'database' }],
  ['FLUSHALL [ASYNC | SYNC]', -1, FLUSHES, NO_KEY, flush(ALL_DATABASES),
    'Deletes all keys of all databases', { split: 'to-all' }],
  ['OBJECT|ENCODING key', 3, READS, SECOND_WORD, encoding,
    "Names the encoding that Redis would use for a key's value", NO_USE],
  ['MEMORY|USAGE key [SAMPLES count]', -3, READS | SHALLOW, SECOND_WORD, usage,
    'Returns how many bytes of the quota a key takes', NO_USE],
]);

const refcount: Run = (args, keys, out) =>
  keys.anyKey(args, 2).exists ? out.integer(1) : out.null();

// biome-ignore format: a table
export const OBJECT_COMMANDS = commands('generic', SINCE.moreKeyCommands, [
  ['OBJECT|REFCOUNT key', 3, READS | SHALLOW, SECOND_WORD, refcount,
    "Returns a value's reference count, which is always 1", NO_USE],
]);

export const DATABASE_COMMANDS = translated('generic', SINCE.databases, [
  [
    'MOVE key database',
    3,
    CHANGES | SHALLOW | COMMAND.MOVES,
    ONE_KEY,
    move,
    'Moves a key to another database',
  ],
]);

// biome-ignore format: a table
export const SWAP_COMMANDS = commands('generic', SINCE.moreKeyCommands, [
  ['SWAPDB index1 index2', 3, CHANGES | SPANS_KEYS, NO_KEY, swapdb,
    'Exchanges the keys of two databases', { split: 'to-all', scope: 'databases', needsOneGroup: () => true }],
]);
