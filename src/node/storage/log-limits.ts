/**
 * Limits the log on disk and in memory.
 *
 *   log on disk   0 ───────────────────────────── full ─────────── limit
 *                    accepted, at a falling rate    │ OVERLOADED     │ never reached
 *
 * 1. The size counts the bytes in segments or queued for them, including dead ranges in the middle.
 *    It excludes the rest of the tail, the spare and a segment being created. So `full` is three
 *    segments below the limit.
 * 2. Writers that are faster than snapshots are slowed (log-credit.ts, throttle.ts). So the log
 *    becomes full only if a snapshot is stuck, or if more arrives at once than the log has room for.
 * 3. At `full` a leader refuses entries. A follower drops appends with entries, and the leader
 *    retries with its heartbeats. Both apply only while a snapshot is running or due, or its freed
 *    segments still exist. Otherwise only the limit on uncommitted bytes applies. That includes a
 *    follower whose snapshot confirmation has stalled (confirmation.ts), and a disk that was too
 *    full for the last snapshot.
 * 4. The limit grows with the stored data, and so do the entry bytes that make a snapshot due. So
 *    the cost of snapshots stays proportional to the bytes written. Padding costs nothing to
 *    replay. It makes a snapshot due only when the log is five eighths full.
 * 5. Even a tiny entry costs memory, so the number of entries has a limit too: four times the number
 *    that makes a snapshot due. Both grow with the data in memory, which a snapshot must write.
 * 6. While a member receives a snapshot, the leader keeps later entries on disk, even past newer
 *    snapshots. It keeps up to the larger of the data size and the log's disk limit, because
 *    beyond that, sending the next snapshot is cheaper. Their number grows with the data too, as the
 *    time of a catch-up does, as far as the memory allows. That growth slows no writer.
 */

import type { StoreState } from '../../core/engine/state.ts';
import { logicalBytes, storedBytes } from '../../core/engine/totals.ts';
import { isFormed } from '../../core/raft/configurations.ts';
import { type LogSize, lastIndex } from '../../core/raft/log.ts';
import { isSaving } from '../../core/snapshots/state.ts';
import { isFreeingSegments } from '../../core/wal/segments.ts';
import { queueFreeBytes, usedBytes } from '../../core/wal/state.ts';
import type { CommonView } from '../common.ts';
import { awaitsConfirmation, type Group, isLeading, isTied } from '../group.ts';
import { dueWork } from './replay-work.ts';
import type { LogSpaceView } from './view.ts';

const SEGMENTS_ON_TOP = 3;
/** A full log has this many times the entries that make a snapshot due. */
const FULL_ENTRIES = 4;
/** What an entry that is only on disk takes in memory (log-outline.ts, wal/live-entries.ts). */
const ENTRY_MEMORY_BYTES = 56;
/** The entries that are kept for members may take this share of the stores' memory in addition. */
const KEPT_MEMORY_SHARE = 1 / 8;
/** The WAL copies segments that are a quarter live, and snapshots begin at five eighths (shares.ts). */
const ROOM_PER_PINNED = 8;

/**
 * The data that the limits of a group's log follow. A local snapshot leaves out the values on disk.
 * So with many of those, it is due when the log has reached the snapshot's own size.
 */
export const snapshotWeight = (store: StoreState): number =>
  store.vacated?.logicalBytes ?? Math.min(logicalBytes(store), 4 * storedBytes(store));

/** The log's size limit on disk. */
export function logLimitBytes(node: CommonView): number {
  const { logDiskBytesMax } = node.config;
  let { contentBytes } = node.sleepers;
  let pinnedBytes = 0;
  for (const { store, saving } of node.awake) {
    contentBytes += store.vacated?.logicalBytes ?? logicalBytes(store);
    pinnedBytes += saving.pinned?.bytes ?? 0;
  }
  if (contentBytes > logDiskBytesMax) contentBytes = nodeWeight(node);
  return Math.max(logDiskBytesMax, contentBytes) + ROOM_PER_PINNED * pinnedBytes;
}

function nodeWeight({ sleepers, awake }: CommonView): number {
  let bytes = sleepers.contentBytes;
  for (const { store } of awake) bytes += snapshotWeight(store);
  return bytes;
}

/** The data of all groups, in memory and on disk. The time of a catch-up follows it. */
export const dataBytes = ({ groups }: CommonView): number =>
  groups.reduce((sum, { store }) => sum + logicalBytes(store), 0);

/** The entries of all groups that make a snapshot due (rule 5). */
function dueEntries(node: CommonView): number {
  const { snapshotLogEntries, entryScaleBytes, storeMemoryBytesMax } = node.config;
  const memoryBytes = Math.min(nodeWeight(node), storeMemoryBytesMax);
  return snapshotLogEntries * Math.max(1, memoryBytes / entryScaleBytes);
}

