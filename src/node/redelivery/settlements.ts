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
import { type LogIndex, NEVER, ZERO_INDEX } from '../../base/units.ts';
import { encodeCommand } from '../../core/command.ts';
import { encodeCommandList } from '../../core/commands/payload.ts';
import { RESULT_HEAD_BYTES } from '../../core/commands/result-reader.ts';
import {
  cutIntoParts,
  TICKET_BYTES,
  TICKETS_MAX,
  wasFlushed,
} from '../../core/features/redelivery/public.ts';
import { RespReader, textOf } from '../../core/protocol/resp/client.ts';
import type { ResultLane } from '../../core/results.ts';
import { OPERATION, STATUS } from '../../core/types.ts';
import { execute, sendsAtOnce } from '../forwarding/to-leader.ts';
import type { Requester } from '../requester.ts';
import { OWN_ID } from '../requests/replies.ts';
import type { Route } from '../route.ts';
import type { Pop } from './state.ts';
import type { RedeliveryView } from './view.ts';

export const CONFIRM_DELAY_MS = 50;
/** Further returns are left to the leader. Clients can cause any number while the group refuses pops. */
const RETURNS_MAX = 262_144;

type Verb = 'RELEASE' | 'CONFIRM' | 'RENEW' | 'COPY' | 'RETURN';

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
  #sent: Readonly<Record<Verb, readonly Pop[]>> | null = null;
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

  /** Call it when a pop goes to the group in this turn (rule 2). */
  joinPop(): void {
    const { now } = this.#node;
    if (this.#wantedAt - now <= CONFIRM_DELAY_MS / 2) this.sendBy(now);
  }

  /** Call it at `sendAt`. */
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
    this.#sent = {
      RELEASE: confirms.filter(({ copy }) => copy !== 'none'),
      CONFIRM: confirms.filter(({ copy }) => copy === 'none'),
      RENEW: firstOf(this.#renewals),
      COPY: this.#nextRestore(),
      RETURN: firstOf(this.#returns),
    };
    const partsFor = (verb: string, [pop]: readonly Pop[]): Uint8Array[] =>
      verb === 'COPY' ? cutIntoParts(node.redelivery.copies.find(pop!)!) : [];
    const commands = Object.entries(this.#sent)
      .filter(([, pops]) => pops.length > 0)
      .map(([verb, pops]) => ({
        words: ['REDELIVER', verb, this.#ticketsOf(pops), ...partsFor(verb, pops)],
      }));
    if (commands.length === 0) {
      this.#sent = null;
      return;
    }
    const operation = OPERATION.COMMANDS;
    const source = encodeCommand({ operation, value: encodeCommandList(commands) });
    const bytes = { source, at: 0, bytes: source.length };
    execute(node, route, { requester: this, slot: ++this.#slot, operation, ...bytes });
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

  /** A node that lacks the group's replica does not see its flushes. */
  #wasFlushed(copy: Uint8Array): boolean {
    const store = this.#route.replica?.store;
    return store !== undefined && wasFlushed(store, copy);
  }

  #endRestore(pop: Pop): void {
    this.#restores.delete(pop);
    this.#node.redelivery.copies.delete(pop);
  }

  /** `bytes` is null if the store has given out no copy. */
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
    const { RELEASE, CONFIRM, RENEW, COPY, RETURN } = this.#sent!;
    this.#sent = null;
    const replies = new RespReader().receive(lane.value(row).subarray(RESULT_HEAD_BYTES));
    for (const [at, pop] of RELEASE.entries())
      this.#released(pop, replies[0]!.items[at]?.value ?? null);
    for (const pop of CONFIRM) this.end(pop);
    for (const pop of RENEW) this.#renewals.delete(pop);
    if (textOf(replies.at(-1)!) === '0') for (const pop of RETURN) this.end(pop);
    for (const pop of COPY) {
      this.#endRestore(pop);
      this.giveBack(pop);
    }
    const waiting = this.#returns.size + this.#renewals.size + this.#restores.size;
    const hasMore = RELEASE.length + CONFIRM.length === TICKETS_MAX || waiting > 0;
    this.sendBy(hasMore ? now : NEVER);
  }

  refuse(slot: number): void {
    if (this.isOpen(slot)) this.#pause(this.#node.config.heartbeatMs / 4);
  }

  endUnknown(slot: number): void {
    this.refuse(slot);
  }

  noteEntry(): void {}

  noteWrite(): void {}

  lastEntry(): LogIndex {
    return ZERO_INDEX;
  }
}
