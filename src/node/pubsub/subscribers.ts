/** This node's subscribers, and what each has subscribed to. */
import { allowsName } from '../../core/access/channels.ts';
import type { Rights } from '../../core/access/rights.ts';
import { isSentinelTopic } from '../../core/access/strangers.ts';
import { type Budget, WORK } from '../../core/budget/budget.ts';
import type { RespWriter } from '../../core/commands/writer.ts';
import {
  type Change,
  type Listener,
  TOPIC,
  TOPIC_KINDS,
  type TopicKind,
  writeConfirmation,
} from '../../core/protocol/resp/pubsub.ts';
import { mayRun } from '../../core/protocol/resp/table.ts';
import type { ConnectionId } from '../../ports/net.ts';
import { bytesOf, type Topic, Topics } from './topics.ts';

/** The command that subscribes to each kind of `TOPIC`. */
const SUBSCRIBING = ['subscribe', 'psubscribe', 'ssubscribe'] as const;

/** One connection may use this part of the node's memory for subscriptions. */
const CONNECTIONS_AT_LIMIT = 4;
const CLOSE_WORK = 16 * WORK.KEY;

/** lagging: its messages queued up in the node. gap: the node has missed entries. */
const CLOSE_REASONS = ['slow', 'lagging', 'gap', 'no-leader', 'rights'] as const;
export type CloseReason = (typeof CLOSE_REASONS)[number];

export class Subscriber {
  readonly listener: Listener;
  readonly names: readonly Set<string>[] = TOPIC_KINDS.map(() => new Set());
  /** The sum of `bytesOf` over `names`. So 0 means that it has no subscription. */
  bytes = 0;
  /** The rights against which its subscriptions were last checked. */
  rights: Rights;
  /** The change that it waits for, and whether the reply to it is among its pieces. */
  change: Change | null = null;
  isAnswered = false;
  /** The connection is closed after that reply. */
  isLastReply = false;
  /** The reply to its first change has been sent. */
  wasAnswered = false;
  /** What it gets next (outgoing.ts), and whether that must wait. */
  pieces: Uint8Array[] = [];
  pieceBytes = 0;
  isHeld = false;
  /** The protocols in which its pieces were encoded, with one bit for each. */
  pieceProtocols = 0;
  /** It has no pieces and gets none. It is among `leaving` until its subscriptions are gone. */
  hasLeft = false;
  /** Not null: its connection is still to be closed. */
  closedFor: CloseReason | null = null;

  constructor(listener: Listener) {
    this.listener = listener;
    this.rights = listener.login.rights;
  }
}

export interface SubscriberEvents {
  /** A topic's count has changed. */
  changed(topic: Topic): void;
  left(subscriber: Subscriber): void;
}

export class Subscribers {
  readonly topics = new Topics();
  /** All subscribers, including those that wait for their first subscription. */
  readonly byConnection = new Map<ConnectionId, Subscriber>();
  readonly leaving = new Set<Subscriber>();
  /** The setting `sentinel-without-login` is on. */
  #admitsStrangers = false;
  subscriptions = 0;
  bytes = 0;
  readonly closed = Object.fromEntries(CLOSE_REASONS.map((reason) => [reason, 0])) as Record<
    CloseReason,
    number
  >;
  /** The inverse of the subscribers' `names`. A set has `topic.count` members, at least one. */
  readonly #byTopic = new Map<Topic, Set<Subscriber>>();
  readonly #bytesMax: number;
  readonly #events: SubscriberEvents;

  constructor(bytesMax: number, events: SubscriberEvents) {
    this.#bytesMax = bytesMax;
    this.#events = events;
  }

  enter(listener: Listener): Subscriber {
    const subscriber = this.byConnection.get(listener.connection) ?? new Subscriber(listener);
    this.byConnection.set(listener.connection, subscriber);
    return subscriber;
  }

  of(topic: Topic): Iterable<Subscriber> {
    return this.#byTopic.get(topic) ?? [];
  }

  hasRoom(subscriber: Subscriber, { kind, isAdding, names }: Change): boolean {
    if (!isAdding) return true;
    let added = 0;
    for (const name of new Set(names)) {
      if (!subscriber.names[kind]!.has(name)) added += bytesOf(kind, name);
    }
    const ownMax = this.#bytesMax / CONNECTIONS_AT_LIMIT;
    return this.bytes + added <= this.#bytesMax && subscriber.bytes + added <= ownMax;
  }

