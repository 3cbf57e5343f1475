/** The commands that take a large collection from an earlier state to its present one. */

import { getU32, getU32BE } from '../../base/bytes.ts';
import { formatDouble } from '../../base/double.ts';
import { chunkedTypeNamed, dataTypeNamed } from '../../core/apply/data-types.ts';
import { latin1Bytes } from '../../core/commands/arguments.ts';
import {
  BLOCKS_META,
  blockBytesIn,
  lengthOfBlocks,
  readBlocks,
} from '../../core/commands/cells/blocks.ts';
import { type Collection, spanOf, TYPE, viewOf } from '../../core/commands/collection.ts';
import { type ChunkedType, FIRST_ITERATOR } from '../../core/features/data-type.ts';
import type { Words } from '../../core/features/talk.ts';
import { scoreIn } from '../../core/features/zsets/public.ts';
import { VALUE_BYTES_MAX } from '../../core/types.ts';
import { type CellChange, changedCells, type Leaf, leavesOf, splicesOf } from './leaves.ts';
import { type StreamImage, streamEdits, streamImageOf } from './stream-edits.ts';

const SPLICE_ELEMENTS = 500;
const SPLICE_BYTES = 256 * 1024;
const SPARSE_BLOCKS_MAX = 1000;

export interface Image {
  readonly type: number;
  readonly cells: readonly Leaf[];
  /** The leaves with the deadlines of a hash's fields. */
  readonly deadlines: readonly Leaf[];
  readonly stream: StreamImage | null;
  /** The metadata of a long string. For a chunked type, it is a chunk without cells. */
  readonly head: Uint8Array | null;
}

/** Returns null for a small collection or a value of a whole type, which is rewritten after each change. */
export function imageOf(collection: Collection, before?: Image): Image | null {
  const { type, cells, sequences, expiring } = collection;
  const added = dataTypeNamed(type.name);
  if (added?.form === 'whole' || sequences.every(({ isSmall }) => isSmall)) return null;
  return {
    type: type.code,
    cells: leavesOf(cells, before?.cells),
    deadlines: expiring === null ? [] : leavesOf(sequences[1]!, before?.deadlines),
    stream: type.code === TYPE.STREAM ? streamImageOf(collection) : null,
    head:
      type.code === TYPE.LONG_STRING
        ? metaOf(collection)
        : (added?.chunksWith(collection, [])[0] ?? null),
  };
}

/**
 * Returns the commands that lead from `before` to `after`, the collection's present image. Returns
 * null if the collection must be rewritten whole.
 */
export function editsOf(
  key: Uint8Array,
  collection: Collection,
  before: Image,
  after: Image,
): Iterable<Words> | null {
  if (before.type !== after.type) return null;
  if (after.type === TYPE.LIST) return listEdits(key, collection, before, after);
  const changes = changedCells(before.cells, after.cells);
  if (after.type === TYPE.LONG_STRING) return stringEdits(key, collection, before, changes);
  if (after.type === TYPE.STREAM) {
    return streamEdits({ key, stream: collection, changes }, before.stream!, after.stream!);
  }
  const chunked = chunkedTypeNamed(collection.type.name);
  if (chunked !== null) {
    return chunked.continues(before.head!, after.head!)
      ? chunkEdits(key, collection, chunked, changes)
      : null;
  }
  const renewed = changedCells(before.deadlines, after.deadlines);
  return memberEdits(key, collection, new Set([...changes.keys(), ...renewed.keys()]));
}

const metaOf = ({ meta, type }: Collection): Uint8Array =>
  new Uint8Array(meta.buffer, meta.byteOffset, type.metaBytes).slice();

/** Returns null if the string was replaced, as far as its blocks tell. Neighbouring blocks share a command. */
function stringEdits(
  key: Uint8Array,
  string: Collection,
  { head }: Image,
  changes: ReadonlyMap<string, CellChange>,
): Iterable<Words> | null {
  const [length, blockBytes] = [lengthOfBlocks(string), blockBytesIn(string)];
  const lengthBefore = getU32(head!, BLOCKS_META.LENGTH);
  if (lengthBefore > length || getU32(head!, BLOCKS_META.BLOCK_BYTES) !== blockBytes) return null;
  if (2 * changes.size > string.cells.count) return null;
  const starts = Array.from(changes.keys(), (name) => getU32BE(latin1Bytes(name), 0) * blockBytes);
  starts.sort((left, right) => right - left);
  return (function* () {
    if (length > lengthBefore) yield ['SETRANGE', key, length - 1, '\0'];
    for (let from = starts.pop(); from !== undefined; from = starts.pop()) {
      let to = from + blockBytes;
      while (starts.at(-1) === to && to - from < VALUE_BYTES_MAX) to = starts.pop()! + blockBytes;
      yield ['SETRANGE', key, from, readBlocks(string, from, Math.min(to, length))];
    }
  })();
}

/**
 * A long string that is replaced must appear at once. So it is one long word, unless it is so sparse that
 * its ranges fit into one transaction. Any other collection is returned as it is.
 */
export function asRewritten(value: Collection): Collection | Uint8Array {
  if (value.type.code !== TYPE.LONG_STRING) return value;
  const length = lengthOfBlocks(value);
  const isSparse = length > VALUE_BYTES_MAX && value.cells.count <= SPARSE_BLOCKS_MAX;
  return isSparse ? value : readBlocks(value, 0, length);
}

/** Returns null if a cell is gone, because a chunk can only add cells or replace them. */
function chunkEdits(
  key: Uint8Array,
  collection: Collection,
  type: ChunkedType,
  changes: ReadonlyMap<string, CellChange>,
): Words[] | null {
  if ([...changes.values()].includes('removed')) return null;
  const cellKeys = Array.from(changes.keys(), (name) => spanOf(latin1Bytes(name)));
  return type
    .chunksWith(collection, cellKeys)
    .map((chunk) => [type.loadCommand, key, FIRST_ITERATOR + 1, chunk]);
}

function* memberEdits(key: Uint8Array, collection: Collection, names: Iterable<string>) {
  const { type, cells, expiring } = collection;
  for (const name of names) {
    const member = latin1Bytes(name);
    const exists = cells.find(spanOf(member));
    if (type.code === TYPE.SET) yield [exists ? 'SADD' : 'SREM', key, member];
    else if (!exists) yield [type.code === TYPE.HASH ? 'HDEL' : 'ZREM', key, member];
    else if (type.code === TYPE.ZSET)
      yield ['ZADD', key, formatDouble(scoreIn(cells.value)), member];
    else {
      const [value, at] = [viewOf(cells.value), expiring?.expiresAt(spanOf(member)) ?? null];
      if (at === null) yield ['HSET', key, member, value];
      else yield ['HSETEX', key, 'PXAT', Math.max(1, at), 'FIELDS', 1, member, value];
    }
  }
}

function* listEdits(key: Uint8Array, { cells }: Collection, before: Image, after: Image) {
  for (const splice of splicesOf(before.cells, after.cells)) {
    let { at, removed } = splice;
    const end = at + splice.added;
    do {
      const page: Uint8Array[] = [];
      for (let bytes = 0; bytes < SPLICE_BYTES && page.length < SPLICE_ELEMENTS;) {
        if (at + page.length === end) break;
        cells.seek(at + page.length);
        if (page.length > 0 && cells.value.bytes > SPLICE_BYTES) break;
        page.push(viewOf(cells.value));
        bytes += cells.value.bytes;
      }
      yield ['FOLLOW', 'SPLICE', key, at, removed, ...page];
      [at, removed] = [at + page.length, 0];
    } while (at < end);
  }
}
