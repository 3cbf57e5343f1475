import type { Feature } from '../feature.ts';
import { checkIndexes } from './check.ts';
import { RANGE_INDEXES } from './holding.ts';
import { indexesOf } from './key-indexes.ts';
import { recordsWith } from './prefix-records.ts';
import { RANGE_COMMANDS } from './table.ts';

export const RANGES_FEATURE: Feature = {
  commands: RANGE_COMMANDS,
  holdings: [RANGE_INDEXES],
  hooks(state) {
    const indexes = indexesOf(state);
    return {
      loaded: () => indexes.load(),
      catalogChanged: () => indexes.follow(),
      tableFlushing: () => indexes.flush(state.table.database),
      ...(indexes.isUsed && {
        keyAdded: () => indexes.note(state.table, true),
        keyRemoving: () => indexes.note(state.table, false),
        prefixRecords: recordsWith,
      }),
      ...(indexes.isBuilding && { endEntry: () => indexes.build() }),
    };
  },
  check: checkIndexes,
};
