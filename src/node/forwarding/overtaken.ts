/**
 * After a change of leader, a node without the log may learn the result of a write, but not that of a
 * read before it. With several groups, only requests with a common key or tag are promised their
 * order. So such a read may run again unless a request that has overtaken it has one.
 */

import { COMMAND } from '../../core/commands/row.ts';
import { isRead } from '../../core/types.ts';
import type { RoutedRequest } from '../group-state/batch.ts';
import type { ForwardStream } from '../group-state/forward-stream.ts';
import type { ForwardingView } from './view.ts';

/** Of these requests of the stream, in their order: the open reads that may run again. */
export function harmlessReads(
  node: ForwardingView,
  { outstanding, nextSequence }: ForwardStream,
  requests: readonly RoutedRequest[],
): Set<RoutedRequest> {
  const harmless = new Set<RoutedRequest>();
  // The requests of an answered batch are gone.
  if (!node.ring!.isSplit || outstanding[0]!.sequence + outstanding.length < nextSequence)
    return harmless;
  /** By connection: the points of its later requests that have ended. Null: any. */
  const passed = new Map<number, Set<number> | null>();
  for (const request of requests.toReversed()) {
    const { requester, slot, operation } = request;
    if (!passed.has(requester.id)) passed.set(requester.id, new Set());
    const later = passed.get(requester.id)!;
    const isOpen = requester.isOpen(slot);
    if (later === null || (isOpen && !isRead(operation))) continue;
    const points = pointsOf(node, request);
    if (isOpen) {
      if (points?.every((point) => !later.has(point))) harmless.add(request);
    } else if (points === null) passed.set(requester.id, null);
    else for (const point of points) later.add(point);
  }
  return harmless;
}

/** Where the request's keys lie on the ring. Null: it may use others too. */
function pointsOf({ ring, summary }: ForwardingView, request: RoutedRequest): number[] | null {
  const { flags, hasScripts, keys, watched } = summary.read(request, ring);
  if (hasScripts || (flags & COMMAND.SPANS_KEYS) !== 0) return null;
  const points: number[] = [];
  for (let key = watched; key < keys.count; key++) {
    const at = keys.at[key]!;
    points.push(ring!.pointOf(request.source.subarray(at, at + keys.bytes[key]!)).low);
  }
  return points;
}
