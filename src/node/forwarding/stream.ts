/** A follower's stream to one leader: its batches and its window. follower.ts has the rules. */

import type { Term } from '../../base/units.ts';
import { encodeRequestHead, FORWARD_TYPE, REQUEST_FLAG } from '../../core/forward/codec.ts';
import { CHANNEL } from '../../core/protocol/peer-frame.ts';
import { ENTRY_BODY_BYTES_MAX } from '../../core/types.ts';
import { type CommonView, requestHousekeeping } from '../common.ts';
import type { RoutedRequest } from '../group-state/batch.ts';
import type { ForwardStream, Outstanding } from '../group-state/forward-stream.ts';
import { markSent, refuseOne } from '../requests/replies.ts';
import type { Route } from '../route.ts';
import { hasPatientRequest } from './patience.ts';
import type { ExecuteView } from './view.ts';

/** From this fraction of the window on, the bytes in flight count as large. */
const LARGE_PER_WINDOW = 16;

/**
 * Counts the batches since the oldest unanswered one. The leader caches its replies to all of them,
 * because only the next batch acknowledges replies.
 */
export function windowOf({ outstanding, nextSequence }: ForwardStream): number {
  const oldest = outstanding[0];
  return oldest === undefined ? 0 : nextSequence - oldest.sequence;
}

/**
 * Whether new requests should wait for replies. Each turn sends a batch, so the window fills while a
 * leader transfers its leadership or has a slow disk. The last quarter is for recalled reads.
 */
export const isCrowded = ({ config }: CommonView, { routing }: Route): boolean =>
  routing.stream !== null &&
  windowOf(routing.stream) >= config.forwardsMax - (config.forwardsMax >> 2);

/**
 * Whether the stream goes on although its leader has been silent for an election timeout.
 * Heartbeats queue behind large entries, so the leader is probably still there unless the term has
 * changed. Small requests explain no silence: they end at once, and their clients can try another
 * node.
 */
export function outlastsSilence(stream: ForwardStream, term: Term, windowBytes: number): boolean {
  return term === stream.term && stream.sentBytes * LARGE_PER_WINDOW >= windowBytes;
}

export function addToStream(
  node: ExecuteView,
  route: Route,
  stream: ForwardStream,
  request: RoutedRequest,
): void {
  const { forwardsMax, waitingBytesMax } = node.config;
  if (windowOf(stream) >= forwardsMax || stream.waitingBytes + request.bytes > waitingBytesMax) {
    refuseOne(node, request.requester, request.slot, 'OVERLOADED');
    return;
  }
  const isFull = stream.batched.rows.count >= node.config.forwardRowsMax;
  const bytes = stream.batchedBytes + request.bytes;
  if (isFull || bytes > ENTRY_BODY_BYTES_MAX) closeBatch(node, route);
  stream.batched.add(request);
  stream.batchedBytes += request.bytes;
  stream.waitingBytes += request.bytes;
  // A full window pauses the writers (proposals/throttle.ts).
  if (stream.waitingBytes >= node.config.forwardWindowBytes) requestHousekeeping(node);
  noteForwarded(node, route, request);
}

/** Later reads must not overtake the request (follower-reads.ts). */
function noteForwarded(node: ExecuteView, route: Route, request: RoutedRequest): void {
  const stream = route.routing.stream!;
  const connection = node.connections.find(request.requester.id);
  if (connection === null) stream.held.unorderedSequence = stream.nextSequence;
  else noteSlot(connection.forwardedBefore, route, request.slot);
}

export function noteSlot(ends: number[], { id }: Route, slot: number): void {
  while (ends.length <= id) ends.push(0);
  if (slot >= ends[id]!) ends[id] = slot + 1;
}

export function closeBatch(node: ExecuteView, route: Route): void {
  const stream = route.routing.stream!;
  const requests = stream.batched.take();
  stream.batchedBytes = 0;
  markSent(node, requests.rows);
  const isPatient = hasPatientRequest(node, requests.rows);
  const { replica, heard } = route;
  stream.outstanding.push({
    sequence: stream.nextSequence++,
    since: node.now,
    sentAt: node.now,
    lastQuery: 0,
    requests,
    isTracked: isPatient && replica !== null,
    isKept: isPatient && node.routes.length > 1,
    isSettled: false,
    afterIndex: Math.max(replica?.raft.commitIndex ?? 0, heard?.commitIndex ?? 0),
    waitingClients: 'all',
    passedRows: 0,
    passedBytes: 0,
    parts: null,
  });
  sendWaiting(node, route, stream);
}

/** Sends the unsent batches in order, until the window is full. */
export function sendWaiting(node: ExecuteView, route: Route, stream: ForwardStream): void {
  while (stream.sentBytes < node.config.forwardWindowBytes) {
    const unsent = stream.nextSequence - 1 - stream.sentSequence;
    if (unsent === 0) return;
    const batch = stream.outstanding.at(-unsent)!;
    stream.sentSequence = batch.sequence;
    stream.sentBytes += batch.requests.batch.bytes.length;
    sendBatch(node, route, stream, batch);
  }
}

export function sendBatch(
  node: ExecuteView,
  route: Route,
  stream: ForwardStream,
  batch: Outstanding,
): void {
  batch.sentAt = node.now;
  batch.lastQuery = stream.queries;
  const request = {
    nonce: stream.nonce,
    term: stream.term,
    sequence: batch.sequence,
    lowestUnanswered: stream.outstanding[0]!.sequence,
    count: batch.requests.batch.count,
  };
  const { RECORD_ORIGINS, KEEP_RESULTS } = REQUEST_FLAG;
  const flags = batch.isKept ? RECORD_ORIGINS | KEEP_RESULTS : batch.isTracked ? RECORD_ORIGINS : 0;
  const head = encodeRequestHead(request, flags);
  const message = { channel: CHANNEL.FORWARD, type: FORWARD_TYPE.REQUEST, group: route.id };
  node.peers!.send(stream.leader, message, [head, batch.requests.batch.bytes]);
}
