/**
 * Quarantine: the member's *state* is lost or wrong, but its log is intact.
 *
 * 1. It still appends, acknowledges and votes. These depend only on the log and the hard state, and
 *    a snapshot covers only entries that were already committed.
 * 2. It steps down and does not campaign, because a leader serves reads and snapshots from its
 *    state.
 * 3. Quarantine ends when a snapshot that matches the log replaces the state. The snapshot also
 *    supplies the configuration at its index, because ours may have come from the lost data.
 * 4. If a majority of an `unsafe` cluster loses power, it forgets committed entries. A member that
 *    still has them follows the leader's log anyway, so its state belongs to another history.
 */
import { assert } from '../../base/assert.ts';
import type { LogIndex, Millis } from '../../base/units.ts';
import type { SnapshotMeta } from '../types.ts';
import { rebaseConfigurations } from './configurations.ts';
import { termAt } from './log.ts';
import type { RaftOut } from './out.ts';
import { snapshotTaken } from './snapshot.ts';
import type { RaftState } from './state.ts';
import { becomeFollower } from './step-down.ts';

export function quarantine(state: RaftState, out: RaftOut, now: Millis): void {
  state.isQuarantined = true;
  if (state.role !== 'follower') becomeFollower(state, out, state.currentTerm, now);
}

/**
 * The leader has a different entry at `index`, which we had committed (rule 4). Returns false if
 * our snapshot covers it too. Then only a newer snapshot from the leader can replace it.
 */
export function abandonFrom(state: RaftState, index: LogIndex): boolean {
  const kept = Math.max(index - 1, state.snapshotIndex) as LogIndex;
  state.isQuarantined = true;
  state.commitIndex = kept;
  state.appliedIndex = Math.min(state.appliedIndex, kept) as LogIndex;
  return index > state.snapshotIndex;
}

/**
 * Whether a local snapshot that was just renamed into place belongs to a history that we have since
 * abandoned (rule 4). A rename in flight cannot be cancelled.
 */
export function isFromAbandonedHistory(state: RaftState, { index, term }: SnapshotMeta): boolean {
  if (index <= state.snapshotIndex) return false;
  const isBeyond = state.isQuarantined && index > state.appliedIndex;
  return isBeyond || termAt(state.log, index) !== term;
}

/** Whether the snapshot plus the log after it can rebuild the state at the applied index. */
export function isJoined(state: RaftState, { index, term }: SnapshotMeta): boolean {
  const isWithin = index >= state.snapshotIndex && index <= state.appliedIndex;
  return isWithin && termAt(state.log, index) === term;
}

/** The state was restored from a snapshot at or below the applied index. */
export function stateRebuilt(
  state: RaftState,
  out: RaftOut,
  { meta, stamp }: { readonly meta: SnapshotMeta; readonly stamp: number },
  now: Millis,
): void {
  const { index, configuration } = meta;
  assert(state.isQuarantined, 'internal', 'a healthy state was replaced');
  assert(isJoined(state, meta), 'index-order', 'the state does not match the log');
  if (index === state.log.baseIndex) state.baseStamp = stamp;
  rebaseConfigurations(state, index, configuration);
  snapshotTaken(state, out, { index, keptMax: { entries: 0, bytes: 0 } }, now);
  state.isQuarantined = false;
}
