/**
 * Hides a change of leader from the Redis clients of a follower. They have no sessions, so they
 * cannot safely resend a write whose reply was lost. The follower finds its outcome in the log.
 *
 * 1. A batch with a Redis request is tracked: the leader records the origin of its writes in their
 *    entry (core/forward/origins.ts). When the follower applies that entry, it has their results.
 * 2. The leader of a term proposes a batch in that term or never. So once the follower has applied
 *    an entry of a later term, every write that it has not seen will never run. It routes those
 *    again, with the unanswered reads, ahead of all requests that arrived meanwhile.
 * 3. A connection's requests run in order. So a request is refused instead if a later one of its
 *    connection has run, or may have. That is rare, because reads get their results together with
 *    the writes that follow them (reads-from-log.ts), or may be overtaken (overtaken.ts).
 * 4. Tracking ends if the follower may have missed a write: a snapshot replaced entries, or an entry
 *    has no origins. The batch then depends on the leader's reply, like an untracked one.
 * 5. Native clients do not wait. They have sessions and can try another node. With several groups
 *    they do, unless they know the ring: a retry would be out of order with other groups' writes.
 * 6. With several groups this node may lack the log, so it also asks the new leader (ask-outcomes.ts).
 *    That answer has no reads, and after a transfer it may come before the former leader's reply. So
 *    rule 3 refuses a request only an election timeout after it was sent.
 * 7. A node that stops looks for outcomes to its last moment. If it says LOADING, a client whose write is
 *    still in doubt then only loses its connection, as with a Redis that stops.
 */

import type { LogIndex } from '../../base/units.ts';
import { entryCount, entryTerm } from '../../core/entry.ts';
import { type Origin, readOrigins } from '../../core/forward/origins.ts';
import { isAboutToStop } from '../common.ts';
import type { Rows } from '../group-state/batch.ts';
import type { ForwardStream, Outstanding } from '../group-state/forward-stream.ts';
import { parkFirst } from '../requests/queues.ts';
import { type Answering, endUnknown, refuseOne } from '../requests/replies.ts';
import { type Route, termOf } from '../route.ts';
import { askForOutcomes } from './ask-outcomes.ts';
import { harmlessReads } from './overtaken.ts';
import { awaitsOutcome, retriesByItself } from './patience.ts';
import { answerReads, type OwnWrites, readsBefore } from './reads-from-log.ts';
import { requestsOf } from './retry-reads.ts';
import type { ForwardingView } from './view.ts';

/** Call it before each entry is applied, and set `seenIndex` afterwards. */
export function noteNextEntry(stream: ForwardStream, index: LogIndex): void {
  if (index !== stream.seenIndex + 1) endTracking(stream);
}

/** For another leader's entry: answers our writes in it, and the reads that precede them. */
export function answeringForwarded(
  node: ForwardingView,
  stream: ForwardStream,
  entry: Uint8Array,
): Answering {
  const writes = ownWrites(node, stream, entry);
  const reads = readsBefore(node, stream, writes);
  const firstWrite = node.storeOut.writes.count;
  const firstRead = node.storeOut.reads.count;
  const answer = (): void => {
    if (reads !== null) answerReads(node, stream, reads.rows, firstRead);
    for (const { batch, origin } of writes) answerRows(node, batch, origin, firstWrite);
  };
  return { reads: reads?.batch ?? null, answer };
}

const NO_WRITES: readonly OwnWrites[] = [];

function ownWrites(
  node: ForwardingView,
  stream: ForwardStream,
  entry: Uint8Array,
): readonly OwnWrites[] {
  if (entryTerm(entry) !== stream.term || entryCount(entry) === 0) return NO_WRITES;
  if (!stream.outstanding.some(({ isTracked }) => isTracked)) return NO_WRITES;
  const origins = readOrigins(entry);
  if (origins === null) endTracking(stream);
  const writes: OwnWrites[] = [];
  for (const origin of origins ?? []) {
    if (origin.batch.node !== node.config.id || origin.batch.nonce !== stream.nonce) continue;
    const batch = stream.outstanding.find(({ sequence }) => sequence === origin.batch.sequence);
    if (batch !== undefined) writes.push({ batch, origin });
  }
  return writes;
}

