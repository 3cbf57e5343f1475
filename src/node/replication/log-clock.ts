/**
 * Keeps log time running when the clocks are set back. Log time is the voters' median plus an offset,
 * which the leader changes through the log.
 *
 * 1. The leader expects log time to advance with its monotonic clock. A new leader expects at least
 *    the previous stamp.
 * 2. If a quorum's clocks are behind that, the offset grows by the difference.
 * 3. If the clocks jump ahead while there is an offset, the offset shrinks. Otherwise, clocks that were
 *    wrongly set back would expire keys early once they are corrected. A new leader cannot tell a
 *    jump from downtime. It assumes a jump only if the clocks alone have reached the previous stamp.
 */

import { getU64, isSafeU64, putU64 } from '../../base/bytes.ts';
import { millis } from '../../base/units.ts';
import { SINCE } from '../../core/capabilities.ts';
import { encodeCommand, newCommandView, readCommand } from '../../core/command.ts';
import { hasCapability } from '../../core/engine/databases.ts';
import { ENTRY_HEADER_BYTES, ENTRY_KIND, entryKind } from '../../core/entry.ts';
import { controlEntriesAfter } from '../../core/raft/log.ts';
import { clusterTime, isQuorumBefore, nextStamp, previousStamp } from '../../core/raft/time.ts';
import { OPERATION } from '../../core/types.ts';
import type { CommonView } from '../common.ts';
import type { Group } from '../group.ts';
import { entryOf } from '../group-state/batch.ts';
import { stepRaft } from './step-raft.ts';
import type { ReplicationView } from './view.ts';

/** A smaller step back only pauses log time. */
const STEP_MS_MIN = 2_000;

/** The stamp that an entry written now would get; a follower knows only what it has applied. */
export function stampOf(node: CommonView, group: Group): number {
  const { leading } = group.raft;
  return leading === null
    ? group.store.logTime
    : nextStamp(group.raft, leading, node.wall, node.now);
}

/** For how long a leader's log time will stand still, because the clocks are behind it or unknown. */
export function pauseOf(node: CommonView, group: Group): number {
  const leading = group.raft.leading!;
  const median = clusterTime(group.raft, leading, node.wall, node.now);
  return stampOf(node, group) - Math.max(median, leading.stampFloor);
}

/** Runs before a turn's proposals. Without an offset it checks only once for each heartbeat. */
export function followClocks(node: ReplicationView, group: Group): void {
  const { raft, logClock: clock } = group;
  const { leading } = raft;
  if (leading === null) return;
  if (clock.term !== raft.currentTerm) beginTerm(group);
  if (
    clock.offset === 0 &&
    (node.now < clock.checkAt || !hasCapability(group.store, SINCE.clockOffset))
  )
    return;
  const median = clusterTime(raft, leading, node.wall, node.now);
  if (median === 0) return;
  clock.checkAt = millis(node.now + node.config.heartbeatMs);
  const expected = Math.max(previousStamp(raft), (clock.reading ?? 0) + node.now);
  const offset = offsetFor(node, group, { median, expected });
  const isBehind = median + offset < expected - STEP_MS_MIN;
  const time = isBehind ? expected : median + offset;
  leading.stampFloor = offset > 0 || clock.offset > 0 ? time : 0;
  clock.reading = time - node.now;
  if (offset !== clock.offset && proposeOffset(node, group, offset)) clock.offset = offset;
}

function beginTerm({ raft, store, logClock: clock }: Group): void {
  clock.term = raft.currentTerm;
  clock.offset = store.clockOffset;
  clock.reading = null;
  clock.checkAt = millis(0);
  const command = newCommandView();
  for (const entry of controlEntriesAfter(raft.log, store.appliedIndex)) {
    if (entryKind(entry) !== ENTRY_KIND.COMMANDS) continue;
    if (!readCommand(entry, ENTRY_HEADER_BYTES, entry.length, command)) continue;
    const isClock = command.operation === OPERATION.CLOCK && command.valueBytes === 8;
    if (isClock && isSafeU64(entry, command.valueAt)) clock.offset = getU64(entry, command.valueAt);
  }
}

/**
 * The offset from the quorum's clocks to the log's time. It grows if they fall behind, and shrinks
 * if they jump ahead (rules 2 and 3).
 */
function offsetFor(
  { wall, now }: ReplicationView,
  { raft, logClock: { offset, reading } }: Group,
  { median, expected }: { readonly median: number; readonly expected: number },
): number {
  const fitting = Math.max(0, expected - median);
  if (fitting > offset + STEP_MS_MIN) {
    return isQuorumBefore(raft, expected - offset - STEP_MS_MIN, wall, now) ? fitting : offset;
  }
  if (fitting >= offset - STEP_MS_MIN) return offset;
  if (fitting <= STEP_MS_MIN) return 0;
  return reading === null ? offset : fitting;
}

function proposeOffset(node: ReplicationView, group: Group, offset: number): boolean {
  const value = new Uint8Array(8);
  putU64(value, 0, offset);
  const command = encodeCommand({ operation: OPERATION.CLOCK, value });
  const bytes = entryOf(command);
  const proposal = { entryKind: ENTRY_KIND.COMMANDS, count: 1, bytes, wall: node.wall };
  return stepRaft(node, group, { kind: 'propose', ...proposal }).kind === 'accepted';
}
