/**
 * Watches free disk space, and acts before it runs out.
 *
 *   ample ──── reserve ──── short ──── last segment ──── exhausted
 *
 * 1. Short: a leader refuses commands that grow the state (DISK_FULL). It accepts those that free
 *    space, and takes snapshots to free the log. A follower reports to its leaders. They refuse the
 *    same commands while no quorum has space, because they could not commit them. A leader that is
 *    short transfers leadership if a quorum of other members has space.
 * 2. Exhausted: the node proposes nothing. Neither does a leader whose exhausted members leave no
 *    quorum. A follower accepts entries in flight while they fit, then drops them. It still accepts
 *    heartbeats, so that no election starts, and a new leader's first entry, which reads depend on.
 * 3. Once short, the log accepts no entry that might have to wait for a segment. The log writes in
 *    order, so that entry would block the snapshot mark, which alone can free a segment.
 * 4. No level is permanent. Free space is polled, and a follower's report expires within seconds.
 * 5. If a write still runs out of space, the file system broke a guarantee and the log stops the
 *    node (core/wal).
 * 6. A node is also short if its last snapshot did not fit, because the log cannot be freed without
 *    one. Space for the next snapshot is not reserved: the state is on disk twice during a save,
 *    and that is no shortage.
 * 7. The log keeps dead segments for reuse only while the disk is far from short.
 * 8. A store with value files does reserve room for its next snapshot. Only that frees the files of a
 *    queue that drains.
 * 9. A node is exhausted too while its stores wait for the disk to take their values (memory-room.ts).
 */

import { type Millis, millis } from '../../base/units.ts';
import { ALLOCATED_BYTES_MAX } from '../../core/engine/table/blocks.ts';
import { logicalBytes, storedBytes } from '../../core/engine/totals.ts';
import { CHANNEL } from '../../core/protocol/peer-frame.ts';
import { hasQuorum } from '../../core/raft/quorum.ts';
import { currentConfiguration } from '../../core/raft/state.ts';
import { encodeShort, REPAIR_TYPE } from '../../core/repair/codec.ts';
import { QUOTA_BYTES_MAX } from '../../core/settings.ts';
import { isRead, type Member, OPERATION } from '../../core/types.ts';
import { writableBytes } from '../../core/wal/segments.ts';
import { type Group, isLeading } from '../group.ts';
import { stepWal } from '../replication/persist.ts';
import {
  hasLogSpace,
  hasQueueSpace,
  isSnapshotOutOfSpace,
  logLimitBytes,
  reservedBytes,
} from './log-limits.ts';
import type { MemoryRoom } from './memory-room.ts';
import { forgetRefusals } from './quota-alarm.ts';
import { limitRetention } from './retention.ts';
import type { LogSpaceView, StorageView } from './view.ts';

const POLL_MS = 100;
const REPORT_MS = 500;
/** A member's report of low space is valid for this long. */
export const REPORT_VALID_MS = 2_000;

const REFUSAL_VALID_MS = 5_000;

/** Limits the entries that may use the space reserved for votes. As much stays free for marks. */
const VOTE_BYTES_MAX = 16 * 1024;

export type SpaceLevel = 'ample' | 'short' | 'exhausted';

export class DiskSpace {
  level: SpaceLevel = 'ample';
  /** Exhausted, or about to be. */
  isNearlyFull = false;
  /** Free disk space at the last poll. */
  freeBytes = 0;
  pollAt = millis(0);
  reportAt = millis(0);
  reportedAt: Millis | null = null;
  /** Members that reported low space, and when each report expires. */
  readonly shortUntil = new Map<string, Millis>();
  /** The same for members that are exhausted or nearly so. */
  readonly exhaustedUntil = new Map<string, Millis>();
  /** When the level was last ample. */
  ampleAt = millis(0);
  /** When leadership was last transferred because of low space. */
  transferredAt = millis(0);
  /** Until when a leader's DISK_FULL for a forwarded write counts. Only reports depend on it. */
  refusedUntil = millis(0);
  /** The free disk space that empty peers have named, by their ids. A new cluster's quota follows from it. */
  readonly offeredBytes = new Map<number, number>();
  readonly memory: MemoryRoom;
  /** It changes whenever the groups' rooms must be measured again (room.ts). */
  roomEpoch = 0;

