/** The commands of hashes. */

import {
  addLongDoubles,
  formatLongDouble,
  LONG_DOUBLE_ZERO,
  parseLongDouble,
} from '../../../base/long-double.ts';
import { addI64, asciiBytes } from '../../../base/text.ts';
import { WORK } from '../../budget/budget.ts';
import type { Job } from '../../budget/job.ts';
import { SINCE } from '../../capabilities.ts';
import type { Arguments } from '../../commands/arguments.ts';
import type { Fields } from '../../commands/cells/expiring-fields.ts';
import { randomCells } from '../../commands/cells/random.ts';
import { SCAN_SYNTAX, SCANNED_CELLS, scanCells } from '../../commands/cells/scan.ts';
import {
  CELL_PER_WORD,
  CELLS_AHEAD_MAX,
  COUNTED_CELLS,
  eachCell,
  KEYS,
  KEYS_AND_VALUES,
  ONE_CELL,
  passCells,
  removeKeys,
  VALUES,
  writeCells,
  writeLong,
} from '../../commands/cells/words.ts';
import { type Cells, type Span, spanOf } from '../../commands/collection.ts';
import { emits } from '../../commands/events.ts';
import { failureText } from '../../commands/failures.ts';
import type { KeySpace } from '../../commands/key-space.ts';
import { VALUES_OF_PAIRS } from '../../commands/long-words.ts';
import { LARGE_FIELD, PAIR_BYTES_MAX, refusesPair } from '../../commands/pairs.ts';
import { NOT_AN_INTEGER_TEXT, WRONG_TYPE_TEXT } from '../../commands/replies.ts';
import {
  BLIND,
  type CellsAhead,
  commands,
  FREES,
  GROWS,
  ONE_KEY,
  READS,
  type Run,
  SHALLOW,
  STREAMED,
} from '../../commands/row.ts';
import { HASH } from '../../commands/value-types.ts';
import type { RespWriter } from '../../commands/writer.ts';

/** A float may have thousands of digits, and each goes through big integers. */
const FLOAT_DIGIT_WORK = 8 * WORK.STEP;

/** A longer word is probably a value, and hashing it would be wasted. */
const NAME_BYTES_MAX = 256;

/** A command that only looks fields up, so it never meets an expired one. */
const onHash =
  (
    run: (fields: Fields, args: Arguments, keys: KeySpace, out: RespWriter) => ReturnType<Run>,
  ): Run =>
  (args, keys, out) => {
    const hash = keys.collection(args, 1, HASH);
    if (hash === null) return out.error(WRONG_TYPE_TEXT);
    return run(hash.expiring ?? hash.cells, args, keys, out);
  };

function* setMany(
  cells: Fields,
  args: Arguments,
  keys: KeySpace,
  out: RespWriter,
  counts: boolean,
): Job {
  const before = cells.count;
  for (let word = 2; word < args.count; word += 2) {
    if (word > 2 && keys.isDue) yield;
    cells.put(args.span(word), args.span(word + 1));
  }
  if (counts) out.integer(cells.count - before);
  else out.raw('+OK\r\n');
}

const setFields =
  (name: 'hset' | 'hmset'): Run =>
  (args, keys, out) => {
    if (args.count % 2 === 1) {
      return out.error(`ERR wrong number of arguments for '${name}' command`);
    }
    const hash = keys.collection(args, 1, HASH);
    if (hash === null) return out.error(WRONG_TYPE_TEXT);
    // Words in a smaller buffer cannot hold such a pair, so the usual HSET skips the search.
    const mayBeLarge = args.source.length > PAIR_BYTES_MAX;
    if (mayBeLarge && refusesPair(args, keys, 2, args.count)) return out.error(LARGE_FIELD);
    const cells = hash.expiring ?? hash.cells;
    if (args.count === 4 && name === 'hset') {
      return out.integer(Number(cells.put(args.span(2), args.span(3))));
    }
    return setMany(cells, args, keys, out, name === 'hset');
  };

