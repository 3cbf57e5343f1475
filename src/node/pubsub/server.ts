/** What the pub/sub commands ask of the node. */

import { CHANNEL_BYTES_MAX } from '../../core/access/channels.ts';
import { WORK } from '../../core/budget/budget.ts';
import { latin1 } from '../../core/commands/arguments.ts';
import { type PubSub, type Reach, type Tally, TOPIC } from '../../core/protocol/resp/pubsub.ts';
import type { Topics } from './topics.ts';
import type { CountingView, PubsubView } from './view.ts';

/** A request is parsed in one slice. Beyond this work, further patterns are not counted. */
const MATCHING_WORK_MAX = 4 * 1024 * 1024;

/** The topics of this node, and of each peer that has subscribers. */
export function allTopics(
  { pubsub: { subscribers, remotes } }: CountingView,
  reach: Reach = 'cluster',
): Topics[] {
  const all = subscribers.topics.bytes > 0 ? [subscribers.topics] : [];
  if (reach === 'node') return all;
  for (const { topics } of remotes.byNode.values()) if (topics.bytes > 0) all.push(topics);
  return all;
}

/** Returns false if it has not tried all patterns. */
export function countMatches(topics: Topics, channel: Uint8Array, tally: Tally): boolean {
  for (const pattern of topics.byKind[TOPIC.PATTERN]!.values()) {
    if (tally.matching >= MATCHING_WORK_MAX) return false;
    if (pattern.matches(channel)) tally.receivers += pattern.count;
    tally.matching += pattern.takeWork();
  }
  return true;
}

/** `getNode` is asked only when a command runs, because the node holds the result. */
export const pubSubServer = (getNode: () => PubsubView): PubSub => ({
  change(listener, change) {
    const { changes, subscribers } = getNode().pubsub;
    getNode().usesPubSub = true;
    changes.add(subscribers.enter(listener), change);
  },
  changeNow(listener, change, out) {
    const node = getNode();
    node.usesPubSub = true;
    node.pubsub.changes.makeNow(node, node.pubsub.subscribers.enter(listener), change, out);
  },
  leave({ connection }) {
    const { subscribers } = getNode().pubsub;
    const subscriber = subscribers.byConnection.get(connection);
    if (subscriber !== undefined) subscribers.leave(subscriber);
  },
  checkRights({ connection }) {
    const { subscribers } = getNode().pubsub;
    const subscriber = subscribers.byConnection.get(connection);
    if (subscriber !== undefined) subscribers.checkRights(subscriber);
  },
  countReceivers(isShard, channel, tally) {
    const all = allTopics(getNode());
    if (all.length === 0 || channel.length > CHANNEL_BYTES_MAX) return;
    const name = latin1(channel);
    tally.matching += WORK.STEP * name.length;
    for (const topics of all) {
      tally.receivers += topics.countOf(isShard ? TOPIC.SHARD : TOPIC.CHANNEL, name);
      if (!isShard) countMatches(topics, channel, tally);
    }
  },
  countSubscribers: (kind, name, reach) =>
    allTopics(getNode(), reach).reduce((sum, topics) => sum + topics.countOf(kind, name), 0),
  names: (kind, reach) => allTopics(getNode(), reach).map(({ byKind }) => byKind[kind]!),
});
