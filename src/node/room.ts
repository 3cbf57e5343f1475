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
 */
import { type Millis, millis } from '../base/units.ts';
import { sameMember } from '../core/members.ts';
import { encodeShort, REPAIR_TYPE } from '../core/mending/codec.ts';
import { CHANNEL } from '../core/protocol/peer-frame.ts';
import { findProgress } from '../core/raft/progress.ts';
import { hasQuorum } from '../core/raft/quorum.ts';
import { currentConfiguration, type LeaderState } from '../core/raft/state.ts';
import { QUOTA_BYTES_MAX } from '../core/settings.ts';
import { isRead, type Member, OPERATION } from '../core/types.ts';
import { writableBytes } from '../core/wal/segments.ts';
import { stepRaft } from './drain.ts';
import type { Group } from './group.ts';
import { isRoomless, promisedBytes } from './log-room.ts';
import type { NodeState } from './state.ts';
import { successorIn } from './successor.ts';

const LOOK_MS = 100;
const TELL_MS = 500;
/** A member's report of low space is valid for this long. */
const WORD_MS = 2_000;

/** Limits the entries that may use the space reserved for votes. As much stays free for marks. */
const VOTE_BYTES_MAX = 16 * 1024;

export type RoomLevel = 'ample' | 'short' | 'exhausted';

export interface Room {
  level: RoomLevel;
  /** Exhausted, or about to be. */
  isFilled: boolean;
  /** Free disk space at the last poll. */
  freeBytes: number;
  lookAt: Millis;
  tellAt: Millis;
  /** Members that reported low space, and when each report expires. */
  readonly shortUntil: Map<string, Millis>;
  /** The same for members that are exhausted or nearly so. */
  readonly exhaustedUntil: Map<string, Millis>;
  /** When the level was last ample. */
  ampleAt: Millis;
  /** When leadership was last transferred because of low space. */
  handedAt: Millis;
}

export const newRoom = (): Room => ({
  level: 'ample',
  isFilled: false,
  freeBytes: 0,
  lookAt: millis(0),
  tellAt: millis(0),
  shortUntil: new Map(),
  exhaustedUntil: new Map(),
  ampleAt: millis(0),
  handedAt: millis(0),
});

/** Runs every turn and polls the disk at intervals. */
export function watchRoom(node: NodeState): void {
  const { room, now } = node;
  if (node.phase !== 'serving') return;
  if (now >= room.lookAt) {
    room.lookAt = millis(now + LOOK_MS);
    room.level = levelOf(node);
    noteFilled(node);
    if (room.level !== 'ample') wantSnapshots(node);
  }
  if (room.level === 'ample') room.ampleAt = now;
  if (room.level === 'ample' || now < room.tellAt) return;
  room.tellAt = millis(now + TELL_MS);
  tellLeaders(node);
  leaveShortOffices(node);
}

function levelOf(node: NodeState): RoomLevel {
  node.room.freeBytes = node.ports.disk.freeBytes();
  if (node.room.freeBytes >= node.config.diskReserveBytes && !isRoomless(node)) return 'ample';
  return isSureOfRoom(node, 0) ? 'short' : 'exhausted';
}

/** Reports a nearly full disk at once, while the entries in flight still fit. */
function noteFilled(node: NodeState): void {
  const { room, config, now } = node;
  const isFilled = room.level !== 'ample' && !isSureOfRoom(node, config.segmentBytes / 8);
  if (isFilled && !room.isFilled) room.tellAt = now;
  room.isFilled = isFilled;
}

/** Whether the disk has space for `bytes` of entries now (rule 3). */
export function hasDiskRoom(node: NodeState, bytes: number): boolean {
  return node.room.level === 'ample' || isSureOfRoom(node, bytes);
}

/** A leader's first entry is small and comes once a term, so it may use the space for votes. */
export function hasVoteRoom(node: NodeState, bytes: number): boolean {
  const neededBytes = promisedBytes(node) + bytes + VOTE_BYTES_MAX;
  return bytes <= VOTE_BYTES_MAX && neededBytes <= writableBytes(node.wal!);
}

/**
 * A quarter of the last segment is reserved for copies (core/wal/copy-forward.ts), and an eighth
 * for votes and marks. These writes free the other segments. Only half of the free disk space
 * counts, because snapshots need it too.
 */
function isSureOfRoom(node: NodeState, bytes: number): boolean {
  const { segmentBytes } = node.config;
  const neededBytes = promisedBytes(node) + bytes + (segmentBytes * 3) / 8;
  if (neededBytes <= writableBytes(node.wal!)) return true;
  return (neededBytes + node.wal!.queuedBytes + segmentBytes) * 2 <= node.room.freeBytes;
}

