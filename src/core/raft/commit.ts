/**
 * Advances the commit index and the applied index.
 *
 * 1. A leader commits an entry of its own term once it is durable on a quorum (§3.6.2). The
 *    leader's log counts like any other, up to its durable index.
 * 2. A node applies only entries that are durable locally, so its state is never ahead of its log.
 */
import { assert } from '../../base/assert.ts';
import { type LogIndex, ZERO_INDEX } from '../../base/units.ts';
import { sameMember } from '../members.ts';
import type { Durability, Member } from '../types.ts';
import { bytesBetween, lastIndex, termAt } from './log.ts';
import type { RaftOut } from './out.ts';
import { findProgress } from './progress.ts';
import { quorumIndex } from './quorum.ts';
import { confirmReads } from './reads.ts';
import { currentConfiguration, type RaftState } from './state.ts';

/** Whether a log with durability `kept` counts towards a quorum. */
export function doesCount({ durability }: RaftState, kept: Durability): boolean {
  return kept !== 'unsafe' || durability === 'unsafe';
}

function ownMatch(state: RaftState): LogIndex {
  return doesCount(state, state.kept) ? state.durableIndex : ZERO_INDEX;
}

/** The highest index known to be durable on `member`. */
export function matchOf(member: Member, state: RaftState): LogIndex {
  if (sameMember(member, state.config.self)) return ownMatch(state);
  return findProgress(state.leading!, member)?.matchIndex ?? (0 as LogIndex);
}

/** The highest index known to be durable on a quorum, at the current durability level. */
function heldIndex(state: RaftState): LogIndex {
  return quorumIndex(currentConfiguration(state), matchOf, state);
}

/**
 * Whether a quorum has all committed entries at the current durability, which may have been raised
 * since.
 */
export function isCommitHeld(state: RaftState): boolean {
  return state.leading !== null && heldIndex(state) >= state.commitIndex;
}

export function advanceCommit(state: RaftState, out: RaftOut): void {
  const leading = state.leading;
  if (leading === null) return;
  const index = heldIndex(state);
  if (index <= state.commitIndex) return;
  if (termAt(state.log, index) !== state.currentTerm) return;
  leading.uncommittedBytes -= bytesBetween(state.log, state.commitIndex, index);
  commitThrough(state, out, index);
  confirmReads(state, out);
}

/** Marks all entries through `index` as committed. Idempotent. */
export function commitThrough(state: RaftState, out: RaftOut, index: LogIndex): void {
  assert(index <= lastIndex(state.log), 'index-order', 'committed beyond the log');
  if (index > state.commitIndex) state.commitIndex = index;
  applyCommitted(state, out);
}

export function applyCommitted(state: RaftState, out: RaftOut): void {
  const through = Math.min(state.commitIndex, state.durableIndex) as LogIndex;
  if (through <= state.appliedIndex) return;
  state.appliedIndex = through;
  out.applyThrough = through;
}
