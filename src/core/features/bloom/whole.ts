/** The commands that describe a Bloom filter, and that copy it in chunks. */
import { formatDouble } from '../../../base/double.ts';
import { WORK } from '../../budget/budget.ts';
import type { Arguments } from '../../commands/arguments.ts';
import type { Collection } from '../../commands/collection.ts';
import type { KeySpace } from '../../commands/key-space.ts';
import { WRONG_TYPE_TEXT } from '../../commands/replies.ts';
import type { Run } from '../../commands/row.ts';
import type { RespWriter } from '../../commands/writer.ts';
import { FIRST_ITERATOR } from '../data-type.ts';
import { chunkFrom, headChunkOf, loadChunk, readChunk } from './chunks.ts';
import { BLOOM, describe, itemsIn, layersIn } from './filter.ts';
import { NOT_FOUND } from './items.ts';
import { BLOCK_BITS, BLOCK_BYTES, isSameShape, LAYERS_MAX, type Layer } from './layers.ts';

/** A chunk's iterator is the place after its last block, plus FIRST_ITERATOR. */
const ITERATOR_MAX = FIRST_ITERATOR + LAYERS_MAX * 2 ** 32;
const BAD_ITERATOR = 'ERR invalid iterator';
const BAD_CHUNK =
  'ERR received bad data: it is no chunk from BF.SCANDUMP of APEX-KV. A filter of Redis has ' +
  'another hash function and cannot be loaded, so add its items again';
const OTHER_FILTER = 'ERR the chunk belongs to another filter. Load the first chunk first';

/** A command on a filter that must exist. */
const onFilter =
  (run: (filter: Collection, args: Arguments, keys: KeySpace, out: RespWriter) => void): Run =>
  (args, keys, out) => {
    const filter = keys.sourceCollection(args, 1, BLOOM);
    if (filter === null) return out.error(WRONG_TYPE_TEXT);
    return filter.exists ? run(filter, args, keys, out) : out.error(NOT_FOUND);
  };

function layersOf({ meta }: Collection, keys: KeySpace): Layer[] {
  const layers = layersIn(meta);
  const length = layers.countFor(itemsIn(meta));
  keys.spend(WORK.KEY * length);
  return Array.from({ length }, (_, index) => layers.at(index));
}

export const card: Run = (args, keys, out) => {
  const filter = keys.sourceCollection(args, 1, BLOOM);
  if (filter === null) return out.error(WRONG_TYPE_TEXT);
  out.integer(filter.exists ? itemsIn(filter.meta) : 0);
};

export const info = onFilter((filter, args, keys, out) => {
  if (args.count > 3) return out.error("ERR wrong number of arguments for 'bf.info' command");
  const layers = layersOf(filter, keys);
  const fields = [
    ['CAPACITY', 'Capacity', layers.at(-1)!.totalCapacity],
    ['SIZE', 'Size', layers.reduce((sum, { blocks }) => sum + BLOCK_BYTES * blocks, 0)],
    ['FILTERS', 'Number of filters', layers.length],
    ['ITEMS', 'Number of items inserted', itemsIn(filter.meta)],
    ['EXPANSION', 'Expansion rate', layersIn(filter.meta).expansion || null],
  ] as const;
  const wanted = fields.filter(([option]) => args.count === 2 || args.is(2, option));
  if (wanted.length === 0) return out.error('ERR Invalid information value');
  const hasNames = out.isResp3 || args.count === 2;
  if (hasNames) out.map(wanted.length);
  else out.array(1);
  for (const [, name, value] of wanted) {
    if (hasNames) out.raw(`+${name}\r\n`);
    if (value === null) out.null();
    else out.integer(value);
  }
});

export const debug = onFilter((filter, _, keys, out) => {
  const layers = layersOf(filter, keys);
  const items = itemsIn(filter.meta);
  out.array(1 + layers.length);
  out.string(`size:${items}`);
  for (const { blocks, hashes, capacity, totalCapacity, rate } of layers) {
    const own = capacity - Math.max(0, totalCapacity - items);
    out.string(
      `bytes:${BLOCK_BYTES * blocks} bits:${BLOCK_BITS * blocks} hashes:${hashes} hashwidth:64 ` +
        `capacity:${capacity} size:${own} ratio:${formatDouble(rate)}`,
    );
    keys.spend(4 * WORK.KEY);
  }
});

function iteratorIn(args: Arguments): number | null {
  const iterator = args.integer(2);
  return iterator !== null && iterator >= 0 && iterator <= ITERATOR_MAX ? iterator : null;
}

export const scanDump = onFilter((filter, args, _, out) => {
  const iterator = iteratorIn(args);
  if (iterator === null) return out.error(BAD_ITERATOR);
  const chunk =
    iterator === 0
      ? { bytes: headChunkOf(filter), nextPlace: 0 }
      : chunkFrom(filter, iterator - FIRST_ITERATOR);
  out.array(2);
  out.integer(chunk === null ? 0 : FIRST_ITERATOR + chunk.nextPlace);
  if (chunk === null) out.string('');
  else out.bulk(chunk.bytes, 0, chunk.bytes.length);
});

/** The first chunk replaces any filter in the key. The others say themselves where their blocks belong. */
export const load: Run = (args, keys, out) => {
  const iterator = iteratorIn(args);
  if (iterator === null || iterator === 0) return out.error(BAD_ITERATOR);
  const filter = keys.collection(args, 1, BLOOM);
  if (filter === null) return out.error(WRONG_TYPE_TEXT);
  const chunk = readChunk(args.view(3), keys);
  if (chunk === null) return out.error(BAD_CHUNK);
  if (iterator === FIRST_ITERATOR) {
    filter.cells.removeRange(0, filter.cells.count);
    describe(filter, chunk.layers, 0);
  } else if (!filter.exists) return out.error(NOT_FOUND);
  else if (!isSameShape(layersIn(filter.meta), chunk.layers)) return out.error(OTHER_FILTER);
  loadChunk(filter, chunk);
  out.raw('+OK\r\n');
};
