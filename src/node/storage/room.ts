/**
 * Decides whether a group has room for more data, in its members' memory and on their disks (ADR 0130).
 * `roomOf` is the only place that does. Apply goes on judging the quota.
 *
 * 1. Every member applies every entry, so the member with the least memory decides. Of the disks, the
 *    leader's and those of a quorum do. A member whose disk is full falls behind instead (memory-room.ts).
 * 2. Once a limit is reached, the leader refuses growth before it proposes. That keeps such writes out of the log.
 * 3. The leader cannot know what a COPY or a script adds. So from feature level 9 on, each entry carries the sizes
 *    that the room allows, and apply refuses what would exceed them (core/ceilings.ts). That also counts
 *    the entries in flight, and gives the same results when a start replays them.
 * 4. Above the ceilings lies the reserve of a queue's workers. A store that is already beyond a limit, such as one
 *    that was lowered, has its reserve from where it stands, so that its queues can drain.
 * 5. The groups of a node may grow at the same time, under different leaders. So each gets only a part of the room in memory,
 *    or what its entries in flight may need by their length, while the room holds those of all groups.
 * 6. A home group may hold all of `maxmemory`, so the leaders also bound the sum of the groups. Caches evict instead.
 */

import type { ErrorCode } from '../../base/errors.ts';
import { sumOf } from '../../base/lists.ts';
import type { LogIndex } from '../../base/units.ts';
import { SINCE } from '../../core/capabilities.ts';
import { type Ceiling, type Ceilings, encodeCeilings } from '../../core/ceilings.ts';
import { COMMAND_FLAG, FLAGS_AT } from '../../core/command.ts';
import { hasCapability } from '../../core/engine/databases.ts';
import { isClosed } from '../../core/engine/fence.ts';
import { MARGIN_BYTES_MAX, marginOf } from '../../core/engine/quota/margin-size.ts';
import { logicalBytes, pinnedBytes } from '../../core/engine/totals.ts';
import { ENTRY_HEADER_BYTES } from '../../core/entry.ts';
import { hasSearchWork } from '../../core/features/search/public.ts';
import { sameMember } from '../../core/members.ts';
import { bytesBetween, lastIndex } from '../../core/raft/log.ts';
import { hasQuorum } from '../../core/raft/quorum.ts';
import { currentConfiguration } from '../../core/raft/state.ts';
import type { RoomReport } from '../../core/repair/room-report.ts';
import { CATALOG_GROUP, isRead, type Member, OPERATION, STATUS } from '../../core/types.ts';
import { findGroup, hasSeveralGroups } from '../common.ts';
import { type Group, isLeading } from '../group.ts';
import type { Room } from '../group-state/room.ts';
import type { Route } from '../route.ts';
import {
  exceedsQuotaMax,
  FREEING,
  isRefusedForSpace,
  lacksDiskSpace,
  spareDiskBytes,
} from './disk-space.ts';
import { lacksMemory, MEMORY, mayEvict, memoryLevelOf, spareMemoryBytes } from './memory-room.ts';
import { ownRoom, reportRoom, reportsOf } from './room-reports.ts';
import type { LogSpaceView, StorageView } from './view.ts';

/** With several groups, the others use up a group's room, so it is valid only for this long. */
const SHARED_VALID_MS = 10;
/** A plain write pins at most about this multiple of its length. */
const PINNED_PER_LOGGED = 4;
/** Writes may take this share of a disk's reserve. So the disk becomes short, and its leader hands over, before they are refused. */
const DISK_SLACK_SHARE = 1 / 4;
const DISK_MARGIN_SHARE = 1 / 8;
/** The entries in flight of other groups count against `maxmemory` beyond this share of it. Many of them only overwrite. */
export const MAXMEMORY_SLACK_SHARE = 1 / 20;
/** With less than this share of a limit left, nodes begin to recognise the writes of workers. */
const SHORT_SHARE = 1 / 4;

/** The room of a group that this node leads. A follower's answer leaves out the figures of other members. */
export function roomOf(node: LogSpaceView, group: Group): Room {
  const { known } = group.room;
  const isCurrent =
    known !== null && known.epoch === node.space.roomEpoch && node.now < known.until;
  if (isCurrent) return known;
  group.room.known = measureRoom(node, group);
  return group.room.known;
}

/** Call it whenever a limit, a report or the members may have changed. */
export function forgetRooms({ space }: LogSpaceView): void {
  space.roomEpoch = (space.roomEpoch + 1) & 0x3fff_ffff;
}

/** Why the leader must refuse this operation before it proposes it, or null. */
export function refusalIn(
  { growthRefusal, writeRefusal }: Room,
  operation: number,
): ErrorCode | null {
  if (growthRefusal === null || isRead(operation)) return null;
  if (FREEING.has(operation)) return writeRefusal;
  // A library needs a session for its deletes, and the number of sessions has a bound.
  return operation === OPERATION.OPEN_SESSION && growthRefusal === 'MEMORY_FULL'
    ? null
    : growthRefusal;
}

