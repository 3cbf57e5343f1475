/**
 * Batches a turn's requests on the leader. Each group's batch becomes one entry or one read round.
 *
 * A turn with writes needs no read round. Its reads are evaluated between the entry's commands, and
 * the entry's commit in this term proves that this node led when they arrived.
 */

import type { ErrorCode } from '../../base/errors.ts';
import { COMMAND_FLAG, FLAGS_AT } from '../../core/command.ts';
import { ENTRY_KIND } from '../../core/entry.ts';
import { evictionOf } from '../../core/features/eviction/public.ts';
import { addOrigin, ORIGIN_BYTES, ORIGINS_MAX } from '../../core/forward/origins.ts';
import type { Refusal } from '../../core/raft/out.ts';
import { ENTRY_BODY_BYTES_MAX, isRead, OPERATION } from '../../core/types.ts';
import { evictAhead } from '../cache/evictor.ts';
import { wake } from '../common.ts';
import { confirmIndexQuestions } from '../feeds/read-indexes.ts';
import { type Group, isTied } from '../group.ts';
import { copyOf, type ReadRows, type RoutedRequest, type Rows } from '../group-state/batch.ts';
import { noteStage } from '../metrics/stages.ts';
import { areReadsBlocked, takeUnblockedReads } from '../reads/blocked-reads.ts';
import {
  arrivalOf,
  leaveRoundsToReader,
  queueConfirmedReads,
  useConfirmation,
} from '../reads/confirmed-reads.ts';
import { levelRefusal } from '../replication/feature-level.ts';
import { judgeWriters } from '../replication/few-writers.ts';
import { startReadRound } from '../replication/read-round.ts';
import { stepRaft } from '../replication/step-raft.ts';
import { lastEntry, markProposed, noteEntry, refuse, refuseOne } from '../requests/replies.ts';
import { hasDiskSpace } from '../storage/disk-space.ts';
import { hasLogSpace, hasQueueSpace } from '../storage/log-limits.ts';
import { forgetRooms, pauseBuilds, refusalIn, roomOf } from '../storage/room.ts';
import { exceedsShare } from '../storage/shares.ts';
import { makeRoom } from './expiry.ts';
import { gatherWrites } from './gathering.ts';
import { lacksRoom, markIfRecord, mayUseReserve } from './job-records.ts';
import type { ProposalsView, ProposingView } from './view.ts';

/** The room is measured again for a longer entry, because it counts that entry. */
const UNCOUNTED_BYTES_MAX = 64 * 1024;

/** Adds a request to the turn's batch, or refuses it. A read keeps its place among the writes. */
export function addToBatch(node: ProposingView, group: Group, request: RoutedRequest): void {
  const damaged = group.damageOf === null ? null : group.damageOf(request);
  if (damaged !== null) {
    request.requester.refuse(request.slot, damaged.code, damaged.detail);
    return;
  }
  const code = refusalOf(node, group, request);
  const isFull = code === 'MEMORY_FULL' || code === 'DISK_FULL';
  if (code === null) appendToBatch(node, group, request);
  else if (isFull && request.operation === OPERATION.COMMANDS)
    addWithoutRoom(node, group, request, code);
  else refuseOne(node, request.requester, request.slot, code);
}

/**
 * As at a full quota, workers may record their jobs. Only apply can tell whether another command adds data, so it
 * runs with the flag NO_GROWTH. A full disk takes only scripts that way, because the others would fill the log.
 */
function addWithoutRoom(
  node: ProposingView,
  group: Group,
  request: RoutedRequest,
  code: 'MEMORY_FULL' | 'DISK_FULL',
): void {
  const { NO_GROWTH, FOR_MEMORY } = COMMAND_FLAG;
  const { writeRefusal, ceilings } = roomOf(node, group);
  const refusal = writeRefusal ?? levelRefusal(node, group, request);
  const isOfMemory = code === 'MEMORY_FULL';
  if (refusal !== null) refuseOne(node, request.requester, request.slot, refusal);
  else if ((isOfMemory || ceilings !== null) && mayUseReserve(node, group, request))
    appendToBatch(node, group, request);
  else if (isOfMemory) appendWithFlags(node, group, request, NO_GROWTH | FOR_MEMORY);
  else if (node.summary.read(request).hasScripts) appendWithFlags(node, group, request, NO_GROWTH);
  else refuseOne(node, request.requester, request.slot, code);
}

