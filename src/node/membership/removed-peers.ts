/**
 * Where peers need certificates, a node refuses the ids that its record has as removed (ADR 0027).
 *
 * 1. It takes no frame from such an id, and its host refuses the id's connections.
 * 2. It still sends the record to the id's last address, so that the node learns of its removal.
 * 3. It hears an id that is still a voter in one of its groups, because that vote may be needed.
 * 4. While the node was down, the id may have been added again, and all other members that the node
 *    knows may have left. So a node that cannot catch up after its start stops refusing until it has
 *    caught up. After that it never stops, or a partition would let a removed node in.
 */
import type { NodeId } from '../../base/units.ts';
import { currentConfiguration } from '../../core/raft/state.ts';
import { keepLink } from './follow.ts';
import type { CallersView, MembershipView } from './view.ts';

/** Rule 4 applies this many election timeouts after the first refusal. */
const STRANDED_TIMEOUTS = 40;

/** Whether only an admin may bring this id back. */
export const isBarred = (node: CallersView, id: NodeId): boolean =>
  node.roster.removedIds.includes(id);

export const refusesPeer = (node: CallersView, id: NodeId): boolean =>
  node.config.arePeersCertified && isBarred(node, id) && !isStranded(node) && !hasVote(node, id);

const isStranded = ({ memberWatch, now, config }: CallersView): boolean =>
  !memberWatch.hasCaughtUp &&
  now - (memberWatch.firstRefusalAt ?? now) >= STRANDED_TIMEOUTS * config.electionTimeoutMs;

const hasVote = ({ groups }: CallersView, id: NodeId): boolean =>
  groups.some(({ raft }) => {
    const { voters, outgoing } = currentConfiguration(raft);
    return [...voters, ...outgoing].some((voter) => voter.id === id);
  });

/** A leader's heartbeat alone must not end rule 4: the record that lists that leader may come later. */
export function noteCatchUp({ memberWatch }: MembershipView, isCaughtUp: boolean): void {
  memberWatch.hasCaughtUp ||= isCaughtUp;
}

/** A frame or a connection of the removed node `id` was refused. */
export function noteRefusedPeer(node: MembershipView, id: NodeId): void {
  if (node.phase !== 'serving' && node.phase !== 'repairing') return;
  node.memberWatch.firstRefusalAt ??= node.now;
  node.memberWatch.told.delete(id);
  keepLink(node, id);
}
