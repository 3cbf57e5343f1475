/**
 * The requests that a node makes for its waiters. They outlive the connections, and a write's
 * outcome is known however long it takes.
 *
 * 1. A write has a label. Every replica computes every result, so the node takes the leader's reply
 *    or its own result for that label, whichever comes first.
 * 2. A write whose reply will not come is *lost*. It cannot enter the log behind a write that this
 *    node sends afterwards. So once such a later one is applied, the lost one has not run and never
 *    will. The node sends an empty write for that purpose.
 * 3. Only a snapshot or a break in a feed can hide a result. Then a lost write is UNCERTAIN. With
 *    several groups, a write is lost only if the next leader cannot tell (forwarding/patience.ts).
 */

import { BytePool } from '../../base/byte-pool.ts';
import { putU32, putU64 } from '../../base/bytes.ts';
import type { ErrorCode } from '../../base/errors.ts';
import { encodeCommand, LABEL_BYTES, LABELLED_TICKET_BYTES } from '../../core/command.ts';
import { encodeCommandList } from '../../core/commands/payload.ts';
import type { ResultLane } from '../../core/results.ts';
import { CATALOG_GROUP, OPERATION } from '../../core/types.ts';
import type { Requester } from '../clients/requester.ts';
import { wake } from '../common.ts';
import { isFollowed, wantReports } from '../feeds/progress.ts';
import { forEachLabel, readResults } from '../feeds/report.ts';
import { execute, sendsAtOnce } from '../forwarding/to-leader.ts';
import type { Group } from '../group.ts';
import { requestOf } from '../group-state/batch.ts';
import { KIND } from '../group-state/feed.ts';
import type { Pop } from '../redelivery/state.ts';
import { keyOf } from '../redelivery/tickets.ts';
import { OWN_ID } from '../requests/replies.ts';
import type { Route } from '../route.ts';
import type { WaitersView } from './view.ts';

/** A row of results. It is valid only during the call that gets it. */
export interface Result {
  readonly lane: ResultLane;
  readonly row: number;
}

/** Any code but UNCERTAIN means that the request has not run. */
export type Answered = (outcome: Result | ErrorCode) => void;

export interface WriteHandlers {
  /** The write is this held pop. */
  readonly pop?: Pop | null;
  readonly answered: Answered;
  /** Follows `answered`, once this replica shows what the write has done. */
  readonly applied?: () => void;
}

interface Write {
  readonly handlers: WriteHandlers;
  readonly number: number;
  readonly route: Route;
  /** The first number that was used after it was lost. */
  fence: number;
  isHidden: boolean;
  answeredAt: number | null;
}

interface Lost {
  readonly writes: Set<Write>;
  /** The empty write is repeated at growing intervals. */
  sendAt: number;
  waitMs: number;
}

/**
 * Whether a request would go to a leader now, and its result be reported. A parked one could run
 * after its waiter has gone.
 */
export function maySend(node: WaitersView, route: Route): boolean {
  wantReports(node, route, KIND.CHANGES);
  const isReported = route.id === CATALOG_GROUP || isFollowed(route, KIND.CHANGES);
  return isReported && sendsAtOnce(node, route);
}

const COMMAND_POOL_BYTES = 16 * 1024;
const NOTHING = encodeCommandList([{ words: ['EXISTS', ''] }]);

export class Requests implements Requester {
  /** It counts as a native client whose connection has closed. */
  readonly kind = 'client';
  readonly id = OWN_ID;
  readonly origin = null;
  readonly isForMany = true;
  readonly retries = 'with several groups';
  /** The detail of the refusal that a handler is being given. */
  lastDetail: string | null = null;
  #next = 0;
  /** By group: the number of the newest write that has been applied. */
  readonly #applied: number[] = [];
  readonly #commands = new BytePool(COMMAND_POOL_BYTES);
  #now = 0;
  readonly #reads = new Map<number, Answered>();
  readonly #writes = new Map<number, Write>();
  /** Answered by the leader and not yet applied here, oldest first. */
  readonly #unapplied = new Set<Write>();
  readonly #lost = new Map<Route, Lost>();

  /** The number that the next request will get. */
  get next(): number {
    return this.#next;
  }

  lastApplied({ id }: Route): number {
    return this.#applied[id] ?? -1;
  }

  get hasWrites(): boolean {
    return this.#writes.size > 0;
  }

  get hasUnansweredWrites(): boolean {
    return this.#writes.size > this.#unapplied.size;
  }

  /** A linearizable read. */
  read(node: WaitersView, route: Route, value: Uint8Array, answered: Answered): void {
    this.#reads.set(this.#next, answered);
    this.#send(node, route, { operation: OPERATION.READ_COMMANDS, value });
  }

