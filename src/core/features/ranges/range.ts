/**
 * RANGE: one page of keys in the order of their bytes. See
 * docs/internals/protocol/commands.md.
 */

import { compareBytes } from '../../../base/bytes.ts';
import type { Job } from '../../budget/job.ts';
import type { Arguments } from '../../commands/arguments.ts';
import { isString } from '../../commands/collection.ts';
import type { KeySpace } from '../../commands/key-space.ts';
import { SYNTAX_ERROR_TEXT } from '../../commands/replies.ts';
import { nameOfType } from '../../commands/value-types.ts';
import type { RespWriter } from '../../commands/writer.ts';
import { KEY_BYTES_MAX } from '../../types.ts';
import { COMPLETE, type Declared, indexFor } from './declared.ts';
import { DraftOrder } from './draft-order.ts';
import { type Bounds, boundsOf, type OrderedKey } from './ordered-keys.ts';

const LIMIT_DEFAULT = 100;
export const RANGE_LIMIT_MAX = 10_000;
/** A page ends with the key with which its names and values reach this size. */
export const RANGE_BYTES_MAX = 1024 * 1024;
const RANGE_WORDS_MAX = 32;

const NO_INDEX = 'NOINDEX No index covers this prefix. Add one with INDEX ADD or kv index add.';
const BUILDING = 'BUILDING The index is not complete yet. INDEX LIST shows its progress.';
const LONG_BOUND = 'ERR A prefix or bound has at most 64 KiB';

export interface RangeQuery {
  bounds: Bounds;
  limit: number;
  isReverse: boolean;
  hasValues: boolean;
  hasCount: boolean;
}

const BOUND_WORDS = ['FROM', 'AFTER', 'TO', 'BEFORE'] as const;

function narrowed({ low, high }: Bounds, word: (typeof BOUND_WORDS)[number], key: Uint8Array) {
  // The next key after any other has one more zero byte.
  const edge = new Uint8Array(key.length + Number(word === 'AFTER' || word === 'TO'));
  edge.set(key);
  if (word === 'FROM' || word === 'AFTER') {
    return { low: compareBytes(edge, low) > 0 ? edge : low, high };
  }
  return { low, high: high === null || compareBytes(edge, high) < 0 ? edge : high };
}

/** The query, or the text of an error. */
export function readRange(args: Arguments): RangeQuery | string {
  if (args.count > RANGE_WORDS_MAX) return SYNTAX_ERROR_TEXT;
  for (let word = 1; word < args.count; word++) {
    if (args.bytes[word]! > KEY_BYTES_MAX) return LONG_BOUND;
  }
  const bounds = boundsOf(args.view(1));
  const query = {
    bounds,
    limit: LIMIT_DEFAULT,
    isReverse: false,
    hasValues: true,
    hasCount: false,
  };
  for (let word = 2; word < args.count; word++) {
    const bound = args.oneOf(word, BOUND_WORDS);
    if (args.is(word, 'REV')) query.isReverse = true;
    else if (args.is(word, 'KEYSONLY')) query.hasValues = false;
    else if (args.is(word, 'WITHCOUNT')) query.hasCount = true;
    else if (word + 1 === args.count) return SYNTAX_ERROR_TEXT;
    else if (bound !== null) query.bounds = narrowed(query.bounds, bound, args.view(++word));
    else if (!args.is(word, 'LIMIT')) return SYNTAX_ERROR_TEXT;
    else query.limit = args.integer(++word) ?? -1;
  }
  const isLimit = query.limit >= 0 && query.limit <= RANGE_LIMIT_MAX;
  return isLimit ? query : `ERR LIMIT is from 0 to ${RANGE_LIMIT_MAX}`;
}

/** Returns the bytes that it adds to the page. */
function writeKey(out: RespWriter, key: OrderedKey, hasValues: boolean): number {
  const value = hasValues && isString(key.type) ? key.value() : null;
  out.array(4);
  out.span(key.name);
  if (value === null) out.null();
  else out.span(value);
  out.integer(key.revision);
  out.string(nameOfType(key.type));
  return key.name.bytes + (value?.bytes ?? 0);
}

export function* countKeys(keys: KeySpace, index: Declared, bounds: Bounds) {
  let count = 0;
  for (const part of new DraftOrder(keys).count(index, bounds)) {
    count += part;
    if (keys.isDue) yield;
  }
  return count;
}

export function* range(args: Arguments, keys: KeySpace, out: RespWriter): Job {
  const query = readRange(args);
  if (typeof query === 'string') return out.error(query);
  const ordered = new DraftOrder(keys);
  const index = indexFor(ordered.declared, keys.database, args.span(1));
  if (index === null || index.built < COMPLETE) return out.error(index ? BUILDING : NO_INDEX);
  keys.charge(args.spanBytes);
  out.map(4);
  out.string('keys');
  const { mark } = out;
  let rows = 0;
  let bytes = 0;
  let hasMore = false;
  for (const key of ordered.walk(index, query.bounds, query.isReverse)) {
    hasMore = key !== null && (rows === query.limit || bytes >= RANGE_BYTES_MAX);
    if (hasMore) break;
    if (key !== null) {
      bytes += writeKey(out, key, query.hasValues);
      rows++;
    }
    if (keys.isDue) yield;
  }
  out.insertHeader(mark, 'array', rows);
  const count = query.hasCount ? yield* countKeys(keys, index, query.bounds) : null;
  writePageEnd(out, hasMore, count, [keys.group.id, keys.revision - 1]);
}

export function writePageEnd(
  out: RespWriter,
  hasMore: boolean,
  count: number | null,
  revisions: readonly number[],
): void {
  out.string('more');
  out.integer(Number(hasMore));
  out.string('count');
  if (count === null) out.null();
  else out.integer(count);
  out.string('revisions');
  out.array(revisions.length);
  for (const number of revisions) out.integer(number);
}

/** About how many keys the words ask for. */
export function limitIn(args: Arguments): number {
  let limit = LIMIT_DEFAULT;
  for (let word = 2; word + 1 < Math.min(args.count, RANGE_WORDS_MAX); word++) {
    if (args.is(word, 'LIMIT')) limit = args.integer(word + 1) ?? 0;
  }
  return Math.max(0, Math.min(limit, RANGE_LIMIT_MAX));
}
