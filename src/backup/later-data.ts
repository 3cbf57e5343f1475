/** Finds the data of a replica for which a target's feature level is too low. */

import type { StoreState } from '../core/engine/state.ts';
import { searchOf } from '../core/features/search/index/search-indexes.ts';
import {
  LATER_TYPES,
  type LaterData,
  LEVEL_FOR_ALL_DATA,
  SEARCH_INDEXES,
} from '../transfer/later-data.ts';
import type { Item } from './contents.ts';
import { BackupError } from './failure.ts';

/** Returns the first type among the keys that a cluster at `level` lacks, or null. */
export function laterTypeAmong(items: Iterable<Item>, level: number): LaterData | null {
  if (level >= LEVEL_FOR_ALL_DATA) return null;
  for (const { value } of items) {
    const later = value instanceof Uint8Array ? undefined : LATER_TYPES.get(value.type.name);
    if (later !== undefined && level < later.level) return later;
  }
  return null;
}

/** Like `laterTypeAmong`, but the replica's search indexes count too. */
export function laterDataIn(state: StoreState, items: Iterable<Item>, level: number) {
  const lacksIndexes = searchOf(state).catalog.indexes.length > 0 && level < SEARCH_INDEXES.level;
  return lacksIndexes ? SEARCH_INDEXES : laterTypeAmong(items, level);
}

/** Ends a restore, unless `later` is null. */
export function refuseLaterData(later: LaterData | null): void {
  if (later === null) return;
  const detail = `the backup has ${later.name}, which need level ${later.level}`;
  throw new BackupError('FEATURE_LEVEL_TOO_LOW', detail);
}
