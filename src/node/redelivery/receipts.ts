/**
 * Decides whether the replies to a connection's pops have reached its client.
 *
 * 1. Input that arrives after a reply was sent proves it, if the client waits for its replies. A client
 *    that has sent anything behind an unanswered pop does not wait. Its input proves nothing for a while.
 * 2. Otherwise the kernel must report that the client's machine has acknowledged the reply. The node
 *    asks only after a grace period. A client that dies with unread replies resets its connection, and
 *    until then it still can.
 * 3. There is no grace period if the node closes the connection or stops, or if too many pops wait. A
 *    client that had closed before the reply came never acknowledges it.
 * 4. The node closes no connection in order while it has an unproven reply. A connection that ends
 *    all the same returns those elements. So does one whose client acknowledges nothing for too long.
 *    The exception is a client that always closes with a reset (clients/resetting-clients.ts).
 * 5. While the node waits, it renews the pop, so that the leader does not return it.
 * 6. A client may shut its socket down before it closes it, and only the close resets. So the node
 *    lingers after a FIN.
 * 7. A reset shows an unread reply only if that left with the last thing sent, and is young. If rule 2 has
 *    proved such a reply, the node keeps a copy of its pop.
 * 8. A script's job is held until it is pushed (pushes.ts), and returns if the push fails or the connection
 *    breaks first. Without a push, it is delivered when the client leaves or the reply is no longer young.
 */

import { NEVER } from '../../base/units.ts';
import type { Arena } from '../../core/arena.ts';
import { TAG } from '../../core/protocol/resp/activity/activity.ts';
import type { ResultLane } from '../../core/results.ts';
import { STATUS } from '../../core/types.ts';
import type { Connection, PopReceipts } from '../clients/connection.ts';
import { SEVERAL } from '../clients/slots.ts';
import { isAboutToStop } from '../common.ts';
import type { Route } from '../route.ts';
import { noteResult, takeReset } from './outcomes.ts';
import { Pushes, showsFailure } from './pushes.ts';
import { settlementsOf } from './settlements.ts';
import type { Pop } from './state.ts';
import type { RedeliveryView } from './view.ts';

/** These are shares of `redeliverMs`. A renewal must reach the log within half of it (overdue.ts). */
const GRACE_SHARE = 0.3;
const RENEWAL_SHARE = 0.4;
const REVIEW_SHARE = 0.02;
const LINGER_SHARE = 0.1;
const LINGER_MS_MAX = 1000;
/** The grace period of a client whose reset would show nothing. It is enough for a delayed ACK. */
const SHORT_GRACE_SHARE = 0.05;
/** A reply is young for this long. Proxies reset connections that have been idle for 30 s or more. */
const EVIDENCE_SHARE = 2.5;
/** How soon a review follows while rule 3 applies. */
const URGENT_MS = 10;
const UNPROVEN_MAX = 65_536;

const isScript = ({ command }: Pop): boolean => command!.popEnd === null;

export function receiptsOf(node: RedeliveryView, connection: Connection): Receipts {
  connection.receipts ??= new Receipts(node, connection);
  return connection.receipts as Receipts;
}

export class Receipts implements PopReceipts {
  readonly #node: RedeliveryView;
  readonly #connection: Connection;
  /** By slot: the pops whose replies are still to be written. */
  readonly #unwritten = new Map<number, Pop>();
  /** The pops whose replies are unproven, oldest first. */
  #written: Pop[] = [];
  readonly #pushes = new Pushes();
  #lastProven: Pop | null = null;
  /** The bytes sent on the connection, without pushes and the reader's replies. A low count only delays a proof. */
  #sentBytes = 0;
  #sendsAheadUntil = 0;
  /** The unanswered question to the kernel: `#sentBytes` then, and the last reply that it may prove. */
  #question: { readonly sentBytes: number; readonly writtenBy: number } | null = null;
  #acknowledgedBytes = 0;
  /** Since when the kernel reports no progress on a reply that is due. */
  #stalledSince: number | null = null;
  /** Rule 6: until when the node lingers. Null: the client has sent no FIN. */
  #lingersUntil: number | null = null;
  /** Rule 7: the pop of which the node keeps a copy, and until when the last reply to a pop is young. */
  #kept: Pop | null = null;
  #unreadUntil = 0;
  /** The connection's count of all output after the last reply to a pop. */
  #bytesOut = 0;

