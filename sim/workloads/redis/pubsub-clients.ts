/**
 * Redis clients that publish numbered messages, and others that subscribe to them at any node.
 * check/deliveries.ts judges what arrives. Their requests are not in the history.
 */
import type { NodeId } from '../../../src/base/units.ts';
import { type RespReply, textOf } from '../../../src/core/protocol/resp/client.ts';
import { DeliveryCheck, type Message, type Subscription } from '../../check/deliveries.ts';
import { violate } from '../../check/online/violate.ts';
import { NAMED_CHANNELS } from '../../check/reference/subscribers.ts';
import { recur } from '../../run/recur.ts';
import type { Scenario } from '../../scenarios/scenario.ts';
import type { Stream } from '../../world/streams.ts';
import { eventKind } from '../../world/trace.ts';
import { Caller } from './caller.ts';

const PUBSUB_EVENT = eventKind('pubsub');
/** Mean intervals between the steps of these clients. 0: the run has none. */
const INTERVALS_MS = [0, 40, 120, 300];
const MESSAGES_MAX = 600;
const PUBLISHERS = 2;
const SUBSCRIBERS = 4;

const SHARD_CHANNEL = '{s}';
const CHANNELS = [...NAMED_CHANNELS, SHARD_CHANNEL];
/** The prefix of the command, the name, and the channels that it stands for. */
const TOPICS: readonly (readonly [string, string, readonly string[]])[] = [
  ...NAMED_CHANNELS.map((name) => ['', name, [name]] as const),
  ['P', '{m?}', ['{m0}', '{m1}']],
  ['P', '*m1}*', ['{m1}']],
  ['S', SHARD_CHANNEL, [SHARD_CHANNEL]],
];

interface Subscriber {
  readonly caller: Caller;
  readonly node: NodeId;
  readonly subscriptions: Map<string, Subscription>;
}

export class PubSubClients {
  readonly #scenario: Scenario;
  readonly #stream: Stream;
  readonly #check = new DeliveryCheck();
  readonly #publishers: (Caller | null)[] = new Array(PUBLISHERS).fill(null);
  readonly #subscribers: (Subscriber | null)[] = new Array(SUBSCRIBERS).fill(null);
  #isOver = false;

  constructor(scenario: Scenario) {
    this.#scenario = scenario;
    this.#stream = scenario.world.streams.stream('pubsub');
  }

