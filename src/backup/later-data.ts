/** Finds the data of a replica for which a target's feature level is too low. */

import { HOLDINGS } from '../core/apply/features.ts';
import type { StoreState } from '../core/engine/state.ts';
import { LATER_TYPES, type LaterData, LEVEL_FOR_ALL_DATA } from '../transfer/later-data.ts';
import type { Item } from './contents.ts';
import { BackupError } from './failure.ts';

/** Returns the first type among the keys that a cluster at `level` lacks, or null. */
function laterTypeAmong(items: Iterable<Item>, level: number): LaterData | null {
  if (level >= LEVEL_FOR_ALL_DATA) return null;
  for (const { value } of items) {
    const later = value instanceof Uint8Array ? undefined : LATER_TYPES.get(value.type.name);
    if (later !== undefined && level < later.level) return later;
  }
  return null;
}

/** Like `laterTypeAmong`, but the replica's holdings count too. */
export function laterDataIn(state: StoreState, items: Iterable<Item>, level: number) {
  for (const { name, level: needed = 0, count } of HOLDINGS) {
    if (level < needed && count(state, 0) > 0) return { name, level: needed };
  }
  return laterTypeAmong(items, level);
}

/** Ends a restore, unless `later` is null. */
export function refuseLaterData(later: LaterData | null): void {
  if (later === null) return;
  const detail = `the backup has ${later.name}, which need level ${later.level}`;
  throw new BackupError('FEATURE_LEVEL_TOO_LOW', detail);
}
