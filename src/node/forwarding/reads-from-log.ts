/**
 * Answers a Redis client's forwarded reads from the follower's own state, if a later write of their
 * stream is about to be applied and the leader's reply has not come. Afterwards they could no longer
 * be sent to another leader, because they would see that write.
 *
 * 1. A read runs just before the next write of its stream. That write was proposed after the read
 *    was sent, so the state has everything that was committed by then.
 * 2. A read is left to the leader if a later request of its connection already has a result, or if
 *    an earlier entry may have held such a write without naming it.
 * 3. If a value exceeds the turn's budget, all further reads of the stream are left to the leader.
 *    They may be retried (retry-reads.ts), and must not overtake each other.
 */
import type { Origin } from '../../core/forward/origins.ts';
import { isRead } from '../../core/types.ts';
import type { Requester } from '../clients/requester.ts';
import { ReadBatchBuilder, type ReadRows, type Rows, requestAt } from '../group-state/batch.ts';
import type { ForwardStream, Outstanding } from '../group-state/forward-stream.ts';
import { isPatient } from './patience.ts';
import type { ForwardingView } from './view.ts';

/** Writes of an unanswered batch that are in the entry about to be applied. */
export interface OwnWrites {
  readonly batch: Outstanding;
  readonly origin: Origin;
}

/** The open reads that precede `writes`, each with the ordinal of the next one. Null: none. */
export function readsBefore(
  node: ForwardingView,
  stream: ForwardStream,
  writes: readonly OwnWrites[],
): ReadRows | null {
  if (writes.length === 0 || !stream.readsFromLog) return null;
  const reads = new ReadBatchBuilder();
  const mayRun = readFilter(node, stream);
  for (const { batch: last, origin } of writes) {
    for (const batch of stream.outstanding) {
      if (batch.sequence > last.sequence) break;
      const { rows } = batch.requests;
      for (const end = batch === last ? origin.row : rows.count; batch.passedRows < end;) {
        const row = batch.passedRows++;
        const request = requestAt(batch.requests, row, batch.passedBytes);
        if (batch.isTracked && isRead(request.operation) && mayRun(request.requester, request.slot))
          reads.add(request, origin.ordinal);
        batch.passedBytes += request.bytes;
      }
    }
  }
  return reads.rows.count === 0 ? null : reads.take();
}

/** Returns a test of whether a read may run here, or must be left to the leader (rule 2). */
function readFilter(node: ForwardingView, { group }: ForwardStream) {
  const lastRun = new Map<number, number>();
  return (requester: Requester, slot: number): boolean => {
    if (!isPatient(node, requester) || !requester.isOpen(slot)) return false;
    const { id, slots } = node.connections.find(requester.id)!;
    if (!lastRun.has(id)) lastRun.set(id, slots.lastThatMayHaveRun(group));
    return slot > lastRun.get(id)!;
  };
}

/** Answers the rows with the results from `first` on. The leader may have replied meanwhile. */
export function answerReads(
  node: ForwardingView,
  stream: ForwardStream,
  { count, requester, slot }: Rows,
  first: number,
): void {
  const { reads } = node.storeOut;
  const mayRun = readFilter(node, stream);
  for (let row = 0; row < count && stream.readsFromLog; row++) {
    if (!mayRun(requester[row]!, slot[row]!)) continue;
    if (reads.isShort(first + row)) stream.readsFromLog = false;
    else requester[row]!.complete(slot[row]!, reads, first + row);
  }
}
