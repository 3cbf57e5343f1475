/** The commands that take a large Bloom filter from an earlier state to its present one. */
import { latin1Bytes } from '../../core/commands/arguments.ts';
import { type Collection, spanOf } from '../../core/commands/collection.ts';
import {
  CHUNK_BLOCKS_MAX,
  type Chunk,
  chunkOf,
  FIRST_ITERATOR,
  headChunkOf,
  readChunk,
} from '../../core/features/bloom/chunks.ts';
import { isSameShape } from '../../core/features/bloom/layers.ts';
import type { Words } from '../../core/features/replayed/effects.ts';
import type { CellChange } from './leaves.ts';

/** The filter's shape and its number of items. */
export const filterImageOf = (filter: Collection): Chunk => readChunk(headChunkOf(filter))!;

/** Null: another filter has replaced the earlier one, and chunks can only add to that. */
export function filterEdits(
  key: Uint8Array,
  filter: Collection,
  before: Chunk,
  changes: ReadonlyMap<string, CellChange>,
): Words[] | null {
  const { layers, items } = filterImageOf(filter);
  if (!isSameShape(before.layers, layers) || items < before.items) return null;
  if ([...changes.values()].includes('removed')) return null;
  const names = [...changes.keys()];
  const edits: Words[] = [];
  do {
    const page = names.splice(-CHUNK_BLOCKS_MAX);
    const chunk = chunkOf(filter, page.length, (at) =>
      filter.cells.find(spanOf(latin1Bytes(page[at]!))),
    );
    edits.push(['BF.LOADCHUNK', key, FIRST_ITERATOR + 1, chunk]);
  } while (names.length > 0);
  return edits;
}
