/**
 * The follower's side of forwarding: sends requests to the leader in one ordered stream per group.
 *
 * 1. A stream belongs to one leader and term. When either changes, unanswered writes end as
 *    unknown, so that nothing runs twice. Those of patient clients wait for their outcome
 *    (outcomes.ts).
 * 2. Messages may be lost or duplicated. The leader runs each batch once, in order (leader.ts).
 * 3. An overdue batch is not simply resent, because copies would pile up on a slow link. The
 *    follower queries the leader's progress instead. Links keep order: a batch that did not arrive
 *    before the query is lost, and so is a reply that did not arrive before the progress report.
 * 4. Only a window of bytes is in flight, because a link drops what its queue cannot hold. While
 *    the window is full, later batches wait here and clients that write are not read
 *    (back-pressure.ts).
 * 5. Unanswered batches and bytes are limited. Above the limits, requests are refused. Those of
 *    patient clients are parked before that (to-leader.ts).
 * 6. Most reads do not enter the stream (follower-reads.ts).
 */

import { type Millis, ZERO_INDEX } from '../../base/units.ts';
import {
  BUSY_NONCE,
  CREDIT_NONCE,
  encodeRequestHead,
  FORWARD_TYPE,
  PAUSE_NONCE,
  REPLY_HEAD_BYTES,
  ROW_KIND,
  readReplyHead,
  readReplyRow,
  readRequestHead,
  STREAMS_PER_BOOT,
} from '../../core/forward/codec.ts';
import { LEADER_ADDRESS_NONCE } from '../../core/forward/leader-address.ts';
import { sameMember } from '../../core/members.ts';
import { CHANNEL, type PeerFrameView } from '../../core/protocol/peer-frame.ts';
import type { Member } from '../../core/types.ts';
import { receiveAnswer } from '../feeds/barrier.ts';
import { receiveQuestion } from '../feeds/read-indexes.ts';
import { ReadBatchBuilder, type RoutedRequest } from '../group-state/batch.ts';
import {
  FollowerReads,
  type ForwardStream,
  type Outstanding,
} from '../group-state/forward-stream.ts';
import { receiveCredit, receivePause } from '../proposals/back-pressure.ts';
import { receiveLeaderAddress } from '../requests/redirect-address.ts';
import { endUnknown } from '../requests/replies.ts';
import { leaderOf, type Route, termOf } from '../route.ts';
import { answerAsk, takeAnswer } from './ask-outcomes.ts';
import { receiveBusy } from './busy-notices.ts';
import { askForIndex, heldDeadline, holdRead, recallReads } from './follower-reads.ts';
import { endImpatientRows, mayStayInDoubt } from './in-doubt.ts';
import { receiveRequest } from './leader.ts';
import { areOutcomesKnown, awaitOutcomes } from './outcomes.ts';
import { answerPartQuestion, askForPart, receivePart } from './reply-parts.ts';
import { codeOf, deliverRow, newReplyRow } from './reply-rows.ts';
import { retryReads } from './retry-reads.ts';
import { addToStream, closeBatch, outlastsSilence, sendBatch, sendWaiting } from './stream.ts';
import type { ExecuteView, ForwardingView } from './view.ts';

const QUERY_HEARTBEATS = 2;

function newStream(route: Route, leader: Member, nonce: number): ForwardStream {
  return {
    nonce,
    group: route.id,
    leader,
    term: termOf(route),
    isCurrent: true,
    leaderMissedAt: null,
    askAt: 0,
    replyDueAt: 0,
    seenIndex: route.replica?.store.appliedIndex ?? ZERO_INDEX,
    readsFromLog: true,
    nextSequence: 1,
    sentSequence: 0,
    queries: 0,
    queriedAt: 0 as Millis,
    outstanding: [],
    batched: new ReadBatchBuilder(),
    batchedBytes: 0,
    waitingBytes: 0,
    sentBytes: 0,
    pausedUntil: 0 as Millis,
    held: new FollowerReads(nonce),
  };
}

export function forward(node: ExecuteView, route: Route, leader: Member, request: RoutedRequest) {
  const stream = openStream(node, route, leader);
  if (!holdRead(node, route, stream, request)) addToStream(node, route, stream, request);
}

function openStream(node: ExecuteView, route: Route, leader: Member): ForwardStream {
  route.routing.stream ??= newStream(route, leader, nextNonce(node));
  return route.routing.stream;
}

/** Combines the random nonce of this process run with a stream counter. */
function nextNonce(node: ExecuteView): number {
  return node.nonce * STREAMS_PER_BOOT + node.streams++;
}

