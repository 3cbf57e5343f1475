/**
 * Keeps a batch of writes open while the previous entry is in flight. Fewer entries need fewer turns
 * and syncs on every node, but each write waits longer. So all of these must hold:
 *
 * 1. Many writers wait, and an entry has lately been committed quickly. The nodes' CPU then limits the
 *    rate, and not the round trip.
 * 2. Each write is a waiter's pop, a settlement of held pops, or from a client of this node whose open
 *    requests are all in this batch. Otherwise an earlier request could time out and end the write as
 *    not applied, while it is still in the batch. Only a short pipeline may wait, such as that of
 *    a job's producer. Long ones and forwarded batches fill entries by themselves.
 * 3. No read waits for the batch.
 * 4. The entry in flight is young. The batch is proposed when that ends, even without an answer.
 * 5. The node does not throttle. The throttle charges a turn's entries to the writers of that turn.
 */
import { type Group, hasQuickCommits } from '../group.ts';
import type { Rows } from '../group-state/batch.ts';
import type { ProposalsView } from './view.ts';

/** An entry is young for this many times the duration of a quick commit. */
const YOUNG_COMMITS = 4;
/** The most writes of a short pipeline. */
export const PIPELINE_MAX = 4;

/** Returns whether the batch stays open after this turn. It has writes, and an entry waits. */
export function gatherWrites(node: ProposalsView, group: Group): boolean {
  const { batch, raft, proposals, readRounds } = group;
  const inFlight = proposals.waiting.at(-1)!;
  if (inFlight.index <= raft.commitIndex) return false;
  if (!hasQuickCommits(group, node.now)) return false;
  if (batch.reads.rows.count > 0 || readRounds.questions.length > 0) return false;
  if (raft.leading === null || raft.leading.progress.length === 1) return false;
  if (node.throttle.isOn) return false;
  const until = inFlight.since + YOUNG_COMMITS * node.config.quickCommitMs;
  if (node.now >= until || !mayAllWait(node, group) || !hasManyWriters(node, group)) return false;
  proposals.gatherUntil = until;
  batch.writes.keep();
  return true;
}

function hasManyWriters({ config }: ProposalsView, { batch, proposals }: Group): boolean {
  let missing = config.gatheredWritersMin;
  missing -= countWriters(batch.writes.rows, missing);
  for (let at = 0; at < proposals.waiting.length && missing > 0; at++) {
    missing -= countWriters(proposals.waiting[at]!.writes, missing);
  }
  return missing <= 0;
}

/** Stops counting at `most`. The writes of one pipeline are adjacent. */
function countWriters({ count, requester }: Rows, most: number): number {
  let writers = 0;
  for (let row = 0; row < count && writers < most; row++) {
    if (row === 0 || requester[row] !== requester[row - 1] || requester[row]!.isForMany) writers++;
  }
  return writers;
}

/** Whether the writes that this turn has added follow rule 2. */
function mayAllWait({ connections }: ProposalsView, { batch: { writes } }: Group): boolean {
  const { count, requester: requesters } = writes.rows;
  for (let row = writes.keptRows; row < count;) {
    const first = row;
    const requester = requesters[row++]!;
    if (requester.isForMany) continue;
    while (row < count && row - first < PIPELINE_MAX && requesters[row] === requester) row++;
    const connection = requester.kind === 'client' ? connections.find(requester.id) : null;
    if (connection?.requester !== requester || connection.slots.pending > row - first) return false;
  }
  return true;
}