function answerRows(node: ForwardingView, batch: Outstanding, origin: Origin, first: number): void {
  const { requester, slot } = batch.requests.rows;
  const lane = node.storeOut.writes;
  for (let n = 0; n < origin.count; n++) {
    const row = origin.row + n;
    const result = first + origin.ordinal + n;
    // The value exceeded this turn's budget. The leader's reply may still bring it.
    if (lane.isShort(result)) batch.isTracked = false;
    else requester[row]!.complete(slot[row]!, lane, result);
  }
}

export function endTracking({ outstanding }: ForwardStream): void {
  for (const batch of outstanding) batch.isTracked = false;
}

/**
 * Runs each turn while the stream's leader is silent or replaced. Ends the requests that cannot or
 * need not wait for their outcome. Returns whether others still wait.
 */
export function awaitOutcomes(node: ForwardingView, route: Route, stream: ForwardStream): boolean {
  // Rule 7.
  const givesUp = isAboutToStop(node) && !node.connections.outage.saysLoading;
  if (route.replica?.store.appliedIndex !== stream.seenIndex || givesUp) endTracking(stream);
  askForOutcomes(node, route, stream);
  for (const batch of stream.outstanding) {
    if (givesUp) batch.isKept = false;
    const left = mayLearn(batch) ? 'patient' : 'none';
    if (batch.waitingClients === left) continue;
    batch.waitingClients = left;
    if (left === 'none') endUnknown(batch.requests.rows);
    else endNativeRequests(node, batch.requests.rows);
  }
  if (!stream.outstanding.some(mayLearn)) return false;
  if (!areOutcomesKnown(route, stream)) return true;
  return !tryRouteAgain(node, route, stream);
}

const mayLearn = ({ isTracked, isKept }: Outstanding): boolean => isTracked || isKept;

export function areOutcomesKnown({ replica }: Route, stream: ForwardStream): boolean {
  const isInLog = (replica?.store.appliedTerm ?? 0) > stream.term;
  if (!isInLog && stream.isCurrent) return false;
  return (
    stream.outstanding.every(
      (batch) => batch.isSettled || (batch.isTracked ? isInLog : !batch.isKept),
    ) &&
    (isInLog || stream.outstanding.some(mayLearn))
  );
}

/** Whether new requests must wait, so that they do not overtake those of an earlier term. */
export function isAwaitingOutcomes(route: Route): boolean {
  const { stream } = route.routing;
  return stream !== null && !stream.isCurrent && stream.term !== termOf(route);
}

function endNativeRequests(node: ForwardingView, { count, requester, slot }: Rows): void {
  for (let row = 0; row < count; row++) {
    if (!awaitsOutcome(node, requester[row]!)) requester[row]!.endUnknown(slot[row]!);
  }
}

/** Parks the open requests, none of which has had an effect (rules 2 and 3). False: rule 6. */
function tryRouteAgain(node: ForwardingView, route: Route, stream: ForwardStream): boolean {
  const { connections, requestTimeout } = node;
  const expiredAt = connections.micros - requestTimeout.patienceMs() * 1000;
  const all = stream.outstanding.flatMap((batch) =>
    Array.from(requestsOf([batch]), ({ request }) => ({ request, batch })),
  );
  const harmless = harmlessReads(
    node,
    stream,
    all.map(({ request }) => request),
  );
  stream.replyDueAt = 0;
  const lastRun = new Map<number, number>();
  const again = [];
  const refused = [];
  for (const { request, batch } of all) {
    const { since, isTracked } = batch;
    const { requester, slot } = request;
    if (retriesByItself(node, requester) && requester.isOpen(slot)) refused.push(request);
    const slots = connections.find(requester.id)?.slots;
    if (slots === undefined || !requester.isOpen(slot)) continue;
    if (!lastRun.has(requester.id)) lastRun.set(requester.id, slots.lastThatMayHaveRun(route.id));
    const isOvertaken = slot < lastRun.get(requester.id)! && !harmless.has(request);
    if (isOvertaken && !isTracked) stream.replyDueAt = since + node.config.electionTimeoutMs;
    if (isOvertaken || slots.since[slots.at(slot)]! < expiredAt) refused.push(request);
    else again.push({ request, since });
  }
  if (node.now < stream.replyDueAt) return false;
  for (const { requester, slot } of refused) refuseOne(node, requester, slot, 'UNAVAILABLE');
  parkFirst(node, route, again);
  return true;
}
