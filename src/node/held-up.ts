/**
 * Reads beside an entry that no quorum takes, though its leader keeps its office: followers answer
 * heartbeats whatever their disks do.
 *
 * 1. Reads are executed with the entry of their turn, and what their connections ask next must not show
 *    less: so one entry holds up all who read beside it, and all that they ask from then on.
 * 2. When one has waited for too long, all reads that wait for entries are refused. Nobody has been shown
 *    anything of these, so only who wrote them has to see them.
 * 3. Until something is committed again, reads wait for the writes of their own connections only.
 */

import { newCommandView, readCommand } from '../core/command.ts';
import { lastIndex } from '../core/raft/log.ts';
import { ReadGather, type Rows } from './batch.ts';
import { stepRaft } from './drain.ts';
import type { Group } from './group.ts';
import { forgetReads, type Requester, refuse } from './owners.ts';
import { sortReads } from './reads.ts';
import type { NodeState } from './state.ts';

/** A read has waited for too long: it is told so, and whoever waits for the same. */
export function endHeldUp(node: NodeState, group: Group): void {
  const { raft, waiting } = group;
  if (raft.leading === null || raft.commitIndex === lastIndex(raft.log)) return;
  group.heldUpAt = raft.commitIndex;
  for (const entry of waiting) {
    if (entry.reads === null || entry.index <= raft.commitIndex) continue;
    refuse(node, entry.reads.rows, 'UNAVAILABLE');
    entry.reads = null;
  }
  stepRaft(node, group, { kind: 'end-reads' });
  sortReads(node, group);
  forgetReads(node, group);
}

export const areReadsBlocked = ({ raft, heldUpAt }: Group): boolean =>
  raft.commitIndex === heldUpAt;

/** Takes the reads out of the turn's that wait for nothing: their connections write nothing in it. */
export function takeFree(group: Group): ReadGather {
  const free = new ReadGather();
  if (group.reads.rows.count === 0) return free;
  const { batch, rows } = group.reads.take();
  const bound = boundOwners(group, rows);
  const command = newCommandView();
  let at = 0;
  for (let row = 0; row < rows.count; row++) {
    readCommand(batch.bytes, at, batch.used, command);
    const gather = bound.has(rows.requester[row]!) ? group.reads : free;
    gather.append(batch.bytes, at, command.size, batch.ordinals[row]!);
    gather.rows.push(rows.requester[row]!, rows.slot[row]!);
    at += command.size;
  }
  return free;
}

/** Whose reads must see an entry that is not committed. All that another node passes on is one stream. */
function boundOwners(group: Group, reads: Rows): Set<Requester> {
  const writes = group.writes.rows;
  const writers = new Set(writes.requester.slice(0, writes.count));
  const isStreamWriting = [...writers].some((writer) => writer.kind === 'peer');
  const bound = new Set<Requester>();
  for (const requester of new Set(reads.requester.slice(0, reads.count))) {
    const isWriting = writers.has(requester) || (requester.kind === 'peer' && isStreamWriting);
    if (isWriting || requester.lastEntry(group.id) > group.raft.commitIndex) bound.add(requester);
  }
  return bound;
}