function appendWithFlags(node: ProposingView, group: Group, request: RoutedRequest, flags: number) {
  const copy = copyOf(request);
  copy.source[FLAGS_AT]! |= flags;
  appendToBatch(node, group, copy);
}

export function appendToBatch(node: ProposingView, group: Group, request: RoutedRequest): void {
  if (group.store.isNearlyFull) markIfRecord(node, group, request);
  const { source, at, bytes, requester, slot } = request;
  wake(node, group);
  if (isRead(request.operation)) {
    const { reads, confirmedReads, writes } = group.batch;
    if (requester.confirmation && useConfirmation(group, request)) confirmedReads.add(request);
    else reads.add(request, writes.rows.count);
    return;
  }
  const { writes } = group.batch;
  const isStrict = group.raft.durability === 'strict';
  // The request may bring one more origin, and the ceilings take the space of another.
  const origins = writes.origins.length + 2;
  const bodyBytes = writes.rows.count === 0 ? 0 : writes.bodyBytes + bytes + origins * ORIGIN_BYTES;
  const isFull = bodyBytes > ENTRY_BODY_BYTES_MAX || origins > ORIGINS_MAX;
  // Writes may have been gathered before the durability became strict.
  if (isFull || (isStrict && writes.keptRows > 0)) proposeGroup(node, group);
  if (requester.origin !== null)
    addOrigin(writes.origins, requester.origin, slot, writes.rows.count);
  writes.append(source, at, bytes);
  writes.rows.push(requester, slot);
  if (isStrict) proposeGroup(node, group);
}

/** Why the leader must refuse the command now, or null. */
function refusalOf(node: ProposingView, group: Group, request: RoutedRequest): ErrorCode | null {
  if (isTied(group)) return 'STATE_DIVERGED';
  const { operation } = request;
  const { store } = group;
  if (store.isNearlyFull && lacksRoom(node, group, request)) return 'QUOTA_EXCEEDED';
  const room = roomOf(node, group);
  if (room.growthRefusal === null || refusalIn(room, operation) === null)
    return levelRefusal(node, group, request);
  // What only removes keys counts as a DELETE, so that a lock can be released on a full disk.
  const judged = node.summary.read(request).onlyFrees() ? OPERATION.DELETE : operation;
  return refusalIn(room, judged) ?? levelRefusal(node, group, request);
}

export function proposeBatches(node: ProposalsView): void {
  for (const group of node.awake) {
    const { batch, readRounds, applyThrough: index } = group;
    if (batch.staleReads.rows.count > 0) {
      readRounds.stale.push({ index, since: node.now, reads: batch.staleReads.take() });
    }
    if (batch.confirmedReads.rows.count > 0) queueConfirmedReads(node, group);
    const { nextId, questions } = readRounds;
    const mayGather = batch.writes.rows.count > 0 && group.proposals.waiting.length > 0;
    if (!mayGather || !gatherWrites(node, group)) proposeGroup(node, group);
    if (questions.length === 0) continue;
    // While reads are blocked, the turn's last round may wait for an entry that never commits.
    confirmIndexQuestions(node, group, readRounds.nextId > nextId && !areReadsBlocked(group));
  }
}

/** Submits the batch so far. It is called early when an entry is full. */
export function proposeGroup(node: ProposingView, group: Group): void {
  if (group.batch.confirmedReads.rows.count > 0) queueConfirmedReads(node, group);
  if (group.batch.reads.rows.count > 0 && areReadsBlocked(group)) {
    const unblocked = takeUnblockedReads(group);
    if (unblocked.rows.count > 0) requestReadIndex(node, group, unblocked.take());
  }
  if (group.batch.writes.rows.count > 0) proposeWrites(node, group);
  else if (group.batch.reads.rows.count > 0)
    requestReadIndex(node, group, group.batch.reads.take());
}

