/**
 * From feature level 9 on, each replica tells its leader how far the group may grow on its node (room.ts).
 *
 * 1. The figure for memory is a size of the store, and not the free bytes. So it holds however far the replica lags.
 * 2. A report expires within seconds, so a member that is down limits nobody.
 * 3. A replica that is getting another state reports nothing, because its memory holds parts of both.
 */

import { SINCE } from '../../core/capabilities.ts';
import { hasCapability } from '../../core/engine/databases.ts';
import { pinnedBytes } from '../../core/engine/totals.ts';
import { allMembers, includesMember } from '../../core/members.ts';
import { CHANNEL } from '../../core/protocol/peer-frame.ts';
import { currentConfiguration } from '../../core/raft/state.ts';
import { REPAIR_TYPE } from '../../core/repair/codec.ts';
import { encodeRoom, type RoomReport } from '../../core/repair/room-report.ts';
import type { Member } from '../../core/types.ts';
import { type Group, isLeading } from '../group.ts';
import type { HeardRoom } from '../group-state/room.ts';
import { REPORT_VALID_MS, spareDiskBytes } from './disk-space.ts';
import { isDiskFull, lentBytesOf, spareMemoryBytes } from './memory-room.ts';
import type { LogSpaceView, StorageView } from './view.ts';

const REPORT_MS = 1000;
const NO_LIMIT = { capacityBytes: Number.MAX_SAFE_INTEGER, shareBytes: Number.MAX_SAFE_INTEGER };

const whole = (bytes: number): number =>
  Math.floor(Math.min(Math.max(0, bytes), Number.MAX_SAFE_INTEGER));

/** The groups get half of the room in equal parts, and half by their sizes, because a large one has more to copy. */
export function ownRoom(node: LogSpaceView, { store }: Group): RoomReport {
  const { capacityBytes, marginBytes } = node.space.memory;
  const [pinned, spareBytes] = [pinnedBytes(store), spareMemoryBytes(node)];
  const halfBytes = Math.max(0, spareBytes) / 2;
  const groups = Math.max(1, node.groups.length);
  const weight = (pinned + 1) / (Math.max(pinned, capacityBytes - spareBytes) + groups);
  return {
    capacityBytes: whole(pinned + spareBytes),
    shareBytes: whole((halfBytes + lentBytesOf(node)) / groups + halfBytes * weight),
    marginBytes: whole(marginBytes),
    diskBytes: whole(spareDiskBytes(node)),
  };
}

/** Call it after each poll of the memory and the disk. */
export function reportRoom(node: StorageView): void {
  for (const group of node.groups) {
    const { raft, store, room } = group;
    const { leaderMember, currentTerm: term } = raft;
    if (leaderMember === null || isLeading(group) || store.settings === null) continue;
    if (!hasCapability(store, SINCE.ceilings) || group.rebuild !== null || store.loading !== null)
      continue;
    const own = ownRoom(node, group);
    const report = isDiskFull(node.space.memory) ? { ...own, ...NO_LIMIT } : own;
    const { sent } = room;
    const isFresh = sent?.term === term && node.now - sent.at < REPORT_MS;
    if (
      isFresh &&
      Math.abs(report.capacityBytes - sent.report.capacityBytes) <= own.marginBytes / 8
    )
      continue;
    room.sent = { report, term, at: node.now };
    const head = { channel: CHANNEL.REPAIR, type: REPAIR_TYPE.ROOM, group: group.id };
    node.peers!.send(leaderMember, head, [encodeRoom(report)]);
  }
}

export function noteRoomReport(
  node: LogSpaceView,
  group: Group,
  member: Member,
  report: RoomReport,
) {
  if (!includesMember(allMembers(currentConfiguration(group.raft)), member)) return;
  group.room.heard.set(member.id, { ...report, member, until: node.now + REPORT_VALID_MS });
}

/** The valid reports of the group's present members. */
export function reportsOf({ now }: LogSpaceView, { room, raft }: Group): HeardRoom[] {
  if (room.heard.size === 0) return [];
  const members = allMembers(currentConfiguration(raft));
  for (const [id, { member, until }] of room.heard) {
    if (now >= until || !includesMember(members, member)) room.heard.delete(id);
  }
  return [...room.heard.values()];
}