/** Bytes that the WAL has written in this process run. */
export const loggedBytes = (node: LogSpaceView): number => node.wal!.stats.writtenBytes;

/**
 * Whether a group's next snapshot is due. The triggers are its share of the entries, their bytes,
 * their work, and the log's size on disk (small flushes take whole blocks). Another group may keep the
 * log large, so the last also needs a quarter of the limit written since this group's snapshot began.
 * Unapplied entries do not count. A snapshot would not cover them, so snapshots would run back to
 * back under load.
 */
export function isLogLong(node: LogSpaceView, group: Group): boolean {
  const { raft, store } = group;
  const { newBytes, logBytesAtStart } = group.saving;
  if (store.appliedIndex <= raft.snapshotIndex) return false;
  const entries = (store.appliedIndex - raft.snapshotIndex) * node.groups.length;
  if (entries >= node.config.snapshotLogEntries && entries >= dueEntries(node)) return true;
  if (node.logCredit.isShort) return true;
  const { unpaidWork } = group.saving;
  if (unpaidWork > 0 && unpaidWork >= dueWork(node, group)) return true;
  const { snapshotLogBytes, logDiskBytesMax } = node.config;
  const grownBytes = loggedBytes(node) - logBytesAtStart;
  // Most turns end here: the limits below are at least the configured ones.
  if (newBytes < snapshotLogBytes && grownBytes * 4 < logDiskBytesMax) return false;
  const dueBytes = replayBytesMax(snapshotLogBytes, snapshotWeight(store));
  if (newBytes >= dueBytes) return true;
  if (grownBytes * 4 < logLimitBytes(node)) return false;
  return isMostlyFull(node);
}

/** About how far the group is from the start of its last snapshot (0) to that of the next (1). */
export function dueShare(node: LogSpaceView, group: Group): number {
  const { raft, store, saving, files } = group;
  const { config, groups } = node;
  const running = isSaving(files) ? saving.confirmation?.chain.index : undefined;
  const entries = store.appliedIndex - (running ?? raft.snapshotIndex);
  const dueBytes = replayBytesMax(config.snapshotLogBytes, snapshotWeight(store));
  return Math.max(
    (entries * groups.length) / dueEntries(node),
    (saving.newBytes - saving.coveredBytes) / dueBytes,
    saving.unpaidWork / dueWork(node, group),
    ((loggedBytes(node) - saving.logBytesAtStart) * 8) / (fullBytes(node) * 5),
  );
}

const isMostlyFull = (node: LogSpaceView): boolean =>
  usedBytes(node.wal!) * 8 >= fullBytes(node) * 5;

/** Whether a snapshot will probably be due once the entries in flight are applied. */
export const isAboutToBeLong = (node: LogSpaceView): boolean =>
  isMostlyFull(node) &&
  !isSnapshotOutOfSpace(node) &&
  node.groups.some(
    ({ raft, store }) => raft.leading !== null && store.appliedIndex < lastIndex(raft.log),
  );

/**
 * The entry bytes that make a snapshot due. Twice the content keeps snapshots at a third of all
 * bytes written. But a start must replay the entries, so large content gets less: a quarter.
 */
export function replayBytesMax(leastBytes: number, contentBytes: number): number {
  return Math.max(leastBytes, Math.min(2 * contentBytes, 1.5 * leastBytes), contentBytes / 4);
}

/** Whether the group's state is safe to snapshot. */
export function maySnapshot(group: Group): boolean {
  if (group.rebuild !== null || group.install.incoming !== null || isTied(group)) return false;
  // A log compacted past entry 1 implies that every initial member has that entry.
  // The applied index decides, because a commit alone causes no housekeeping.
  const { appliedIndex } = group.store;
  return appliedIndex > 0 && isFormed(group.raft, appliedIndex);
}

/** Whether any group's last snapshot failed on a full disk. All groups share the log. */
export const isSnapshotOutOfSpace = ({ groups }: LogSpaceView): boolean =>
  groups.some((group) => group.saving.isOutOfSpace);

/** Whether a snapshot that shortens the log is under way, or due, or has yet to take effect. */
export function canShorten(node: LogSpaceView): boolean {
  if (isFreeingSegments(node.wal!)) return true;
  // Deletes must continue until there is free space.
  if (isSnapshotOutOfSpace(node)) return false;
  return node.groups.some((group) => {
    if (group.saving.pinned !== null) return false;
    if (isSaving(group.files)) return !isConfirmationStalled(node, group);
    return isMarkPending(node, group) || (maySnapshot(group) && isLogLong(node, group));
  });
}

