/**
 * Pub/sub. step.ts has its part of a turn.
 * sim/check/protocols/pubsub.ts has the invariants.
 *
 * PUBLISH is a write. So the log orders a group's messages, and every node gets each of them once.
 * A node hands them to its own subscribers, who are not replicated. Peers learn only how many there
 * are of each *topic* (a channel or a pattern), for the replies to PUBLISH and PUBSUB.
 *
 * A subscriber gets every message from its confirmation on. Redis' protocol cannot report a gap, so
 * a subscriber that would miss a message loses its connection instead.
 */

import { clearList } from '../../base/lists.ts';
import type { Published } from '../../core/engine/messages.ts';
import type { NodeConfig } from '../config.ts';
import type { MessageReaders } from '../feeds/state.ts';
import { Changes } from './changes.ts';
import { CountSender } from './count-sender.ts';
import { FanOut } from './fan-out.ts';
import { mayGetNotifications } from './keyspace.ts';
import { Outgoing } from './outgoing.ts';
import { Remotes } from './remotes.ts';
import { ScriptInterests } from './script-interests.ts';
import { type CloseReason, Subscribers } from './subscribers.ts';
import type { Topic } from './topics.ts';

export interface PubSubState extends MessageReaders {
  readonly subscribers: Subscribers;
  readonly changes: Changes;
  /** True whenever a connection has a subscription. */
  isListening: boolean;
  readonly keyspace: ReadonlySet<Topic>;
  readonly fanOut: FanOut;
  readonly outgoing: Outgoing;
  readonly countSender: CountSender;
  readonly remotes: Remotes;
  readonly interests: ScriptInterests;
  closeAll(reason: CloseReason): void;
}

export function newPubSub({ subscriptionBytesMax, messageBytesMax }: NodeConfig): PubSubState {
  const outgoing = new Outgoing();
  const keyspace = new Set<Topic>();
  const subscribers: Subscribers = new Subscribers(subscriptionBytesMax, {
    changed: (topic) => {
      countSender.noteChange(topic);
      if (topic.count === 0) keyspace.delete(topic);
      else if (mayGetNotifications(topic)) keyspace.add(topic);
    },
    left: (subscriber) => outgoing.drop(subscriber),
  });
  const countSender = new CountSender(subscribers.topics);
  const fanOut = new FanOut(subscribers, outgoing, messageBytesMax);
  const published: Published[] = [];
  return {
    subscribers,
    changes: new Changes(),
    published,
    isListening: false,
    keyspace,
    fanOut,
    outgoing,
    countSender,
    remotes: new Remotes(),
    interests: new ScriptInterests(),
    // The queued messages go too, so that a subscription which is queued among them starts later.
    closeAll(reason) {
      subscribers.closeAll(reason);
      fanOut.dropMessages();
      clearList(published);
    },
  };
}
