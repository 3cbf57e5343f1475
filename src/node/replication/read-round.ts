/** The start of a read round, for the leader's own reads and for the barrier's questions. */

import type { LogIndex } from '../../base/units.ts';
import { type Group, usesLeases } from '../group.ts';
import { stepRaft } from './step-raft.ts';
import type { RaftStepView } from './view.ts';

/** Asks Raft to confirm reads that arrived before this turn began. Returns the round's id. */
export function startReadRound(node: RaftStepView, group: Group, minIndex: LogIndex): number {
  const id = group.readRounds.nextId++;
  if (usesLeases(group)) stepRaft(node, group, { kind: 'read', id, minIndex, wall: node.wall });
  else stepRaft(node, group, { kind: 'read', id, minIndex });
  return id;
}
