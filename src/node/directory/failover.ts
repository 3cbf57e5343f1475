/** SENTINEL FAILOVER makes the leader of group 0 transfer its leadership. */
import type { FailoverAnswer } from '../../core/protocol/resp/directory.ts';
import { CATALOG_GROUP, type Member } from '../../core/types.ts';
import { findGroup, wake } from '../common.ts';
import { type Group, isLeading, isTransferring } from '../group.ts';
import { transferLeadership } from '../leadership/transfer.ts';
import { chooseTransferTarget } from '../leadership/transfer-target.ts';
import { isUp } from './topology.ts';
import type { DirectoryView } from './view.ts';

/** Returns group 0 if this node leads it, and is not handing it over already. */
function steadilyLed(node: DirectoryView): Group | null {
  const group = findGroup(node, CATALOG_GROUP);
  return group !== null && isLeading(group) && !isTransferring(group) ? group : null;
}

function successorIn(node: DirectoryView, group: Group): Member | null {
  const isEligible = (member: Member): boolean =>
    isUp(node, member.id) && (node.roster.wishFor(member) ?? 'voter') === 'voter';
  return chooseTransferTarget(node, group, isEligible)?.member ?? null;
}

/** It only notes the wish, because a transfer must not begin while the turn's requests are routed. */
export function requestFailover(node: DirectoryView): FailoverAnswer {
  const group = steadilyLed(node);
  if (group === null || node.directory.isFailoverWanted) return 'INPROG';
  if (successorIn(node, group) === null) return 'NOGOODSLAVE';
  node.directory.isFailoverWanted = true;
  return 'OK';
}

export function startFailover(node: DirectoryView): void {
  node.directory.isFailoverWanted = false;
  const group = steadilyLed(node);
  const successor = group === null ? null : successorIn(node, group);
  if (group === null || successor === null) return;
  wake(node, group);
  transferLeadership(node, group, successor);
}
