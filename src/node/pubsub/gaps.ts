/** Closes all subscribers when this node cannot give them every message. */
import { clearList } from '../../base/lists.ts';
import type { Group } from '../group.ts';
import { isCutOff } from '../metrics/leader-contact.ts';
import type { NodeState } from '../state.ts';
import type { CloseReason } from './subscribers.ts';

/** A node is behind if a committed entry is not applied after this many request timeouts. */
const BEHIND_TIMEOUTS = 2;

/** The queued messages go too, so that a subscription which is queued among them starts later. */
export function closeSubscribers({ pubsub }: NodeState, reason: CloseReason): void {
  pubsub.subscribers.closeAll(reason);
  pubsub.fanOut.dropMessages();
  clearList(pubsub.published);
}

/** Why this node cannot serve subscribers now, or null. */
export function faultOf(node: NodeState): CloseReason | null {
  const { groups, now, config } = node;
  if (groups.some(({ rebuild }) => rebuild !== null)) return 'gap';
  if (isCutOff(node)) return 'no-leader';
  const overdueAt = now - BEHIND_TIMEOUTS * config.requestTimeoutMs;
  const isBehind = ({ store, freshness: { goal } }: Group): boolean =>
    store.appliedIndex < goal.index && (goal.since ?? now) < overdueAt;
  return groups.some(isBehind) ? 'lagging' : null;
}
