/**
 * Steps a group's Raft machine and processes the lists of its outbox in order.
 *
 * Records join the turn's WAL append. Messages that depend on them are held until they are durable.
 * Other output is stored in the group for later steps of the turn.
 */

import type { RaftEvent } from '../../core/raft/event.ts';
import { ENTRY_OVERHEAD_BYTES } from '../../core/raft/log.ts';
import type { ProposalOutcome } from '../../core/raft/out.ts';
import { raft } from '../../core/raft/step.ts';
import { requestHousekeeping, wake } from '../common.ts';
import type { Group } from '../group.ts';
import { sendOnLinks } from './express.ts';
import type { RaftStepView } from './view.ts';

/** Events that need housekeeping only if they change the role, the leader or what it demands. */
const isRoutine = ({ kind }: RaftEvent): boolean =>
  kind === 'message' ||
  kind === 'synced' ||
  kind === 'propose' ||
  kind === 'read' ||
  kind === 'tell-commit' ||
  kind === 'tick' ||
  kind === 'unload';

export function stepRaft(node: RaftStepView, group: Group, event: RaftEvent): ProposalOutcome {
  wake(node, group);
  const out = group.raftOut;
  out.clear();
  const { role, leader, currentTerm, demanded } = group.raft;
  raft.step(group.raft, event, node.now, out);
  const isSame =
    role === group.raft.role &&
    leader === group.raft.leader &&
    currentTerm === group.raft.currentTerm &&
    demanded === group.raft.demanded;
  if (!isSame || !isRoutine(event) || out.snapshotsWanted.length > 0) requestHousekeeping(node);
  node.readerGuard.afterRaftStep(group.raft);
  node.observer?.stepped(group.raft, event, out);
  if (out.records.length > 0) {
    for (const record of out.records) {
      node.records.push(record);
      if (record.kind !== 'entry') continue;
      node.reservedBytes += record.bytes.length;
      node.appendedBytes += record.bytes.length + ENTRY_OVERHEAD_BYTES;
    }
    group.unsynced.turnTicket = out.ticket;
  }
  for (const message of out.sendNow) sendOnLinks(node, group, event, message);
  for (const held of out.sendAfter) group.unsynced.held.hold(held);
  if (out.applyThrough > group.applyThrough) group.applyThrough = out.applyThrough;
  for (const read of out.readsSafe) group.readRounds.confirmed.push(read);
  for (const id of out.readsRefused) group.readRounds.refused.push(id);
  for (const member of out.snapshotsWanted) group.install.targets.push(member);
  return out.proposal;
}