function proposeWrites(node: ProposingView, group: Group): void {
  if (node.groups.length > 1 && group.batch.writes.bodyBytes > UNCOUNTED_BYTES_MAX)
    forgetRooms(node);
  const room = roomOf(node, group);
  const { bytes, rows } = group.batch.writes.take(room.encoded);
  // The next group's room must count this entry.
  if (room.maxmemoryBytes < Number.POSITIVE_INFINITY) forgetRooms(node);
  const reads = group.batch.reads.rows.count > 0 ? group.batch.reads.take() : null;
  const limit = exceededLimit(node, group, bytes.length);
  if (limit === null) makeRoom(node, group, bytes);
  if (limit === null && group.store.hooks.uses !== null && evictionOf(group.store) !== null)
    evictAhead(node, group, bytes);
  if (group.store.hooks.endEntry !== null) pauseBuilds(node, group, bytes);
  if (group.raft.leading?.progress.length !== 1) judgeWriters(node, group, rows.count);
  const failure = limit ?? proposeEntry(node, group, bytes, rows.count);
  if (failure !== null) {
    const code = refusalCode(failure);
    node.counters.proposalsFailed[failure]++;
    group.batch.writes.discard(bytes);
    refuse(node, rows, code);
    if (reads !== null) requestReadIndex(node, group, reads);
    return;
  }
  const outcome = group.raftOut.proposal;
  if (outcome.kind !== 'accepted') return;
  node.counters.proposals++;
  group.counters.writes += rows.count;
  group.counters.reads += reads?.rows.count ?? 0;
  const { index, term } = outcome;
  if ((group.proposals.waiting.at(-1)?.index ?? 0) >= index) group.proposals.isUnordered = true;
  const proposedAt = node.connections.micros;
  group.proposals.waiting.push({ index, term, since: node.now, proposedAt, writes: rows, reads });
  noteQueue(node, rows);
  markProposed(node, rows, group, index);
  if (reads !== null) noteEntry(reads.rows, group, index);
}

/** Measures the entry's first request, which usually waited longest. */
function noteQueue(node: ProposingView, rows: Rows): void {
  const requester = rows.requester[0]!;
  const arrivedAt =
    requester.kind === 'peer' ? null : node.connections.arrivedAt(requester.id, rows.slot[0]!);
  if (arrivedAt !== null) noteStage(node, 'queue', arrivedAt);
}

type Limit = 'overloaded' | 'no-room' | 'disk-full';

/** The limit that an entry of this size would exceed, or null. */
function exceededLimit(node: ProposingView, group: Group, bytes: number): Limit | null {
  if (isBacklogged(node, group) || exceedsShare(node, group, bytes)) return 'overloaded';
  if (!hasQueueSpace(node, bytes) || !hasLogSpace(node, bytes)) return 'no-room';
  return hasDiskSpace(node, bytes) ? null : 'disk-full';
}

/**
 * Whether a new entry would queue behind one that has timed out or used half of its timeout. Its
 * requests would end as UNCERTAIN and be retried, so the leader would do more and more abandoned
 * work.
 */
function isBacklogged({ now, requestTimeout }: ProposingView, { raft, proposals }: Group): boolean {
  const { waiting, lastTimedOut } = proposals;
  const isBehindTimedOut = lastTimedOut !== null && lastTimedOut.index > raft.commitIndex;
  if (isBehindTimedOut && lastTimedOut.term === raft.currentTerm) return true;
  return waiting.length > 0 && now - waiting[0]!.since >= requestTimeout.patienceMs(0.5);
}

/** Returns why Raft has refused the entry, or null if it has accepted it. */
function proposeEntry(
  node: ProposingView,
  group: Group,
  bytes: Uint8Array,
  count: number,
): Refusal | null {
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

function refusalCode(reason: Refusal | Limit): ErrorCode {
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

function requestReadIndex(node: ProposingView, group: Group, reads: ReadRows): void {
  const { leading, config } = group.raft;
  if (leading !== null && leading.reads.length >= config.readsMax) {
    refuse(node, reads.rows, 'OVERLOADED');
    return;
  }
  group.counters.reads += reads.rows.count;
  const minIndex = lastEntry(reads.rows, group);
  // The whole batch will see `minIndex`, so its requesters' later reads must see it too.
  if (minIndex > group.raft.commitIndex) noteEntry(reads.rows, group, minIndex);
  const arrival = arrivalOf(node, group);
  const id = startReadRound(node, group, minIndex);
  group.readRounds.requested.push({ id, since: node.now, arrival, reads });
  const isLeased = leading !== null && leading.leasedRound === leading.round;
  if (isLeased) node.counters.leaseReads += reads.rows.count;
  // A sole voter has confirmed the reads already.
  if (leading !== null && leading.reads.length > 0) leaveRoundsToReader(node, group, reads.rows);
}
