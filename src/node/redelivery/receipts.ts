/**
 * Decides whether the replies to a connection's pops have reached its client.
 *
 * 1. Input that arrives after a reply was sent proves it, if the client waits for its replies. A client
 *    that has sent anything behind an unanswered pop does not wait. Its input proves nothing for a while.
 * 2. Otherwise the kernel must report that the client's machine has acknowledged the reply. The node
 *    asks only after a grace period. A client that dies with unread replies resets its connection, and
 *    until then it still can.
 * 3. There is no grace period if the connection or the node is closing, or if too many pops wait. A
 *    client that had closed before the reply came never acknowledges it.
 * 4. The node closes no connection in order while it has an unproven reply. A connection that ends
 *    all the same returns those elements. So does one whose client acknowledges nothing for too long.
 * 5. While the node waits, it renews the pop, so that the leader does not return it.
 */
import { NEVER } from '../../base/units.ts';
import { isHeldResult } from '../../core/commands/result-reader.ts';
import type { ResultLane } from '../../core/results.ts';
import { STATUS } from '../../core/types.ts';
import type { Connection, PopReceipts } from '../clients/connection.ts';
import type { Route } from '../route.ts';
import { settlementsOf } from './settlements.ts';
import type { Pop } from './state.ts';
import type { RedeliveryView } from './view.ts';

/** These are shares of `redeliverMs`. A renewal must reach the log within half of it (overdue.ts). */
const GRACE_SHARE = 0.3;
const RENEWAL_SHARE = 0.4;
const REVIEW_SHARE = 0.02;
/** How soon a review follows while rule 3 applies. */
const URGENT_MS = 10;
const UNPROVEN_MAX = 65_536;

export function receiptsOf(node: RedeliveryView, connection: Connection): Receipts {
  connection.receipts ??= new Receipts(node, connection);
  return connection.receipts as Receipts;
}

/** Takes the result of a request with a ticket, and moves the pop to the stage that it shows. */
export function noteResult(node: RedeliveryView, pop: Pop, lane: ResultLane, row: number): void {
  const status = lane.status[row];
  if (status === STATUS.APPLIED_RESULT_DROPPED) return;
  const { carried } = pop;
  pop.carried = null;
  if (status === STATUS.VALUE && carried !== null) settlementsOf(node, pop.route).end(carried);
  pop.stage = isHeldResult(lane, row) ? 'held' : 'empty';
}

export class Receipts implements PopReceipts {
  readonly #node: RedeliveryView;
  readonly #connection: Connection;
  /** By slot: the pops whose replies are still to be written. */
  readonly #unwritten = new Map<number, Pop>();
  /** The pops whose replies are unproven, oldest first. */
  #written: Pop[] = [];
  #lastProven: Pop | null = null;
  /** It leaves out pushes and the reader's replies. That can only delay rule 2. */
  #sentBytes = 0;
  #sendsAheadUntil = 0;
  /** The unanswered question to the kernel: `#sentBytes` then, and the last reply that it may prove. */
  #question: { readonly sentBytes: number; readonly writtenBy: number } | null = null;
  #acknowledgedBytes = 0;
  /** Since when the kernel reports no progress on a reply that is due. */
  #stalledSince: number | null = null;

  constructor(node: RedeliveryView, connection: Connection) {
    this.#node = node;
    this.#connection = connection;
  }

  get isWaiting(): boolean {
    return this.#written.length > 0;
  }

  /** The connection's last proven pop, if the log may still lack its confirmation. */
  get unconfirmed(): Pop | null {
    return this.#lastProven?.stage === 'settling' ? this.#lastProven : null;
  }

