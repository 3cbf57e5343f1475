/**
 * The log's bounds, on disk and in memory: who writes faster than snapshots are taken is slowed down,
 * then refused.
 *
 *   log on disk   0 ────────────── slow ──────── full ─────────── bound
 *                    all is taken    │ sockets     │ OVERLOADED     │ never reached
 *                                    │ wait        │
 *
 * 1. Counted is what lives in segments or waits for them, parts that died in the middle included.
 *    The rest of the tail, the spare, and one segment in the making come on top, so `full` lies three
 *    segments below the bound.
 * 2. From `slow` on, a connection that writes is not read for a while: its requests are taken, no
 *    more come. Not for longer than a request may wait for its answer: a client is told in the end.
 *    A follower does the same when its leader cannot take more (forward-pace.ts).
 * 3. At `full` a leader refuses entries, and a follower lets appends that bring some be lost: the
 *    leader's heartbeats are heard, and with them it tries again. Both only while a snapshot is under way
 *    or due, or the segments that it freed are still there. Where none could free anything, the bound on
 *    uncommitted bytes is the one that holds. So it does in a follower whose snapshot has waited long for
 *    a majority's word (vouching.ts), and where the disk had no room for the last attempt.
 * 4. The bound grows with the content: a log of a quarter of it calls for a snapshot, so what
 *    snapshots cost is in proportion to what is written, however much there is.
 * 5. An entry costs memory however small it is, so their number has a bound as well, which does not
 *    grow: with four times the entries that call for a snapshot the log is full.
 * 6. What is written while a member is given a snapshot stays in the leader's memory, behind newer ones: as
 *    much as the content, or as the log may take on disk, and half the entries of a full log. Beyond that the
 *    next snapshot is the shorter way.
 */
import { isFormed } from '../core/raft/configurations.ts';
import type { LogSize } from '../core/raft/log.ts';
import { isSaving } from '../core/snapshots/state.ts';
import { isLettingGo } from '../core/wal/segments.ts';
import { usedBytes } from '../core/wal/state.ts';
import { isForwardingPaused, paceFollowers } from './forward-pace.ts';
import type { Group } from './group.ts';
import { isTied } from './hashes.ts';
import type { NodeState } from './state.ts';
import { isConfirmationStalled } from './vouching.ts';

const SEGMENTS_ON_TOP = 3;
/** Times the entries that call for a snapshot. */
const FULL_ENTRIES = 4;

/** What the log may take on disk. */
function logBoundBytes(node: NodeState): number {
  let contentBytes = 0;
  for (const { store } of node.groups) contentBytes += store.table.logicalBytes;
  return Math.max(node.config.logDiskBytesMax, contentBytes);
}

/** All that the log gave the disk in this life. */
export const loggedBytes = (node: NodeState): number => node.wal!.stats.writtenBytes;

/**
 * Whether a group's next snapshot is due: by its share of the entries, by their bytes, or by what the
 * disk was given since the last was begun, for small flushes take whole blocks. What is not applied yet calls
 * for none: no snapshot would cover it, and one would follow the other as long as much is under way.
 */
export function isLogLong(node: NodeState, group: Group): boolean {
  const { raft, store, newBytes, snapshotAtBytes } = group;
  if (store.appliedIndex <= raft.snapshotIndex) return false;
  const newEntries = store.appliedIndex - raft.snapshotIndex;
  if (newEntries * node.groups.length >= node.config.snapshotLogEntries) return true;
  const dueBytes = Math.max(node.config.snapshotLogBytes * 4, store.table.logicalBytes);
  if (newBytes * 4 >= dueBytes) return true;
  return (loggedBytes(node) - snapshotAtBytes) * 4 >= logBoundBytes(node);
}

/** Whether the group's state is one to take a snapshot of. */
export function maySnapshot(group: Group): boolean {
  if (group.rebuild !== null || group.installing !== null || isTied(group)) return false;
  // A log that begins behind entry 1 says that every founder holds it.
  return group.store.appliedIndex > 0 && isFormed(group.raft);
}

/** Whether the disk had no room for some group's last attempt at a snapshot: the log is shared by all. */
export const isRoomless = ({ groups }: NodeState): boolean =>
  groups.some((group) => group.isSnapshotRoomless);

/** Whether a snapshot that shortens the log is under way, or due, or has yet to take effect. */
function canShorten(node: NodeState): boolean {
  if (isLettingGo(node.wal!)) return true;
  // Deletes must go on until there is room.
  if (isRoomless(node)) return false;
  return node.groups.some((group) => {
    if (isSaving(group.files)) return !isConfirmationStalled(node, group);
    return isMarking(node, group) || (maySnapshot(group) && isLogLong(node, group));
  });
}

/** The snapshot is there; the log is let go as soon as its mark is durable. */
const isMarking = (node: NodeState, { id, marks }: Group): boolean =>
  marks.length > 0 || node.records.some(({ kind, group }) => kind === 'snapshot' && group === id);

function fullBytes(node: NodeState): number {
  return logBoundBytes(node) - SEGMENTS_ON_TOP * node.config.segmentBytes;
}

/** How much of what they may be the entries in memory are; 1: the log is full (rule 5). */
function entryShare({ groups, config }: NodeState): number {
  let entries = 0;
  for (const { raft } of groups) entries += raft.log.entries.length;
  return entries / (FULL_ENTRIES * config.snapshotLogEntries);
}

/** Whether `bytes` of entries may go into the log now (rule 3). */
export function hasLogRoom(node: NodeState, bytes: number): boolean {
  const neededBytes = usedBytes(node.wal!) + promisedBytes(node) + bytes;
  if (neededBytes <= fullBytes(node) && entryShare(node) < 1) return true;
  return !canShorten(node);
}

/** How much of the log a snapshot of the group may leave for whoever was given an older one (rule 6). */
export function keptMax({ groups, config }: NodeState, { store }: Group): LogSize {
  const share = 1 / groups.length;
  return {
    entries: Math.floor((FULL_ENTRIES / 2) * config.snapshotLogEntries * share),
    bytes: Math.max(config.logDiskBytesMax * share, store.table.logicalBytes),
  };
}

/** What this turn has already put aside for the log. */
export const promisedBytes = (node: NodeState): number => node.promisedBytes;

/** Once a turn: whether writers are to be slowed down (rule 2). */
export function measureLog(node: NodeState): void {
  if (node.wal === null) return;
  const isLong = usedBytes(node.wal) * 8 > fullBytes(node) * 7 || entryShare(node) * 8 > 7;
  const awaitsSnapshot = isLong && canShorten(node);
  paceFollowers(node, awaitsSnapshot);
  if (awaitsSnapshot || isForwardingPaused(node)) node.slowSince ??= node.now;
  else node.slowSince = null;
  if (!isSlowing(node)) node.connections.readOn(node.now);
}

export function isSlowing(node: NodeState): boolean {
  const { slowSince, now, config } = node;
  return slowSince !== null && now - slowSince < config.requestTimeoutMs;
}
