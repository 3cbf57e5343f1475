/**
 * After a change of leader, a node without the log may learn the result of a write, but not that of a
 * read before it. With several groups, only requests with a common key or tag are promised their
 * order. So such a read may run again unless a request that has overtaken it has one.
 */
import { COMMAND, hasFlag, someKey } from '../../core/commands/row.ts';
import type { Ring } from '../../core/router/ring.ts';
import { hasTarget, usesKey } from '../../core/transaction.ts';
import { isCommandList, isRead, isTransaction } from '../../core/types.ts';
import type { RoutedRequest } from '../requests/batch.ts';
import { listOf, readerOf, viewOf } from '../requests/transactions.ts';
import type { ForwardStream } from './stream.ts';

const ON_ANY_KEY = COMMAND.SPANS_KEYS | COMMAND.SCRIPT;

/** Of these requests of the stream, in their order: the open reads that may run again. */
export function harmlessReads(
  ring: Ring,
  { outstanding, nextSequence }: ForwardStream,
  requests: readonly RoutedRequest[],
): Set<RoutedRequest> {
  const harmless = new Set<RoutedRequest>();
  // The requests of an answered batch are gone.
  if (!ring.isSplit || outstanding[0]!.sequence + outstanding.length < nextSequence)
    return harmless;
  /** By connection: the points of its later requests that have ended. Null: any. */
  const passed = new Map<number, Set<number> | null>();
  for (const request of requests.toReversed()) {
    const { requester, slot, operation } = request;
    if (!passed.has(requester.id)) passed.set(requester.id, new Set());
    const later = passed.get(requester.id)!;
    const isOpen = requester.isOpen(slot);
    if (later === null || (isOpen && !isRead(operation))) continue;
    const points = pointsOf(ring, request);
    if (isOpen) {
      if (points?.every((point) => !later.has(point))) harmless.add(request);
    } else if (points === null) passed.set(requester.id, null);
    else for (const point of points) later.add(point);
  }
  return harmless;
}

/** Where the request's keys lie on the ring. Null: it may use others too. */
function pointsOf(ring: Ring, request: RoutedRequest): number[] | null {
  const points: number[] = [];
  const add = (at: number, bytes: number): void => {
    points.push(ring.pointOf(request.source.subarray(at, at + bytes)).low);
  };
  if (isTransaction(request.operation)) {
    for (const step = readerOf(request); step.next(); ) {
      if (!usesKey(step.operation)) return null;
      add(step.keyAt, step.keyBytes);
      if (hasTarget(step.operation)) add(step.valueAt, step.valueBytes);
    }
  } else if (isCommandList(request.operation)) {
    const list = listOf(request)!;
    list.skipConditions();
    for (let left = list.commands; left > 0; left--) {
      const command = list.next();
      if (hasFlag(command, ON_ANY_KEY) || command.group === 'scripting') return null;
      someKey(command, list.args, ({ at, bytes }, word) => {
        add(at[word]!, bytes[word]!);
        return false;
      });
    }
  } else {
    const { keyAt, keyBytes } = viewOf(request);
    add(keyAt, keyBytes);
  }
  return points;
}