/** Ends streams whose leader or term is over; called before a turn's requests are routed. */
export function endStaleStreams(node: ForwardingView): void {
  for (const route of node.routes) {
    const { stream } = route.routing;
    if (stream === null) continue;
    const leader = leaderOf(node, route);
    const term = termOf(route);
    stream.isCurrent = leader !== null && term === stream.term && sameMember(leader, stream.leader);
    if (!stream.isCurrent) recallReads(node, route);
    if (stream.isCurrent || outlastsSilence(stream, term, node.config.forwardWindowBytes)) continue;
    if (!awaitOutcomes(node, route, stream)) route.routing.stream = null;
  }
}

/** Sends this turn's batches, and queries the leader about overdue ones. */
export function sendForwards(node: ForwardingView): void {
  for (const route of node.routes) {
    if (route.routing.stream === null) continue;
    if (!route.routing.stream.held.isEmpty) askForIndex(node, route, route.routing.stream);
    if (route.routing.stream.batched.rows.count > 0) closeBatch(node, route);
    sendWaiting(node, route, route.routing.stream);
    if (node.now >= nextQueryAt(node, route.routing.stream))
      queryProgress(node, route, route.routing.stream);
  }
}

function nextQueryAt(
  { config }: ForwardingView,
  { outstanding, queriedAt }: ForwardStream,
): number {
  const oldest = outstanding[0];
  if (oldest === undefined) return Number.POSITIVE_INFINITY;
  return Math.max(oldest.sentAt, queriedAt) + QUERY_HEARTBEATS * config.heartbeatMs;
}

function queryProgress(node: ForwardingView, route: Route, stream: ForwardStream): void {
  stream.queriedAt = node.now;
  const { nonce, term } = stream;
  const sequence = ++stream.queries;
  const lowestUnanswered = stream.outstanding[0]!.sequence;
  const head = encodeRequestHead({ nonce, term, sequence, lowestUnanswered, count: 0 });
  const message = { channel: CHANNEL.FORWARD, type: FORWARD_TYPE.QUESTION, group: route.id };
  node.peers!.send(stream.leader, message, [head]);
}

/** When the next progress query is due, or another timer of a stream. */
export function forwardDeadline(node: ForwardingView): number {
  let deadline = Number.POSITIVE_INFINITY;
  for (const route of node.routes) {
    const { stream } = route.routing;
    if (stream === null) continue;
    if (stream.replyDueAt > node.now) deadline = Math.min(deadline, stream.replyDueAt);
    else if (areOutcomesKnown(route, stream)) return node.now;
    deadline = Math.min(deadline, nextQueryAt(node, stream), heldDeadline(node, stream.held));
    if (stream.askAt > node.now) deadline = Math.min(deadline, stream.askAt);
  }
  return deadline;
}

export function receiveForward(node: ForwardingView, view: PeerFrameView, from: Member): void {
  const route = node.routes[view.group];
  if (route === undefined) return;
  const { replica } = route;
  switch (view.type) {
    case FORWARD_TYPE.REQUEST:
    case FORWARD_TYPE.QUESTION:
      if (replica !== null) receiveRequest(node, replica, view, from);
      break;
    case FORWARD_TYPE.ASK:
      if (replica !== null) answerAsk(node, replica, from, bodyOf(view));
      break;
    case FORWARD_TYPE.OUTCOMES:
      takeAnswer(node, route, bodyOf(view));
      break;
    case FORWARD_TYPE.INDEX_QUESTION:
      if (replica !== null) receiveQuestion(node, replica, from, bodyOf(view));
      break;
    case FORWARD_TYPE.INDEX_ANSWER:
      receiveAnswer(node, route, bodyOf(view), route.routing.stream?.held.asker ?? null);
      break;
    case FORWARD_TYPE.REPLY:
      receiveReply(node, route, view, from);
      break;
    case FORWARD_TYPE.PART_QUESTION:
      if (replica !== null) answerPartQuestion(node, replica, from, bodyOf(view));
      break;
    case FORWARD_TYPE.PART: {
      const bytes = receivePart(node, route, from, bodyOf(view));
      if (bytes !== null)
        receiveReply(node, route, { ...view, bytes, bodyAt: 0, bodyBytes: bytes.length }, from);
      break;
    }
    case FORWARD_TYPE.PROGRESS:
      receiveProgress(node, route, view, from);
      break;
    default:
      node.counters.badFrames++;
  }
}

const bodyOf = ({ bytes, bodyAt, bodyBytes }: PeerFrameView): Uint8Array =>
  bytes.subarray(bodyAt, bodyAt + bodyBytes);

