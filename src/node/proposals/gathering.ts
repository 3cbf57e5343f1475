/**
 * Keeps a batch of writes open while the previous entry is in flight. Fewer entries need fewer turns
 * and syncs on every node, but each write waits longer. So all of these must hold:
 *
 * 1. Many writers wait, and an entry has lately been committed quickly. The nodes' CPU then limits the
 *    rate, and not the round trip.
 * 2. Each write is the only open request of a client of this node. Pipelines and forwarded batches
 *    fill entries by themselves. It also means that no earlier request can fail and end the write.
 * 3. No read waits for the batch.
 * 4. The entry in flight is young. The batch is proposed when that ends, even without an answer.
 * 5. The node does not throttle. The throttle charges a turn's entries to the writers of that turn.
 */
import type { Group } from '../group.ts';
import type { ProposalsView } from './view.ts';

/** A quick commit counts for this long. */
const QUICK_FOR_MS = 1000;
/** An entry is young for this many times the duration of a quick commit. */
const YOUNG_COMMITS = 4;

/** Returns whether the batch stays open after this turn. It has writes, and an entry waits. */
export function gatherWrites(node: ProposalsView, group: Group): boolean {
  const { batch, raft, proposals, readRounds } = group;
  const inFlight = proposals.waiting.at(-1)!;
  if (inFlight.index <= raft.commitIndex) return false;
  if (node.now >= proposals.quickAt + QUICK_FOR_MS) return false;
  if (batch.reads.rows.count > 0 || readRounds.questions.length > 0) return false;
  if (raft.leading === null || raft.leading.progress.length === 1) return false;
  if (node.throttle.isOn) return false;
  const until = inFlight.since + YOUNG_COMMITS * node.config.quickCommitMs;
  if (node.now >= until || !areLoneWrites(node, group) || !hasManyWriters(node, group))
    return false;
  proposals.gatherUntil = until;
  batch.writes.keep();
  return true;
}

function hasManyWriters(
  { config }: ProposalsView,
  { batch, proposals: { waiting } }: Group,
): boolean {
  let missing = config.gatheredWritersMin - batch.writes.rows.count;
  for (let at = 0; at < waiting.length && missing > 0; at++) {
    const { count, requester } = waiting[at]!.writes;
    // The writes of one pipeline are adjacent.
    for (let row = 0; row < count && missing > 0; row++) {
      if (row === 0 || requester[row] !== requester[row - 1]) missing--;
    }
  }
  return missing <= 0;
}

function areLoneWrites({ connections }: ProposalsView, { batch: { writes } }: Group): boolean {
  for (let row = writes.keptRows; row < writes.rows.count; row++) {
    const requester = writes.rows.requester[row]!;
    const connection = requester.kind === 'client' ? connections.find(requester.id) : null;
    if (connection?.requester !== requester || connection.slots.pending > 1) return false;
  }
  return true;
}
