/** How DUMP, RESTORE, backups, exports and standbys carry a Bloom filter: in the chunks of chunks.ts. */
import { SINCE } from '../../capabilities.ts';
import type { Collection, Span } from '../../commands/collection.ts';
import type { KeySpace } from '../../commands/key-space.ts';
import { moduleIdOf } from '../../rdb/modules.ts';
import type { ChunkedType } from '../data-type.ts';
import {
  blocksIn,
  CHUNK_BLOCKS_MAX,
  CHUNK_HEAD_BYTES,
  chunkOf,
  chunksOf,
  loadChunk,
  readChunk,
} from './chunks.ts';
import { BLOOM, itemsIn } from './filter.ts';
import { isSameShape, type Shape } from './layers.ts';

function chunksWith(filter: Collection, blockKeys: readonly Span[]): Uint8Array[] {
  const [left, chunks] = [[...blockKeys], [] as Uint8Array[]];
  do {
    const page = left.splice(-CHUNK_BLOCKS_MAX);
    chunks.push(chunkOf(filter, page.length, (at) => filter.cells.find(page[at]!)));
  } while (left.length > 0);
  return chunks;
}

function loader(filter: Collection, keys: KeySpace) {
  let firstShape: Shape | null = null;
  return (bytes: Uint8Array): boolean => {
    const chunk = readChunk(bytes, keys);
    if (chunk === null) return false;
    firstShape ??= chunk.layers;
    if (!isSameShape(firstShape, chunk.layers)) return false;
    loadChunk(filter, chunk);
    return true;
  };
}

/** A filter keeps its shape and never loses an item. So any other change means that it was replaced. */
function continues(earlier: Uint8Array, later: Uint8Array): boolean {
  const [before, after] = [readChunk(earlier)!, readChunk(later)!];
  return isSameShape(before.layers, after.layers) && after.items >= before.items;
}

export const BLOOM_COPIES: ChunkedType = {
  form: 'chunked',
  shape: BLOOM,
  title: 'Bloom filter',
  group: 'bloom',
  level: SINCE.bloomFilters,
  // Redis knows no type of this name, so it refuses a filter whose bits it would misread.
  payloadId: moduleIdOf('apexbloom', 1),
  sizeCommand: ['BF.CARD'],
  moduleName: 'bf',
  chunksOf,
  chunksWith,
  loader,
  isChunk: (bytes) => readChunk(bytes) !== null,
  continues,
  contentOf: (chunk) => ({ head: chunk.subarray(0, CHUNK_HEAD_BYTES), cells: blocksIn(chunk) }),
  countIn: itemsIn,
  scanCommand: 'BF.SCANDUMP',
  loadCommand: 'BF.LOADCHUNK',
  // Replaying Redis' commands would not do either: the filter would have other false positives here.
  lookalike: {
    names: [BLOOM.name, 'bloomfltr'],
    whyNotImported: 'a Bloom filter with another hash function; add its items again',
    whyNotExported: 'the Bloom filters of Redis have another hash function',
  },
};
