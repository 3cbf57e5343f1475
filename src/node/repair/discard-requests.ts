/**
 * A leader approves a damaged store's request to be discarded (docs/internals/architecture.md#repair)
 * when:
 *
 * 1. Every committed entry is durable on a quorum without that store. The group is then no worse
 *    off than after losing one disk. A new leader knows what is committed once its first entry is.
 * 2. That quorum has acknowledged a round that started after the request. This proves that it
 *    follows no other leader; a clock could not, after a pause. The damaged node takes no part in
 *    Raft meanwhile, so no later commit relies on its store.
 */

import { ZERO_INDEX } from '../../base/units.ts';
import { CHANNEL } from '../../core/protocol/peer-frame.ts';
import { matchOf } from '../../core/raft/commit.ts';
import { isFormed } from '../../core/raft/configurations.ts';
import { findProgress } from '../../core/raft/progress.ts';
import { hasQuorum } from '../../core/raft/quorum.ts';
import { currentConfiguration, type RaftState } from '../../core/raft/state.ts';
import { encodeDiscard, REPAIR_TYPE } from '../../core/repair/codec.ts';
import type { Member } from '../../core/types.ts';
import type { Group, PendingDiscard } from '../group.ts';
import { stepRaft } from '../replication/step-raft.ts';
import type { RepairView } from './view.ts';

/** The damaged node repeats its request. A new round starts only if none is pending for it. */
export function noteDiscardRequest(
  node: RepairView,
  group: Group,
  from: Member,
  nonce: number,
): void {
  const { leading } = group.raft;
  if (leading === null) return;
  const isSame = (request: PendingDiscard): boolean =>
    request.nonce === nonce && request.leading === leading;
  const known = group.membership.discardRequests.find((request) => request.from.id === from.id);
  if (known !== undefined && isSame(known)) return;
  const { round } = leading;
  stepRaft(node, group, { kind: 'read', id: group.readRounds.nextId++, minIndex: ZERO_INDEX });
  if (leading.round === round) return;
  group.membership.discardRequests = group.membership.discardRequests.filter(
    (request) => request !== known,
  );
  group.membership.discardRequests.push({ from, nonce, leading, round: leading.round });
}

export function answerDiscardRequests(node: RepairView): void {
  for (const group of node.awake) {
    if (group.membership.discardRequests.length === 0) continue;
    group.membership.discardRequests = group.membership.discardRequests.filter((request) => {
      if (request.leading !== group.raft.leading) return false;
      if (!isSafeToDiscard(group.raft, request)) return true;
      approveDiscard(node, group, request);
      return false;
    });
  }
}

function approveDiscard(node: RepairView, group: Group, { from, nonce }: PendingDiscard): void {
  const groupCount = group.store.settings?.groupCount ?? 0;
  if (groupCount === 0) return;
  const head = { channel: CHANNEL.REPAIR, type: REPAIR_TYPE.DISCARD_APPROVAL, group: group.id };
  node.peers!.send(from, head, [encodeDiscard({ nonce, groupCount })]);
}

function isSafeToDiscard(raft: RaftState, { from, leading, round }: PendingDiscard): boolean {
  if (!isFormed(raft) || raft.commitIndex < leading.noopIndex) return false;
  return hasQuorum(currentConfiguration(raft), (member) => {
    if (member.id === from.id) return false;
    if (matchOf(member, raft) < raft.commitIndex) return false;
    if (member.id === raft.config.self.id) return true;
    return (findProgress(leading, member)?.ackedRound ?? 0) >= round;
  });
}