function measureRoom(node: LogSpaceView, group: Group): Room {
  const { store } = group;
  const heard = reportsOf(node, group);
  const members = [ownRoom(node, group), ...heard];
  const growthRefusal = growthRefusalOf(node, group);
  const pinned = pinnedBytes(store);
  const memoryMarginBytes = Math.min(...members.map(({ marginBytes }) => marginBytes));
  // A cache may be full for a moment, until its leader has evicted.
  const evictedBytes = mayEvict(group) ? 2 * memoryMarginBytes : 0;
  const spareBytes = Math.min(...members.map((it) => it.capacityBytes)) - pinned;
  const memoryBytes = memoryRoom(node, group, members, spareBytes) + evictedBytes;
  const isMemoryShort = memoryLevelOf(node, group) >= MEMORY.SHORT;
  const isAtLimit = evictedBytes > 0 ? isMemoryShort : growthRefusal === 'MEMORY_FULL';
  const diskBytes =
    growthRefusal === 'DISK_FULL' ? Number.NEGATIVE_INFINITY : diskRoom(node, group, heard);
  const maxmemoryBytes = maxmemoryRoom(node, group);
  const { bases } = store.ceilings;
  // A new group's leader takes writes before it has applied the entry with its settings.
  const maxmemory = store.settings?.named.maxmemory ?? 0;
  const dataMarginBytes = Math.min(
    node.config.diskReserveBytes * DISK_MARGIN_SHARE,
    maxmemoryBytes < diskBytes ? marginOf(maxmemory) : MARGIN_BYTES_MAX,
  );
  const ceilings: Ceilings | null =
    store.settings === null || !hasCapability(store, SINCE.ceilings)
      ? null
      : {
          pinned: {
            bytes: ceilingOf(pinned, memoryBytes, bases?.pinnedBytes),
            marginBytes: Math.floor(Math.min(memoryMarginBytes / 2, MARGIN_BYTES_MAX)),
          },
          logical: {
            bytes: ceilingOf(
              logicalBytes(store),
              Math.min(diskBytes, maxmemoryBytes),
              bases?.logicalBytes,
            ),
            marginBytes: Math.floor(dataMarginBytes),
          },
          status: maxmemoryBytes < diskBytes ? STATUS.QUOTA_EXCEEDED : STATUS.DISK_FULL,
          isMemoryShort,
        };
  const validMs = maxmemoryBytes < Number.POSITIVE_INFINITY ? 0 : SHARED_VALID_MS;
  return {
    growthRefusal,
    writeRefusal: isRefusedForSpace(node, group, OPERATION.DELETE) ? 'DISK_FULL' : null,
    maxmemoryBytes,
    memoryBytes: isAtLimit ? -1 : spareBytes - evictedBytes,
    diskBytes,
    ceilings,
    encoded: ceilings === null ? null : encodeCeilings(ceilings),
    epoch: node.space.roomEpoch,
    until: hasSeveralGroups(node) ? node.now + 1 + validMs : Number.POSITIVE_INFINITY,
  };
}

function growthRefusalOf(node: LogSpaceView, group: Group): ErrorCode | null {
  if (exceedsQuotaMax(group, OPERATION.PUT)) return 'QUOTA_EXCEEDED';
  if (isRefusedForSpace(node, group, OPERATION.PUT)) return 'DISK_FULL';
  return lacksMemory(node, group) ? 'MEMORY_FULL' : null;
}

/** Rule 4. `baseBytes` is the size above which the store's data is a use of the reserve. */
const ceilingOf = (bytes: number, spareBytes: number, baseBytes = bytes): number =>
  Math.floor(
    Math.min(Math.max(bytes + spareBytes, Math.min(bytes, baseBytes)), Number.MAX_SAFE_INTEGER),
  );

/** Rule 5. It counts from the leader's size, because a member that lags has yet to store some of that. */
function memoryRoom(
  node: LogSpaceView,
  group: Group,
  members: readonly RoomReport[],
  spareBytes: number,
): number {
  const shareBytes = Math.min(...members.map((it) => it.shareBytes));
  if (spareBytes <= shareBytes) return spareBytes;
  const needOf = (it: Group): number =>
    PINNED_PER_LOGGED * (loggedAfter(it, it.store.appliedIndex) + it.batch.writes.bodyBytes);
  const othersBytes = sumOf(node.groups, needOf) - needOf(group);
  return Math.max(shareBytes, Math.min(needOf(group), spareBytes - othersBytes));
}

const loggedAfter = ({ raft: { log }, rebuild }: Group, index: number): number =>
  rebuild === null && index < lastIndex(log)
    ? bytesBetween(log, index as LogIndex, lastIndex(log))
    : 0;

