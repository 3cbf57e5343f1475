/**
 * etcd's keys in a group that follows another cluster (features/follow/etcd.ts).
 *
 * 1. Such a group has no history. Each key has one version, with the source's numbers, as after a restore.
 * 2. Each request compacts past the next revision. So a watcher or a long read learns that it has
 *    missed something.
 */

import { crc32c } from '../../../base/crc32c.ts';
import { WORK } from '../../budget/budget.ts';
import type { Job } from '../../budget/job.ts';
import { SINCE } from '../../capabilities.ts';
import { latin1 } from '../../commands/arguments.ts';
import { exemptBytes, standbyLimitBytes } from '../../engine/quota/margins.ts';
import { eraseKey, restoreKey, storedBytesMax } from './changes.ts';
import type { CopiedChange, EtcdChange, StampPage } from './copied.ts';
import { ATTACHED_PREFIX_BYTES, GRANT_BYTES, revoke, setLease } from './leases.ts';
import { LIST } from './names.ts';
import { beginRestore, compactTo, NO_ROOM } from './restore.ts';
import type { EtcdSpace } from './space.ts';

/** A page of stamps ends once this many bytes of keys and values were read for it. */
export const PAGE_BYTES = 1024 * 1024;

/** The most that these changes add to the quota. */
export function growthOf(changes: readonly (EtcdChange | CopiedChange)[]): number {
  let bytes = 0;
  for (const change of changes) {
    if (change.kind === 'PUT') bytes += storedBytesMax(change.key, change.value.length);
    if (change.kind === 'GRANT') bytes += GRANT_BYTES;
  }
  return bytes;
}

/** Applies an importer's changes. Returns null, or the reason for a refusal, which changes nothing. */
export function* mirrorChanges(
  space: EtcdSpace,
  floor: number,
  changes: readonly EtcdChange[],
): Job<string | null> {
  const growth = growthOf(changes);
  const isShort = growth > 0 && growth > space.roomBytes + space.historyBytes;
  if (isShort && !(yield* fitsStandby(space, changes, growth))) return NO_ROOM;
  const { revision, compacted, sweptRevision, historyBytes } = space;
  // A group has no keys when it begins to follow, but it may have a history.
  if (historyBytes > 0 || compacted !== revision || sweptRevision !== revision) {
    beginRestore(space, 0);
  }
  compactTo(space, Math.max(revision + 1, floor) + 1);
  for (const change of changes) {
    if (change.kind === 'REVOKEALL') yield* revokeAll(space);
    else if (change.kind === 'GRANT') setLease(space, change);
    else if (change.kind === 'DROP') yield* dropLease(space, change.id);
    else {
      eraseKey(space, change.key);
      // A key ends with its lease.
      if (change.kind === 'PUT' && (change.lease === 0n || space.records.locateLease(change.lease)))
        restoreKey(space, change);
    }
    if (space.budget.isSpent) yield;
  }
  return null;
}

/**
 * From level 7 on, the changes get a standby's limit, and the room of the versions that they remove. A
 * full source may have replaced many keys, one after the other.
 */
function* fitsStandby(
  space: EtcdSpace,
  changes: readonly EtcdChange[],
  growth: number,
): Job<boolean> {
  const { state, version } = space;
  if (state.settings!.featureLevel < SINCE.standbyMargin) return false;
  let roomBytes =
    space.roomUnder(standbyLimitBytes(state) + exemptBytes(state, 0)) + space.historyBytes;
  const seen = new Set<string>();
  for (const change of changes) {
    if (change.kind !== 'PUT' && change.kind !== 'DEL') continue;
    const name = latin1(change.key);
    space.budget.spent += WORK.KEY + name.length;
    if (!seen.has(name) && version.find(change.key)) {
      const oldBytes = version.end - version.valueAt;
      // A put that replaces a key adds only the difference of the two values.
      roomBytes +=
        change.kind === 'PUT' ? storedBytesMax(change.key, oldBytes) : name.length + oldBytes;
    }
    seen.add(name);
    if (space.budget.isSpent) yield;
  }
  return growth <= roomBytes;
}

/** Removes a lease, unless it has keys. */
export function* dropLease(space: EtcdSpace, id: bigint): Job {
  const { names, cell } = space;
  if (!names.seekWithin(cell.of(LIST.ATTACHED).lease(id), ATTACHED_PREFIX_BYTES))
    yield* revoke(space, id);
}

function* revokeAll(space: EtcdSpace): Job {
  const { names, cell } = space;
  while (names.seekWithin(cell.of(LIST.ATTACHED), 1)) {
    eraseKey(space, names.keyAfter(ATTACHED_PREFIX_BYTES).slice());
    if (space.budget.isSpent) yield;
  }
  while (names.seekWithin(cell.of(LIST.LEASES), 1)) {
    yield* revoke(space, names.lastLease());
    if (space.budget.isSpent) yield;
  }
}

/** Returns the stamps of up to `count` keys from `from` on, leaving out those with a lease. */
export function stampsOf(space: EtcdSpace | null, from: Uint8Array, count: number): StampPage {
  const stamps: [Uint8Array, string][] = [];
  if (space === null) return { stamps, next: null };
  const { names, cell, version, budget } = space;
  let hasKey = names.seekWithin(cell.of(LIST.LIVE).key(from), 1);
  const prefix = Uint8Array.of(LIST.LIVE);
  for (let bytes = 0, left = count; hasKey && left > 0 && bytes < PAGE_BYTES; left--) {
    version.loadNewest(names.keyAfter(1));
    if (version.lease() === 0n) {
      const sum = crc32c(version.bytes, version.at, version.end);
      stamps.push([version.key().slice(), `${version.mod} ${sum}`]);
    }
    bytes += version.end - version.at;
    budget.spent += version.end - version.at;
    hasKey = names.next() && names.hasPrefix(prefix, 1);
  }
  return { stamps, next: hasKey ? names.keyAfter(1).slice() : null };
}