const hsetnx = onHash((cells, args, keys, out) =>
  refusesPair(args, keys, 2)
    ? out.error(LARGE_FIELD)
    : out.integer(Number(cells.add(args.span(2), args.span(3)))),
);

function writeField(cells: Fields, field: Span, keys: KeySpace, out: RespWriter) {
  if (!cells.find(field)) return out.null();
  const { value } = cells;
  return value.pieces === undefined ? out.span(value) : writeLong(value, keys, out);
}

const hget = onHash((cells, args, keys, out) => writeField(cells, args.span(2), keys, out));

const hmget = onHash(function* (cells, args, keys, out): Job {
  out.array(args.count - 2);
  for (let word = 2; word < args.count; word++) {
    const job = writeField(cells, args.span(word), keys, out);
    if (job !== undefined) yield* job;
    if (keys.isDue) yield;
  }
});

const hlen = onHash((cells, _, __, out) => out.integer(cells.count));

const hexists = onHash((cells, args, _, out) => out.integer(Number(cells.find(args.span(2)))));

const hstrlen = onHash((cells, args, _, out) =>
  out.integer(cells.find(args.span(2)) ? cells.value.bytes : 0),
);

const listParts =
  (hasFields: boolean, hasValues: boolean): Run =>
  (args, keys, out) => {
    const hash = keys.collection(args, 1, HASH);
    if (hash === null) return out.error(WRONG_TYPE_TEXT);
    const { cells, expiring } = hash;
    const { count } = expiring ?? cells;
    if (hasFields && hasValues) out.map(count);
    else out.array(count);
    const all = { rank: 0, count: cells.count };
    const parts = hasFields ? (hasValues ? KEYS_AND_VALUES : KEYS) : VALUES;
    if (expiring === null) return writeCells(cells, keys, out, all, parts);
    return eachCell(cells, keys, all, () => {
      if (expiring.isExpired(cells.key)) return;
      if (hasFields) out.span(cells.key);
      if (!hasValues) return;
      const { value } = cells;
      return value.pieces === undefined ? out.span(value) : writeLong(value, keys, out);
    });
  };

const floatIn = ({ source, at, bytes }: Span) => parseLongDouble(source, at, at + bytes);

const hincrby: Run = (args, keys, out) => {
  if (args.integer(3) === null) return out.error(NOT_AN_INTEGER_TEXT);
  const hash = keys.collection(args, 1, HASH);
  if (hash === null) return out.error(WRONG_TYPE_TEXT);
  const cells = hash.expiring ?? hash.cells;
  const exists = cells.find(args.span(2));
  const text = addI64(exists ? cells.value : null, args.span(3));
  if (text === 'not-an-integer') return out.error('ERR hash value is not an integer');
  if (text === 'out-of-range') return out.error(failureText('OUT_OF_RANGE'));
  if (exists) cells.setValue(spanOf(text));
  else cells.add(args.span(2), spanOf(text));
  out.digits(text, 0, text.length);
};

const hincrbyfloat: Run = (args, keys, out) => {
  const amount = floatIn(args.span(3));
  if (amount === null) return out.error(failureText('NOT_A_FLOAT'));
  const isInfinite = addLongDoubles(amount, LONG_DOUBLE_ZERO) === 'infinite';
  if (isInfinite) return out.error('ERR value is NaN or Infinity');
  const hash = keys.collection(args, 1, HASH);
  if (hash === null) return out.error(WRONG_TYPE_TEXT);
  const cells = hash.expiring ?? hash.cells;
  const exists = cells.find(args.span(2));
  const current = exists ? floatIn(cells.value) : LONG_DOUBLE_ZERO;
  if (current === null) return out.error('ERR hash value is not a float');
  const sum = addLongDoubles(current, amount);
  if (sum === 'infinite') return out.error('ERR increment would produce NaN or Infinity');
  const text = spanOf(asciiBytes(formatLongDouble(sum)));
  keys.charge(FLOAT_DIGIT_WORK * (args.bytes[3]! + text.bytes));
  // A field keeps its deadline.
  if (exists && hash.expiring !== null) cells.setValue(text);
  else cells.put(args.span(2), text);
  out.span(text);
};

