/**
 * Takes this node's confirmations, returns and renewals to one group's log.
 *
 * 1. One request is in flight at a time. Whatever it has not certainly done is sent again, however long
 *    the group is away. That is safe, because all its commands may run twice.
 * 2. A confirmation waits a moment, because the connection's next pop will probably carry it. In the
 *    second half of that time, it joins the entry of any other pop.
 * 3. A return follows its pop on the same route. So it also undoes a pop whose outcome is unknown.
 * 4. A copy goes back in two steps, so that each may run twice: the store holds it again, and then returns it.
 */

import { putU32, putU64 } from '../../base/bytes.ts';
import { NEVER } from '../../base/units.ts';
import { encodeCommand } from '../../core/command.ts';
import {
  decodeSettled,
  encodeSettlement,
  type Settlement,
  TICKET_BYTES,
  TICKETS_MAX,
  wasFlushed,
} from '../../core/features/redelivery/public.ts';
import type { ResultLane } from '../../core/results.ts';
import { OPERATION, STATUS } from '../../core/types.ts';
import type { Requester } from '../clients/requester.ts';
import { execute, sendsAtOnce } from '../forwarding/to-leader.ts';
import { requestOf } from '../group-state/batch.ts';
import { OWN_ID } from '../requests/replies.ts';
import type { Route } from '../route.ts';
import type { Pop } from './state.ts';
import type { RedeliveryView } from './view.ts';

export const CONFIRM_DELAY_MS = 50;
/** Further returns are left to the leader. Clients can cause any number while the group refuses pops. */
const RETURNS_MAX = 262_144;

/** The request in flight, and the pops whose tickets are in each of its lists. */
interface Sent {
  readonly settlement: Settlement;
  readonly pops: Readonly<Record<keyof Settlement, readonly Pop[]>>;
}

export function settlementsOf(node: RedeliveryView, route: Route): Settlements {
  const { settlements } = node.redelivery;
  const found = settlements.get(route) ?? null;
  return found ?? settlements.set(route, new Settlements(node, route)).get(route)!;
}

function firstOf(pops: ReadonlySet<Pop>): Pop[] {
  const first: Pop[] = [];
  for (const pop of pops) if (first.push(pop) === TICKETS_MAX) break;
  return first;
}

export class Settlements implements Requester {
  /** It counts as a native client whose connection has closed. */
  readonly kind = 'client';
  readonly id = OWN_ID;
  readonly origin = null;
  readonly isForMany = true;
  sendAt: number = NEVER;
  readonly #node: RedeliveryView;
  readonly #route: Route;
  readonly #confirms = new Set<Pop>();
  readonly #returns = new Set<Pop>();
  readonly #renewals = new Set<Pop>();
  /** The pops whose copies the store must hold again. */
  readonly #restores = new Set<Pop>();
  #sent: Sent | null = null;
  /** The number of the request in flight. */
  #slot = 0;
  #pausedUntil = 0;
  /** When the next request is wanted, whether or not one can be sent then. */
  #wantedAt: number = NEVER;

  constructor(node: RedeliveryView, route: Route) {
    this.#node = node;
    this.#route = route;
  }

  get isEmpty(): boolean {
    return this.#confirms.size + this.#returns.size + this.#restores.size === 0;
  }

