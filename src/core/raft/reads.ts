/**
 * Linearizable reads without a log entry (ReadIndex, thesis §6.4).
 *
 * 1. The read index is the largest of: the commit index on arrival, this term's no-op, and the last
 *    write that the read must see. Until the no-op commits, the leader may not know of older
 *    commits. A write beyond the leader's log was truncated, so no read waits for it.
 * 2. A quorum confirms the read by replying to a round that started after the read arrived. A reply
 *    to an earlier round proves nothing: another leader may have been elected while it was in
 *    flight.
 * 3. The read runs once its index is applied. A leader that steps down refuses all unconfirmed
 *    reads.
 * 4. A lease replaces the round. It also confirms the earlier reads, so that none is overtaken.
 */
import type { LogIndex, Millis } from '../../base/units.ts';
import { sameMember } from '../members.ts';
import type { Member } from '../types.ts';
import type { RaftEvent } from './event.ts';
import { holdsLease, isConfirmed } from './lease.ts';
import { lastIndex } from './log.ts';
import type { RaftOut } from './out.ts';
import { hasQuorum } from './quorum.ts';
import { heartbeatToAll } from './replicate.ts';
import { currentConfiguration, type RaftState } from './state.ts';

export function receiveRead(
  state: RaftState,
  out: RaftOut,
  read: Extract<RaftEvent, { kind: 'read' }>,
  now: Millis,
): void {
  const leading = state.leading;
  if (leading === null || leading.reads.length >= state.config.readsMax) {
    out.readsRefused.push(read.id);
    return;
  }
  const seen = Math.min(read.minIndex, lastIndex(state.log));
  const index = Math.max(state.commitIndex, leading.noopIndex, seen) as LogIndex;
  const isLeased = read.wall !== undefined && holdsLease(state, read.wall, now);
  if (isLeased) leading.leasedRound = leading.round;
  else leading.round++;
  leading.reads.push({ id: read.id, round: leading.round, index });
  if (!isLeased) heartbeatToAll(state, out, leading, 0);
  confirmReads(state, out);
}

/** Releases the reads that a quorum has confirmed and whose index is committed. */
export function confirmReads(state: RaftState, out: RaftOut): void {
  const leading = state.leading;
  if (leading === null || leading.reads.length === 0) return;
  const waiting = leading.reads;
  leading.reads = [];
  for (const read of waiting) {
    const isProven = read.round <= leading.leasedRound || isConfirmed(state, leading, read.round);
    if (read.index <= state.commitIndex && isProven) {
      out.readsSafe.push({ id: read.id, index: read.index });
    } else {
      leading.reads.push(read);
    }
  }
}

/**
 * Whether the commit index serves reads that arrived at `member` before it said that it is in our
 * term. If the two of us are a quorum, no later leader had been elected by then.
 */
export function isConfirmedWith(state: RaftState, member: Member): boolean {
  if (state.leading === null || state.commitIndex < state.leading.noopIndex) return false;
  const isKnown = (voter: Member) =>
    sameMember(voter, state.config.self) || sameMember(voter, member);
  return hasQuorum(currentConfiguration(state), isKnown);
}

/** Refuses the reads whose index is not committed. */
export function endReads({ leading, commitIndex }: RaftState, out: RaftOut): void {
  if (leading === null) return;
  for (const { id, index } of leading.reads) if (index > commitIndex) out.readsRefused.push(id);
  leading.reads = leading.reads.filter(({ index }) => index <= commitIndex);
}
