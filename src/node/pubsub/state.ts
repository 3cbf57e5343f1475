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
import { MessageRoom } from '../feeds/entry-messages.ts';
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

export class PubSubState implements MessageReaders {
  readonly subscribers: Subscribers;
  readonly changes = new Changes();
  readonly published: Published[] = [];
  /** True whenever a connection has a subscription. */
  isListening = false;
  readonly keyspace = new Set<Topic>();
  readonly room: MessageRoom;
  readonly fanOut: FanOut;
  readonly outgoing = new Outgoing();
  readonly countSender: CountSender;
  readonly remotes = new Remotes();
  readonly interests = new ScriptInterests();

  constructor({ subscriptionBytesMax, messageBytesMax }: NodeConfig) {
    this.subscribers = new Subscribers(subscriptionBytesMax, {
      changed: (topic) => {
        this.countSender.noteChange(topic);
        if (topic.count === 0) this.keyspace.delete(topic);
        else if (mayGetNotifications(topic)) this.keyspace.add(topic);
      },
      left: (subscriber) => this.outgoing.drop(subscriber),
    });
    this.countSender = new CountSender(this.subscribers.topics);
    this.room = new MessageRoom(messageBytesMax);
    this.fanOut = new FanOut(this.subscribers, this.outgoing, this.room);
  }

  /** The queued messages go too, so that a subscription which is queued among them starts later. */
  closeAll(reason: CloseReason): void {
    this.subscribers.closeAll(reason);
    this.fanOut.dropMessages();
    clearList(this.published);
  }
}
