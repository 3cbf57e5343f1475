/** The listed peers that belong to another cluster. */
import type { NodeId } from '../../base/units.ts';
import type { NodeState } from '../../node/state.ts';
import type { PeerLink } from '../peers/link.ts';

export type AnsweredLink = Pick<PeerLink, 'endpoint' | 'answer'>;

/**
 * Returns their clusters by id. A node that does not list this one sends no frames, so only the answer
 * to a link's greeting shows its cluster. Older versions name theirs only in frames.
 */
export function foreignPeers(node: NodeState, links: readonly AnsweredLink[]): Map<NodeId, string> {
  const foreign = new Map<NodeId, string>(node.foreign);
  if (node.cluster === null) return foreign;
  for (const { endpoint, answer } of links) {
    if (answer?.from.node !== endpoint.id || answer.cluster === null) continue;
    if (answer.cluster === node.cluster) foreign.delete(endpoint.id);
    else foreign.set(endpoint.id, answer.cluster);
  }
  return foreign;
}
