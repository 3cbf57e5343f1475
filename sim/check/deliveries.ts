/**
 * Checks what subscribers get against what publishers have sent and were told.
 *
 * 1. A message arrives once, after the confirmation, and only if its PUBLISH may have committed.
 * 2. It was not acknowledged before the SUBSCRIBE was sent.
 * 3. On one channel, all subscribers see the same message follow another.
 * 4. None is missing that was sent after the confirmation, and acknowledged before a received one
 *    was sent. At the end, and before UNSUBSCRIBE is confirmed, no acknowledged one is missing.
 */
import { violate } from './online/violate.ts';

const NEVER = Number.POSITIVE_INFINITY;

/** Times count the events of this checker. */
export interface Message {
  readonly id: number;
  readonly channel: string;
  readonly sentAt: number;
  acknowledgedAt: number;
  isRefused: boolean;
  isReceived: boolean;
  next: Message | null;
}

export interface Subscription {
  readonly name: string;
  readonly channels: readonly string[];
  readonly sentAt: number;
  confirmedAt: number;
  /** When UNSUBSCRIBE was sent. */
  endedAt: number;
  readonly received: Set<Message>;
  readonly lastByChannel: Map<string, Message>;
}

function fail({ name }: Subscription, what: string): never {
  violate('delivery', `a subscriber of ${name} ${what}`);
}

export class DeliveryCheck {
  readonly #messages: Message[] = [];
  #now = 0;

  get published(): number {
    return this.#messages.length;
  }

  publish(channel: string): Message {
    const times = { sentAt: ++this.#now, acknowledgedAt: NEVER };
    const id = this.#messages.length;
    const message = { id, channel, ...times, isRefused: false, isReceived: false, next: null };
    this.#messages.push(message);
    return message;
  }

  acknowledge(message: Message): void {
    message.acknowledgedAt = ++this.#now;
  }

  refuse(message: Message): void {
    message.isRefused = true;
    if (message.isReceived)
      violate('delivery', `message ${message.id} is refused, but was sent on`);
  }

  /** `channels`: those that the name stands for. */
  subscribe(name: string, channels: readonly string[]): Subscription {
    const times = { sentAt: ++this.#now, confirmedAt: NEVER, endedAt: NEVER };
    return { name, channels, ...times, received: new Set(), lastByChannel: new Map() };
  }

  confirm(subscription: Subscription): void {
    subscription.confirmedAt = ++this.#now;
  }

  unsubscribe(subscription: Subscription): void {
    subscription.endedAt = ++this.#now;
  }

  receive(subscription: Subscription, channel: string, id: number): void {
    const message = this.#messages[id];
    if (message?.channel !== channel || !subscription.channels.includes(channel)) {
      fail(subscription, `gets a message that nobody sent to it on ${channel}`);
    }
    if (subscription.confirmedAt === NEVER) fail(subscription, `gets ${id} unconfirmed`);
    if (message.isRefused) fail(subscription, `gets ${id}, which was refused`);
    if (subscription.received.has(message)) fail(subscription, `gets ${id} twice`);
    if (message.acknowledgedAt < subscription.sentAt) fail(subscription, `gets the older ${id}`);
    const last = subscription.lastByChannel.get(channel);
    if (last !== undefined) this.#checkOrder(subscription, last, message);
    const missed = this.missing(subscription, message.sentAt).find((it) => it.channel === channel);
    if (missed !== undefined) fail(subscription, `gets ${id} without ${missed.id}`);
    message.isReceived = true;
    subscription.received.add(message);
    subscription.lastByChannel.set(channel, message);
  }

  #checkOrder(subscription: Subscription, last: Message, message: Message): void {
    last.next ??= message;
    if (last.next === message && message.acknowledgedAt > last.sentAt) return;
    fail(subscription, `gets ${message.id} after ${last.id}; another got ${last.next.id}`);
  }

  /** The messages that it is owed, of those that were acknowledged before `time`. */
  missing(subscription: Subscription, time = NEVER): Message[] {
    const { channels, confirmedAt, received } = subscription;
    const missing: Message[] = [];
    for (let id = this.#messages.length - 1; id >= 0; id--) {
      const message = this.#messages[id]!;
      if (message.sentAt < confirmedAt) break;
      const isOwed = message.acknowledgedAt < time && channels.includes(message.channel);
      if (isOwed && !received.has(message)) missing.push(message);
    }
    return missing;
  }
}
