/**
 * HSCAN, SSCAN and ZSCAN. A small collection has one page. In a large one the cursor is the next
 * hash to visit, so it is valid on every node and after any change.
 */
import { Glob } from '../../../base/glob.ts';
import { WORK } from '../../budget/budget.ts';
import type { Job } from '../../budget/job.ts';
import { SINCE } from '../../capabilities.ts';
import { PATTERN_BYTES_MAX, SCAN_BYTES_MAX, SCAN_KEYS_MAX } from '../../transaction.ts';
import type { Arguments } from '../arguments.ts';
import {
  type Cells,
  type Collection,
  type CollectionType,
  type Span,
  TYPE,
} from '../collection.ts';
import { INVALID_CURSOR, LONG_PATTERN_TEXT, readCursor } from '../cursors.ts';
import type { KeySpace } from '../key-space.ts';
import { NOT_AN_INTEGER_TEXT, SYNTAX_ERROR_TEXT, WRONG_TYPE_TEXT } from '../replies.ts';
import type { Run } from '../row.ts';
import { isFull } from '../shorter-replies.ts';
import type { RespWriter } from '../writer.ts';
import { countOption } from './words.ts';

const CELLS_DEFAULT = 10;
const HASHES = 2 ** 31;

export const SCAN_SYNTAX = 'key cursor [MATCH pattern] [COUNT count]';
export const SCANNED_CELLS = countOption(CELLS_DEFAULT);

/** By type: the option that leaves out what follows each key. */
const ONLY_KEYS: Readonly<Record<number, string>> = {
  [TYPE.HASH]: 'NOVALUES',
  [TYPE.ZSET]: 'NOSCORES',
};

interface Options {
  readonly count: number;
  readonly glob: Glob | null;
  readonly hasOnlyKeys: boolean;
}

/** Redis reads no options for a missing key. */
const UNREAD: Options = { count: 1, glob: null, hasOnlyKeys: false };

/** The options, or the text of an error. */
function readOptions(args: Arguments, type: CollectionType, level: number): Options | string {
  const onlyKeys = level < SINCE.moreKeyCommands ? undefined : ONLY_KEYS[type.code];
  let hasOnlyKeys = false;
  let count: number | null = CELLS_DEFAULT;
  let pattern = 0;
  for (let word = 3; word < args.count; word++) {
    if (onlyKeys !== undefined && args.is(word, onlyKeys)) hasOnlyKeys = true;
    else if (word + 1 === args.count) return SYNTAX_ERROR_TEXT;
    else if (args.is(word, 'COUNT')) count = args.integer(++word);
    else if (args.is(word, 'MATCH')) pattern = ++word;
    else return SYNTAX_ERROR_TEXT;
    if (count === null) return NOT_AN_INTEGER_TEXT;
    if (count < 1) return SYNTAX_ERROR_TEXT;
  }
  if (pattern > 0 && args.bytes[pattern]! > PATTERN_BYTES_MAX) return LONG_PATTERN_TEXT;
  const glob = pattern === 0 ? null : new Glob(args.view(pattern));
  return { count: Math.min(count, SCAN_KEYS_MAX), glob, hasOnlyKeys };
}

/** Another order for the one page of a small collection. */
export interface SmallOrder {
  cellsOf(collection: Collection): Cells;
  keyOf(cells: Cells): Span;
  writeValue(out: RespWriter, cells: Cells, keys: KeySpace): void;
}

/** A scan of the type's first sequence. `writeValue` writes what follows each key, if anything. */
export const scanCells = (
  type: CollectionType,
  writeValue: ((out: RespWriter, cells: Cells, keys: KeySpace) => void) | null,
  smallOrder: SmallOrder | null = null,
): Run =>
  function* (args, keys, out): Job {
    const cursor = readCursor(args.quoted(2));
    if (cursor === null) return out.error(INVALID_CURSOR);
    const collection = keys.collection(args, 1, type);
    if (collection === null) return out.error(WRONG_TYPE_TEXT);
    const options = collection.exists ? readOptions(args, type, keys.level) : UNREAD;
    if (typeof options === 'string') return out.error(options);
    const { isSmall } = collection.cells;
    const order = isSmall ? smallOrder : null;
    const cells = order?.cellsOf(collection) ?? collection.cells;
    const { glob, hasOnlyKeys } = options;
    out.array(2);
    const { mark } = out;
    let found = 0;
    let bytes = 0;
    let has = isSmall ? cells.seek(0) : cells.seekHash(cursor % HASHES);
    for (let left = options.count, hash = -1; has; has = cells.next(), left--) {
      const mayEnd = !isSmall && hash >= 0 && cells.hash !== hash;
      if (mayEnd && (left <= 0 || bytes >= SCAN_BYTES_MAX)) break;
      if (!isSmall) hash = cells.hash;
      const before = out.mark;
      const key = order?.keyOf(cells) ?? cells.key;
      bytes += key.bytes + cells.value.bytes;
      const isFound =
        glob?.matches(key.source, key.at, key.at + key.bytes) !== false &&
        collection.expiring?.isExpired(key) !== true;
      if (isFound) {
        out.span(key);
        if (!hasOnlyKeys) (order?.writeValue ?? writeValue)?.(out, cells, keys);
      }
      if (glob !== null) keys.charge(WORK.STEP * glob.takeSteps());
      if (mayEnd && isFull(keys)) {
        out.cut(before);
        break;
      }
      if (isFound) found++;
      if (keys.isDue) yield;
    }
    const end = out.mark;
    out.string(`${has ? cells.hash : 0}`);
    out.array(writeValue === null || hasOnlyKeys ? found : 2 * found);
    out.moveBefore(mark, end);
  };
