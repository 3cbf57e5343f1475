/**
 * From feature level 8 on, each PLAIN index is built again as a PACKED one, in the order of the catalog.
 *
 * 1. The new index is the *successor*. It follows every write, but no command finds it. When it is
 *    complete, it takes the old one's place in one entry.
 * 2. Until then it counts neither towards the quota nor towards a request's limits. So it causes no
 *    refusal and no eviction.
 * 3. It grows only into quota that is free. If writes fill that room, it is discarded, and begins again later.
 */
import { SINCE } from '../../../capabilities.ts';
import { hasCapability } from '../../../engine/databases.ts';
import { isClosed } from '../../../engine/fence.ts';
import { marginOf } from '../../../engine/quota/margin-size.ts';
import { countedBytes } from '../../../engine/quota/margins.ts';
import type { StoreState } from '../../../engine/state.ts';
import { COMPLETE } from '../../ranges/public.ts';
import type { SearchCatalog } from '../definitions/catalog.ts';
import { type Definition, FORMAT } from '../definitions/definition.ts';
import { readDefinition } from '../definitions/schema.ts';
import { IndexTree } from './index-tree.ts';
import type { SearchIndexes } from './search-indexes.ts';

/** Only a cache. */
const SUCCESSORS = new WeakMap<Definition, Definition>();

export const firstPlain = ({ indexes }: SearchCatalog): Definition | undefined =>
  indexes.find(({ format }) => format === FORMAT.PLAIN);

export function packedFormOf(old: Definition): Definition {
  if (!SUCCESSORS.has(old))
    SUCCESSORS.set(old, readDefinition(old.id, old.words, FORMAT.PACKED) as Definition);
  return SUCCESSORS.get(old)!;
}

export function successorIn(state: StoreState, catalog: SearchCatalog): Definition | null {
  const old = hasCapability(state, SINCE.packedIndexes) ? firstPlain(catalog) : undefined;
  return old === undefined ? null : packedFormOf(old);
}

export const withSuccessor = (indexes: readonly Definition[], successor: Definition | null) =>
  successor === null ? indexes : [...indexes, successor];

/** What the next entry does for the rebuild. With `wait` it lacks room. With null it has nothing to do. */
export function rebuildStep(search: SearchIndexes) {
  const { state, successor, successorBytes } = search;
  if (successor === null || isClosed(state)) return null;
  const { quotaBytes } = state.settings!;
  const usedBytes = countedBytes(state, quotaBytes);
  const margin = marginOf(quotaBytes);
  if (search.progressOf(successor).built === COMPLETE) {
    const growth = successorBytes - new IndexTree(state).bytesOfIndex(firstPlain(search.catalog)!);
    if (growth <= 0 || usedBytes + growth <= state.targetBytes) return 'replace';
  } else if (usedBytes + successorBytes < quotaBytes - margin) return 'build';
  // Only writes bring the group this far, so the rebuild never discards what it has just built.
  const isFull = usedBytes >= quotaBytes - margin;
  return isFull && successorBytes > margin ? 'discard' : 'wait';
}
