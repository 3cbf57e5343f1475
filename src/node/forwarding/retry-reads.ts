/**
 * Retries reads that the leader refused because earlier values filled its reply. A follower can
 * then answer everything that the leader could.
 *
 * 1. A connection's requests to one group run in order. So its later reads are retried too, and
 *    their first results are ignored. There is no retry if a write of the connection follows, or
 *    if a later batch was already answered: the read would see too much.
 * 2. A read is retried only if an earlier value did fit. Each round answers a request, so the
 *    retries end.
 * 3. A client with a full turn's worth of unsent replies is refused, as it would be on the leader.
 */

import { isRead } from '../../core/types.ts';
import type { Requester } from '../clients/requester.ts';
import { type RoutedRequest, type Rows, requestsIn } from '../group-state/batch.ts';
import type { Outstanding } from '../group-state/forward-stream.ts';
import { parkFirst } from '../requests/queues.ts';
import { wholeOf } from '../requests/replies.ts';
import type { Route } from '../route.ts';
import type { ForwardingView } from './view.ts';

/** Replaces the slot of a retried row, so that its first result is ignored. */
export const RETRIED = -1;

interface ForwardedRequest {
  readonly rows: Rows;
  readonly row: number;
  readonly request: RoutedRequest;
}

/** `refused`: the rows of `batch` whose values did not fit into the leader's reply. */
export function retryReads(
  node: ForwardingView,
  route: Route,
  batch: Outstanding,
  refused: ReadonlySet<number>,
): void {
  if (refused.size === 0) return;
  const stream = route.routing.stream!;
  const { outstanding, nextSequence } = stream;
  // A paused entry may hold older results for these reads (reads-from-log.ts).
  if ((route.replica?.store.paused ?? null) !== null) stream.readsFromLog = false;
  const later = outstanding.filter(({ sequence }) => sequence > batch.sequence);
  if (later.length < nextSequence - 1 - batch.sequence) return;
  const reads: ForwardedRequest[] = [];
  /** For each requester, the position in `reads` of its first read to retry. */
  const first = new Map<Requester, number>();
  for (const forwarded of requestsOf([batch, ...later])) {
    const { operation } = forwarded.request;
    const requester = wholeOf(forwarded.request.requester);
    if (!isRead(operation)) {
      first.delete(requester);
      continue;
    }
    const isRefused = forwarded.rows === batch.requests.rows && refused.has(forwarded.row);
    if (isRefused && !first.has(requester) && isReading(node, requester))
      first.set(requester, reads.length);
    if (first.has(requester)) reads.push(forwarded);
  }
  const retried = [];
  for (const [at, { rows, row, request }] of reads.entries()) {
    if (at < (first.get(wholeOf(request.requester)) ?? reads.length)) continue;
    rows.slot[row] = RETRIED;
    retried.push({ request, since: node.now });
  }
  parkFirst(node, route, retried);
}

function isReading({ connections, config }: ForwardingView, requester: Requester): boolean {
  const connection = connections.find(requester.id);
  return connection !== null && connection.unsent < config.turnValueBytesMax;
}

/** Yields the requests in execution order. */
export function* requestsOf(batches: readonly Outstanding[]): Generator<ForwardedRequest> {
  for (const { requests } of batches) {
    for (const [request, row] of requestsIn(requests))
      if (request.slot !== RETRIED) yield { rows: requests.rows, row, request };
  }
}
