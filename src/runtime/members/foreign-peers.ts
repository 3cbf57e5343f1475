/** The listed peers that belong to another cluster. */
import type { NodeId } from '../../base/units.ts';
import type { CallersView } from '../../node/membership/view.ts';
import type { NodeFacts } from '../node-facts.ts';
import type { PeerLink } from '../peers/link.ts';
import { foreignCallerText } from './standing.ts';

export type ForeignFacts = CallersView & NodeFacts<'cluster' | 'foreign'>;

export type AnsweredLink = Pick<PeerLink, 'endpoint' | 'answer'>;

/**
 * Returns their clusters by id. A node that does not list this one sends no frames, so only the answer
 * to a link's greeting shows its cluster. Older versions name theirs only in frames.
 */
export function foreignPeers(
  node: ForeignFacts,
  links: readonly AnsweredLink[],
): Map<NodeId, string> {
  const foreign = new Map<NodeId, string>(node.foreign);
  if (node.cluster === null) return foreign;
  for (const { endpoint, answer } of links) {
    if (answer?.from.node !== endpoint.id || answer.cluster === null) continue;
    if (answer.cluster === node.cluster) foreign.delete(endpoint.id);
    else foreign.set(endpoint.id, answer.cluster);
  }
  return foreign;
}

export const listOf = (ids: readonly NodeId[]): string =>
  `node ${[...ids].sort((left, right) => left - right).join(', node ')}`;

/** Describes the peers or the caller that belong to another cluster; null: there are none. */
export function foreignText(
  node: ForeignFacts,
  links: readonly AnsweredLink[] = [],
): string | null {
  const foreign = foreignPeers(node, links);
  if (foreign.size === 0) return foreignCallerText(node);
  const ids = [...foreign.keys()];
  const clusters = [...new Set(foreign.values())].sort();
  return (
    `WRONG_CLUSTER: this store belongs to cluster ${node.cluster}, but ${listOf(ids)} to ` +
    `${clusters.join(', ')}; one of them was started on another cluster's directory or address`
  );
}
