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

import { newCommandView, readCommand } from '../core/command.ts';
import { lastIndex } from '../core/raft/log.ts';
import { ReadGather, type Rows } from './batch.ts';
import { stepRaft } from './drain.ts';
import type { Group } from './group.ts';
import { forgetReads, type Requester, refuse } from './owners.ts';
import { sortReads } from './reads.ts';
import type { NodeState } from './state.ts';

/** Runs after a read has timed out: refuses all reads that wait for uncommitted entries. */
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

/** Removes and returns this turn's reads that need not wait for an entry (rule 3). */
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

/** The requesters whose reads must see an uncommitted entry. All peers count as one writer. */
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
