/** Metrics of this node's subscribers. */
import { Counter, Gauge, type Registry } from 'prom-client';
import { publishedMessages } from '../../core/store/state.ts';
import type { NodeState } from '../../node/state.ts';

export function registerPubSubMetrics(registry: Registry, node: NodeState): void {
  const { subscribers, fanOut, outgoing } = node.pubsub;
  const registers = [registry];
  const gauge = (name: string, help: string, read: () => number): Gauge =>
    new Gauge({
      name,
      help,
      registers,
      collect() {
        this.set(read());
      },
    });
  const counter = (name: string, help: string, read: () => number): Counter =>
    new Counter({
      name,
      help,
      registers,
      collect() {
        this.reset();
        this.inc(read());
      },
    });
  gauge(
    'apex_pubsub_subscribers',
    'Connections that subscribe.',
    () => subscribers.byConnection.size,
  );
  gauge(
    'apex_pubsub_subscriptions',
    'Their channels and patterns.',
    () => subscribers.subscriptions,
  );
  gauge(
    'apex_pubsub_queued_bytes',
    'Messages that wait for their turn to be sent.',
    () => fanOut.queuedBytes + outgoing.bytes,
  );
  counter('apex_pubsub_messages_total', 'Published messages that this node has applied.', () =>
    node.groups.reduce((sum, { store }) => sum + publishedMessages(store), 0),
  );
  counter(
    'apex_pubsub_deliveries_total',
    'Messages for subscribers, one per subscription.',
    () => fanOut.deliveries,
  );
  new Counter({
    name: 'apex_pubsub_subscribers_closed_total',
    help: 'Subscribers closed because they would have missed a message, or lost a right.',
    labelNames: ['reason'],
    registers,
    collect() {
      this.reset();
      for (const [reason, count] of Object.entries(subscribers.closed)) this.inc({ reason }, count);
    },
  });
}
