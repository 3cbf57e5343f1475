/**
 * The one place that holds a Raft message until the state that it reveals is durable.
 *
 * 1. Each group has a queue in ticket order. A message is sent only once its ticket is durable.
 * 2. Messages that are held at a crash are never sent.
 * 3. The queue is bounded. Raft emits at most one held message per peer and step. At the limit, the
 *    oldest append reply to the same peer is dropped, because the newest supersedes it.
 * 4. Of the acknowledgements that one sync releases, only the last is sent.
 */
import { dropFirst } from '../../base/lists.ts';
import type { HeldMessage, Message } from '../../core/raft/message.ts';

export const HELD_MAX = 4096;

function supersedes(later: Message, earlier: Message): boolean {
  if (later.type !== 'append-reply' || earlier.type !== 'append-reply') return false;
  if (!later.accepted || !earlier.accepted || later.term !== earlier.term) return false;
  if (later.durability !== earlier.durability) return false;
  return later.matchIndex >= earlier.matchIndex && later.round >= earlier.round;
}

export class HeldMessages {
  #messages: HeldMessage[] = [];
  #head = 0;

  get count(): number {
    return this.#messages.length - this.#head;
  }

  /** Messages in memory, including those already sent. */
  get kept(): number {
    return this.#messages.length;
  }

  hold(held: HeldMessage): void {
    if (this.count >= HELD_MAX) this.#dropOneLike(held.message);
    // To keep the order, a message waits at least as long as the one before it.
    const last = this.count === 0 ? 0 : this.#messages[this.#messages.length - 1]!.ticket;
    this.#messages.push(held.ticket >= last ? held : { ticket: last, message: held.message });
  }

  /** Sends, in order, every message whose ticket is now durable. */
  release(durableTicket: number, send: (message: Message) => void): void {
    while (this.count > 0 && this.#messages[this.#head]!.ticket <= durableTicket) {
      const { message } = this.#messages[this.#head++]!;
      const next = this.#head < this.#messages.length ? this.#messages[this.#head]! : null;
      if (next === null || next.ticket > durableTicket || !supersedes(next.message, message))
        send(message);
    }
    // Free the sent messages once they outnumber the held ones.
    if (this.#head > this.count) {
      dropFirst(this.#messages, this.#head);
      this.#head = 0;
    }
  }

  /** Raft tolerates loss. The oldest message of the same type to the same peer matters least. */
  #dropOneLike(message: Message): void {
    for (let at = this.#head; at < this.#messages.length; at++) {
      const held = this.#messages[at]!.message;
      if (held.type !== message.type || held.to.id !== message.to.id) continue;
      this.#messages.splice(at, 1);
      return;
    }
    this.#head++;
  }
}