/** Resends the batches that the leader did not receive, and those whose replies were lost. */
function receiveProgress(
  node: ForwardingView,
  route: Route,
  view: PeerFrameView,
  from: Member,
): void {
  const { stream } = route.routing;
  const progress = readRequestHead(view.bytes, view.bodyAt, view.bodyAt + view.bodyBytes);
  if (progress?.nonce === LEADER_ADDRESS_NONCE) {
    receiveLeaderAddress(node, route, view, progress);
    return;
  }
  if (progress?.nonce === CREDIT_NONCE) {
    if (route.replica !== null) receiveCredit(node, route.replica, from, progress);
    return;
  }
  if (stream === null || progress === null || !sameMember(from, stream.leader)) return;
  if (progress.nonce === PAUSE_NONCE) receivePause(node, stream, progress);
  if (progress.nonce === BUSY_NONCE) receiveBusy(node, stream, progress);
  if (progress.nonce !== stream.nonce || progress.term !== stream.term) return;
  const { outstanding } = stream;
  const wasSentBeforeQuery = ({ lastQuery }: Outstanding): boolean => lastQuery < progress.count;
  // The leader ignores batches after a gap.
  const next = outstanding.find(({ sequence }) => sequence > progress.sequence);
  const hasGap = next !== undefined && wasSentBeforeQuery(next);
  for (const batch of outstanding) {
    if (batch.sequence > stream.sentSequence) break;
    const isAnswered = batch.sequence < progress.lowestUnanswered && wasSentBeforeQuery(batch);
    if (batch.sequence > progress.sequence ? hasGap : isAnswered) {
      if (batch.parts === null) sendBatch(node, route, stream, batch);
      else askForPart(node, stream, batch);
    }
  }
}

function receiveReply(node: ForwardingView, route: Route, view: PeerFrameView, from: Member): void {
  const { stream } = route.routing;
  const end = view.bodyAt + view.bodyBytes;
  const reply = readReplyHead(view.bytes, view.bodyAt, end);
  if (stream === null || reply === null || !sameMember(from, stream.leader)) return;
  if (reply.nonce !== stream.nonce || reply.term !== stream.term) return;
  if (reply.sequence > stream.sentSequence) return;
  const at = stream.outstanding.findIndex(({ sequence }) => sequence === reply.sequence);
  if (at < 0 || stream.outstanding[at]!.requests.rows.count !== reply.count) return;
  const [batch] = stream.outstanding.splice(at, 1) as [Outstanding];
  const { requests } = batch;
  stream.waitingBytes -= requests.batch.bytes.length;
  stream.sentBytes -= requests.batch.bytes.length;
  const row = newReplyRow();
  let hasRefusals = false;
  let cursor = view.bodyAt + REPLY_HEAD_BYTES;
  for (let n = 0; n < reply.count; n++) {
    cursor = readReplyRow(view.bytes, cursor, end, row);
    if (cursor < 0) return;
    if (row.kind === ROW_KIND.REFUSED && !hasRefusals) {
      hasRefusals = true;
      retryReads(node, route, batch, refusedForSize(view, reply.count));
    }
    if (row.kind === ROW_KIND.UNKNOWN) node.readerGuard.noteUncertainForward(node.feeds.round);
    deliverRow(node, requests, n, { row, bytes: view.bytes });
  }
}

/** The rows of a reply that were refused as OVERLOADED after a row with a value. */
function refusedForSize({ bytes, bodyAt, bodyBytes }: PeerFrameView, count: number): Set<number> {
  const row = newReplyRow();
  const refused = new Set<number>();
  let hasValue = false;
  let cursor = bodyAt + REPLY_HEAD_BYTES;
  for (let n = 0; n < count; n++) {
    cursor = readReplyRow(bytes, cursor, bodyAt + bodyBytes, row);
    if (cursor < 0) break;
    if (row.kind === ROW_KIND.RESULT) hasValue ||= row.bytes > 0;
    else if (hasValue && row.kind === ROW_KIND.REFUSED && codeOf(row, bytes) === 'OVERLOADED') {
      refused.add(n);
    }
  }
  return refused;
}

/** When a stream's oldest batch times out, all its requests end as unknown. in-doubt.ts has an exception. */
export function expireForwards(node: ForwardingView, before: number): void {
  for (const route of node.routes) {
    const { stream } = route.routing;
    if (stream === null || (stream.outstanding[0]?.since ?? node.now) >= before) continue;
    recallReads(node, route);
    node.readerGuard.noteUncertainForward(node.feeds.round);
    if (staysInDoubt(node, stream, before)) continue;
    for (const { requests } of stream.outstanding) endUnknown(requests.rows);
    // The leader may still run them. The sequence may have a gap now, so start a new stream.
    route.routing.stream = null;
  }
}

/** A leader that is heard again gets another timeout to answer. */
function staysInDoubt(node: ForwardingView, stream: ForwardStream, before: number): boolean {
  const { outstanding } = stream;
  if (!stream.isCurrent) stream.leaderMissedAt = node.now;
  const isLost = stream.leaderMissedAt !== null && stream.leaderMissedAt >= before;
  if (!isLost || !mayStayInDoubt(node, outstanding[0]!.since)) return false;
  let isOpen = false;
  for (const { since, requests } of outstanding) {
    if (since >= before || endImpatientRows(node, requests.rows)) isOpen = true;
  }
  return isOpen;
}
