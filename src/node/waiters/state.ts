/**
 * Blocking commands, such as BLPOP. step.ts has their part of a turn.
 * sim/check/protocols/waiters.ts has the invariants.
 *
 * A store never waits. The client's own node keeps the command as a *waiter*, in a queue for each of
 * its keys. When a key changes, its oldest waiters make an *attempt*: an ordinary request to the
 * leader. An attempt that finds nothing leaves its waiter in its place.
 *
 *   arrived → probed: the leader has counted its keys → blocked ⇄ attempting → answered
 *
 * A worker that waits again skips the probe (assumptions.ts). A push or a change is only a hint,
 * and the attempt alone decides. So a needless attempt is harmless, but a missed change leaves a
 * client waiting beside an element.
 */

import { Heap } from '../../base/heap.ts';
import { ChangeLane } from '../../core/engine/change-lane.ts';
import { forEachChange } from '../../core/engine/history.ts';
import type { ChangeReaders } from '../feeds/state.ts';
import type { Report } from '../group-state/feed.ts';
import type { Route } from '../route.ts';
import { ClaimTimers } from './claims.ts';
import { Pushes } from './pushes.ts';
import { type Queue, Queues } from './queues.ts';
import { Requests } from './requests.ts';
import { Returns } from './returns.ts';
import type { WaitersView } from './view.ts';
import type { Waiter } from './waiter.ts';

export class Waiters implements ChangeReaders {
  /** The waiters that have not ended. The sets below and the queues hold no others. */
  readonly all = new Set<Waiter>();
  /** The sum of their `bytes`, and how many of them are blocked. */
  bytes = 0;
  blocked = 0;
  /** In no queue yet. They start once the earlier requests of their connections are answered. */
  readonly arrived = new Set<Waiter>();
  /** The next turn looks at these. */
  readonly due = new Set<Waiter>();
  /** These become due, or count as changed, at `laterAt`. It is finite while there are any. */
  readonly laterWaiters = new Set<Waiter>();
  readonly laterQueues = new Set<Queue>();
  laterAt = Number.POSITIVE_INFINITY;
  readonly queues = new Queues();
  readonly pushes = new Pushes(this.queues);
  /** The stores fill it while there are queues. */
  readonly lane = new ChangeLane();
  readonly requests = new Requests();
  readonly returns = new Returns();
  readonly claims = new ClaimTimers();
  readonly #timeouts = new Heap<Waiter>(
    (left, right) => left.timeoutAt - right.timeoutAt || left.connection.id - right.connection.id,
  );
  #endedBytes = 0;

  /** Whether a pop or its return may still be under way. */
  get mayHoldElements(): boolean {
    return this.requests.hasUnansweredWrites || this.returns.bytes > 0;
  }

  get nextTimeoutAt(): number {
    return this.#timeouts.peek()?.timeoutAt ?? Number.POSITIVE_INFINITY;
  }

  noteApplied(node: WaitersView, route: Route, entry: Uint8Array, first: number): void {
    if (this.requests.hasWrites) this.requests.noteApplied(node, route, entry, first);
  }

  takeReport(node: WaitersView, route: Route, { changes, results }: Report): void {
    if (this.queues.countIn(route.id) > 0) forEachChange(changes, this.queues.takeChange);
    if (this.requests.hasWrites) this.requests.noteReported(node, route, results);
  }

  noteGap(route: Route): void {
    this.requests.noteGap(route);
    this.queues.markAll();
  }

  /** Only a blocked waiter can time out, so the workers of a busy queue need no timer. */
  addBlocked(waiter: Waiter): void {
    this.blocked++;
    if (waiter.timeoutAt < Number.POSITIVE_INFINITY) this.#timeouts.push(waiter);
  }

  /** Makes the waiters due whose time has come. */
  tick(now: number): void {
    while (this.nextTimeoutAt <= now) this.#timeouts.pop()!.review();
    this.claims.tick(now);
    if (now < this.laterAt) return;
    this.laterAt = Number.POSITIVE_INFINITY;
    for (const waiter of this.laterWaiters) waiter.review();
    for (const queue of this.laterQueues) this.queues.mark(queue);
    this.laterWaiters.clear();
    this.laterQueues.clear();
  }

  remove(waiter: Waiter): void {
    waiter.isOver = true;
    const resp = waiter.connection.protocol.resp!;
    if (resp.waiting === waiter) resp.waiting = null;
    this.all.delete(waiter);
    this.arrived.delete(waiter);
    this.due.delete(waiter);
    this.laterWaiters.delete(waiter);
    this.bytes -= waiter.bytes;
    if (waiter.isBlocked) this.blocked--;
    this.queues.leave(waiter);
    this.claims.remove(waiter);
    // The next in line get what was meant for it.
    if (waiter.wanted !== null) for (const queue of waiter.queues) this.queues.mark(queue);
    this.#endedBytes += waiter.bytes;
    if (this.#endedBytes > this.bytes) this.#sweep();
  }

  /** Frees the ended waiters in the heap, once they may take more memory than the others. */
  #sweep(): void {
    this.#endedBytes = 0;
    this.#timeouts.clear();
    for (const waiter of this.all) {
      if (waiter.isBlocked && Number.isFinite(waiter.timeoutAt)) this.#timeouts.push(waiter);
    }
  }
}
