/** Closes all subscribers when this node cannot give them every message. */
import { clearList } from '../../base/lists.ts';
import { CATALOG_GROUP } from '../../core/types.ts';
import { faultOf as faultOfGroup } from '../feeds/progress.ts';
import type { NodeState } from '../state.ts';
import type { CloseReason } from './subscribers.ts';

/** The queued messages go too, so that a subscription which is queued among them starts later. */
export function closeSubscribers({ pubsub }: NodeState, reason: CloseReason): void {
  pubsub.subscribers.closeAll(reason);
  pubsub.fanOut.dropMessages();
  clearList(pubsub.published);
}

/** Why this node cannot serve subscribers now, or null. A group without a leader publishes nothing. */
export function faultOf(node: NodeState): CloseReason | null {
  for (const route of node.routes) {
    const fault = faultOfGroup(node, route);
    if (fault !== null && (fault !== 'no-leader' || route.id === CATALOG_GROUP)) return fault;
  }
  return node.routes.length === 0 ? 'no-leader' : null;
}