  start(meanMs = this.#stream.pick(INTERVALS_MS)): void {
    const stream = this.#stream;
    recur({ scheduler: this.#scenario.world.scheduler, kind: PUBSUB_EVENT, stream, meanMs }, () => {
      if (this.#isOver || this.#check.published >= MESSAGES_MAX) return 'over';
      this.#stepPublisher(stream.below(PUBLISHERS));
      this.#stepSubscriber(stream.below(SUBSCRIBERS));
      return 'again';
    });
  }

  end(): void {
    this.#isOver = true;
    for (const caller of this.#publishers) caller?.disconnect();
  }

  /** Once the nodes work again, each of their subscribers gets the rest or is closed. */
  finish(isLive: boolean): void {
    const scenario = this.#scenario;
    const open = this.#subscribers.filter((it) => it !== null);
    const awaited = open.filter(({ node }) => isLive && scenario.reachable.includes(node));
    // Only a client that sends learns that its node has lost power.
    for (const { caller } of awaited) if (caller.isIdle) caller.send(['PING']);
    const isServed = ({ caller, subscriptions }: Subscriber): boolean =>
      caller.isOver ||
      [...subscriptions.values()].every((it) => this.#check.missing(it).length === 0);
    const isDone = scenario.wait(() => awaited.every(isServed), { stepUs: 50_000 });
    scenario.check(isDone, 'a subscriber is neither served nor closed', 'delivery');
    for (const { caller } of open) caller.disconnect();
  }

  #stepPublisher(at: number): void {
    const caller = this.#publishers[at] ?? null;
    if (caller === null || caller.isOver) {
      this.#publishers[at] = new Caller(
        this.#scenario,
        this.#stream.pick(this.#scenario.reachable),
      );
    } else if (caller.isOverdue) caller.disconnect();
    else if (caller.isIdle) this.#publish(caller);
  }

  #publish(caller: Caller): void {
    const stream = this.#stream;
    const channel = stream.pick(CHANNELS);
    const messages = Array.from({ length: stream.pick([1, 1, 2, 5]) }, () =>
      this.#check.publish(channel),
    );
    const wordsOf = ({ id }: Message): string[] => {
      const padding = stream.permille(50) ? 4_200 : 0;
      return [channel === SHARD_CHANNEL ? 'SPUBLISH' : 'PUBLISH', channel, `${id}`.padEnd(padding)];
    };
    const form = stream.pick(['alone', 'alone', 'transaction', 'aborted']);
    if (form === 'alone') {
      for (const message of messages) caller.send(wordsOf(message), this.#settle([message]));
      return;
    }
    if (form === 'aborted') {
      // The key is in the channel's group.
      caller.send(['WATCH', channel]);
      caller.send(['SET', channel, 'v', 'PX', '2000']);
    }
    caller.send(['MULTI']);
    for (const message of messages) caller.send(wordsOf(message));
    caller.send(['EXEC'], this.#settle(messages));
  }

  #settle(messages: readonly Message[]): (reply: RespReply) => void {
    return (reply) => {
      if (textOf(reply)?.startsWith('UNCERTAIN') === true) return;
      const isDone = reply.kind === ':' || reply.items.length > 0;
      for (const message of messages) {
        if (isDone) this.#check.acknowledge(message);
        else this.#check.refuse(message);
      }
    };
  }

  #stepSubscriber(at: number): void {
    const stream = this.#stream;
    const subscriber = this.#subscribers[at] ?? null;
    if (subscriber === null || subscriber.caller.isOver) {
      const node = stream.pick(this.#scenario.reachable);
      const fresh = { caller: new Caller(this.#scenario, node), node, subscriptions: new Map() };
      fresh.caller.onPush = (reply) => this.#takeMessage(fresh, reply);
      this.#subscribers[at] = fresh;
      return;
    }
    const { caller, subscriptions } = subscriber;
    if (caller.isOverdue || stream.permille(20)) caller.disconnect();
    else if (!caller.isIdle) return;
    else if (subscriptions.size === 0) {
      if (stream.permille(500)) caller.send(['HELLO', '3']);
      this.#toggle(subscriber);
    } else if (stream.permille(250)) this.#toggle(subscriber);
    else if (stream.permille(100)) caller.send(['PING']);
  }

  #toggle({ caller, subscriptions }: Subscriber): void {
    const [prefix, name, channels] = this.#stream.pick(TOPICS);
    const known = subscriptions.get(name);
    if (known !== undefined) {
      this.#check.unsubscribe(known);
      caller.send([`${prefix}UNSUBSCRIBE`, name], (reply) => {
        if (reply.kind === '-') return;
        subscriptions.delete(name);
        const [missed] = this.#check.missing(known, known.endedAt);
        if (missed !== undefined) violate('delivery', `${name} is left without ${missed.id}`);
      });
      return;
    }
    const subscription = this.#check.subscribe(name, channels);
    subscriptions.set(name, subscription);
    caller.send([`${prefix}SUBSCRIBE`, name], (reply) => {
      if (reply.kind === '-') subscriptions.delete(name);
      else this.#check.confirm(subscription);
    });
  }

  /** False: the reply is no message. */
  #takeMessage({ subscriptions }: Subscriber, { items }: RespReply): boolean {
    const words = items.map((item) => textOf(item) ?? '');
    if (words[0]?.endsWith('message') !== true) return false;
    const subscription = subscriptions.get(words[1]!);
    if (subscription === undefined) violate('delivery', `a message for ${words[1]} is unasked`);
    this.#scenario.cluster.probes.sometimes('message-received', true);
    this.#check.receive(subscription, words.at(-2)!, Number(words.at(-1)));
    return true;
  }
}