  /** Makes the change, and writes its confirmations. It yields its work after each name. */
  *apply(subscriber: Subscriber, change: Change, out: RespWriter): Generator<number, void> {
    const { kind, isAdding } = change;
    const own = subscriber.names[kind]!;
    if (change.names.length === 0 && own.size === 0) {
      writeConfirmation(out, change, null, subscriber.names);
    }
    for (const name of change.names.length === 0 ? own : change.names) {
      // The rights may have changed since the command was checked.
      if (isAdding && !this.#mayAdd(subscriber, kind, name)) this.close(subscriber, 'rights');
      if (subscriber.hasLeft) return;
      if (own.has(name) !== isAdding) this.#toggle(subscriber, kind, name);
      subscriber.listener.subscriptions = subscriber.bytes > 0 ? subscriber.names : null;
      writeConfirmation(out, change, name, subscriber.names);
      yield 2 * WORK.KEY + WORK.STEP * name.length;
    }
  }

  #mayAdd({ listener: { login } }: Subscriber, kind: TopicKind, name: string): boolean {
    if (login.user !== null) return allowsName(login.rights, name, kind === TOPIC.PATTERN);
    return this.#admitsStrangers && login.proof !== 'ended' && isSentinelTopic(name);
  }

  /** Sets whether clients may subscribe without a login. If not, it closes those that have done so. */
  admitStrangers(isOn: boolean): void {
    this.#admitsStrangers = isOn;
    for (const subscriber of isOn ? [] : this.byConnection.values()) {
      if (subscriber.listener.login.user === null) this.close(subscriber, 'rights');
    }
  }

  #toggle(subscriber: Subscriber, kind: TopicKind, name: string): void {
    const own = subscriber.names[kind]!;
    const step = own.delete(name) ? -1 : 1;
    const topic = this.topics.set(kind, name, this.topics.countOf(kind, name) + step);
    const subscribers = this.#byTopic.get(topic) ?? new Set();
    if (step > 0) {
      own.add(name);
      this.#byTopic.set(topic, subscribers.add(subscriber));
    } else subscribers.delete(subscriber);
    if (topic.count === 0) this.#byTopic.delete(topic);
    subscriber.bytes += step * bytesOf(kind, name);
    this.bytes += step * bytesOf(kind, name);
    this.subscriptions += step;
    this.#events.changed(topic);
  }

  /** Checks the subscriptions again if the subscriber's user has changed, or it has logged in as another. */
  checkRights(subscriber: Subscriber): void {
    const { rights } = subscriber.listener.login;
    if (rights === subscriber.rights) return;
    subscriber.rights = rights;
    for (const kind of rights.isAll ? [] : TOPIC_KINDS) {
      const maySubscribe = mayRun(rights, SUBSCRIBING[kind]);
      for (const name of subscriber.names[kind]!) {
        if (maySubscribe && allowsName(rights, name, kind === TOPIC.PATTERN)) continue;
        this.close(subscriber, 'rights');
        return;
      }
    }
  }

  /** The connection has closed, was reset, or has ended its last subscription. */
  leave(subscriber: Subscriber): void {
    const { listener } = subscriber;
    if (this.byConnection.get(listener.connection) !== subscriber) return;
    this.byConnection.delete(listener.connection);
    listener.subscriptions = null;
    this.#end(subscriber);
  }

  /** Closes the subscriber. Once it would miss a message, it must get no later one. */
  close(subscriber: Subscriber, reason: CloseReason): void {
    if (subscriber.hasLeft) return;
    subscriber.closedFor = reason;
    this.closed[reason]++;
    this.#end(subscriber);
  }

  closeTopic(topic: Topic, reason: CloseReason): void {
    for (const subscriber of this.of(topic)) this.close(subscriber, reason);
  }

  /** Closes the subscribers, except those that wait for their first subscription and so have missed nothing. */
  closeAll(reason: CloseReason): void {
    for (const subscriber of this.byConnection.values()) {
      if (subscriber.bytes > 0) this.close(subscriber, reason);
    }
  }

  #end(subscriber: Subscriber): void {
    subscriber.hasLeft = true;
    this.leaving.add(subscriber);
    this.#events.left(subscriber);
  }

  /** Closes the connections of those that have left, and removes their subscriptions. */
  removeLeavers(budget: Budget, disconnect: (subscriber: Subscriber) => void): void {
    for (const subscriber of this.leaving) {
      if (budget.isSpent) return;
      if (subscriber.closedFor !== null) {
        budget.spent += CLOSE_WORK;
        disconnect(subscriber);
        subscriber.closedFor = null;
      }
      for (const kind of TOPIC_KINDS) {
        for (const name of subscriber.names[kind]!) {
          if (budget.isSpent) return;
          budget.spent += 2 * WORK.KEY;
          this.#toggle(subscriber, kind, name);
        }
      }
      this.leaving.delete(subscriber);
    }
  }
}
