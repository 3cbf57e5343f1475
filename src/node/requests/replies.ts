/** Replies to requesters: client connections, and peers that forwarded requests. */

import type { ErrorCode } from '../../base/errors.ts';
import { decodeUtf8 } from '../../base/text.ts';
import type { LogIndex } from '../../base/units.ts';
import type { ReadBatch } from '../../core/engine/state.ts';
import type { ResultLane } from '../../core/results.ts';
import { STATUS } from '../../core/types.ts';
import type { Requester } from '../clients/requester.ts';
import type { CommonView } from '../common.ts';
import type { Group } from '../group.ts';
import type { Rows } from '../group-state/batch.ts';
import { notePart, readStopwatch } from '../metrics/stages.ts';
import type { RequestsView, StoreJobView } from './view.ts';

/** The id of the requesters that send the node's own requests, such as those for etcd's API. */
export const OWN_ID = -1;
/** The id of the requesters whose outcome nobody is told (spreading/spread.ts). */
export const ERRAND_ID = -2;

/** The requester whose connection orders this one's requests. */
export const wholeOf = (requester: Requester): Requester => requester.whole ?? requester;

/** Answers the rows with the results in `lane`, starting at `first`. */
export function answerAll(node: StoreJobView, rows: Rows, lane: ResultLane, first: number): void {
  const results = { lane, first };
  for (let row = 0; row < rows.count; row++) answerRow(node, rows, row, results);
}

export function answerRow(
  node: StoreJobView,
  { requester, slot }: Rows,
  row: number,
  { lane, first }: { readonly lane: ResultLane; readonly first: number },
): void {
  if (lane.isShort(first + row) && !tryDropValue(node, lane, first + row)) {
    refuseOne(node, requester[row]!, slot[row]!, 'OVERLOADED');
  } else if (
    lane.status[first + row] === STATUS.VALUE_DAMAGED &&
    lane.revision[first + row] === 1
  ) {
    requester[row]!.refuse(
      slot[row]!,
      'UNAVAILABLE',
      `${decodeUtf8(lane.value(first + row))} is being repaired`,
    );
  } else requester[row]!.complete(slot[row]!, lane, first + row);
}

/**
 * Handles a value that exceeded the turn's budget. An applied write is reported without its value.
 * Returns false for a read or a failed compare-and-swap, which changed nothing and can be refused.
 */
function tryDropValue({ storeOut }: StoreJobView, lane: ResultLane, row: number): boolean {
  if (lane === storeOut.reads || lane.status[row] === STATUS.CONDITION_FAILED) return false;
  lane.drop(row, STATUS.APPLIED_RESULT_DROPPED);
  return true;
}

/** Replies that none of the rows was applied. */
export function refuse(node: CommonView, rows: Rows, code: ErrorCode): void {
  for (let row = 0; row < rows.count; row++) {
    refuseOne(node, rows.requester[row]!, rows.slot[row]!, code);
  }
}

export function refuseOne(
  node: CommonView,
  requester: Requester,
  slot: number,
  code: ErrorCode,
): void {
  if (code === 'OVERLOADED') node.counters.overloaded++;
  requester.refuse(slot, code);
}

/** Replies that the rows may or may not be applied. */
export function endUnknown(rows: Rows): void {
  for (let row = 0; row < rows.count; row++) rows.requester[row]!.endUnknown(rows.slot[row]!);
}

/** The rows are in the group's entry at `index`. If it is lost, their outcome is unknown. */
export function markProposed(node: CommonView, rows: Rows, group: Group, index: LogIndex): void {
  markSent(node, rows);
  noteEntry(rows, group, index, true);
}

/** Records that the rows run with the group's entry at `index`. `forgetReads` keeps only the record of writes. */
export function noteEntry(rows: Rows, group: Group, index: LogIndex, areWrites = false): void {
  for (let row = 0; row < rows.count; row++) {
    const requester = rows.requester[row]!;
    if (row > 0 && requester === rows.requester[row - 1]) continue;
    (requester.whole ?? requester).noteEntry?.(group.id, index, areWrites);
  }
}

/** Marks clients' requests as proposed or forwarded. Peers track that for their own clients. */
export function markSent(node: CommonView, rows: Rows): void {
  for (let row = 0; row < rows.count; row++) {
    const { kind, id } = rows.requester[row]!;
    if (kind === 'client') node.connections.markSent(id, rows.slot[row]!);
  }
}

/**
 * The newest entry that any request of these requesters runs with. Their new requests run after it,
 * so that no read sees older state than the one before.
 */
export function lastEntry(rows: Rows, group: Group): LogIndex {
  let last = 0;
  for (let row = 0; row < rows.count; row++) {
    const requester = rows.requester[row]!;
    if (row > 0 && requester === rows.requester[row - 1]) continue;
    const index = (requester.whole ?? requester).lastEntry?.(group.id) ?? 0;
    if (index > last) last = index;
  }
  return last as LogIndex;
}

/** After blocked reads were refused, each requester must see only its own writes. */
export function forgetReads(
  node: Pick<RequestsView, 'connections' | 'served'>,
  group: Group,
): void {
  for (const { lastEntries, lastWrites } of node.connections.all()) {
    const { id } = group;
    if (id >= lastEntries.length) continue;
    lastEntries[id] = Math.min(lastEntries[id]!, lastWrites[id] ?? 0) as LogIndex;
  }
  node.served.forgetReads(group);
}

export function sendReplies(node: RequestsView): void {
  const hasReplies = node.connections.hasReplies;
  const since = hasReplies ? readStopwatch(node) : 0;
  node.connections.flush(node.now);
  if (hasReplies) notePart(node, 'reply', since);
}

/** The reads that run with an entry, and how its requests are answered once it is applied. */
export interface Answering {
  readonly reads: ReadBatch | null;
  readonly answer: () => void;
}