  /** A read of this node's replica. */
  look(node: WaitersView, group: Group, value: Uint8Array, answered: Answered): void {
    wake(node, group);
    const command = encodeCommand({ operation: OPERATION.READ_COMMANDS, value });
    this.#reads.set(this.#next, answered);
    group.batch.staleReads.add(requestOf(this, this.#next++, command));
  }

  write(node: WaitersView, route: Route, value: Uint8Array, handlers: WriteHandlers): void {
    const number = this.#next;
    const fence = Number.POSITIVE_INFINITY;
    this.#writes.set(number, { handlers, number, route, fence, isHidden: false, answeredAt: null });
    this.#sendLabelled(node, route, value, handlers.pop ?? null);
  }

  #sendLabelled(node: WaitersView, route: Route, value: Uint8Array, pop: Pop | null): void {
    const key =
      pop === null ? new Uint8Array(LABEL_BYTES) : keyOf(node, pop, LABELLED_TICKET_BYTES);
    putU32(key, 0, node.config.id);
    putU32(key, 4, node.nonce);
    putU64(key, key.length - 8, this.#next);
    this.#send(node, route, { operation: OPERATION.COMMANDS, key, value, pool: this.#commands });
  }

  #send(node: WaitersView, route: Route, command: Parameters<typeof encodeCommand>[0]): void {
    execute(node, route, requestOf(this, this.#next++, encodeCommand(command)));
  }

  /** Sends the empty writes that are due, and stops waiting for a replica that lags. */
  step(node: WaitersView): void {
    const { now, config } = node;
    this.#now = now;
    for (const write of this.#unapplied) {
      if (now - write.answeredAt! < config.requestTimeoutMs) break;
      this.#end(write);
    }
    for (const [route, lost] of this.#lost) {
      if (now < lost.sendAt || !maySend(node, route)) continue;
      lost.waitMs = Math.min(2 * (lost.waitMs || config.heartbeatMs), config.requestTimeoutMs);
      lost.sendAt = now + lost.waitMs;
      this.#sendLabelled(node, route, NOTHING, null);
    }
  }

  /** The entry has been applied. Its results start at row `first` of the store's writes. */
  noteApplied(node: WaitersView, route: Route, entry: Uint8Array, first: number): void {
    const lane = node.storeOut.writes;
    forEachLabel(entry, first, (label, row) => {
      if (label.node !== node.config.id || label.nonce !== node.nonce) return;
      this.#noteResult(route, label.number, lane.isShort(row) ? null : { lane, row });
    });
  }

  /** Like `noteApplied`, for the results in another node's report. */
  noteReported(
    { config, nonce, forwarded: lane }: WaitersView,
    route: Route,
    results: Uint8Array,
  ): void {
    for (const { status, revision, value, isShort, ...label } of readResults(results)) {
      if (label.node !== config.id || label.nonce !== nonce) continue;
      lane.push(status, revision, value, 0, value.length);
      this.#noteResult(route, label.number, isShort ? null : { lane, row: lane.count - 1 });
    }
  }

  /** Takes the result of an applied write. `result` is null if it was too large to keep. */
  #noteResult(route: Route, number: number, result: Result | null): void {
    const write = this.#writes.get(number);
    this.#applied[route.id] = number;
    if (write?.answeredAt === null && result === null) write.isHidden = true;
    else if (write !== undefined) this.#end(write, result ?? undefined);
    this.#endLost(route, number);
  }

  /** Ends the lost writes that were sent before the applied one, because they can no longer run (rule 2). */
  #endLost(route: Route, applied: number): void {
    for (const write of this.#lost.get(route)?.writes ?? []) {
      if (write.fence > applied) return;
      this.#end(write, write.isHidden ? 'UNCERTAIN' : 'UNAVAILABLE');
    }
  }

  noteGap(route: Route): void {
    for (const write of this.#writes.values()) {
      if (write.route !== route) continue;
      write.isHidden = true;
      if (write.answeredAt !== null) this.#end(write);
    }
  }

  #end(write: Write, outcome?: Result | ErrorCode): void {
    this.#writes.delete(write.number);
    this.#unapplied.delete(write);
    const lost = this.#lost.get(write.route)?.writes;
    if (lost?.delete(write) === true && lost.size === 0) this.#lost.delete(write.route);
    if (write.answeredAt === null) write.handlers.answered(outcome!);
    write.handlers.applied?.();
  }

  /** Answers a read. Returns false if no read has this number. */
  #endRead(number: number, outcome: Result | ErrorCode): boolean {
    const answered = this.#reads.get(number);
    if (answered === undefined) return false;
    this.#reads.delete(number);
    answered(outcome);
    return true;
  }

  #unanswered(number: number): Write | null {
    const write = this.#writes.get(number);
    return write?.answeredAt === null ? write : null;
  }

  isOpen(number: number): boolean {
    return this.#reads.has(number) || this.#unanswered(number)?.fence === Number.POSITIVE_INFINITY;
  }

  /** The number of requests for which `isOpen` holds. */
  get open(): number {
    let count = this.#reads.size + this.#writes.size - this.#unapplied.size;
    for (const { writes } of this.#lost.values()) count -= writes.size;
    return count;
  }

  complete(number: number, lane: ResultLane, row: number): void {
    const write = this.#endRead(number, { lane, row }) ? null : this.#unanswered(number);
    if (write === null) return;
    if (write.isHidden || write.fence < Number.POSITIVE_INFINITY) {
      this.#end(write, { lane, row });
      return;
    }
    write.answeredAt = this.#now;
    this.#unapplied.add(write);
    write.handlers.answered({ lane, row });
  }

  refuse(number: number, code: ErrorCode, detail: string | null = null): void {
    this.lastDetail = detail;
    const write = this.#endRead(number, code) ? null : this.#unanswered(number);
    if (write !== null) this.#end(write, code);
  }

  endUnknown(number: number): void {
    const write = this.#endRead(number, 'UNAVAILABLE') ? null : this.#unanswered(number);
    if (write === null || write.fence < Number.POSITIVE_INFINITY) return;
    write.fence = this.#next;
    const writes = this.#lost.get(write.route)?.writes ?? new Set();
    this.#lost.set(write.route, { writes: writes.add(write), sendAt: 0, waitMs: 0 });
  }
}
