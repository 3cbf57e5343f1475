/**
 * Decides whose input is parsed in a turn, and how much of it. The rest waits unparsed, so it has
 * no timeout and is never refused.
 *
 * 1. A turn accepts requests until their estimated work fills its budget. Connections with more
 *    input queue up, and take turns.
 * 2. The unanswered requests of a connection have a limit on their work too. So another client's
 *    request has little to wait for in the log.
 * 3. While all connections together have many turns of work open, each gets one request at a time.
 * 4. A connection waits while it is throttled, or while many of its replies are unread.
 * 5. Some estimates are guesses, such as that of a geo search. If a Redis client's large replies exceed
 *    their estimate, its limit shrinks by that factor. The limit doubles again with each smaller batch.
 * 6. Clients wait while unsent replies fill the node (flow-control.ts, rule 2). The input of HTTP is still
 *    parsed, because it has the windows that let its responses leave. Its reads wait instead.
 */
import type { Millis } from '../../base/units.ts';
import { Budget } from '../../core/budget/budget.ts';
import type { ProtocolOut } from '../../core/protocol/requests.ts';
import { isResumable, NO_BYTES, type ProtocolEvent } from '../../core/protocol/state.ts';
import type { ConnectionLimits } from '../config.ts';
import { type Connection, unreadLimit } from './connection.ts';
import type { PartialRequests } from './partial-requests.ts';

/** Rule 3 applies from this many times a connection's limit. */
export const CROWDED = 16;

/** Rule 5 ignores fewer bytes of replies than this in a turn. */
const LARGE_REPLIES_BYTES = 512 * 1024;

/** How far unsent replies fill the node. */
export const PRESSURE = { NONE: 0, FULL: 1, ALL_WAIT: 2 } as const;

const RESUME = { kind: 'resume' } as const;

export class Intake {
  readonly budget: Budget;
  /** Estimated work of all unanswered requests. */
  openWork = 0;
  /** The part of it that belongs to postponed searches, which the node runs only a few at a time. */
  postponedWork = 0;
  /** The part of it that belongs to connections with a streamed reply, which have a share of each turn. */
  streamedWork = 0;
  /** The node is closing, so no request need wait for its client to read. */
  isStopping = false;
  /** The closing node still runs the requests of Redis clients (lifecycle/stopping.ts). */
  servesRedis = false;
  /** When a request last followed that of another connection. */
  sharedAt = 0;
  pressure: number = PRESSURE.NONE;
  /** The connections that rule 6 has stopped since the pressure last fell. */
  readonly #delayed = new Set<Connection>();
  #lastSenderId = -1;
  readonly #queue = new Set<Connection>();
  /** The event for received bytes. It is reused for all input. */
  readonly #received = { kind: 'received' as const, bytes: NO_BYTES as Uint8Array };
  readonly #out: ProtocolOut;
  readonly #partial: PartialRequests;
  readonly #limits: ConnectionLimits;

  constructor(out: ProtocolOut, partial: PartialRequests, limits: ConnectionLimits, most: number) {
    this.#out = out;
    this.#partial = partial;
    this.#limits = limits;
    this.budget = new Budget(most);
  }

  get hasQueue(): boolean {
    return this.#queue.size > 0;
  }

  /** Parses the input of the queued connections, and reports each to `resumed`. */
  beginTurn(now: Millis, resumed: (connection: Connection) => void): void {
    this.budget.spent = 0;
    if (this.#queue.size === 0) return;
    for (const connection of this.#queue) {
      if (this.budget.isSpent) return;
      this.#queue.delete(connection);
      if (connection.isClosing || this.#creditOf(connection) <= 0) continue;
      this.#step(connection, RESUME, now);
      resumed(connection);
    }
  }

  receive(connection: Connection, bytes: Uint8Array, now: Millis): void {
    const received = this.#received;
    received.bytes = bytes;
    this.#step(connection, received, now);
    received.bytes = NO_BYTES;
    this.offer(connection);
  }

  /** Queues the connection if it has input that may be parsed. */
  offer(connection: Connection): void {
    if (!isResumable(connection.protocol) || connection.isClosing) return;
    if (this.#creditOf(connection) > 0) this.#queue.add(connection);
  }

  setPressure(pressure: number): void {
    const hasFallen = pressure < this.pressure;
    this.pressure = pressure;
    if (!hasFallen) return;
    const delayed = [...this.#delayed];
    this.#delayed.clear();
    for (const connection of delayed) this.offer(connection);
  }

  /** Call it after `sentBytes` of replies were written. */
  settle(connection: Connection, sentBytes: number): void {
    const work = connection.charges.settle(connection.slots.head);
    if (work <= 0) return;
    this.#addWork(connection, -work);
    // Other protocols may reply out of order, so their bytes need not belong to this work.
    const isLarge = sentBytes >= LARGE_REPLIES_BYTES && connection.protocol.resp !== null;
    if (!isLarge && connection.underestimate === 1) return;
    const factor = isLarge ? Math.floor(sentBytes / work) : 1;
    connection.underestimate = Math.max(1, factor, connection.underestimate >> 1);
  }

  /** An HTTP connection counts its own work, because its calls end in any order. */
  setWork(connection: Connection, work: number): void {
    this.#addWork(connection, work - connection.openWork);
  }

  /** Stops counting the connection's open work, because its only request waits for a key. */
  release(connection: Connection): void {
    connection.charges.clear();
    this.#addWork(connection, -connection.openWork);
  }

  forget(connection: Connection): void {
    this.#delayed.delete(connection);
    this.#queue.delete(connection);
    this.#addWork(connection, -connection.openWork);
  }

  #creditOf(connection: Connection): number {
    const limits = this.#limits;
    const isUnread = !this.isStopping && connection.unsent >= unreadLimit(connection, limits);
    if (connection.isThrottled || isUnread) return 0;
    if (this.pressure !== PRESSURE.NONE && connection.protocol.http === null && !this.isStopping) {
      this.#delayed.add(connection);
      const mustWait = this.pressure === PRESSURE.ALL_WAIT || connection.unsent > 0;
      return mustWait ? 0 : 1 - connection.openWork;
    }
    const isCrowded =
      this.openWork - this.postponedWork - this.streamedWork >= CROWDED * limits.openWorkMax;
    const limit = isCrowded ? 1 : limits.openWorkMax;
    return Math.ceil(limit / connection.underestimate) - connection.openWork;
  }

  #step(connection: Connection, event: ProtocolEvent, now: Millis): void {
    const { budget } = this;
    const out = this.#out;
    const credit = Math.min(this.#creditOf(connection), budget.limit - budget.spent);
    out.credit = credit;
    const requests = this.#partial.step(connection, event, now);
    const work = credit - out.credit;
    budget.spent += work;
    const { http } = connection.protocol;
    if (http !== null) this.setWork(connection, http.openWork);
    if (requests === 0) return;
    if (connection.id !== this.#lastSenderId) this.sharedAt = now;
    this.#lastSenderId = connection.id;
    connection.requests += requests;
    connection.charges.add(connection.requests, work);
    this.#addWork(connection, work);
  }

  #addWork(connection: Connection, work: number): void {
    connection.openWork += work;
    this.openWork += work;
  }
}
