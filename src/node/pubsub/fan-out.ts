/**
 * Hands committed messages to their subscribers, in order and within a budget.
 *
 * 1. Changes of subscriptions wait in the same queue. So each takes effect between two messages.
 * 2. The work pauses anywhere: between two patterns, two subscribers or two names.
 * 3. It waits while many pieces are unsent.
 * 4. The log cannot wait for subscribers. If the queue is too long, the receivers of its oldest
 *    messages are closed. If it still grows, all subscribers are.
 */

import { type Budget, WORK } from '../../core/budget/budget.ts';
import { latin1 } from '../../core/commands/arguments.ts';
import { RespWriter } from '../../core/commands/writer.ts';
import { memoryOfMessage, type Published } from '../../core/engine/messages.ts';
import { TOPIC, writeMessageHead } from '../../core/protocol/resp/pubsub.ts';
import type { MessageRoom } from '../feeds/entry-messages.ts';
import { maySee } from './keyspace.ts';
import { LARGE_PIECE_BYTES, type Outgoing, PAYLOAD_END } from './outgoing.ts';
import type { Subscribers } from './subscribers.ts';
import type { Topic } from './topics.ts';

/** It yields the work that it has just done. */
export type Job = Generator<number, void>;

const ADD_WORK = 32 * WORK.STEP;

const isMessage = (item: Published | Job): item is Published => 'payload' in item;

export class FanOut {
  queuedBytes = 0;
  /** The number of deliveries: one for each message and subscription. */
  deliveries = 0;
  /** The next item is the last of `#front`. New ones join `#back`. */
  #front: (Published | Job)[] = [];
  #back: (Published | Job)[] = [];
  #running: Job | null = null;
  readonly #out = new RespWriter();
  readonly #subscribers: Subscribers;
  readonly #outgoing: Outgoing;
  readonly #room: MessageRoom;

  constructor(subscribers: Subscribers, outgoing: Outgoing, room: MessageRoom) {
    this.#subscribers = subscribers;
    this.#outgoing = outgoing;
    this.#room = room;
  }

  get isEmpty(): boolean {
    return this.#running === null && this.#front.length + this.#back.length === 0;
  }

  get hasWork(): boolean {
    return !this.isEmpty && (this.#isTooLong || this.#outgoing.bytes < this.#room.bytes);
  }

  get #isTooLong(): boolean {
    return this.queuedBytes > this.#room.bytes;
  }

  addJob(job: Job): void {
    this.#back.push(job);
  }

  addMessage(message: Published): void {
    this.#room.note(message.payload);
    this.#back.push(message);
    this.queuedBytes += memoryOfMessage(message);
    if (this.queuedBytes <= 2 * this.#room.bytes) return;
    this.#subscribers.closeAll('lagging');
    this.dropMessages();
  }

  /** Call it only after all subscribers were closed. */
  dropMessages(): void {
    if (this.queuedBytes === 0) return;
    this.#front = this.#front.filter((item) => !isMessage(item));
    this.#back = this.#back.filter((item) => !isMessage(item));
    this.queuedBytes = 0;
  }

  run(budget: Budget): void {
    while (!budget.isSpent && this.hasWork) {
      this.#running ??= this.#next();
      const { done, value } = this.#running.next();
      if (done === true) this.#running = null;
      budget.spent += value ?? WORK.KEY;
    }
  }

  #next(): Job {
    if (this.#front.length === 0) [this.#front, this.#back] = [this.#back.reverse(), this.#front];
    const item = this.#front.pop()!;
    if (!isMessage(item)) return item;
    this.queuedBytes -= memoryOfMessage(item);
    return this.#deliver(item);
  }

  *#deliver(message: Published): Job {
    const { topics } = this.#subscribers;
    const { isShard, channel } = message;
    const named = topics.find(isShard ? TOPIC.SHARD : TOPIC.CHANNEL, latin1(channel));
    if (named !== null) yield* this.#deliverTo(named, message);
    let work = WORK.STEP * channel.length;
    for (const pattern of isShard ? [] : topics.byKind[TOPIC.PATTERN]!.values()) {
      const isMatch = pattern.matches(channel);
      work += pattern.takeWork();
      if (isMatch) yield* this.#deliverTo(pattern, message);
      if (work < 8 * WORK.KEY) continue;
      yield work;
      work = 0;
    }
    yield work;
  }

  *#deliverTo(topic: Topic, message: Published): Job {
    const encoded: (readonly Uint8Array[] | null)[] = [null, null];
    for (const subscriber of this.#subscribers.of(topic)) {
      const { bytes, addedBytes } = this.#room;
      const isBehind = this.#isTooLong || subscriber.pieceBytes >= (bytes + addedBytes) / 2;
      if (isBehind) this.#subscribers.close(subscriber, 'lagging');
      this.#subscribers.checkRights(subscriber);
      let work = ADD_WORK;
      if (!subscriber.hasLeft && maySee(subscriber.rights, message)) {
        const { isResp3 } = subscriber.listener;
        let pieces = encoded[Number(isResp3)] ?? null;
        if (pieces === null) {
          pieces = this.#encode(topic, message, isResp3);
          encoded[Number(isResp3)] = pieces;
          work += WORK.KEY + pieces[0]!.length;
        }
        for (const piece of pieces) this.#outgoing.add(subscriber, piece);
        this.deliveries++;
      }
      yield work;
    }
  }

  #encode(topic: Topic, { channel, payload }: Published, isResp3: boolean): Uint8Array[] {
    const out = this.#out;
    out.isResp3 = isResp3;
    writeMessageHead(out, topic, channel);
    if (payload.length < LARGE_PIECE_BYTES) {
      out.bulk(payload, 0, payload.length);
      return [out.arena.take()];
    }
    out.raw(`$${payload.length}\r\n`);
    return [out.arena.take(), payload, PAYLOAD_END];
  }
}
