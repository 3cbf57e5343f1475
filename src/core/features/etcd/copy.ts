/**
 * etcd's keys in a group that copies an etcd, or one of its snapshots (ADR 0073).
 *
 * 1. The group has the source's revision, unless its own was higher before. It has no history.
 * 2. The group is compacted past that revision. A watch from the next one misses nothing. A watch
 *    from the revision itself is refused, because its events are not there.
 * 3. Only a DEL removes a key. A key may come before its lease, and a lease stays while it has keys.
 */

import { crc32c } from '../../../base/crc32c.ts';
import { WORK } from '../../budget/budget.ts';
import type { Job } from '../../budget/job.ts';
import { eraseKey, type KeyValue, restoreKey } from './changes.ts';
import { type CopiedChange, type CopyPage, type CopyQuery, UNKNOWN_TTL_SECONDS } from './copied.ts';
import { GRANT_BYTES, setLease, ttlOf } from './leases.ts';
import { dropLease, growthOf, PAGE_BYTES } from './mirror.ts';
import { LIST } from './names.ts';
import { beginRestore, NO_ROOM } from './restore.ts';
import type { EtcdSpace } from './space.ts';

/** Two keys with the same stamp have the same numbers, lease and checksum of the value. */
export const stampOf = ({ create, mod, count, lease, value }: Omit<KeyValue, 'key'>): string =>
  `${create} ${mod} ${count} ${lease} ${crc32c(value, 0, value.length)}`;

/** Applies an importer's changes. Returns null, or the reason for a refusal, which changes nothing. */
export function* copyChanges(
  space: EtcdSpace,
  revision: number,
  changes: readonly CopiedChange[],
): Job<string | null> {
  const hasHistory = space.sweptRevision <= space.revision;
  if (hasHistory && changes[0]?.kind !== 'CLEAR') return 'a copy must begin with CLEAR';
  const leased = changes.filter((it) => it.kind === 'PUT' && it.lease !== 0n).length;
  const growth = growthOf(changes) + leased * GRANT_BYTES;
  if (growth > 0 && growth > space.roomBytes) return NO_ROOM;
  const reached = Math.max(space.revision, revision);
  // The revision may stay, so this counter tells long reads and standbys that keys have changed.
  const restoredKeys = space.restoredKeys + 1;
  if (changes[0]?.kind === 'CLEAR') beginRestore(space, 0);
  space.touch();
  space.restoredKeys = restoredKeys;
  space.revision = reached;
  space.compacted = reached + 1;
  space.sweptRevision = reached + 1;
  for (const change of changes) {
    if (change.kind === 'PUT') replaceKey(space, change);
    else if (change.kind === 'DEL') eraseKey(space, change.key);
    else if (change.kind === 'GRANT') setLease(space, change);
    else if (change.kind === 'DROP') yield* dropLease(space, change.id);
    if (space.budget.isSpent) yield;
  }
  return null;
}

function replaceKey(space: EtcdSpace, fields: KeyValue): void {
  const { key, lease } = fields;
  if (lease !== 0n && !space.records.locateLease(lease)) {
    setLease(space, { id: lease, ttlSeconds: UNKNOWN_TTL_SECONDS, leftMs: 0 });
  }
  eraseKey(space, key);
  restoreKey(space, fields);
}

/** Lists keys with their stamps, or leases with their TTLs. A lease's name is its id in 8 bytes. */
export function pageOf(space: EtcdSpace | null, { list, from, count }: CopyQuery): CopyPage {
  const stamps: [Uint8Array, string][] = [];
  if (space === null) return { revision: 1, total: 0, stamps, next: null };
  const { names, cell, version, budget, revision } = space;
  const prefix = Uint8Array.of(list === 'KEYS' ? LIST.LIVE : LIST.LEASES);
  let hasName = names.seekWithin(cell.of(prefix[0]!).key(from), 1);
  let bytes = 0;
  while (hasName && stamps.length < count && bytes < PAGE_BYTES) {
    const name = names.keyAfter(1).slice();
    if (list === 'KEYS') {
      version.loadNewest(name);
      const { create, mod, count } = version;
      const fields = { create, mod, count, lease: version.lease(), value: version.value() };
      stamps.push([name, stampOf(fields)]);
      bytes += version.end - version.at;
    } else {
      space.records.locateLease(names.lastLease());
      stamps.push([name, `${ttlOf(space)}`]);
    }
    hasName = names.next() && names.hasPrefix(prefix, 1);
  }
  budget.spent += bytes + stamps.length * WORK.CELL;
  const total = list === 'KEYS' ? space.keys : space.leases;
  return { revision, total, stamps, next: hasName ? names.keyAfter(1).slice() : null };
}
