/**
 * Starts a leadership transfer. Raft refuses proposals while it runs, so Redis clients' requests
 * wait meanwhile: here (requests/route.ts), or at the follower that forwards them
 * (forwarding/leader.ts).
 */
import type { Member } from '../../core/types.ts';
import type { Group } from '../group.ts';
import { proposeGroup } from '../requests/propose.ts';
import type { NodeState } from '../state.ts';
import { stepRaft } from './step-raft.ts';

export function transferLeadership(node: NodeState, group: Group, target: Member): void {
  // These requests are accepted already.
  proposeGroup(node, group);
  stepRaft(node, group, { kind: 'transfer', target });
}
