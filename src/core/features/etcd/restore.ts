/** What `kv restore` does to etcd's keys. It runs only while the group is closed, and is never undone. */

import { retireTable } from '../../engine/changes.ts';
import { dropSubtree } from '../../engine/collections/garbage.ts';
import { newTable } from '../../engine/databases.ts';
import { restoreKey, storedBytesMax } from './changes.ts';
import type { EtcdLease, RestoredKey } from './copied.ts';
import { GRANT_BYTES, setLease } from './leases.ts';
import type { EtcdSpace } from './space.ts';

export const NO_ROOM = 'QUOTA_EXCEEDED the keys do not fit';

/** Removes all keys, leases and history. The revision rises above `floor`, and is compacted. */
export function beginRestore(space: EtcdSpace, floor: number): void {
  const { state, revision } = space;
  const { table } = space.records;
  if (space.isUsed) dropSubtree(state.pages, space.names.root);
  retireTable(state, table);
  state.tables[state.tables.indexOf(table)] = newTable(state, table.database);
  space.load();
  compactTo(space, Math.max(revision, floor) + 1);
}

/** Jumps to a higher revision. The space must have no history. */
export function compactTo(space: EtcdSpace, revision: number): void {
  space.touch();
  space.revision = revision;
  space.compacted = revision;
  space.sweptRevision = revision;
}

/** Adds a key from a backup. Returns null, or the reason why the key is refused. */
export function addRestored(space: EtcdSpace, restored: RestoredKey, lease = 0n): string | null {
  const { key, value, mod } = restored;
  if (mod >= space.compacted) return 'the revision of a key is not below the restored one';
  if (space.version.loadNewest(key)) return 'a key comes twice';
  if (storedBytesMax(key, value.length) > space.roomBytes) return NO_ROOM;
  restoreKey(space, { ...restored, lease });
  return null;
}

/** Adds the lease or replaces its times, and then adds its key. Returns why it cannot, or null. */
export function addRestoredLease(
  space: EtcdSpace,
  lease: EtcdLease,
  restored: RestoredKey | null,
): string | null {
  if (!space.records.locateLease(lease.id) && GRANT_BYTES > space.roomBytes) return NO_ROOM;
  setLease(space, lease);
  return restored === null ? null : addRestored(space, restored, lease.id);
}
