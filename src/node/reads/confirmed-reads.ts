/**
 * Reads that the reader has confirmed before the core saw them (ports/reader.ts, ADR 0041). They take one
 * turn, and no round of the core. forwarding/follower-reads.ts runs those of a follower.
 *
 * 1. The reader returns such reads at a moment at which it could have answered them from the table. The
 *    commit index only advances, and so does a leader's table within its term. So later states serve them too.
 * 2. A confirmation belongs to the slots of its input, however long they wait. It confirms no other read,
 *    and Raft never learns of it.
 * 3. The connection was idle, so its first confirmed read follows nothing. Each further one must directly
 *    follow a confirmed read. After any other request, the rest takes the usual way.
 * 4. They are queued before the turn's other requests are proposed, so they see no later write of their
 *    connection.
 * 5. A round of the core costs little if many reads share it, and a turn full of reads delays the writes. So
 *    after a large batch the core makes the rounds itself for a while.
 */
import { lastIndex } from '../../core/raft/log.ts';
import { type CommonView, hasSeveralGroups } from '../common.ts';
import { type Group, usesLeases, type WaitingRead } from '../group.ts';
import type { ReadRows, RoutedRequest, Rows } from '../group-state/batch.ts';
import { stampOf } from '../replication/log-clock.ts';
import type { RaftStepView } from '../replication/view.ts';

/** Rule 5 applies from this many reads in a turn, or from the second number while an entry is unapplied. */
export const MANY_READS = 128;
const MANY_READS_BESIDE_WRITES = 12;
export const REST_MS = 1000;

/** Returns whether the confirmation of the read's requester covers it, and uses it up for that read. */
export function useConfirmation(group: Group, { requester, slot }: RoutedRequest): boolean {
  const confirmation = requester.confirmation!;
  if (slot !== confirmation.next || slot >= confirmation.end) {
    requester.confirmation = null;
    return false;
  }
  if (confirmation.term !== group.raft.currentTerm || group.rebuild !== null) return false;
  confirmation.next++;
  return true;
}

/** Lets a leader's confirmed reads run before the next entry. The reader has counted them with their round. */
export function queueConfirmedReads(node: RaftStepView, group: Group): void {
  const reads = group.batch.confirmedReads.take();
  const index = group.store.appliedIndex;
  noteSkippedRound(node, group, reads, index);
  group.readRounds.safe.push({ index, since: node.now, arrival: arrivalOf(node, group), reads });
}

/** Call it for each batch of confirmed reads, with the index that it waits for. */
export function noteSkippedRound(
  node: RaftStepView,
  group: Group,
  { rows }: ReadRows,
  index: number,
): void {
  node.observer?.skippedRound?.(rows, index);
  restAfterMany(node, group, rows.count);
}

/** After a large batch of reads, the core makes the rounds itself for a while. */
function restAfterMany(node: CommonView, group: Group, reads: number): void {
  const isWriting = lastIndex(group.raft.log) > group.store.appliedIndex;
  if (reads < (isWriting ? MANY_READS_BESIDE_WRITES : MANY_READS)) return;
  node.connections.loans.roundsRestUntil = node.now + REST_MS;
}

export const arrivalOf = (node: RaftStepView, group: Group): WaitingRead['arrival'] => ({
  stamp: stampOf(node, group),
  term: group.raft.currentTerm,
  lastIndex: lastIndex(group.raft.log),
});

/** Asks the reader to confirm the next reads of the connections whose rows have needed a round. */
export function leaveRoundsToReader(
  node: CommonView,
  group: Group,
  { count, requester }: Rows,
): void {
  const { loans } = node.connections;
  if (node.now < loans.roundsRestUntil || hasSeveralGroups(node) || usesLeases(group)) return;
  restAfterMany(node, group, count);
  if (node.now < loans.roundsRestUntil) return;
  for (let row = 0; row < count; row++) {
    const it = requester[row]!;
    if (row > 0 && it === requester[row - 1]) continue;
    // A waiter's probe or a part of a request has another requester, and could use no confirmation.
    if (it.confirmation !== undefined) loans.noteRound(it.id);
  }
}
