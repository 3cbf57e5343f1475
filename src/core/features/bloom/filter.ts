/**
 * A Bloom filter in a collection. docs/internals/formats/bloom.md has the bytes and the hash function.
 *
 * A cell is one block of a layer's bits. An item's bits lie together in one block or a few (Putze
 * et al., "Cache-, hash- and space-efficient Bloom filters", 2007), so an addition changes few pages.
 * A block of zeros is not stored. So creating a filter or a layer of any size costs nothing at once.
 *
 * Invariant: every cell is a block of one of the layers that the number of items calls for.
 */
import { getU16BE, getU32BE, putU16BE, putU32BE } from '../../../base/bytes.ts';
import { copyBytes } from '../../../base/copy.ts';
import { Murmur } from '../../../base/hashing/murmur.ts';
import { WORK } from '../../budget/budget.ts';
import {
  type Cells,
  type Collection,
  ORDER,
  type Span,
  spanOf,
} from '../../commands/collection.ts';
import type { KeySpace } from '../../commands/key-space.ts';
import type { StoredShape } from '../data-type.ts';
import { BLOCK_BITS, BLOCK_BYTES, HASHES_PER_BLOCK, Layers, type Shape } from './layers.ts';

export const BLOOM: StoredShape = {
  code: 8,
  name: 'MBbloom--',
  orders: [ORDER.BYTES],
  metaBytes: 28,
  staysEmpty: true,
};

/** Offsets in the metadata. It is little-endian, and all fields but the last are doubles. */
const META = { RATE: 0, CAPACITY: 8, ITEMS: 16, EXPANSION: 24 } as const;
/** A cell's key is the number of the layer in 16 bits, and that of the block in 32, big-endian. */
export const BLOCK_KEY_BYTES = 6;
const TWO_32 = 0x1_0000_0000;
/** Each layer draws its numbers from a range of its own. It needs fewer than these. */
const DRAWS_PER_LAYER = 256;
const WEYL_STEP = 0x9e37_79b9;
const DRAW_WORK = 2 * WORK.STEP;

// These hold nothing between calls.
const HASH = new Murmur(0x4150_4558);
const BLOCK_KEY = spanOf(new Uint8Array(BLOCK_KEY_BYTES));
const BLOCK = spanOf(new Uint8Array(BLOCK_BYTES));

/** A cache for the shape that was used last. It changes no result, and no work that is counted. */
let recentLayers = new Layers({ rate: 0.01, capacity: 100, expansion: 2 });

export function layersIn(meta: DataView): Layers {
  const rate = meta.getFloat64(META.RATE, true);
  const capacity = meta.getFloat64(META.CAPACITY, true);
  const expansion = meta.getUint32(META.EXPANSION, true);
  const recent = recentLayers;
  if (rate !== recent.rate || capacity !== recent.capacity || expansion !== recent.expansion) {
    recentLayers = new Layers({ rate, capacity, expansion });
  }
  return recentLayers;
}

export const itemsIn = (meta: DataView): number => meta.getFloat64(META.ITEMS, true);

/** Sets the metadata, and so creates the key if it is missing. */
export function describe(filter: Collection, shape: Shape, items: number): void {
  filter.touch();
  filter.meta.setFloat64(META.RATE, shape.rate, true);
  filter.meta.setFloat64(META.CAPACITY, shape.capacity, true);
  filter.meta.setFloat64(META.ITEMS, items, true);
  filter.meta.setUint32(META.EXPANSION, shape.expansion, true);
}

/** A block's *place* is its key as one number. */
export const placeIn = (bytes: Uint8Array, at: number): number =>
  getU16BE(bytes, at) * TWO_32 + getU32BE(bytes, at + 2);

export const layerOfPlace = (place: number): number => Math.floor(place / TWO_32);
export const blockOfPlace = (place: number): number => place % TWO_32;

/** The result is valid until the next call. */
export function blockKey(layer: number, block: number): Span {
  putU16BE(BLOCK_KEY.source, 0, layer);
  putU32BE(BLOCK_KEY.source, 2, block);
  return BLOCK_KEY;
}

/** MurmurHash3's finalizer. */
function mixed(word: number): number {
  const first = Math.imul(word ^ (word >>> 16), 0x85eb_ca6b);
  const second = Math.imul(first ^ (first >>> 13), 0xc2b2_ae35);
  return second ^ (second >>> 16);
}

/** The hashed item's random number with this index, from 0 to `bound` − 1. */
function draw(index: number, bound: number): number {
  const word = mixed(mixed((HASH.high + Math.imul(index, WEYL_STEP)) | 0) ^ HASH.low);
  return Math.floor(((word >>> 0) / TWO_32) * bound);
}

/** Whether one layer has all bits of the hashed item. */
function hasInLayer(cells: Cells, layers: Layers, layer: number): boolean {
  const { hashes, blocks } = layers.at(layer);
  let index = layer * DRAWS_PER_LAYER;
  for (let left = hashes; left > 0; left -= HASHES_PER_BLOCK) {
    if (!cells.find(blockKey(layer, draw(index++, blocks)))) return false;
    const { source, at } = cells.value;
    for (let count = Math.min(left, HASHES_PER_BLOCK); count > 0; count--) {
      const bit = draw(index++, BLOCK_BITS);
      if ((source[at + (bit >>> 3)]! & (1 << (bit & 7))) === 0) return false;
    }
  }
  return true;
}

function addToLayer(cells: Cells, layers: Layers, layer: number): void {
  const { hashes, blocks } = layers.at(layer);
  const bits = BLOCK.source;
  let index = layer * DRAWS_PER_LAYER;
  for (let left = hashes; left > 0; left -= HASHES_PER_BLOCK) {
    const key = blockKey(layer, draw(index++, blocks));
    const isStored = cells.find(key);
    if (isStored) copyBytes(bits, 0, cells.value.source, cells.value.at, BLOCK_BYTES);
    else bits.fill(0);
    for (let count = Math.min(left, HASHES_PER_BLOCK); count > 0; count--) {
      const bit = draw(index++, BLOCK_BITS);
      bits[bit >>> 3]! |= 1 << (bit & 7);
    }
    if (isStored) cells.setValue(BLOCK);
    else cells.add(key, BLOCK);
  }
}

/** False: the item has never been added. The filter exists. */
export function mayHave({ cells, meta }: Collection, item: Span, keys: KeySpace): boolean {
  const layers = layersIn(meta);
  const count = layers.countFor(itemsIn(meta));
  HASH.hash(item.source, item.at, item.at + item.bytes);
  keys.spend(WORK.STEP * item.bytes + DRAW_WORK * HASHES_PER_BLOCK * count);
  // The latest layers are the largest, so they have most of the items.
  for (let layer = count - 1; layer >= 0; layer--)
    if (hasInLayer(cells, layers, layer)) return true;
  return false;
}

/** `known`: the filter seems to have the item. `full`: it cannot grow. Neither changes anything. */
export function add(filter: Collection, item: Span, keys: KeySpace): 'added' | 'known' | 'full' {
  if (mayHave(filter, item, keys)) return 'known';
  const layers = layersIn(filter.meta);
  const items = itemsIn(filter.meta) + 1;
  const count = layers.countFor(items);
  if (count === 0) return 'full';
  describe(filter, layers, items);
  keys.spend(BLOCK_BYTES + DRAW_WORK * layers.at(count - 1).hashes);
  addToLayer(filter.cells, layers, count - 1);
  return 'added';
}
