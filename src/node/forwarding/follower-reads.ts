/**
 * A follower answers linearizable reads from its own state (thesis §6.4, ADR 0041).
 *
 * 1. The reads of a turn begin a round of the barrier (feeds/barrier.ts), and run once this replica
 *    has applied its index. Those that the reader has confirmed need no round (reads/confirmed-reads.ts).
 * 2. A connection never has open requests both here and in the stream, so its order is kept. A read
 *    behind a forwarded request is forwarded too. Before any other request is, the reads that wait
 *    here are *recalled*: they go into the stream, in their order.
 * 3. That is also the remedy for all trouble: a late or refused answer, another leader, a replica
 *    that lags, a value beyond the turn's budget, a key whose time is up by the leader's stamp.
 * 4. A recall moves the reads of all connections, so it moves no read twice. A connection whose write
 *    has caused one forwards its reads for a while.
 */

import { assert } from '../../base/assert.ts';
import { SERVED_LEVEL_MIN } from '../../core/capabilities.ts';
import { lastIndex } from '../../core/raft/log.ts';
import { isRead, STATUS } from '../../core/types.ts';
import type { Connection } from '../clients/connection.ts';
import { type CommonView, wake } from '../common.ts';
import { askLeader, newRound } from '../feeds/barrier.ts';
import { type Group, isTied } from '../group.ts';
import { type RoutedRequest, requestsIn } from '../group-state/batch.ts';
import type { FollowerReads, ForwardStream } from '../group-state/forward-stream.ts';
import {
  leaveRoundsToReader,
  noteSkippedRound,
  useConfirmation,
} from '../reads/confirmed-reads.ts';
import { levelOf, levelRefusal } from '../replication/feature-level.ts';
import { runJob } from '../requests/store-jobs.ts';
import { type Route, servingReplica, termOf } from '../route.ts';
import { addToStream, closeBatch, noteSlot } from './stream.ts';
import type { ExecuteView, ForwardingView } from './view.ts';

/** Reads wait this many heartbeats for their index and its entries. */
export const WAIT_HEARTBEATS = 2;
/** After that, and under rule 4, reads are forwarded for this many election timeouts. */
const REST_TIMEOUTS = 4;

/** Holds a read for this replica. False: the caller must forward the request now. */
export function holdRead(
  node: ExecuteView,
  route: Route,
  stream: ForwardStream,
  request: RoutedRequest,
): boolean {
  const { held } = stream;
  const connection = node.connections.find(request.requester.id);
  if (connection === null) {
    recallReads(node, route);
    return false;
  }
  const isReading = isRead(request.operation);
  const isHeld = isReading && mayHold(node, route, connection, request.bytes);
  // This replica may not have applied a raise of the level yet.
  if (isHeld && levelRefusal(node, route.replica!, request) === null) {
    const { confirmation } = request.requester;
    if (confirmation && useConfirmation(route.replica!, request)) {
      const isFirst = held.confirmed.rows.count === 0;
      held.confirmedStamp = Math.max(isFirst ? 0 : held.confirmedStamp, confirmation.stamp);
      held.confirmedHorizon = Math.max(isFirst ? 0 : held.confirmedHorizon, confirmation.horizon);
      held.confirmed.add(request);
    } else held.batched.add(request);
    held.bytes += request.bytes;
    noteSlot(connection.heldBefore, route, request.slot);
    return true;
  }
  if (!held.isEmpty && (connection.heldBefore[route.id] ?? 0) > connection.slots.head) {
    if (!isReading) connection.forwardsUntil = restEnd(node);
    recallReads(node, route);
  }
  return false;
}

const restEnd = ({ now, config }: ExecuteView): number =>
  now + REST_TIMEOUTS * config.electionTimeoutMs;

function mayHold(node: ExecuteView, route: Route, connection: Connection, bytes: number): boolean {
  const { now, config } = node;
  const stream = route.routing.stream!;
  const { held, isCurrent, waitingBytes } = stream;
  if (!isCurrent || now < held.restUntil || now < connection.forwardsUntil) return false;
  if ((connection.forwardedBefore[route.id] ?? 0) > connection.slots.head) return false;
  if (hasUnorderedRequest(stream)) return false;
  if (held.batches.length >= config.followerReadsMax) return false;
  if (held.bytes + waitingBytes + bytes > config.waitingBytesMax) return false;
  // The turn's first read has checked the replica.
  return held.batched.rows.count + held.confirmed.rows.count > 0 || isFit(route, held);
}

export const hasUnorderedRequest = ({ held, outstanding, nextSequence }: ForwardStream): boolean =>
  (outstanding[0]?.sequence ?? nextSequence) <= held.unorderedSequence;

/** Whether this follower could hold the read of an idle connection. */
export function mayReadHere({ now }: CommonView, route: Route): boolean {
  const { stream } = route.routing;
  if (stream === null || !stream.isCurrent || now < stream.held.restUntil) return false;
  return stream.term === termOf(route) && isFit(route, stream.held);
}

