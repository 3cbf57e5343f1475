/** What the search indexes of some groups take. It needs no walk, so it is exact in every page. */
import { latin1Bytes } from '../../core/commands/arguments.ts';
import type { StoreState } from '../../core/engine/state.ts';
import { IndexTree, searchOf } from '../../core/features/search/public.ts';
import { encodeKey } from '../http/key-text.ts';
import { type IndexUsage, LARGEST_MAX, NAME_BYTES_MAX } from './types.ts';

export function indexUsageOf(store: StoreState): IndexUsage {
  const { catalog, bytes } = searchOf(store);
  const largest: IndexUsage['largest'][number][] = [];
  store.budget.exempt(() => {
    for (const index of catalog.indexes) {
      const name = encodeKey(latin1Bytes(index.name.slice(0, NAME_BYTES_MAX)));
      largest.push({ name, bytes: new IndexTree(store).bytesOfIndex(index) });
    }
  });
  return { bytes, largest };
}

export const indexesAddedUp = (usages: readonly IndexUsage[]): IndexUsage => ({
  bytes: usages.reduce((sum, { bytes }) => sum + bytes, 0),
  largest: usages
    .flatMap(({ largest }) => largest)
    .sort((left, right) => right.bytes - left.bytes)
    .slice(0, LARGEST_MAX),
});