/** What the leader's disk and those of a quorum hold. A member that has not reported counts as having room. */
function diskRoom(
  node: LogSpaceView,
  { raft }: Group,
  heard: readonly (RoomReport & { readonly member: Member })[],
): number {
  const ownBytes = spareDiskBytes(node);
  const configuration = currentConfiguration(raft);
  const quorumHolds = (bytes: number): boolean =>
    hasQuorum(configuration, (voter) =>
      heard.every(({ member, diskBytes }) => diskBytes >= bytes || !sameMember(member, voter)),
    );
  const sizes = [ownBytes, ...heard.map(({ diskBytes }) => Math.min(ownBytes, diskBytes))];
  const slackBytes = node.config.diskReserveBytes * DISK_SLACK_SHARE;
  return Math.max(0, ...sizes.filter(quorumHolds)) + slackBytes;
}

/** The `maxmemory` that bounds the sum of the groups, or 0 (rule 6). */
export function summedMaxmemory(node: LogSpaceView): number {
  const settings =
    node.ring?.homeGroup == null ? null : findGroup(node, CATALOG_GROUP)?.store.settings;
  return settings && settings.featureLevel >= SINCE.ceilings ? settings.named.maxmemory : 0;
}

/** A follower's replica may lag far behind what its leader has announced. */
const countsReplica = ({ replica, heard }: Route): boolean =>
  replica !== null && (heard === null || isLeading(replica));

/** The logical bytes of all groups that hold keys. */
export const summedBytes = ({ routes }: LogSpaceView): number =>
  sumOf(routes.slice(CATALOG_GROUP + 1), (route) =>
    countsReplica(route) ? logicalBytes(route.replica!.store) : (route.heard?.bytes ?? 0),
  );

/** What `maxmemory` leaves for the group, or without one for any. It never limits etcd's keys, a restore or an importer. */
export function maxmemoryRoom(node: LogSpaceView, group: Group | null): number {
  const limitBytes = summedMaxmemory(node);
  const named = limitBytes === 0 ? null : findGroup(node, CATALOG_GROUP)!.store.settings!.named;
  if (named?.maxmemoryPolicy !== 'noeviction') return Number.POSITIVE_INFINITY;
  if (group !== null && (group.id === CATALOG_GROUP || isClosed(group.store)))
    return Number.POSITIVE_INFINITY;
  let comingBytes = 0;
  for (const route of node.routes.slice(CATALOG_GROUP + 1)) {
    const { replica, heard } = route;
    if (replica === null || replica === group) continue;
    const heardIndex = countsReplica(route) ? 0 : heard!.commitIndex;
    comingBytes += loggedAfter(replica, Math.max(replica.store.appliedIndex, heardIndex));
  }
  return (
    limitBytes - summedBytes(node) - Math.max(0, comingBytes - limitBytes * MAXMEMORY_SLACK_SHARE)
  );
}

/** How many margins of the reserve the workers have used, at the ceiling that they have exceeded most. */
export function usedMargins(node: LogSpaceView, group: Group): number {
  const { ceilings } = roomOf(node, group);
  if (ceilings === null) return 0;
  const above = (bytes: number, ceiling: Ceiling): number =>
    (bytes - ceiling.bytes) / Math.max(1, ceiling.marginBytes);
  const { store } = group;
  return Math.max(
    0,
    above(pinnedBytes(store), ceilings.pinned),
    above(logicalBytes(store), ceilings.logical),
  );
}

/** Call it after each poll of the memory and the disk. */
export function watchRoom(node: StorageView): void {
  if (node.phase !== 'serving') return;
  node.connections.workers.isRoomShort = isRoomShort(node);
  reportRoom(node);
}

/** Whether workers may soon need their reserve, however far the quota is. */
function isRoomShort(node: LogSpaceView): boolean {
  const { space, config } = node;
  if (space.memory.worstLevel >= MEMORY.SHORT || lacksDiskSpace(node)) return true;
  if (spareMemoryBytes(node) < space.memory.fullBytes * SHORT_SHARE) return true;
  if (spareDiskBytes(node) < config.diskReserveBytes) return true;
  return maxmemoryRoom(node, null) < summedMaxmemory(node) * SHORT_SHARE;
}

/** Every entry builds a part of a new search index, which may need more memory than a member has. This one has commands. */
export function pauseBuilds(node: LogSpaceView, group: Group, entry: Uint8Array): void {
  const { store } = group;
  if (memoryLevelOf(node, group) < MEMORY.SHORT || !hasSearchWork(store)) return;
  if (hasCapability(store, SINCE.memoryLimits))
    entry[ENTRY_HEADER_BYTES + FLAGS_AT]! |= COMMAND_FLAG.FOR_MEMORY;
}
