/**
 * A leader with a stalled disk transfers leadership. Otherwise its heartbeats would keep it leader
 * and followers would commit its entries, but it could answer no client: it applies only entries on
 * its own disk.
 *
 * 1. The disk is stalled when one write has waited two election timeouts, for I/O or for space. The
 *    timer restarts after a pause of the process.
 * 2. The target must have more of the log than this node. If all disks are slow, the leader stays.
 * 3. A transfer that fails within one election timeout is retried after two.
 */
import { type Millis, millis } from '../base/units.ts';
import { stepRaft } from './drain.ts';
import type { Group } from './group.ts';
import type { NodeState } from './state.ts';
import { successorIn } from './successor.ts';

const STALLED_TIMEOUTS = 2;

/** The oldest pending WAL write, and since when it has been waiting. */
export interface DiskPace {
  /** The ticket of the oldest write that is not durable; 0: none. */
  owed: number;
  since: Millis;
  lookedAt: Millis;
  isStalled: boolean;
}

export const newDiskPace = (): DiskPace => ({
  owed: 0,
  since: millis(0),
  lookedAt: millis(0),
  isStalled: false,
});

function oldestOwed(groups: readonly Group[]): number {
  let oldest = 0;
  for (const { tickets } of groups) {
    const ticket = tickets[0]?.node ?? 0;
    if (ticket > 0 && (oldest === 0 || ticket < oldest)) oldest = ticket;
  }
  return oldest;
}

/** Called every turn. */
export function leaveStalledOffices(node: NodeState): void {
  const { wal, pace, now } = node;
  if (wal === null || node.phase !== 'serving') return;
  const owed = oldestOwed(node.groups);
  if (now - pace.lookedAt >= node.config.electionTimeoutMs) pace.since = now;
  pace.lookedAt = now;
  if (owed === 0 || owed !== pace.owed) {
    pace.owed = owed;
    pace.since = now;
    pace.isStalled = false;
    return;
  }
  if (now - pace.since < STALLED_TIMEOUTS * node.config.electionTimeoutMs) return;
  pace.since = now;
  pace.isStalled = true;
  for (const group of node.groups) {
    const successor = successorIn(node, group);
    if (successor === null || successor.matchIndex <= group.raft.durableIndex) continue;
    if (group.raft.leading!.transfer !== null) continue;
    stepRaft(node, group, { kind: 'transfer', target: successor.member });
  }
}
