/**
 * Rebuilds a group's state from the leader's snapshot while replication continues.
 *
 * The state is lost (its snapshot is unreadable) or wrong (it differs from the majority's). The
 * group is quarantined meanwhile; core/raft/quarantine.ts says what it may still do and why. An
 * older local snapshot cannot help. It is deleted, with the log after it, once the newer snapshot's
 * mark is durable.
 */

import { type LogIndex, logIndex, millis } from '../../base/units.ts';
import { CHANNEL } from '../../core/protocol/peer-frame.ts';
import { encodeIndex, REPAIR_TYPE } from '../../core/repair/codec.ts';
import { newestInstalled } from '../../core/snapshots/state.ts';
import type { Member } from '../../core/types.ts';
import { type Group, isLeading, type Rebuild } from '../group.ts';
import { refuseUnrunReads } from '../reads/leader-reads.ts';
import { stepRaft } from '../replication/step-raft.ts';
import type { RaftStepView } from '../replication/view.ts';
import { refuse } from '../requests/replies.ts';
import type { RepairView } from './view.ts';

const REQUEST_MS = 500;

export function beginRebuild(
  node: RaftStepView,
  group: Group,
  code: Rebuild['code'],
  detail: string,
): void {
  group.rebuild = { code, detail, isCatchUp: false, requestAt: node.now, minIndex: logIndex(0) };
  for (const { reads } of group.readRounds.safe) refuse(node, reads.rows, 'UNAVAILABLE');
  group.readRounds.safe = [];
  refuseUnrunReads(node, group);
  stepRaft(node, group, { kind: 'quarantine' });
}

/** Raft enters quarantine by itself when the leader's log contradicts entries that we applied. */
export function rebuildIfQuarantined(node: RaftStepView, group: Group): void {
  const { raft, rebuild, store } = group;
  // A replica that catches up is in quarantine already, so only its applied index shows that.
  const isNew = rebuild === null || (rebuild.isCatchUp && raft.appliedIndex < store.appliedIndex);
  if (!raft.isQuarantined || !isNew) return;
  group.applyThrough = raft.appliedIndex;
  const detail = `the leader has a different log after index ${raft.commitIndex}`;
  beginRebuild(node, group, 'STATE_DIVERGED', detail);
}

export function tickRebuilds(node: RepairView): void {
  for (const group of node.awake) {
    const { rebuild } = group;
    if (rebuild === null || node.now < rebuild.requestAt) continue;
    rebuild.requestAt = millis(node.now + REQUEST_MS);
    const { leaderMember } = group.raft;
    if (leaderMember === null || rebuild.isCatchUp) continue;
    const head = { channel: CHANNEL.REPAIR, type: REPAIR_TYPE.SNAPSHOT, group: group.id };
    node.peers!.send(leaderMember, head, [encodeIndex(neededIndex(group))]);
  }
}

/**
 * The oldest usable snapshot index: the log starts after it. It may still advance if a local
 * snapshot was nearly saved when the rebuild began.
 */
export const neededIndex = ({ raft, rebuild }: Group): LogIndex =>
  logIndex(Math.max(raft.snapshotIndex, rebuild?.minIndex ?? 0));

/** Sends our newest snapshot to a member that lost its state, or takes one if it is too old. */
export function answerSnapshotRequest(group: Group, to: Member, minIndex: LogIndex): void {
  if (!isLeading(group)) return;
  const newest = newestInstalled(group.files);
  if (newest !== null && newest.index >= minIndex) group.install.targets.push(to);
  else group.saving.isWanted = true;
}