function isFit(route: Route, held: FollowerReads): boolean {
  const group = servingReplica(route);
  if (group === null || group.rebuild !== null || isTied(group)) return false;
  const { store, raft, proposals, readRounds } = group;
  if (store.appliedTerm !== raft.currentTerm || store.appliedIndex < held.missedIndex) return false;
  // A former leader may still have requests of the same connections.
  const left = proposals.waiting.length + readRounds.safe.length + readRounds.expiring.length;
  return left === 0 && readRounds.retry === null && levelOf(group) >= SERVED_LEVEL_MIN;
}

/** Runs once a turn while reads are held, after routing. */
export function askForIndex(node: ForwardingView, route: Route, stream: ForwardStream): void {
  const { held } = stream;
  const { now: since } = node;
  const group = route.replica!;
  if (held.confirmed.rows.count > 0) {
    const { confirmedStamp: stamp, confirmedHorizon: horizon } = held;
    const [reads, index] = [held.confirmed.take(), group.raft.commitIndex];
    noteSkippedRound(node, group, reads, index);
    held.batches.push({ round: 0, since, reads, index, stamp, horizon });
    wake(node, group);
  }
  if (held.batched.rows.count > 0) {
    const reads = held.batched.take();
    held.batches.push({ round: newRound(node), since, reads, index: 0, stamp: 0, horizon: 0 });
    leaveRoundsToReader(node, group, reads.rows);
  }
  if (node.now >= heldDeadline(node, held)) rest(node, route, held.batches[0]!.index);
  else if (!isFit(route, held)) recallReads(node, route);
  else followBarrier(node, group, stream);
}

/** Gives the leader's answer to the batches that it serves, and asks for the others. */
function followBarrier(node: ForwardingView, group: Group, { held, term }: ForwardStream): void {
  const { answer, refused } = held.asker;
  assert(term === group.raft.currentTerm, 'linearizable', 'reads are held in a term that is over');
  let unanswered = 0;
  for (const batch of held.batches) {
    if (batch.index !== 0) continue;
    const isAnswered = batch.round <= answer.round;
    // Entries travel ahead of the answer, unless this replica lags.
    if (isAnswered ? answer.index > lastIndex(group.raft.log) : batch.round <= refused) {
      rest(node, group.route, isAnswered ? answer.index : 0);
      return;
    }
    if (isAnswered) {
      batch.index = answer.index;
      batch.stamp = answer.stamp;
      wake(node, group);
    } else unanswered += batch.reads.rows.count;
  }
  if (unanswered > 0) askLeader(node, group.route, held.asker, unanswered);
}

export function heldDeadline({ config }: ForwardingView, { batches }: FollowerReads): number {
  if (batches.length === 0) return Number.POSITIVE_INFINITY;
  return batches[0]!.since + WAIT_HEARTBEATS * config.heartbeatMs;
}

function rest(node: ForwardingView, route: Route, missedIndex: number): void {
  const { held } = route.routing.stream!;
  held.restUntil = restEnd(node);
  held.missedIndex = missedIndex;
  recallReads(node, route);
}

/** Forwards all held reads that are still open. */
export function recallReads(node: ExecuteView, route: Route): void {
  const stream = route.routing.stream!;
  const { held } = stream;
  if (held.isEmpty) return;
  const all = held.batches.map(({ reads }) => reads);
  if (held.confirmed.rows.count > 0) all.push(held.confirmed.take());
  if (held.batched.rows.count > 0) all.push(held.batched.take());
  held.batches = [];
  held.bytes = 0;
  for (const reads of all) {
    for (const [request] of requestsIn(reads))
      if (request.requester.isOpen(request.slot)) addToStream(node, route, stream, request);
  }
  if (stream.batched.rows.count > 0) closeBatch(node, route);
}

export function hasFollowerReads({ routing: { stream }, store }: Group): boolean {
  const batch = stream?.held.batches[0];
  return batch !== undefined && batch.index > 0 && batch.index <= store.appliedIndex;
}

export function runFollowerReads(node: ForwardingView, group: Group): void {
  const { held } = group.routing.stream!;
  const batch = held.batches[0]!;
  const { reads, stamp } = batch;
  const sentAt = Math.max(stamp, batch.horizon);
  const lane = node.storeOut.reads;
  const first = lane.count;
  const times = { stampNow: stamp, logTime: 0, term: 0, sentAt };
  const begunAt = node.now;
  batch.since = Number.POSITIVE_INFINITY;
  runJob(node, group, { kind: 'read', batch: reads.batch, times }, () => {
    // The batch may have been recalled while its job was paused.
    if (held.batches[0] !== batch) return;
    const { count, requester, slot } = reads.rows;
    for (let row = 0; row < count; row++) {
      const isDue = lane.status[first + row] === STATUS.EXPIRY_PENDING;
      if (isDue && requester[row]!.awaitLogTime?.(sentAt) === true) continue;
      if (isDue || lane.isShort(first + row)) {
        recallReads(node, group.route);
        return;
      }
      requester[row]!.complete(slot[row]!, lane, first + row);
      node.counters.followerReads++;
    }
    held.batches.shift();
    // The others have waited for this replica's own work, which is no reason to give them to the leader.
    if (node.now > begunAt) for (const later of held.batches) later.since = node.now;
    held.bytes -= reads.batch.used;
    (batch.round === 0 ? held.confirmed : held.batched).recycle(reads);
  });
}
