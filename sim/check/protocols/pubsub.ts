/** Invariants of one node's pub/sub. They hold between the turns of a serving node. */
import { assert } from '../../../src/base/assert.ts';
import { TOPIC_KINDS } from '../../../src/core/protocol/resp/pubsub.ts';
import { mayGetNotifications } from '../../../src/node/pubsub/keyspace.ts';
import type { PubSubState } from '../../../src/node/pubsub/state.ts';
import type { Subscriber } from '../../../src/node/pubsub/subscribers.ts';
import { bytesOf } from '../../../src/node/pubsub/topics.ts';
import type { PubsubView } from '../../../src/node/pubsub/view.ts';

export function checkPubSub({ pubsub, config }: PubsubView): void {
  const { subscribers, outgoing, fanOut } = pubsub;
  assert(pubsub.published.length === 0, 'delivery', 'a message was left behind by its turn');
  assert(fanOut.queuedBytes <= 2 * config.messageBytesMax, 'queue-bound', 'too many messages');
  let [bytes, pieceBytes] = [0, 0];
  for (const subscriber of subscribers.leaving) bytes += subscriber.bytes;
  for (const subscriber of subscribers.byConnection.values()) {
    checkSubscriber(pubsub, subscriber);
    if (!subscribers.leaving.has(subscriber)) bytes += subscriber.bytes;
    pieceBytes += subscriber.pieceBytes;
  }
  assert(bytes === subscribers.bytes, 'memory-bound', 'miscounted bytes of subscriptions');
  assert(pieceBytes === outgoing.bytes, 'memory-bound', 'miscounted bytes of pushes');
  checkTopics(pubsub);
}

function checkSubscriber({ subscribers, isListening }: PubSubState, subscriber: Subscriber): void {
  const { names, bytes, pieces, hasLeft } = subscriber;
  assert(!hasLeft || pieces.length === 0, 'delivery', 'a push for a subscriber that has left');
  assert(hasLeft || bytes === 0 || isListening, 'delivery', 'the stores report no messages');
  const isForgotten = hasLeft && bytes > 0 && !subscribers.leaving.has(subscriber);
  assert(!isForgotten, 'memory-bound', 'a subscriber has left and keeps its subscriptions');
  const isOwed = subscriber.change !== null || !subscriber.isAnswered;
  assert(isOwed, 'delivery', 'a confirmation without a change');
  let counted = 0;
  for (const kind of TOPIC_KINDS) for (const name of names[kind]!) counted += bytesOf(kind, name);
  assert(counted === bytes, 'memory-bound', 'miscounted bytes of a subscriber');
}

/** The topics are the inverse of the subscribers' names: each receiver has the name, and none lacks. */
function checkTopics({ subscribers, keyspace }: PubSubState): void {
  let [bytes, notified] = [0, 0];
  for (const topic of subscribers.topics.all()) {
    let count = 0;
    for (const { names } of subscribers.of(topic)) {
      assert(names[topic.kind]!.has(topic.name), 'delivery', 'a receiver that has unsubscribed');
      count++;
    }
    assert(count > 0 && count === topic.count, 'delivery', 'miscounted receivers of a topic');
    assert(keyspace.has(topic) === mayGetNotifications(topic), 'delivery', 'a misfiled topic');
    bytes += count * bytesOf(topic.kind, topic.name);
    notified += Number(keyspace.has(topic));
  }
  assert(bytes === subscribers.bytes, 'delivery', 'a subscription that no topic has');
  assert(notified === keyspace.size, 'memory-bound', 'an ended topic still gets notifications');
}
