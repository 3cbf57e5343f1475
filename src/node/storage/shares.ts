/**
 * Several groups share a node's log and its memory, and none may take them from the others.
 *
 * 1. The entries of a group that cannot take a snapshot stay in the log. The log's limit grows by
 *    them, enough for the WAL to copy them forward. So the other groups do not notice.
 * 2. Its leader refuses its writes once they are more than an eighth of the usual limit.
 * 3. Uncommitted entries have one limit for all groups. At it, those above their share are refused.
 */

import { bytesBetween, lastIndex } from '../../core/raft/log.ts';
import { isSaving } from '../../core/snapshots/state.ts';
import { type CommonView, hasSeveralGroups, wake } from '../common.ts';
import { awaitsConfirmation, type Group, isLeading } from '../group.ts';
import { uncommittedBytes } from './log-credit.ts';
import { maySnapshot } from './log-limits.ts';

const PINNED_SHARE = 8;
/** Less than this share needs no allowance. */
const LITTLE_SHARE = 256;

function isStuck({ now }: CommonView, group: Group): boolean {
  if (awaitsConfirmation(group)) return now >= group.saving.confirmation!.waitUntil;
  return !maySnapshot(group);
}

/** Rule 1. The allowance ends with the group's next snapshot, which frees the entries. */
export function notePinnedLogs(node: CommonView): void {
  for (const group of node.groups) {
    const { raft, saving } = group;
    const { log, snapshotIndex } = raft;
    if (isStuck(node, group)) {
      const bytes = bytesBetween(log, snapshotIndex, lastIndex(log));
      const isLittle = bytes * LITTLE_SHARE < node.config.logDiskBytesMax;
      if (!isLittle) wake(node, group);
      saving.pinned = isLittle ? null : { bytes, snapshotIndex };
    } else if (saving.pinned?.snapshotIndex !== snapshotIndex) saving.pinned = null;
    else if (!isSaving(group.files)) saving.isWanted = true;
  }
}

/** Whether a leader's next entry would take more than its group's share of the log (rules 2 and 3). */
export function exceedsShare(node: CommonView, group: Group, bytes: number): boolean {
  if (!hasSeveralGroups(node)) return false;
  const { logDiskBytesMax, uncommittedBytesMax } = node.config;
  const pinnedBytes = group.saving.pinned?.bytes ?? 0;
  if (pinnedBytes * PINNED_SHARE > logDiskBytesMax && isStuck(node, group)) return true;
  const ownBytes = group.raft.leading?.uncommittedBytes ?? 0;
  if (ownBytes === 0 || uncommittedBytes(node) + bytes <= uncommittedBytesMax) return false;
  return ownBytes * node.groups.filter(isLeading).length > uncommittedBytesMax;
}
