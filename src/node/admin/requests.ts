/** Carries out an operator's requests. */

import { unreachable } from '../../base/assert.ts';
import { logIndex, ZERO_INDEX } from '../../base/units.ts';
import { ENTRY_KIND } from '../../core/entry.ts';
import { currentConfiguration } from '../../core/raft/state.ts';
import { findGroup, wake } from '../common.ts';
import type { AdminRequest } from '../contract.ts';
import { readForArchive } from '../entries/reads.ts';
import { type Group, isLeading } from '../group.ts';
import { entryOf } from '../group-state/batch.ts';
import { transferLeadership } from '../leadership/transfer.ts';
import { beginStopping } from '../lifecycle/stopping.ts';
import { checkLevel, levelSetBy } from '../replication/feature-level.ts';
import { stepRaft } from '../replication/step-raft.ts';
import { stepFiles } from '../snapshots/snapshots.ts';
import type { AdminView } from './view.ts';

export function runAdminRequest(node: AdminView, request: AdminRequest): void {
  if (request.kind === 'stop') {
    beginStopping(node);
    return;
  }
  if (request.kind === 'read-log') {
    readForArchive(node, request);
    return;
  }
  const group = findGroup(node, request.group);
  if (group === null) return;
  wake(node, group);
  switch (request.kind) {
    case 'transfer': {
      const { voters } = currentConfiguration(group.raft);
      const target = voters.find(({ id }) => id === request.target);
      if (target !== undefined && isLeading(group)) transferLeadership(node, group, target);
      break;
    }
    case 'snapshot':
      group.saving.isWanted = true;
      break;
    case 'snapshot-through':
      group.saving.backupIndex = Math.max(group.saving.backupIndex, request.index);
      break;
    case 'export':
      group.saving.exportIndex = logIndex(request.index);
      break;
    case 'pin':
      stepFiles(node, group, { ...request, index: logIndex(request.index) });
      break;
    case 'confirm':
      stepRaft(node, group, { kind: 'read', id: group.readRounds.nextId++, minIndex: ZERO_INDEX });
      break;
    case 'propose':
      for (const command of request.commands) propose(node, group, command);
      break;
    case 'reconfigure': {
      const { voters, learners } = request;
      stepRaft(node, group, { kind: 'reconfigure', voters, learners, wall: node.wall });
      break;
    }
    default:
      unreachable(request);
  }
}

/** Proposes an entry that has no requester. */
function propose(node: AdminView, group: Group, command: Uint8Array): void {
  const bytes = entryOf(command);
  if (checkLevel(node, group, levelSetBy(bytes)) !== null) return;
  const entryKind = ENTRY_KIND.COMMANDS;
  stepRaft(node, group, { kind: 'propose', entryKind, count: 1, bytes, wall: node.wall });
}
