import type { Feature } from '../feature.ts';
import { SEARCH_DECLARATIONS } from './holding.ts';
import { doSearchWork } from './index/background.ts';
import { checkSearchIndexes } from './index/check.ts';
import { searchOf } from './index/search-indexes.ts';
import { SEARCH_COMMANDS } from './table.ts';

export const SEARCH_FEATURE: Feature = {
  commands: SEARCH_COMMANDS,
  holdings: [SEARCH_DECLARATIONS],
  hooks(state) {
    const search = searchOf(state);
    const { vectors, postponed } = search;
    return {
      loaded: () => search.load(),
      postponed,
      ...((search.isUsed || search.request !== null) && { derived: search }),
      ...(search.isUsed && {
        settingsSet: (_, before) => search.followLevel(before?.featureLevel ?? 0),
        background(_, budget) {
          postponed.forgetIdle();
          vectors.doBackground(search.catalog.indexes, budget);
        },
      }),
      ...(search.isBusy && { endEntry: doSearchWork }),
    };
  },
  check: checkSearchIndexes,
};
