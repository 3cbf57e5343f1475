/**
 * Decides how much disk the log may use for entries that a snapshot covers. Raft keeps them for
 * members that lag (core/raft/snapshot.ts). Without them, such a member gets a newer snapshot.
 *
 * 1. Usually they get what the log leaves unused of its limit.
 * 2. While a member catches up from a snapshot, the log's files may take three times that limit,
 *    or three times the data if most of that is on disk.
 * 3. They get only space that is free anyway. They give it back before the disk is short, so they
 *    never keep the log or a snapshot from growing.
 * 4. Beyond the log's limit they also leave room for the next snapshots. The figure for the free
 *    space is up to a second old, and a snapshot can use up the margin sooner than that.
 */
import { storedBytes } from '../../core/engine/totals.ts';
import { footprintBytes } from '../../core/wal/state.ts';
import type { Group } from '../group.ts';
import { stepWal } from '../replication/persist.ts';
import { dataBytes, logLimitBytes } from './log-limits.ts';
import type { StorageView } from './view.ts';

const CATCH_UP_FACTOR = 3;

/** Runs after each poll of the free disk space. */
export function limitRetention(node: StorageView): void {
  const { space, config, groups, wal } = node;
  const limitBytes = logLimitBytes(node);
  // The margin is for what the node writes until the next poll has freed files.
  const spareBytes = space.freeBytes - config.diskReserveBytes - config.logDiskBytesMax;
  const roomBytes = space.level === 'ample' ? Math.max(0, footprintBytes(wal!) + spareBytes) : 0;
  const catchUpBytes = groups.some(isCatchingUp)
    ? Math.min(
        CATCH_UP_FACTOR * Math.max(limitBytes, dataBytes(node)),
        roomBytes - unwrittenBytes(groups),
      )
    : 0;
  const bytesMax = Math.max(Math.min(limitBytes, roomBytes), catchUpBytes);
  if (bytesMax !== wal!.retainBytesMax) stepWal(node, { kind: 'retain', bytesMax });
}

/** About how much the running or next snapshot of every group has yet to write. */
function unwrittenBytes(groups: readonly Group[]): number {
  let bytes = 0;
  for (const { store, files } of groups) {
    bytes += Math.max(0, storedBytes(store) - (files.own.tempFile?.writtenBytes ?? 0));
  }
  return bytes;
}

/** Whether a member that was sent a snapshot still needs entries that the newest one covers. */
function isCatchingUp({ raft }: Group): boolean {
  return (raft.leading?.progress ?? []).some(({ snapshotIndex, matchIndex }) => {
    if (snapshotIndex === 0 || matchIndex >= raft.snapshotIndex) return false;
    return Math.max(snapshotIndex, matchIndex) >= raft.log.baseIndex;
  });
}