  constructor(memory: MemoryRoom) {
    this.memory = memory;
  }
}

/** Polls the disk at intervals. It runs in every turn while space is not ample. */
export function watchDiskSpace(node: StorageView): void {
  const { space, now } = node;
  if (node.phase !== 'serving') return;
  if (now >= space.pollAt) {
    space.pollAt = millis(now + POLL_MS);
    if (space.level === 'ample') space.ampleAt = node.previousTurnAt;
    space.level = levelOf(node);
    noteNearlyFull(node);
    limitRecycling(node);
    limitRetention(node);
    forgetRefusals(node);
    if (space.level !== 'ample') requestSnapshots(node);
  }
  if (space.level === 'ample') space.ampleAt = now;
  if (space.level === 'ample' || now < space.reportAt) return;
  space.reportAt = millis(now + REPORT_MS);
  reportToLeaders(node);
  space.reportedAt = now;
}

function levelOf(node: StorageView): SpaceLevel {
  node.space.freeBytes = node.ports.disk.freeBytes();
  if (spareDiskBytes(node) >= 0 && !isSnapshotOutOfSpace(node)) return 'ample';
  return isSpaceGuaranteed(node, 0) ? 'short' : 'exhausted';
}

/** The free space at the last poll, less the reserve and the room of rule 8. */
export function spareDiskBytes({
  space,
  config,
  groups,
}: Pick<LogSpaceView, 'space' | 'config' | 'groups'>): number {
  let bytes = space.freeBytes - config.diskReserveBytes;
  for (const { store, files } of groups) {
    if (store.slab.cold.files.size === 0) continue;
    bytes -= Math.max(0, storedBytes(store) - (files.own.tempFile?.writtenBytes ?? 0));
  }
  return bytes;
}

/** Twice the log's limit is enough for a full log and the next snapshot (rule 7). */
function limitRecycling(node: StorageView): void {
  const limitBytes = logLimitBytes(node);
  const isFarFromShort = node.space.freeBytes >= node.config.diskReserveBytes + 2 * limitBytes;
  const bytesMax = isFarFromShort ? limitBytes : 0;
  if (bytesMax !== node.wal!.recycleBytesMax) stepWal(node, { kind: 'recycle', bytesMax });
}

/** Reports a nearly full disk at once, while the entries in flight still fit. */
function noteNearlyFull(node: StorageView): void {
  const { space, config, now } = node;
  const isNearlyFull = space.level !== 'ample' && !isSpaceGuaranteed(node, config.segmentBytes / 8);
  if (isNearlyFull && !space.isNearlyFull) space.reportAt = now;
  space.isNearlyFull = isNearlyFull;
}

/** Whether the disk has space for `bytes` of entries now (rule 3). */
export function hasDiskSpace(node: LogSpaceView, bytes: number): boolean {
  return node.space.level === 'ample' || isSpaceGuaranteed(node, bytes);
}

/** A leader's first entry is small and comes once a term, so it may use the space for votes. */
export function hasVoteSpace(node: StorageView, bytes: number): boolean {
  const neededBytes = reservedBytes(node) + bytes + VOTE_BYTES_MAX;
  return bytes <= VOTE_BYTES_MAX && neededBytes <= writableBytes(node.wal!);
}

/**
 * A quarter of the last segment is reserved for copies (core/wal/copy-forward.ts), and an eighth
 * for votes and marks. These writes free the other segments. Only half of the free disk space
 * counts, because snapshots need it too.
 */
function isSpaceGuaranteed(node: LogSpaceView, bytes: number): boolean {
  if (node.space.memory.spill === 'blocked') return false;
  const { segmentBytes } = node.config;
  const neededBytes = reservedBytes(node) + bytes + (segmentBytes * 3) / 8;
  if (neededBytes <= writableBytes(node.wal!)) return true;
  return (neededBytes + node.wal!.queuedBytes + segmentBytes) * 2 <= node.space.freeBytes;
}

/**
 * Requests snapshots of all groups, because they share the log. Only entries that no snapshot
 * covers yet make a new one worthwhile.
 */