/** Whether a snapshot is saved and its mark is not durable yet. The log is freed after that. */
const isMarkPending = (node: LogSpaceView, { id, unsynced }: Group): boolean =>
  unsynced.marks.length > 0 ||
  node.records.some(({ kind, group }) => kind === 'snapshot' && group === id);

/** Whether the log is about to become shorter. */
export const isFreeing = (node: LogSpaceView): boolean =>
  isFreeingSegments(node.wal!) || node.awake.some((group) => isMarkPending(node, group));

export function fullBytes(node: CommonView): number {
  return logLimitBytes(node) - SEGMENTS_ON_TOP * node.config.segmentBytes;
}

/** The entries that a group may keep for a member, however little data it has: its part of half a full log. */
const keptEntriesMin = ({ config, groups }: CommonView): number =>
  Math.floor(((FULL_ENTRIES / 2) * config.snapshotLogEntries) / groups.length);

/** The group's entries that do not count towards a full log, because only its data allows them (rule 6). */
export const extraEntries = (node: CommonView, { raft }: Group): number =>
  Math.max(0, raft.snapshotIndex - raft.log.baseIndex - keptEntriesMin(node));

/** The log's entries as a fraction of their limit (rule 5). */
function entryShare(node: LogSpaceView): number {
  const { awake, sleepers, config } = node;
  let { entries } = sleepers;
  for (const { raft, saving } of awake) {
    if (saving.pinned === null) entries += raft.log.outline.count + raft.log.entries.length;
  }
  // Most turns end here: the limit is at least the configured one, and so small a share has no effect.
  if (entries < config.snapshotLogEntries)
    return entries / (FULL_ENTRIES * config.snapshotLogEntries);
  for (const group of awake) if (group.saving.pinned === null) entries -= extraEntries(node, group);
  return entries / (FULL_ENTRIES * dueEntries(node));
}

/** The log's size. If the entry count is nearer to its limit, the same share of a full log. */
export function fillBytes(node: LogSpaceView, full: number): number {
  let bytes = usedBytes(node.wal!);
  // A record that is being written counts both in the queue and in its segment.
  for (const { records } of node.wal!.flushes) {
    for (const logged of records) if (!logged.copied) bytes -= logged.bytes;
  }
  return Math.max(bytes, Math.ceil(entryShare(node) * full));
}

/**
 * Bytes that the log may still grow before writers are throttled. 0 also if the entry count comes
 * near its limit.
 */
export function unthrottledBytes(node: LogSpaceView): number {
  if (node.logCredit.isBehind || entryShare(node) * 8 > 5) return 0;
  return Math.max(0, (fullBytes(node) * 7) / 8 - usedBytes(node.wal!));
}

/** Whether `bytes` of entries may go into the log now (rule 3). */
export function hasLogSpace(node: LogSpaceView, bytes: number): boolean {
  const neededBytes = usedBytes(node.wal!) + reservedBytes(node) + bytes;
  if (neededBytes <= fullBytes(node) && entryShare(node) < 1) return true;
  return !canShorten(node);
}

/** How much log a snapshot may keep for a member that is receiving an older one (rule 6). */
export function keptMax(node: CommonView, { store }: Group): LogSize {
  const { groups, config } = node;
  const bytes = logicalBytes(store);
  const affordable = (KEPT_MEMORY_SHARE * config.storeMemoryBytesMax) / ENTRY_MEMORY_BYTES;
  const wanted = ((FULL_ENTRIES / 2) * config.snapshotLogEntries * bytes) / config.entryScaleBytes;
  const entries = Math.floor(Math.min(wanted, (affordable * bytes) / (dataBytes(node) + 1)));
  return {
    entries: Math.max(keptEntriesMin(node), entries),
    bytes: Math.max(config.logDiskBytesMax / groups.length, bytes),
  };
}

/** Entry bytes that this turn has already reserved in the log. */
export const reservedBytes = (node: LogSpaceView): number => node.reservedBytes;

export const hasQueueSpace = (node: LogSpaceView, bytes: number): boolean =>
  queueFreeBytes(node.wal!) >= bytes + reservedBytes(node);

/**
 * Whether a follower must accept entries despite a full log. Hashes are compared at the leader's
 * index, so the follower must be able to reach it.
 */
function isConfirmationStalled(node: LogSpaceView, group: Group): boolean {
  if (!awaitsConfirmation(group) || isLeading(group)) return false;
  const { hashes, store } = group;
  const { confirmation } = group.saving;
  const isBehind = hashes.awaited !== null && hashes.awaited.chain.index > store.appliedIndex;
  return isBehind || node.now >= confirmation!.waitUntil;
}
