/** A node's state for pub/sub. step.ts is the place to begin reading. */
import type { Published } from '../../core/commands/publish.ts';
import type { NodeConfig } from '../config.ts';
import { Changes } from './changes.ts';
import { FanOut } from './fan-out.ts';
import { mayGetNotifications } from './keyspace.ts';
import { Links } from './links.ts';
import { Outgoing } from './outgoing.ts';
import { Remotes } from './remotes.ts';
import { Subscribers } from './subscribers.ts';
import type { Topic } from './topics.ts';

export interface PubSubState {
  readonly subscribers: Subscribers;
  readonly changes: Changes;
  /** The stores add their committed messages to it, while there are subscribers. */
  readonly published: Published[];
  isListening: boolean;
  /** The topics that keyspace notifications can reach. */
  readonly keyspace: ReadonlySet<Topic>;
  readonly fanOut: FanOut;
  readonly outgoing: Outgoing;
  readonly links: Links;
  readonly remotes: Remotes;
}

export function newPubSub({ subscriptionBytesMax, messageBytesMax }: NodeConfig): PubSubState {
  const outgoing = new Outgoing();
  const keyspace = new Set<Topic>();
  const subscribers: Subscribers = new Subscribers(subscriptionBytesMax, {
    changed: (topic) => {
      links.noteChange(topic);
      if (topic.count === 0) keyspace.delete(topic);
      else if (mayGetNotifications(topic)) keyspace.add(topic);
    },
    left: (subscriber) => outgoing.drop(subscriber),
  });
  const links = new Links(subscribers.topics);
  return {
    subscribers,
    changes: new Changes(),
    published: [],
    isListening: false,
    keyspace,
    fanOut: new FanOut(subscribers, outgoing, messageBytesMax),
    outgoing,
    links,
    remotes: new Remotes(),
  };
}