function requestSnapshots({ groups, config }: StorageView): void {
  let bytes = 0;
  for (const { saving } of groups) bytes += saving.newBytes;
  if (bytes * 4 <= config.segmentBytes) return;
  for (const group of groups) if (group.saving.newBytes > 0) group.saving.isWanted = true;
}

function reportToLeaders(node: StorageView): void {
  const report = encodeShort(node.space.isNearlyFull);
  const notified = new Set<string>();
  for (const { raft } of node.groups) {
    const { leaderMember } = raft;
    if (leaderMember === null || notified.has(nameOf(leaderMember))) continue;
    notified.add(nameOf(leaderMember));
    const head = { channel: CHANNEL.REPAIR, type: REPAIR_TYPE.SHORT, group: 0 };
    node.peers!.send(leaderMember, head, [report]);
  }
}

export const nameOf = ({ id, store }: Member): string => `${id}/${store}`;

export function noteLowSpace(
  { space, now }: LogSpaceView,
  member: Member,
  isExhausted: boolean,
): void {
  const until = millis(now + REPORT_VALID_MS);
  space.shortUntil.set(nameOf(member), until);
  if (isExhausted) space.exhaustedUntil.set(nameOf(member), until);
}

/** A follower learns only from such refusals that its leader or a quorum is short of space. */
export function noteRefusedForward({ space, now }: LogSpaceView): void {
  space.refusedUntil = millis(now + REFUSAL_VALID_MS);
}

/** For reports: this node's disk is short of space, or it knows that writes fail because others are. */
export const lacksDiskSpace = (node: LogSpaceView): boolean =>
  node.space.level !== 'ample' || areWritesRefusedForSpace(node);

/** A follower's own disk refuses no write. */
export const areWritesRefusedForSpace = (node: LogSpaceView): boolean =>
  node.now < node.space.refusedUntil ||
  node.groups.some((group) => isLeading(group) && isRefusedForSpace(node, group, OPERATION.PUT));

/** Commands that never grow the state. */
export const FREEING: ReadonlySet<number> = new Set([
  OPERATION.DELETE,
  OPERATION.CLOSE_SESSION,
  OPERATION.SETTINGS,
]);

/** Whether the leader must refuse the command because of its own or its followers' disk space. */
export function isRefusedForSpace(node: LogSpaceView, group: Group, operation: number): boolean {
  const { level, shortUntil, exhaustedUntil } = node.space;
  if ((level === 'ample' && shortUntil.size === 0) || isRead(operation)) return false;
  if (level === 'exhausted') return true;
  // It would never be committed, and reads would wait for it.
  if (exhaustedUntil.size > 0 && !quorumHasSpace(node, group, exhaustedUntil)) return true;
  if (FREEING.has(operation)) return false;
  return level === 'short' || !quorumHasSpace(node, group);
}

/**
 * Whether the state would outgrow its address space, or a quota that only an earlier version allowed.
 * The leader checks this before proposing, because replicas differ in what they keep in memory.
 */
export function exceedsQuotaMax({ store }: Group, operation: number): boolean {
  if (store.settings === null) return false;
  const { quotaBytes } = store.settings;
  const { blocks } = store.slab;
  // Every request comes here, so the usual answer takes no call.
  const isFar = quotaBytes <= QUOTA_BYTES_MAX && blocks.reservedBytes < ALLOCATED_BYTES_MAX;
  if (isFar || isRead(operation) || FREEING.has(operation)) return false;
  if (quotaBytes > QUOTA_BYTES_MAX && logicalBytes(store) >= QUOTA_BYTES_MAX) return true;
  return blocks.isShortOfAddresses;
}

function quorumHasSpace(
  node: LogSpaceView,
  group: Group,
  shortUntil = node.space.shortUntil,
): boolean {
  for (const [name, until] of [...shortUntil]) if (node.now >= until) shortUntil.delete(name);
  const configuration = currentConfiguration(group.raft);
  return hasQuorum(configuration, (member) => !shortUntil.has(nameOf(member)));
}

/** Whether the WAL's queue, the log and the disk all have room for this many bytes. */
export const hasSpaceFor = (node: LogSpaceView, bytes: number): boolean =>
  hasQueueSpace(node, bytes) && hasLogSpace(node, bytes) && hasDiskSpace(node, bytes);