  /** The same if a pop in this group can confirm it. One of another group is confirmed at once. */
  unconfirmedIn(route: Route): Pop | null {
    const pop = this.unconfirmed;
    if (pop === null || pop.route === route) return pop;
    settlementsOf(this.#node, pop.route).sendBy(this.#node.now);
    return null;
  }

  /** The pop's slot is open, and later than those of the other pops. */
  add(pop: Pop): void {
    const { redelivery, now, config } = this.#node;
    this.#unwritten.set(pop.slot, pop);
    redelivery.unproven++;
    redelivery.receipts.add(this);
    redelivery.reviewBy(now + Math.ceil(REVIEW_SHARE * config.redeliverMs));
  }

  completed(slot: number, lane: ResultLane, row: number): void {
    const pop = this.#unwritten.get(slot);
    if (pop?.stage === 'sent') noteResult(this.#node, pop, lane, row);
  }

  flushed(sentBytes: number): void {
    const node = this.#node;
    const { slots } = this.#connection;
    this.#sentBytes += sentBytes;
    for (const pop of this.#unwritten.values()) {
      if (pop.slot >= slots.head) break;
      this.#unwritten.delete(pop.slot);
      if (pop.stage === 'held') this.#noteWritten(pop);
      else {
        node.redelivery.unproven--;
        // Its client has got an error. No new request has taken the slot's row yet.
        const mayHaveRun = pop.stage === 'sent' && slots.isSent[pop.slot % slots.isSent.length];
        if (mayHaveRun) settlementsOf(node, pop.route).giveBack(pop);
      }
    }
    if (this.isWaiting && this.#isUrgent) node.redelivery.reviewBy(node.now + URGENT_MS);
  }

  #noteWritten(pop: Pop): void {
    const { slots, protocol } = this.#connection;
    pop.stage = 'written';
    pop.since = this.#node.now;
    pop.endsAt = this.#sentBytes;
    this.#written.push(pop);
    if (slots.tail > pop.slot + 1 || protocol.tail.used + protocol.backlog.length > 0) {
      this.#sendsAheadUntil = pop.since + this.#graceMs;
    }
  }

  /** Rule 1. */
  heard(): void {
    const { now, ports } = this.#node;
    const { id, slots } = this.#connection;
    if (!this.isWaiting || now < this.#sendsAheadUntil) return;
    if (slots.pending === 0 && ports.net.unsentBytes(id) === 0) this.#prove(this.#written.length);
  }

  /** Rules 2, 3 and 5. Returns the time of the next review, or NEVER if the connection has no pop. */
  review(): number {
    const { now, config, ports } = this.#node;
    const oldest = this.#written[0];
    if (oldest === undefined && this.#unwritten.size === 0) return NEVER;
    const renewedBy = now - RENEWAL_SHARE * config.redeliverMs;
    for (const pops of [this.#written, this.#unwritten.values()]) {
      for (const pop of pops) {
        if (pop.renewedAt > renewedBy || pop.stage === 'empty') continue;
        pop.renewedAt = now;
        settlementsOf(this.#node, pop.route).renew(pop);
      }
    }
    const isUrgent = oldest !== undefined && this.#isUrgent;
    const writtenBy = isUrgent ? now : now - this.#graceMs;
    if (oldest !== undefined && oldest.since <= writtenBy && this.#question === null) {
      this.#question = { sentBytes: this.#sentBytes, writtenBy };
      ports.net.askUnacknowledged(this.#connection.id);
    }
    return now + (isUrgent ? URGENT_MS : Math.ceil(REVIEW_SHARE * config.redeliverMs));
  }

  unacknowledged(bytes: number): void {
    const { now, config, connections } = this.#node;
    const { sentBytes, writtenBy } = this.#question!;
    this.#question = null;
    const acknowledgedBytes = sentBytes - bytes;
    const isDue = ({ since, endsAt }: Pop): boolean => since <= writtenBy && endsAt <= sentBytes;
    const first = this.#written.findIndex((pop) => !isDue(pop) || pop.endsAt > acknowledgedBytes);
    this.#prove(first < 0 ? this.#written.length : first);
    const hasAdvanced = acknowledgedBytes > this.#acknowledgedBytes;
    this.#acknowledgedBytes = Math.max(this.#acknowledgedBytes, acknowledgedBytes);
    if (!this.isWaiting || !isDue(this.#written[0]!)) {
      if (this.#connection.isClosing) connections.markDirty(this.#connection);
    } else if (hasAdvanced || this.#stalledSince === null) this.#stalledSince = now;
    else if (now - this.#stalledSince >= config.limits.slowReaderMs) {
      connections.slowReadersClosed++;
      connections.abort(this.#connection.id, 'slow-reader');
    }
  }

  /** Rule 4. */
  closed(): void {
    const pops = [...this.#written, ...this.#unwritten.values()];
    this.#written = [];
    this.#unwritten.clear();
    this.#node.redelivery.unproven -= pops.length;
    // A request returns only some of many pops, and the newest must go back first.
    for (const pop of pops.reverse()) {
      if (pop.stage !== 'empty') settlementsOf(this.#node, pop.route).giveBack(pop);
    }
  }

  /** Confirms the oldest replies. */
  #prove(count: number): void {
    if (count === 0) return;
    const node = this.#node;
    node.redelivery.unproven -= count;
    this.#stalledSince = null;
    for (const pop of this.#written.splice(0, count)) {
      settlementsOf(node, pop.route).confirm(pop);
      this.#lastProven = pop;
    }
  }

  get #graceMs(): number {
    return GRACE_SHARE * this.#node.config.redeliverMs;
  }

  get #isUrgent(): boolean {
    const { isClosing, isHalfClosed } = this.#connection;
    const { stopping, redelivery } = this.#node;
    return isClosing || isHalfClosed || stopping !== null || redelivery.unproven > UNPROVEN_MAX;
  }
}
