/**
 * The only place where a request waits before it is proposed or forwarded (ADR 0131).
 *
 * 1. A connection has one queue in each group, which exists only while a request waits in it. So a wait holds
 *    up neither another connection nor a request to another group.
 * 2. Requests leave a queue in the order of their arrival. The head leaves when all its reasons have ended.
 * 3. A request that need not wait for the connection's earlier ones, such as a stale read, waits in a side queue.
 * 4. A request that waits for the group's leader is *parked*, and so are all behind it. Only that wait can time
 *    out or overflow. Other reasons end by themselves, and clients/intake.ts limits what waits for them.
 */

import { type Millis, NEVER } from '../../base/units.ts';
import type { WireFailure } from '../../core/protocol/writer.ts';
import type { CommonView } from '../common.ts';
import { copyOf, type RoutedRequest } from '../group-state/batch.ts';
import { leaderOf, type Reason, type Route, type Waiting } from '../route.ts';
import { refuseOne, wholeOf } from './replies.ts';

/** Why it is no use to wait for the group's leader, or null. */
export const lostQuorumOf = (node: CommonView, route: Route): string | null =>
  leaderOf(node, route) === null ? route.routing.lostQuorum : null;

/** Whether an earlier request of the same connection waits in the group's queue, or in the named side queue. */
export const isBehind = ({ routing }: Route, request: RoutedRequest, side: string | null) =>
  routing.queues.has(keyOf(request, side));

/** The reason to wait until the connection's requests that are in the side queue now have left it. Null: it has none. */
export function awaitSideQueue({ routing }: Route, request: RoutedRequest, side: string) {
  const last = routing.queues.get(keyOf(request, side))?.at(-1);
  if (last === undefined) return null;
  const endsAt = () => (routing.queues.get(last.key)?.includes(last) ? NEVER : 0);
  return { name: side, letsOthersPass: false, endsAt } satisfies Reason;
}

function keyOf({ requester }: RoutedRequest, side: string | null): Waiting['key'] {
  const { id } = wholeOf(requester);
  return side === null ? id : `${side} ${id}`;
}

/** Appends a copy of the request to its connection's queue. */
export function enqueue(
  node: CommonView,
  route: Route,
  request: RoutedRequest,
  { reasons, resume, side }: Pick<Waiting, 'reasons' | 'resume'> & { side: string | null },
): void {
  const key = keyOf(request, side);
  append(node, route, { request: copyOf(request), key, reasons, resume, parkedAt: null });
}

/** Lets a request wait for the group's leader. One that another node has forwarded is refused instead. */
export function park(node: CommonView, route: Route, request: RoutedRequest, parkedAt = node.now) {
  const key = keyOf(request, null);
  if (request.requester.kind === 'peer') request.requester.refuse(request.slot, 'UNAVAILABLE');
  else append(node, route, { request: copyOf(request), key, reasons: [], resume: null, parkedAt });
}

/** Parks requests that must be sent again, ahead of the later requests of their connections. */
export function parkFirst(
  node: CommonView,
  route: Route,
  earlier: readonly { readonly request: RoutedRequest; readonly since: Millis }[],
): void {
  const later = [...route.routing.queues.keys()].flatMap((key) => take(route, key));
  for (const { request, since } of earlier) park(node, route, request, since);
  for (const waiting of later) append(node, route, waiting);
}

function append(node: CommonView, route: Route, waiting: Waiting): void {
  const { routing } = route;
  const { requester, slot, bytes } = waiting.request;
  const last = routing.queues.get(waiting.key)?.at(-1);
  if (last !== undefined && last.parkedAt !== null) waiting.parkedAt ??= node.now;
  if (waiting.parkedAt !== null) {
    const { parkedMax, waitingBytesMax } = node.config;
    const isFull =
      routing.parkedCount >= parkedMax || routing.parkedBytes + bytes > waitingBytesMax;
    const lostQuorum = lostQuorumOf(node, route);
    if (isFull) refuseOne(node, requester, slot, 'OVERLOADED');
    else if (lostQuorum !== null) requester.refuse(slot, 'NO_LEADER', lostQuorum);
    if (isFull || lostQuorum !== null) return;
    routing.parkedCount++;
    routing.parkedBytes += bytes;
  }
  routing.queues.getOrInsert(waiting.key, []).push(waiting);
}

/** Removes a queue from its group, and returns its requests. */
function take({ routing }: Route, key: Waiting['key']): Waiting[] {
  const queue = routing.queues.get(key) ?? [];
  routing.queues.delete(key);
  for (const { parkedAt, request } of queue) {
    if (parkedAt === null) continue;
    routing.parkedCount--;
    routing.parkedBytes -= request.bytes;
  }
  return queue;
}

/** When the request may leave its queue. `isLed`: the group's leader takes requests now. */
export function waitsUntil({ request, reasons, parkedAt }: Waiting, isLed: boolean): number {
  if (!request.requester.isOpen(request.slot)) return 0;
  let until = parkedAt === null || isLed ? 0 : NEVER;
  for (const reason of reasons) until = Math.max(until, reason.endsAt());
  return until;
}

/** Resumes the requests whose wait has ended. `send` takes those that have waited only for the leader. */
export function resumeQueues(
  node: CommonView,
  route: Route,
  isLed: boolean,
  send: (request: RoutedRequest) => void,
): void {
  const { queues } = route.routing;
  const isReady = (waiting: Waiting): boolean => waitsUntil(waiting, isLed) <= node.now;
  for (const [key] of [...queues].filter(([, queue]) => isReady(queue[0]!))) {
    for (const waiting of take(route, key)) {
      const { request, resume } = waiting;
      // A request that was refused meanwhile must not be applied.
      if (!request.requester.isOpen(request.slot)) continue;
      // The request before this one may have been parked when it was resumed.
      if (queues.has(key) || !isReady(waiting)) append(node, route, waiting);
      else (resume ?? send)(request);
    }
  }
}

/** Refuses the group's waiting requests that `isChosen` accepts. The others keep their order. */
export function refuseWaiting(
  node: CommonView,
  route: Route,
  { code, detail }: WireFailure,
  isChosen: (waiting: Waiting) => boolean,
): void {
  for (const [key, queue] of [...route.routing.queues]) {
    if (!queue.some(isChosen)) continue;
    for (const waiting of take(route, key)) {
      const { requester, slot } = waiting.request;
      if (isChosen(waiting)) requester.refuse(slot, code, detail);
      else append(node, route, waiting);
    }
  }
}

/** A node that cannot serve refuses its waiting requests, so that their clients try another node. */
export function refuseAllWaiting(node: CommonView, isChosen = (_: Waiting): boolean => true): void {
  for (const route of node.routes)
    refuseWaiting(node, route, { code: 'UNAVAILABLE', detail: null }, isChosen);
}
