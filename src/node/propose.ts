/**
 * Batches a turn's requests on the leader. Each group's batch becomes one entry or one read round.
 *
 * A turn with writes needs no read round. Its reads are evaluated between the entry's commands, and
 * the entry's commit in this term proves that this node led when they arrived.
 */

import type { ErrorCode } from '../base/errors.ts';
import { ENTRY_KIND } from '../core/entry.ts';
import type { Refusal } from '../core/raft/out.ts';
import { ENTRY_BODY_BYTES_MAX, isRead } from '../core/types.ts';
import { queueRoomBytes } from '../core/wal/state.ts';
import type { ReadRows, Routed, Rows, WriteBatch } from './batch.ts';
import { stepRaft } from './drain.ts';
import type { Group } from './group.ts';
import { isTied } from './hashes.ts';
import { areReadsBlocked, takeFree } from './held-up.ts';
import { hasLogRoom, promisedBytes } from './log-room.ts';
import { lastEntry, markProposed, noteEntry, refuse, refuseOne } from './owners.ts';
import { evaluate } from './reads.ts';
import { hasDiskRoom, isPastBound, isRefusedForRoom } from './room.ts';
import { noteStage } from './stages.ts';
import type { NodeState } from './state.ts';

/** Adds a request to the turn's batch, or refuses it. A read keeps its place among the writes. */
export function gather(node: NodeState, group: Group, request: Routed): void {
  const { source, at, bytes, requester, slot } = request;
  const code = refusalOf(node, group, request.operation);
  if (code !== null) {
    refuseOne(node, requester, slot, code);
    return;
  }
  if (isRead(request.operation)) {
    group.reads.append(source, at, bytes, group.writes.rows.count);
    group.reads.rows.push(requester, slot);
    return;
  }
  if (group.writes.bodyBytes + bytes > ENTRY_BODY_BYTES_MAX) proposeGroup(node, group);
  group.writes.append(source, at, bytes);
  group.writes.rows.push(requester, slot);
  if (group.raft.durability === 'strict') proposeGroup(node, group);
}

/** Why the leader must refuse the command now, or null. */
function refusalOf(node: NodeState, group: Group, operation: number): ErrorCode | null {
  if (isTied(group)) return 'STATE_DIVERGED';
  if (isPastBound(group, operation)) return 'QUOTA_EXCEEDED';
  return isRefusedForRoom(node, group, operation) ? 'DISK_FULL' : null;
}

export function proposeGathered(node: NodeState): void {
  for (const group of node.groups) {
    proposeGroup(node, group);
    if (group.staleReads.rows.count > 0) readStale(node, group);
  }
}

function readStale(node: NodeState, group: Group): void {
  const reads = group.staleReads.take();
  evaluate(node, group, reads);
  group.staleReads.giveBack(reads);
}

/** Submits the batch so far. It is called early when an entry is full. */
export function proposeGroup(node: NodeState, group: Group): void {
  if (areReadsBlocked(group)) {
    const free = takeFree(group);
    if (free.rows.count > 0) askReads(node, group, free.take());
  }
  if (group.writes.rows.count > 0) proposeWrites(node, group, group.writes.take());
  else if (group.reads.rows.count > 0) askReads(node, group, group.reads.take());
}

function proposeWrites(node: NodeState, group: Group, { bytes, rows }: WriteBatch): void {
  const reads = group.reads.rows.count > 0 ? group.reads.take() : null;
  const failure = lackFor(node, group, bytes.length) ?? offer(node, group, bytes, rows.count);
  if (failure !== null) {
    const code = refusalCode(failure);
    node.counters.proposalsFailed[failure]++;
    refuse(node, rows, code);
    if (reads !== null) askReads(node, group, reads);
    return;
  }
  const outcome = group.raftOut.proposal;
  if (outcome.kind !== 'accepted') return;
  node.counters.proposals++;
  const { index, term } = outcome;
  if ((group.waiting.at(-1)?.index ?? 0) >= index) group.isWaitingMixed = true;
  const proposedAt = node.connections.micros;
  group.waiting.push({ index, term, since: node.now, proposedAt, writes: rows, reads });
  noteQueue(node, rows);
  markProposed(node, rows, group, index);
  if (reads !== null) noteEntry(reads.rows, group, index);
}

/** Measures the entry's first request, which usually waited longest. */
function noteQueue(node: NodeState, rows: Rows): void {
  const requester = rows.requester[0]!;
  const cameAt =
    requester.kind === 'peer' ? null : node.connections.cameAt(requester.id, rows.slot[0]!);
  if (cameAt !== null) noteStage(node, 'queue', cameAt);
}

type Lack = 'overloaded' | 'no-room' | 'disk-full';

/** The limit that an entry of this size would exceed, or null. */
function lackFor(node: NodeState, group: Group, bytes: number): Lack | null {
  if (isLate(node, group)) return 'overloaded';
  const hasQueueRoom = queueRoomBytes(node.wal!) >= bytes + promisedBytes(node);
  if (!hasQueueRoom || !hasLogRoom(node, bytes)) return 'no-room';
  return hasDiskRoom(node, bytes) ? null : 'disk-full';
}

/**
 * Whether a new entry would queue behind one that has timed out or used half of its timeout. Its
 * requests would end as UNCERTAIN and be retried, so the leader would do more and more abandoned
 * work.
 */
function isLate({ now, config }: NodeState, { raft, waiting, givenUp }: Group): boolean {
  const isBehindGivenUp = givenUp !== null && givenUp.index > raft.commitIndex;
  if (isBehindGivenUp && givenUp.term === raft.currentTerm) return true;
  return waiting.length > 0 && (now - waiting[0]!.since) * 2 >= config.requestTimeoutMs;
}

/** Null: accepted. */
function offer(node: NodeState, group: Group, bytes: Uint8Array, count: number): Refusal | null {
  const entryKind = ENTRY_KIND.COMMANDS;
  const outcome = stepRaft(node, group, {
    kind: 'propose',
    entryKind,
    count,
    bytes,
    wall: node.wall,
  });
  return outcome.kind === 'refused' ? outcome.reason : null;
}

export function refusalCode(reason: Refusal | Lack): ErrorCode {
  switch (reason) {
    case 'disk-full':
      return 'DISK_FULL';
    case 'no-room':
    case 'overloaded':
      return 'OVERLOADED';
    case 'not-formed':
      return 'STORES_MISSING';
    case 'not-leader':
    case 'transferring':
    case 'no-such-member':
    case 'change-pending':
    case 'not-empty':
      return 'UNAVAILABLE';
  }
}

function askReads(node: NodeState, group: Group, reads: ReadRows): void {
  const { leading, config } = group.raft;
  if (leading !== null && leading.reads.length >= config.readsMax) {
    refuse(node, reads.rows, 'OVERLOADED');
    return;
  }
  const id = group.nextReadId++;
  const minIndex = lastEntry(reads.rows, group);
  // The whole batch will see `minIndex`, so its requesters' later reads must see it too.
  if (minIndex > group.raft.commitIndex) noteEntry(reads.rows, group, minIndex);
  group.asked.push({ id, since: node.now, reads });
  stepRaft(node, group, { kind: 'read', id, minIndex });
}
