/**
 * Keeps reads working while an entry cannot be committed. The leader stays in that case, because
 * followers answer heartbeats even if their disks stall.
 *
 * 1. Reads run with the entry of their turn, and a connection's later reads must not see older
 *    state. So one entry blocks the reads of its turn and all later reads of their connections.
 * 2. When one read times out, all reads that wait for entries are refused. No client has seen those
 *    entries, so only their writers must see them.
 * 3. Until the commit index advances, a read waits only for the writes of its own connection.
 */

import { lastIndex } from '../../core/raft/log.ts';
import type { Requester } from '../clients/requester.ts';
import type { Group } from '../group.ts';
import { ReadBatchBuilder, type Rows, requestsIn } from '../group-state/batch.ts';
import { stepRaft } from '../replication/step-raft.ts';
import { forgetReads, refuse, wholeOf } from '../requests/replies.ts';
import { resolveReadRounds } from './leader-reads.ts';
import type { ReadsView } from './view.ts';

/** Runs after a read has timed out: refuses all reads that wait for uncommitted entries. */
export function refuseBlockedReads(node: ReadsView, group: Group): void {
  const { raft } = group;
  const { waiting } = group.proposals;
  if (raft.leading === null || raft.commitIndex === lastIndex(raft.log)) return;
  group.readRounds.blockedAt = raft.commitIndex;
  for (const entry of waiting) {
    if (entry.reads === null || entry.index <= raft.commitIndex) continue;
    refuse(node, entry.reads.rows, 'UNAVAILABLE');
    entry.reads = null;
  }
  stepRaft(node, group, { kind: 'end-reads' });
  resolveReadRounds(node, group);
  forgetReads(node, group);
}

export const areReadsBlocked = ({ raft, readRounds }: Group): boolean =>
  raft.commitIndex === readRounds.blockedAt;

/** Removes and returns this turn's reads that need not wait for an entry (rule 3). */
export function takeUnblockedReads(group: Group): ReadBatchBuilder {
  const unblocked = new ReadBatchBuilder();
  if (group.batch.reads.rows.count === 0) return unblocked;
  const reads = group.batch.reads.take();
  const blocked = blockedRequesters(group, reads.rows);
  for (const [request, row] of requestsIn(reads)) {
    const builder = blocked.has(request.requester) ? group.batch.reads : unblocked;
    builder.add(request, reads.batch.ordinals[row]!);
  }
  return unblocked;
}

/** The requesters whose reads must see an uncommitted entry. All peers count as one writer. */
function blockedRequesters(group: Group, reads: Rows): Set<Requester> {
  const writes = group.batch.writes.rows;
  const writers = new Set(writes.requester.slice(0, writes.count).map(wholeOf));
  const isPeerWriting = [...writers].some((writer) => writer.kind === 'peer');
  const blocked = new Set<Requester>();
  for (const requester of new Set(reads.requester.slice(0, reads.count))) {
    const isWriting =
      writers.has(wholeOf(requester)) || (requester.kind === 'peer' && isPeerWriting);
    const lastEntry = wholeOf(requester).lastEntry?.(group.id) ?? 0;
    if (isWriting || lastEntry > group.raft.commitIndex) blocked.add(requester);
  }
  return blocked;
}