  constructor(node: RedeliveryView, connection: Connection) {
    this.#node = node;
    this.#connection = connection;
  }

  get isWaiting(): boolean {
    if (this.#written.length > 0 || (this.#kept !== null && this.#isLingering)) return true;
    return this.#pushes.pops.length > 0 && !isAboutToStop(this.#node);
  }

  get isWatching(): boolean {
    return this.#written.length + this.#pushes.pops.length > 0 || this.#kept !== null;
  }

  get awaitsPush(): boolean {
    if (isAboutToStop(this.#node)) return false;
    return this.#pushes.pops.length > 0 || this.#unwritten.values().some(isScript);
  }

  /** The connection's last proven pop, if the log may still lack its confirmation. */
  get unconfirmed(): Pop | null {
    return this.#lastProven?.stage === 'settling' ? this.#lastProven : null;
  }

  /** Returns `unconfirmed` if it belongs to this group. If it belongs to another, sends its confirmation now. */
  unconfirmedIn(route: Route): Pop | null {
    const pop = this.unconfirmed;
    if (pop === null || pop.route === route) return pop;
    settlementsOf(this.#node, pop.route).sendBy(this.#node.now);
    return null;
  }

  /** Watches a new pop. Its slot must be open, and later than those of the other pops. */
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
    if (this.#pushes.pops.length === 0) return;
    const { slots } = this.#connection;
    const at = slots.at(slot);
    if (!slots.isWrite(at) || lane.status[row]! > STATUS.VALUE) return;
    // A client that asks for another job is done with this one. A result of several groups has no revision.
    if (lane.revision[row]! > 0 || pop !== undefined || slots.group[at] === SEVERAL)
      this.#pushes.noteChange(slot, slots.tail);
  }

  replied(at: number, arena: Arena, from: number): void {
    const { slots } = this.#connection;
    if (this.#pushes.pops.length === 0) return;
    if (!slots.isWrite(at) && (slots.tag[at]! & TAG.REJECTED) === 0) return;
    if (!showsFailure(arena, from)) return;
    const slot = slots.head + ((at - slots.head) & (slots.tag.length - 1));
    this.#endPushes(this.#isPushed);
    this.#giveBack(this.#pushes.takeWhile(({ pushFrom }) => pushFrom <= slot));
    this.#written = this.#written.filter(({ stage }) => stage === 'written');
  }

  flushed(sentBytes: number): void {
    const node = this.#node;
    const { slots, isHalfClosed, bytesOut } = this.#connection;
    this.#sentBytes += sentBytes;
    if (bytesOut !== this.#bytesOut) this.#dropCopy();
    if (isHalfClosed && this.#lingersUntil === null) {
      const lingerMs = Math.min(this.#msOf(LINGER_SHARE), LINGER_MS_MAX);
      this.#lingersUntil = node.now + (this.isWatching ? lingerMs : 0);
      if (this.isWatching) node.redelivery.reviewBy(this.#lingersUntil);
    }
    if (this.#pushes.pops.length > 0) this.#endPushes(this.#isPushed);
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
    pop.moveTo('written');
    pop.since = this.#node.now;
    pop.endsAt = this.#sentBytes;
    this.#bytesOut = this.#connection.bytesOut;
    this.#unreadUntil = pop.since + this.#msOf(EVIDENCE_SHARE);
    this.#written.push(pop);
    if (isScript(pop)) {
      pop.pushFrom = slots.tail;
      this.#pushes.pops.push(pop);
    }
    if (slots.tail > pop.slot + 1 || protocol.tail.used + protocol.backlog.length > 0) {
      this.#sendsAheadUntil = pop.since + this.#msOf(GRACE_SHARE);
    }
  }

  /** Input has arrived, which proves the written replies of a client that waits for them (rule 1). */
  heard(): void {
    const { now, ports } = this.#node;
    const { id, slots } = this.#connection;
    this.#dropCopy();
    if (!this.isWaiting || now < this.#sendsAheadUntil) return;
    if (slots.pending === 0 && ports.net.unsentBytes(id) === 0) this.#prove(this.#written.length);
  }

  /** Renews pops, and asks the kernel. Returns the time of the next review, or NEVER if there is no pop. */
  review(): number {
    const { now, config, ports, connections, redelivery } = this.#node;
    const { pops: unpushed } = this.#pushes;
    if (unpushed.length > 0 && this.#connection.isClosing) connections.markDirty(this.#connection);
    this.#endPushes(this.#isLeftUnpushed);
    const oldest = this.#written[0];
    if (oldest === undefined && this.#unwritten.size + unpushed.length === 0)
      return this.#reviewCopy();
    const renewedBy = now - RENEWAL_SHARE * config.redeliverMs;
    for (const pops of [this.#written, this.#unwritten.values(), unpushed]) {
      for (const pop of pops) {
        if (pop.renewedAt > renewedBy || pop.stage === 'empty') continue;
        pop.renewedAt = now;
        settlementsOf(this.#node, pop.route).renew(pop);
      }
    }
    const isUrgent = this.isWaiting && this.#isUrgent;
    const isShort =
      oldest !== undefined && redelivery.resetting.excuses(this.#connection, oldest, now);
    const writtenBy = isUrgent ? now : now - this.#msOf(isShort ? SHORT_GRACE_SHARE : GRACE_SHARE);
    if (oldest !== undefined && oldest.since <= writtenBy && this.#question === null) {
      this.#question = { sentBytes: this.#sentBytes, writtenBy };
      ports.net.askUnacknowledged(this.#connection.id);
    }
    return now + (isUrgent ? URGENT_MS : Math.ceil(REVIEW_SHARE * config.redeliverMs));
  }

  #reviewCopy(): number {
    const { now, connections } = this.#node;
    if (this.#kept === null) return NEVER;
    const until = Math.min(this.#unreadUntil, this.#lingersUntil ?? NEVER);
    if (now < until) return until;
    this.#dropCopy();
    if (this.#connection.isClosing) connections.markDirty(this.#connection);
    return NEVER;
  }

  #dropCopy(): void {
    if (this.#kept === null) return;
    this.#kept.copy = 'none';
    this.#node.redelivery.copies.delete(this.#kept);
    this.#kept = null;
  }

  /** Asks for a copy of the last pop (rule 7). Call it before the connection's unproven replies are all confirmed. */
  #keepCopy(): void {
    const { hasDefaults } = this.#node.connections.out.call.heldKeys;
    const [pop, { slots, bytesOut }] = [this.#written.at(-1)!, this.#connection];
    const isLast = slots.tail === pop.slot + 1 && bytesOut === this.#bytesOut;
    if (!isLast || !hasDefaults || isScript(pop) || this.#isUrgent) return;
    pop.copy = 'wanted';
    this.#kept = pop;
  }

  unacknowledged(bytes: number): void {
    const { now, config, connections } = this.#node;
    const { sentBytes, writtenBy } = this.#question!;
    this.#question = null;
    const acknowledgedBytes = sentBytes - bytes;
    const isDue = ({ since, endsAt }: Pop): boolean => since <= writtenBy && endsAt <= sentBytes;
    const first = this.#written.findIndex((pop) => !isDue(pop) || pop.endsAt > acknowledgedBytes);
    if (first < 0 && this.#written.length > 0) this.#keepCopy();
    this.#prove(first < 0 ? this.#written.length : first);
    const hasAdvanced = acknowledgedBytes > this.#acknowledgedBytes;
    this.#acknowledgedBytes = Math.max(this.#acknowledgedBytes, acknowledgedBytes);
    if (this.#written.length === 0 || !isDue(this.#written[0]!)) {
      if (this.#connection.isClosing) connections.markDirty(this.#connection);
    } else if (hasAdvanced || this.#stalledSince === null) this.#stalledSince = now;
    else if (now - this.#stalledSince >= config.limits.slowReaderMs) {
      connections.slowReadersClosed++;
      connections.abort(this.#connection.id, 'slow-reader');
    }
  }

  reset(): void {
    const [node, connection, kept] = [this.#node, this.#connection, this.#kept];
    // These replies have certainly not arrived.
    if (!this.isWatching || connection.unsent > 0 || this.#stalledSince !== null) return;
    const unpushed = this.#pushes.pops.at(-1);
    if (unpushed !== undefined && this.#hasOpenRequests) return;
    const isLast = connection.bytesOut === this.#bytesOut && node.now < this.#unreadUntil;
    const suspect = isLast ? (kept ?? this.#written.at(-1) ?? unpushed) : unpushed;
    if (suspect === undefined || !takeReset(node, connection, suspect)) this.deliverAll();
    else if (kept !== null) {
      this.#kept = null;
      settlementsOf(node, kept.route).restore(kept);
    }
  }

  deliverAll(): void {
    this.#dropCopy();
    this.#endPushes(() => true);
    this.#prove(this.#written.length);
  }

  /** The connection has ended. Returns the elements of all its unproven pops (rule 4). */
  closed(): void {
    this.#dropCopy();
    const arrived = this.#pushes.takeWhile(() => true).filter((pop) => pop.hasArrived);
    this.#giveBack([...arrived, ...this.#written, ...this.#unwritten.values()]);
    this.#written = [];
    this.#unwritten.clear();
  }

  #giveBack(pops: readonly Pop[]): void {
    this.#node.redelivery.unproven -= pops.length;
    // A request returns only some of many pops, and the newest must go back first.
    for (const pop of pops.toReversed()) {
      if (pop.stage !== 'empty') settlementsOf(this.#node, pop.route).giveBack(pop);
    }
  }

  /** The oldest replies have arrived. */
  #prove(count: number): void {
    if (count === 0) return;
    this.#stalledSince = null;
    for (const pop of this.#written.splice(0, count)) {
      pop.hasArrived = true;
      if (pop.pushFrom === NEVER) this.#confirm(pop);
    }
  }

  /** The oldest jobs of scripts wait for no push any more, as far as `isOver` holds for them. */
  #endPushes(isOver: (pop: Pop) => boolean): void {
    for (const pop of this.#pushes.takeWhile(isOver)) {
      pop.pushFrom = NEVER;
      if (pop.hasArrived) this.#confirm(pop);
    }
  }

  readonly #isPushed = ({ pushUntil }: Pop): boolean => pushUntil <= this.#connection.slots.head;

  /** Whether the node has waited long enough for the push of this pop's job. */
  readonly #isLeftUnpushed = ({ since }: Pop): boolean => {
    const { now, stopping, redelivery } = this.#node;
    const { isClosing, isHalfClosed } = this.#connection;
    if (redelivery.unproven > UNPROVEN_MAX) return true;
    if (this.#hasOpenRequests || this.#isLingering) return false;
    const hasLeft = isHalfClosed || (isClosing && stopping === null);
    return hasLeft || now >= since + this.#msOf(EVIDENCE_SHARE);
  };

  /** A blocking command does not count, because it is no push and may wait for ever. */
  get #hasOpenRequests(): boolean {
    const { slots, protocol } = this.#connection;
    return slots.pending > Number(protocol.resp!.waiting !== null);
  }

  #confirm(pop: Pop): void {
    this.#node.redelivery.unproven--;
    settlementsOf(this.#node, pop.route).confirm(pop);
    this.#lastProven = pop;
  }

  #msOf(share: number): number {
    return Math.ceil(share * this.#node.config.redeliverMs);
  }

  /** Whether the node cannot afford to wait for any client. */
  get #isPressed(): boolean {
    const { stopping, redelivery } = this.#node;
    return stopping !== null || redelivery.unproven > UNPROVEN_MAX;
  }

  /** Connections that linger must not take the room of new ones. */
  get #isLingering(): boolean {
    const { now, connections } = this.#node;
    const hasRoom = 2 * connections.count < connections.admission.clientsMax;
    return now < (this.#lingersUntil ?? 0) && hasRoom && !this.#isPressed;
  }

  get #isUrgent(): boolean {
    const { isClosing, isHalfClosed } = this.#connection;
    return this.#isPressed || ((isClosing || isHalfClosed) && !this.#isLingering);
  }
}