const writeValue = (out: RespWriter, cells: Cells): void => out.span(cells.value);
const ADDS = GROWS | SHALLOW;
const SETS = {
  events: emits('h', 'hset'),
  replaces: 'fields',
  mayBeLong: VALUES_OF_PAIRS,
} as const;

/** It takes each word for a field. A command without any gets the first fields. */
export const fieldsAhead: CellsAhead = ({ cells }, args) => {
  if (args.count === 2) passCells(cells, { rank: 0, count: cells.count });
  for (let word = 2; word < Math.min(args.count, 2 * CELLS_AHEAD_MAX); word++) {
    if (args.bytes[word]! <= NAME_BYTES_MAX) cells.find(args.span(word));
  }
};

// biome-ignore format: a table
export const HASH_COMMANDS = commands('hash', SINCE.collections, [
  ['HSET key field value [field value ...]', -4, ADDS | BLIND, ONE_KEY, setFields('hset'),
    'Sets hash fields, and counts the new ones', SETS],
  ['HMSET key field value [field value ...]', -4, ADDS | BLIND, ONE_KEY, setFields('hmset'),
    'Sets hash fields', SETS],
  ['HSETNX key field value', 4, ADDS | BLIND, ONE_KEY, hsetnx,
    'Sets a hash field if it is missing', SETS],
  ['HGET key field', 3, READS, ONE_KEY, hget, 'Returns the value of a hash field', { ...STREAMED, portion: ONE_CELL }],
  ['HMGET key field [field ...]', -3, READS, ONE_KEY, hmget,
    'Returns the values of several hash fields', { ...STREAMED, portion: CELL_PER_WORD }],
  ['HGETALL key', 2, READS, ONE_KEY, listParts(true, true), 'Returns all fields and values of a hash', STREAMED],
  ['HKEYS key', 2, READS, ONE_KEY, listParts(true, false), 'Returns the names of all fields of a hash', STREAMED],
  ['HVALS key', 2, READS, ONE_KEY, listParts(false, true), 'Returns the values of all fields of a hash', STREAMED],
  ['HDEL key field [field ...]', -3, FREES | SHALLOW | BLIND, ONE_KEY, onHash(removeKeys),
    'Deletes fields from a hash', { events: emits('h', 'hdel') }],
  ['HLEN key', 2, READS | SHALLOW, ONE_KEY, hlen, 'Counts the fields of a hash', { cellsAhead: null }],
  ['HEXISTS key field', 3, READS | SHALLOW, ONE_KEY, hexists, 'Tells whether a hash has a field'],
  ['HSTRLEN key field', 3, READS | SHALLOW, ONE_KEY, hstrlen, 'Returns the length of the value of a hash field'],
  ['HINCRBY key field increment', 4, ADDS, ONE_KEY, hincrby,
    'Adds an integer to a hash field', { events: emits('h', 'hincrby') }],
  ['HINCRBYFLOAT key field increment', 4, ADDS, ONE_KEY, hincrbyfloat,
    'Adds a float to a hash field', { events: emits('h', 'hincrbyfloat') }],
  ['HRANDFIELD key [count [WITHVALUES]]', -2, READS, ONE_KEY,
    randomCells(HASH, { word: 'WITHVALUES', write: writeValue }), 'Returns random fields of a hash', { portion: COUNTED_CELLS }],
  [`HSCAN ${SCAN_SYNTAX} [NOVALUES]`, -3, READS, ONE_KEY, scanCells(HASH, writeValue),
    "Returns a page of a hash's fields and values, and the next cursor", { portion: SCANNED_CELLS }],
], { cellsAhead: fieldsAhead });