  /** The number of requests for which `isOpen` holds. */
  get open(): number {
    return Number(this.#sent !== null);
  }

  confirm(pop: Pop): void {
    const { now, stopping } = this.#node;
    this.#begin(pop, this.#confirms);
    this.sendBy(stopping === null ? now + CONFIRM_DELAY_MS : now);
  }

  giveBack(pop: Pop): void {
    if (this.#returns.size < RETURNS_MAX) this.#begin(pop, this.#returns);
    this.sendBy(this.#node.now);
  }

  /** Returns a confirmed pop of which the node has a copy, or is about to get one. */
  restore(pop: Pop): void {
    pop.copy = 'unread';
    if (pop.stage === 'settled') this.#restores.add(pop);
    this.sendBy(this.#node.now);
  }

  #begin(pop: Pop, pops: Set<Pop>): void {
    pop.moveTo('settling');
    pop.since = this.#node.now;
    pops.add(pop);
    if (this.#renewals.size > 0) this.#renewals.delete(pop);
  }

  renew(pop: Pop): void {
    if (this.#renewals.size < RETURNS_MAX) this.#renewals.add(pop);
    this.sendBy(this.#node.now);
  }

  /** The log has the pop's confirmation or its return. */
  end(pop: Pop): void {
    if (!this.#confirms.delete(pop) && !this.#returns.delete(pop)) return;
    pop.moveTo('settled');
    pop.onSettled?.();
    pop.onSettled = null;
  }

  sendBy(at: number): void {
    const { redelivery } = this.#node;
    this.#wantedAt = Math.min(this.#wantedAt, at);
    if (this.#sent !== null) return;
    this.sendAt = Math.max(this.#wantedAt, this.#pausedUntil);
    redelivery.dueAt = Math.min(redelivery.dueAt, this.sendAt);
  }

  /** Call it when a pop goes to the group in this turn. Confirmations that are nearly due then join its entry. */
  joinPop(): void {
    const { now } = this.#node;
    if (this.#wantedAt - now <= CONFIRM_DELAY_MS / 2) this.sendBy(now);
  }

  /** Sends the next request, if there is anything to settle. Call it at `sendAt`. */
  send(): void {
    const [node, route] = [this.#node, this.#route];
    this.sendAt = NEVER;
    this.#wantedAt = NEVER;
    if (this.isEmpty && this.#renewals.size === 0) return;
    if (!sendsAtOnce(node, route)) {
      this.#pause(node.config.heartbeatMs / 4);
      return;
    }
    const confirms = firstOf(this.#confirms);
    const pops = {
      release: confirms.filter(({ copy }) => copy !== 'none'),
      confirm: confirms.filter(({ copy }) => copy === 'none'),
      renew: firstOf(this.#renewals),
      restore: this.#nextRestore(),
      giveBack: firstOf(this.#returns),
    };
    const copy = pops.restore.length === 0 ? null : node.redelivery.copies.find(pops.restore[0]!);
    const settlement = {
      release: this.#ticketsOf(pops.release),
      confirm: this.#ticketsOf(pops.confirm),
      renew: this.#ticketsOf(pops.renew),
      restore: copy && { ticket: this.#ticketsOf(pops.restore), copy },
      giveBack: this.#ticketsOf(pops.giveBack),
    };
    const value = encodeSettlement(settlement);
    if (value === null) return;
    this.#sent = { settlement, pops };
    const operation = OPERATION.COMMANDS;
    const source = encodeCommand({ operation, value });
    execute(node, route, requestOf(this, ++this.#slot, source));
  }

  /** The first pop of `#restores` whose copy has not made room for others, and was not flushed. */
  #nextRestore(): Pop[] {
    for (const pop of this.#restores) {
      const copy = this.#node.redelivery.copies.find(pop);
      if (copy !== null && !this.#wasFlushed(copy)) return [pop];
      this.#endRestore(pop);
    }
    return [];
  }

  /** Whether the copy's database was flushed after the pop. A node that lacks the group's replica cannot tell. */
  #wasFlushed(copy: Uint8Array): boolean {
    const store = this.#route.replica?.store;
    return store !== undefined && wasFlushed(store, copy);
  }

  #endRestore(pop: Pop): void {
    this.#restores.delete(pop);
    this.#node.redelivery.copies.delete(pop);
  }

  /** Ends a released pop, and keeps its copy. `bytes` is null if the store has given out no copy. */
  #released(pop: Pop, bytes: Uint8Array | null): void {
    this.end(pop);
    if (bytes === null || pop.copy === 'none') return;
    this.#node.redelivery.copies.add(pop, Uint8Array.from(bytes));
    if (pop.copy === 'unread') this.#restores.add(pop);
  }

  #ticketsOf(pops: readonly Pop[]): Uint8Array {
    const tickets = new Uint8Array(pops.length * TICKET_BYTES);
    for (const [n, { number }] of pops.entries()) {
      putU32(tickets, n * TICKET_BYTES, this.#node.config.id);
      putU32(tickets, n * TICKET_BYTES + 4, this.#node.nonce);
      putU64(tickets, n * TICKET_BYTES + 8, number);
    }
    return tickets;
  }

  #pause(ms: number): void {
    this.#sent = null;
    this.#pausedUntil = this.#node.now + Math.ceil(ms);
    this.sendBy(this.#pausedUntil);
  }

  isOpen(slot: number): boolean {
    return this.#sent !== null && slot === this.#slot;
  }

  complete(slot: number, lane: ResultLane, row: number): void {
    if (!this.isOpen(slot)) return;
    const { now, config } = this.#node;
    // The group is sealed, follows another cluster, or is being restored.
    if (lane.status[row] !== STATUS.VALUE) {
      // By the time the group opens again, it may have other data.
      for (const pop of this.#restores) this.#endRestore(pop);
      this.#pause(config.redeliverMs / 10);
      return;
    }
    const { settlement, pops } = this.#sent!;
    this.#sent = null;
    const { copies, areAllReturned } = decodeSettled(settlement, lane.value(row));
    for (const [at, pop] of pops.release.entries()) this.#released(pop, copies[at] ?? null);
    for (const pop of pops.confirm) this.end(pop);
    for (const pop of pops.renew) this.#renewals.delete(pop);
    if (areAllReturned) for (const pop of pops.giveBack) this.end(pop);
    for (const pop of pops.restore) {
      this.#endRestore(pop);
      this.giveBack(pop);
    }
    const waiting = this.#returns.size + this.#renewals.size + this.#restores.size;
    const hasMore = pops.release.length + pops.confirm.length === TICKETS_MAX || waiting > 0;
    this.sendBy(hasMore ? now : NEVER);
  }

  refuse(slot: number): void {
    if (this.isOpen(slot)) this.#pause(this.#node.config.heartbeatMs / 4);
  }

  endUnknown(slot: number): void {
    this.refuse(slot);
  }
}
