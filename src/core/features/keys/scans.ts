/**
 * The commands that list and count keys.
 *
 * 1. A client gets only the upper 53 bits of the store's cursor, because some keep it in a double
 *    or a signed integer. Rounding down can repeat a key, but never skips one.
 * 2. Here KEYS has only one page. A Redis client's KEYS outside MULTI reads page after page.
 */

import { getU32BE } from '../../../base/bytes.ts';
import { asciiBytes } from '../../../base/text.ts';
import { splitPattern } from '../../access/rights.ts';
import { SINCE } from '../../capabilities.ts';
import { type Arguments, latin1, latin1Bytes } from '../../commands/arguments.ts';
import { TYPE } from '../../commands/collection.ts';
import { INVALID_CURSOR, LONG_PATTERN_TEXT, readCursor } from '../../commands/cursors.ts';
import {
  error,
  literal,
  NOT_AN_INTEGER,
  NUMBER,
  type Reply,
  SYNTAX_ERROR,
  VALUE,
} from '../../commands/replies.ts';
import type { Rows } from '../../commands/result-reader.ts';
import {
  COMMAND,
  NO_KEY,
  READS,
  SHALLOW,
  SPANS_KEYS,
  type Translate,
  type Translation,
  translated,
} from '../../commands/row.ts';
import { COLLECTION_TYPES, nameOfType } from '../../commands/value-types.ts';
import type { RespWriter } from '../../commands/writer.ts';
import { PATTERN_BYTES_MAX, SCAN_KEYS_MAX, TX } from '../../transaction.ts';

const SCAN_KEYS_DEFAULT = 10;
/** A page gets past two keys whose hashes have the same upper 53 bits. */
const SCAN_KEYS_MIN = 2;
const CURSOR_UNIT = 2 ** 11;
const PAGE_HEAD_BYTES = 12;
const EVERY_KEY = asciiBytes('*');

export const LONG_PATTERN = error(LONG_PATTERN_TEXT);
export const TOO_MANY_KEYS_TEXT = 'ERR too many keys for KEYS. Use SCAN.';
const TOO_MANY_KEYS = error(TOO_MANY_KEYS_TEXT);
const LAST_PAGE = literal('*2\r\n$1\r\n0\r\n*0\r\n');

interface Page {
  readonly cursor: number;
  readonly count: number;
  /** A length and the bytes of each key. */
  readonly keys: Uint8Array;
}

export function readPage(rows: Rows): Page {
  rows.next();
  const { source, valueAt, valueBytes } = rows;
  const high = getU32BE(source, valueAt);
  const low = getU32BE(source, valueAt + 4);
  return {
    cursor: high === 0 && low === 0 ? 0 : Math.max(1, high * 2 ** 21 + (low >>> 11)),
    count: getU32BE(source, valueAt + 8),
    keys: source.subarray(valueAt + PAGE_HEAD_BYTES, valueAt + valueBytes),
  };
}

/** Writes a page's keys as elements of an array. */
export function writeKeys(out: RespWriter, keys: Uint8Array): void {
  for (let at = 0; at < keys.length; at += 4 + getU32BE(keys, at)) {
    out.bulk(keys, at + 4, getU32BE(keys, at));
  }
}

export function addScan(
  { payload }: Translation,
  cursor: number,
  count: number,
  pattern: Uint8Array,
): void {
  payload.addWithKey(TX.SCAN).valueBytes(pattern);
  payload.number(cursor * CURSOR_UNIT).second(count);
}

const PAGE: Reply = (out, rows) => {
  const { cursor, count, keys } = readPage(rows);
  out.array(2);
  out.string(`${cursor}`);
  out.array(count);
  writeKeys(out, keys);
};

/** The bytes with which every match of a pattern starts. */
export const fixedStart = (pattern: Uint8Array): Uint8Array =>
  latin1Bytes(splitPattern(latin1(pattern.subarray(0, PATTERN_BYTES_MAX))).start);

/** The bytes with which every key starts that a SCAN with these words returns. */
function scannedPrefix(args: Arguments): Uint8Array {
  let match = 0;
  for (let word = 2; word + 1 < args.count; word += 2) if (args.is(word, 'MATCH')) match = word + 1;
  return fixedStart(match === 0 ? EVERY_KEY : args.view(match));
}

const scan: Translate = (call) => {
  const { args } = call;
  const cursor = readCursor(args.quoted(1));
  if (cursor === null) return error(INVALID_CURSOR);
  let count: number | null = SCAN_KEYS_DEFAULT;
  let pattern = EVERY_KEY;
  let type: number | null = null;
  for (let word = 2; word < args.count; word += 2) {
    if (word + 1 === args.count) return SYNTAX_ERROR;
    if (args.is(word, 'COUNT')) count = args.integer(word + 1);
    else if (args.is(word, 'MATCH')) pattern = args.view(word + 1);
    else if (args.is(word, 'TYPE'))
      type = COLLECTION_TYPES.findIndex((_, code) =>
        args.is(word + 1, nameOfType(code).toUpperCase()),
      );
    else return SYNTAX_ERROR;
    if (count === null) return NOT_AN_INTEGER;
    if (count < 1) return SYNTAX_ERROR;
  }
  if (pattern.length > PATTERN_BYTES_MAX) return LONG_PATTERN;
  // Only apply knows other types than strings.
  if (call.collectionAt !== undefined) call.wantedType = type;
  else if (type !== null && type !== TYPE.STRING) return LAST_PAGE;
  addScan(call, cursor, Math.max(SCAN_KEYS_MIN, count), pattern);
  return PAGE;
};

const ONLY_PAGE: Reply = (out, rows) => {
  const { cursor, count, keys } = readPage(rows);
  if (cursor !== 0) return TOO_MANY_KEYS(out, rows);
  out.array(count);
  writeKeys(out, keys);
};

const keys: Translate = (call) => {
  if (call.args.bytes[1]! > PATTERN_BYTES_MAX) return LONG_PATTERN;
  addScan(call, 0, SCAN_KEYS_MAX, call.args.view(1));
  return ONLY_PAGE;
};

const randomkey: Translate = (call) => {
  call.payload.addWithKey(TX.RANDOM_KEY).number(call.random() * 2 ** 32);
  return VALUE;
};

const dbsize: Translate = ({ payload }) => {
  payload.addWithKey(TX.COUNT);
  return NUMBER;
};

// biome-ignore format: a table
export const LISTING_COMMANDS = translated('generic', SINCE.transactions, [
  ['SCAN cursor [MATCH pattern] [COUNT count] [TYPE type]', -2, READS | SPANS_KEYS, NO_KEY, scan,
    'Returns a page of keys and the next cursor',
    { split: 'by-cursor', scope: 'match', keyPrefixes: (args) => [scannedPrefix(args)] }],
  ['KEYS pattern', 2, READS | SPANS_KEYS | COMMAND.PAGED, NO_KEY, keys,
    'Returns all keys that match a pattern',
    { split: 'to-all', merge: 'join', scope: 'pattern', keyPrefixes: (args) => [fixedStart(args.view(1))] }],
  ['RANDOMKEY', 1, READS | SPANS_KEYS | SHALLOW, NO_KEY, randomkey,
    'Returns a random key', { split: 'to-all', merge: 'random-key' }],
  ['DBSIZE', 1, READS | SPANS_KEYS | SHALLOW, NO_KEY, dbsize,
    'Counts the keys of the selected database', { split: 'to-all', merge: 'sum', scope: 'count' }],
]);
