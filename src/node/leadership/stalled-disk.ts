/**
 * A leader with a stalled disk transfers leadership. Otherwise its heartbeats would keep it leader
 * and followers would commit its entries, but it could answer no client: it applies only entries on
 * its own disk.
 *
 * 1. The disk is stalled when a write has waited two election timeouts, for I/O or for space, and no
 *    flush has finished meanwhile. One turn's write can take many flushes: with `strict`, one for
 *    each entry. The timer restarts after a pause of the process.
 * 2. The target must have more of the log than this node. If all disks are slow, the leader stays.
 * 3. A transfer that fails within one election timeout is retried after two.
 */

import { millis } from '../../base/units.ts';
import { LOG_START, type Position } from '../../core/wal/flush.ts';
import { requestHousekeeping } from '../common.ts';
import type { Group } from '../group.ts';
import { transferAtOnce } from './transfer.ts';
import { chooseTransferTarget } from './transfer-target.ts';
import type { LeadershipView } from './view.ts';

const STALLED_TIMEOUTS = 2;

/** The oldest pending WAL write, and since when it has been waiting. */
export class DiskProgress {
  /** The ticket of the oldest write that is not durable; 0: none. */
  pendingTicket = 0;
  /** The end of the last finished flush. Each flush has its own object. */
  doneEnd: Position = LOG_START;
  since = millis(0);
  checkedAt = millis(0);
  isStalled = false;
}

function oldestPendingTicket(groups: readonly Group[]): number {
  let oldest = 0;
  for (const { unsynced } of groups) {
    const { tickets } = unsynced;
    const ticket = tickets[0]?.node ?? 0;
    if (ticket > 0 && (oldest === 0 || ticket < oldest)) oldest = ticket;
  }
  return oldest;
}

/** Called every turn. */
export function transferIfDiskStalled(node: LeadershipView): void {
  const { wal, diskProgress, now } = node;
  if (wal === null || node.phase !== 'serving') return;
  const pendingTicket = oldestPendingTicket(node.awake);
  if (now - diskProgress.checkedAt >= node.config.electionTimeoutMs) diskProgress.since = now;
  diskProgress.checkedAt = now;
  const hasFlushed = wal.doneEnd !== diskProgress.doneEnd;
  if (hasFlushed || pendingTicket === 0 || pendingTicket !== diskProgress.pendingTicket) {
    diskProgress.pendingTicket = pendingTicket;
    diskProgress.doneEnd = wal.doneEnd;
    diskProgress.since = now;
    diskProgress.isStalled = false;
    return;
  }
  if (now - diskProgress.since < STALLED_TIMEOUTS * node.config.electionTimeoutMs) return;
  diskProgress.since = now;
  diskProgress.isStalled = true;
  requestHousekeeping(node);
  for (const group of node.groups) {
    const target = chooseTransferTarget(node, group);
    if (target === null || target.matchIndex <= group.raft.durableIndex) continue;
    if (group.raft.leading!.transfer !== null) continue;
    transferAtOnce(node, group, target.member);
  }
}
