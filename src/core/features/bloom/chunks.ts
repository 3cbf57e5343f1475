/**
 * A filter in pieces, for BF.SCANDUMP and BF.LOADCHUNK, DUMP and RESTORE, and the tools that copy keys.
 *
 *   chunk   "ABF1" · the filter's metadata · any number of blocks, each after its key
 *
 * Every chunk repeats the metadata. So each can be checked alone, and a scan during additions still
 * gives a valid filter, with all items that were there when it began.
 */

import { equalRanges } from '../../../base/copy.ts';
import { asciiBytes } from '../../../base/text.ts';
import { WORK } from '../../budget/budget.ts';
import type { Meter } from '../../budget/meter.ts';
import { type Collection, viewOf } from '../../commands/collection.ts';
import {
  BLOCK_KEY_BYTES,
  BLOOM,
  blockKey,
  blockOfPlace,
  describe,
  itemsIn,
  layerOfPlace,
  layersIn,
  placeIn,
} from './filter.ts';
import { BLOCK_BYTES, CAPACITY_MAX, EXPANSION_MAX, LAYERS_MAX, type Layers } from './layers.ts';

const MAGIC = asciiBytes('ABF1');
export const CHUNK_HEAD_BYTES = MAGIC.length + BLOOM.metaBytes;
export const KEYED_BLOCK_BYTES = BLOCK_KEY_BYTES + BLOCK_BYTES;
/** About 120 KiB. That is little enough to read or store without a pause. */
export const CHUNK_BLOCKS_MAX = 512;

const LAYER_COUNTING_WORK = 4 * WORK.STEP;

/** A chunk that has been checked. */
export interface Chunk {
  readonly bytes: Uint8Array;
  readonly layers: Layers;
  readonly items: number;
}

const isWholeIn = (value: number, least: number, most: number): boolean =>
  Number.isInteger(value) && value >= least && value <= most;

/** Null: the bytes are no chunk, or describe what no filter can be. A command must pass its `meter`. */
export function readChunk(bytes: Uint8Array, meter?: Pick<Meter, 'spend'>): Chunk | null {
  const blocks = (bytes.length - CHUNK_HEAD_BYTES) / KEYED_BLOCK_BYTES;
  if (!isWholeIn(blocks, 0, CHUNK_BLOCKS_MAX)) return null;
  if (!equalRanges(bytes, 0, MAGIC, 0, MAGIC.length)) return null;
  const meta = new DataView(bytes.buffer, bytes.byteOffset + MAGIC.length, BLOOM.metaBytes);
  const [layers, items] = [layersIn(meta), itemsIn(meta)];
  const { rate, capacity, expansion } = layers;
  if (!(rate > 0 && rate < 1) || !isWholeIn(capacity, 1, CAPACITY_MAX)) return null;
  if (expansion > EXPANSION_MAX || !isWholeIn(items, 0, Number.MAX_SAFE_INTEGER)) return null;
  const count = layers.countFor(items);
  // A few bytes can describe many layers. Only those with a block have their sizes computed.
  meter?.spend(LAYER_COUNTING_WORK * (count || LAYERS_MAX) + WORK.KEY * Math.min(count, blocks));
  for (let at = CHUNK_HEAD_BYTES; at < bytes.length; at += KEYED_BLOCK_BYTES) {
    const place = placeIn(bytes, at);
    const layer = layerOfPlace(place);
    if (layer >= count || blockOfPlace(place) >= layers.at(layer).blocks) return null;
  }
  return count === 0 ? null : { bytes, layers, items };
}

/** The chunk's blocks, each with its key. */
export function blocksIn(chunk: Uint8Array): Uint8Array[] {
  const blocks: Uint8Array[] = [];
  for (let at = CHUNK_HEAD_BYTES; at < chunk.length; at += KEYED_BLOCK_BYTES) {
    blocks.push(chunk.subarray(at, at + KEYED_BLOCK_BYTES));
  }
  return blocks;
}

/** The filter is empty, or has the chunk's shape. Its number of items never falls, so no layer is lost. */
export function loadChunk(filter: Collection, { bytes: source, layers, items }: Chunk): void {
  describe(filter, layers, Math.max(items, itemsIn(filter.meta)));
  for (let at = CHUNK_HEAD_BYTES; at < source.length; at += KEYED_BLOCK_BYTES) {
    const key = { source, at, bytes: BLOCK_KEY_BYTES };
    filter.cells.put(key, { source, at: at + BLOCK_KEY_BYTES, bytes: BLOCK_BYTES });
  }
}

/** A chunk with `count` blocks. `moveTo` makes each in turn the current cell. */
export function chunkOf(
  { cells, meta }: Collection,
  count: number,
  moveTo: (index: number) => void,
): Uint8Array {
  const bytes = new Uint8Array(CHUNK_HEAD_BYTES + count * KEYED_BLOCK_BYTES);
  bytes.set(MAGIC);
  bytes.set(new Uint8Array(meta.buffer, meta.byteOffset, meta.byteLength), MAGIC.length);
  for (let index = 0, at = CHUNK_HEAD_BYTES; index < count; index++, at += KEYED_BLOCK_BYTES) {
    moveTo(index);
    bytes.set(viewOf(cells.key), at);
    bytes.set(viewOf(cells.value), at + BLOCK_KEY_BYTES);
  }
  return bytes;
}

export const headChunkOf = (filter: Collection): Uint8Array => chunkOf(filter, 0, () => {});

function chunkAtRank(filter: Collection, rank: number): Uint8Array {
  const { cells } = filter;
  const count = Math.min(CHUNK_BLOCKS_MAX, cells.count - rank);
  return chunkOf(filter, count, (index) => (index === 0 ? cells.seek(rank) : cells.next()));
}

/** The next blocks from a place on, and the place after them. Null: there are none. */
export function chunkFrom(filter: Collection, place: number) {
  const rank = filter.cells.seekFrom(blockKey(layerOfPlace(place), blockOfPlace(place)));
  if (rank === filter.cells.count) return null;
  const bytes = chunkAtRank(filter, rank);
  return { bytes, nextPlace: placeIn(bytes, bytes.length - KEYED_BLOCK_BYTES) + 1 };
}

/** The whole filter, in at least one chunk. */
export function* chunksOf(filter: Collection): Generator<Uint8Array> {
  for (let rank = 0; rank === 0 || rank < filter.cells.count; rank += CHUNK_BLOCKS_MAX) {
    yield chunkAtRank(filter, rank);
  }
}