/**
 * Requests snapshots of all groups, because they share the log. Only entries that no snapshot
 * covers yet make a new one worthwhile.
 */
function wantSnapshots({ groups, config }: NodeState): void {
  let bytes = 0;
  for (const { newBytes } of groups) bytes += newBytes;
  if (bytes * 4 <= config.segmentBytes) return;
  for (const group of groups) if (group.newBytes > 0) group.isSnapshotWanted = true;
}

function tellLeaders(node: NodeState): void {
  const word = encodeShort(node.room.isFilled);
  const told = new Set<string>();
  for (const { raft } of node.groups) {
    const { leaderMember } = raft;
    if (leaderMember === null || told.has(nameOf(leaderMember))) continue;
    told.add(nameOf(leaderMember));
    const head = { channel: CHANNEL.REPAIR, type: REPAIR_TYPE.SHORT, group: 0 };
    node.peers!.send(leaderMember, head, [word]);
  }
}

/**
 * Only a leader receives reports. It waits for one report lifetime first, or leadership would
 * circle when all members are short. It waits as long between attempts, because a transfer blocks
 * writes.
 */
function leaveShortOffices(node: NodeState): void {
  const { room, now } = node;
  const waitsSince = Math.max(room.ampleAt, room.handedAt);
  for (const group of node.groups) {
    const { leading } = group.raft;
    if (leading === null || leading.transfer !== null) continue;
    if (now - Math.max(waitsSince, leading.since) < WORD_MS) continue;
    const isFit = (member: Member): boolean => isRoomy(node, leading, member);
    if (!hasQuorum(currentConfiguration(group.raft), isFit)) continue;
    const successor = successorIn(node, group, isFit);
    if (successor === null) continue;
    stepRaft(node, group, { kind: 'transfer', target: successor.member });
    room.handedAt = now;
  }
}

/** Whether `member` is a reachable peer that has not reported low space. */
function isRoomy({ self, room, now, config }: NodeState, leading: LeaderState, member: Member) {
  const progress = findProgress(leading, member);
  if (progress === null || sameMember(member, self!)) return false;
  if (now - progress.lastContact > config.electionTimeoutMs) return false;
  return (room.shortUntil.get(nameOf(member)) ?? 0) <= now;
}

const nameOf = ({ id, store }: Member): string => `${id}/${store}`;

export function noteShort({ room, now }: NodeState, member: Member, isExhausted: boolean): void {
  const until = millis(now + WORD_MS);
  room.shortUntil.set(nameOf(member), until);
  if (isExhausted) room.exhaustedUntil.set(nameOf(member), until);
}

/** Commands that never grow the state. */
const FREEING: ReadonlySet<number> = new Set([
  OPERATION.DELETE,
  OPERATION.FLUSH_ALL,
  OPERATION.EXPIRE,
  OPERATION.CLOSE_SESSION,
  OPERATION.SETTINGS,
]);

/** Whether the leader must refuse the command because of its own or its followers' disk space. */
export function isRefusedForRoom(node: NodeState, group: Group, operation: number): boolean {
  const { level, shortUntil, exhaustedUntil } = node.room;
  if ((level === 'ample' && shortUntil.size === 0) || isRead(operation)) return false;
  if (level === 'exhausted') return true;
  // It would never be committed, and reads would wait for it.
  if (exhaustedUntil.size > 0 && !hasRoomfulQuorum(node, group, exhaustedUntil)) return true;
  if (FREEING.has(operation)) return false;
  return level === 'short' || !hasRoomfulQuorum(node, group);
}

/**
 * Whether the state would outgrow its address space, under a quota that an earlier version allowed.
 * The leader checks this before proposing, because replicas of both versions must apply an entry
 * identically.
 */
export function isPastBound({ store }: Group, operation: number): boolean {
  if (store.table.logicalBytes < QUOTA_BYTES_MAX || isRead(operation)) return false;
  return store.settings!.quotaBytes > QUOTA_BYTES_MAX && !FREEING.has(operation);
}

function hasRoomfulQuorum(
  node: NodeState,
  group: Group,
  shortUntil = node.room.shortUntil,
): boolean {
  for (const [name, until] of [...shortUntil]) if (node.now >= until) shortUntil.delete(name);
  const configuration = currentConfiguration(group.raft);
  return hasQuorum(configuration, (member) => !shortUntil.has(nameOf(member)));
}
