/**
 * A request that runs as parts in several groups, and is answered when all have ended.
 *
 * 1. Each part takes the connection's place in its group's order.
 * 2. A read fails if a part fails. A write that has run in only some groups is UNCERTAIN.
 * 3. Parts keep the session and the sequence, so each group applies a retry once.
 * 4. A second step starts when the first has run. Its command must keep its connection waiting.
 */

import type { ErrorCode } from '../../base/errors.ts';
import { asciiBytes } from '../../base/text.ts';
import type { GroupId } from '../../base/units.ts';
import { RESULT_HEAD_BYTES } from '../../core/commands/result-reader.ts';
import type { ResultLane } from '../../core/results.ts';
import { longReplyText } from '../../core/settings.ts';
import { TX_RESULT_BYTES_MAX } from '../../core/transaction.ts';
import { CATALOG_GROUP, isCommandList, isRead, OPERATION, STATUS } from '../../core/types.ts';
import type { Requester } from '../clients/requester.ts';
import type { CommonView } from '../common.ts';
import { type RoutedRequest, requestOf } from '../group-state/batch.ts';
import { enqueue } from '../requests/queues.ts';
import { ERRAND_ID } from '../requests/replies.ts';
import type { Route } from '../route.ts';
import { sessionOf } from './group-sessions.ts';
import { MergedSource } from './merged-source.ts';
import type { SpreadingView } from './view.ts';

const MINUS = 0x2d;

export interface Result {
  readonly status: number;
  readonly revision: number;
  readonly value: Uint8Array;
}

export interface Part {
  readonly group: GroupId;
  readonly command: Uint8Array;
}

export interface Spread {
  readonly parts: readonly Part[];
  /** The parts whose results nobody waits for. */
  readonly errands: readonly Part[];
  /** Makes the reply from the parts' results, which are all successful. */
  merge(results: readonly Result[]): Result;
  /** For a reply that may be streamed: the part that has each of its items. */
  readonly partOf?: readonly number[];
  /** Makes the second step from the merged result, even if that is an error reply. */
  next?(first: Result): Spread;
}

/** Takes a part to its group. */
export type Send = (route: Route, request: RoutedRequest) => void;

export function sendParts(node: SpreadingView, whole: RoutedRequest, spread: Spread, send: Send) {
  new Outcome(node, whole, spread, send).send(whole.slot);
}

export function sendErrands(
  node: CommonView,
  whole: Requester,
  parts: readonly Part[],
  send: Send,
) {
  for (const { group, command } of parts)
    send(node.routes[group]!, requestOf(new Errand(whole), 0, command));
}

class Outcome {
  readonly node: SpreadingView;
  readonly client: Requester;
  spread: Spread;
  readonly #send: Send;
  readonly #operation: number;
  readonly #session: number;
  #results: (Result | null)[] = [];
  #open = 0;
  #isSecondStep = false;
  #code: ErrorCode | null = null;
  #detail: string | null = null;

  constructor(node: SpreadingView, whole: RoutedRequest, spread: Spread, send: Send) {
    this.#send = send;
    this.node = node;
    this.client = whole.requester;
    this.spread = spread;
    this.#operation = whole.operation;
    this.#session = sessionOf(whole);
  }

  send(slot: number): void {
    const { parts } = this.spread;
    this.#results = parts.map(() => null);
    this.#open = parts.length;
    for (const [at, { group, command }] of parts.entries()) {
      if (!this.client.isOpen(slot)) return;
      const route = this.node.routes[group]!;
      const request = requestOf(new PartRequester(this, at), slot, command);
      const resume = (part: RoutedRequest): void => this.#send(route, part);
      // The first step may end at any point of a turn, so the next turn sends the second.
      if (this.#isSecondStep)
        enqueue(this.node, route, request, { reasons: [], resume, side: null });
      else resume(request);
    }
  }

  complete(slot: number, part: number, result: Result): void {
    const { group } = this.spread.parts[part]!;
    this.#results[part] = result;
    this.node.connections.notePart(this.client.id, slot, group, result.value.length);
    if (--this.#open === 0) this.#answer(slot);
  }

  refuse(slot: number, code: ErrorCode, detail: string | null): void {
    this.#code = code;
    this.#detail = detail;
    if (--this.#open === 0) this.#answer(slot);
  }

  #answer(slot: number): void {
    const results = this.#results.filter((result) => result !== null);
    const failure = results.find(
      ({ status }) => status > STATUS.VALUE && status !== STATUS.STREAMED,
    );
    const error = isCommandList(this.#operation) ? results.find(isErrorReply) : undefined;
    const hasEffects = !isRead(this.#operation) && this.#operation !== OPERATION.OPEN_SESSION;
    const applied = results.filter(hasRun).length;
    if (hasEffects && (applied > 0 || this.#isSecondStep) && applied < this.#results.length) {
      // Otherwise the client would retry for ever. Now all groups tell it that the session is over.
      if (failure?.status === STATUS.SESSION_EXPIRED) this.node.planner.sessions.end(this.#session);
      this.client.refuse(slot, 'UNCERTAIN', this.#detail);
    } else if (failure !== undefined) this.#deliver(slot, failure);
    else if (this.#code !== null) this.client.refuse(slot, this.#code, this.#detail);
    else if (this.spread.next !== undefined)
      this.#goOn(slot, this.spread.next(this.spread.merge(results)));
    else if (error !== undefined) this.#deliver(slot, error);
    else this.#merge(slot, results);
  }

  #merge(slot: number, results: readonly Result[]): void {
    const { connections, routes } = this.node;
    const { partOf } = this.spread;
    const bytesMax = routes[CATALOG_GROUP]!.replica?.store.replyBytesMax ?? TX_RESULT_BYTES_MAX;
    const isLong = results.reduce((sum, { value }) => sum + value.length, 0) > bytesMax;
    if (partOf !== undefined && (isLong || results.some(isStreamed))) {
      const { outlets } = connections;
      const connection = connections.find(this.client.id)!;
      const parts = results.map((it) =>
        isStreamed(it) ? outlets.open(it.value.subarray(RESULT_HEAD_BYTES)) : it.value,
      );
      outlets.add(
        connection,
        slot,
        new MergedSource(parts, partOf),
        results.map(({ value }) => value),
      );
    } else if (isLong) {
      const value = asciiBytes(longReplyText(bytesMax));
      this.#deliver(slot, { status: STATUS.TRANSACTION_TOO_LARGE, revision: 0, value });
    } else this.#deliver(slot, this.spread.merge(results));
  }

  #goOn(slot: number, second: Spread): void {
    this.spread = second;
    this.#isSecondStep = true;
    if (second.parts.length > 0) this.send(slot);
    else this.#deliver(slot, second.merge([]));
  }

  #deliver(slot: number, { status, revision, value }: Result): void {
    const { forwarded: lane, connections } = this.node;
    connections.find(this.client.id)!.slots.dropParts(slot);
    lane.push(status, revision, value, 0, value.length);
    this.client.complete(slot, lane, lane.count - 1);
  }
}

const hasRun = ({ status }: Result): boolean =>
  status <= STATUS.VALUE || status === STATUS.APPLIED_RESULT_DROPPED;

const isStreamed = ({ status }: Result): boolean => status === STATUS.STREAMED;

const isErrorReply = (result: Result): boolean =>
  !isStreamed(result) && result.value[RESULT_HEAD_BYTES] === MINUS;

/** The requester that stands for the client in one group. A result may come twice: from the leader and from a log. */
class PartRequester implements Requester {
  readonly kind = 'client';
  readonly origin = null;
  readonly id: number;
  readonly whole: Requester;
  readonly #outcome: Outcome;
  readonly #part: number;
  #hasEnded = false;

  constructor(outcome: Outcome, part: number) {
    this.id = outcome.client.id;
    this.whole = outcome.client;
    this.#outcome = outcome;
    this.#part = part;
  }

  isOpen(slot: number): boolean {
    return !this.#hasEnded && this.whole.isOpen(slot);
  }

  /** Ends the request. Returns false if it had ended before. */
  #end(slot: number): boolean {
    const wasOpen = this.isOpen(slot);
    this.#hasEnded = true;
    return wasOpen;
  }

  complete(slot: number, lane: ResultLane, row: number): void {
    if (!this.#end(slot)) return;
    const value = new Uint8Array(lane.value(row));
    const result = { status: lane.status[row]!, revision: lane.revision[row]!, value };
    this.#outcome.complete(slot, this.#part, result);
  }

  refuse(slot: number, code: ErrorCode, detail: string | null = null): void {
    if (this.#end(slot)) this.#outcome.refuse(slot, code, detail);
  }

  endUnknown(slot: number): void {
    const { node, spread } = this.#outcome;
    if (this.#end(slot))
      node.connections.endUnknown(this.id, slot, spread.parts[this.#part]!.group);
  }
}

/** A write that the connection's later reads see, but whose outcome nobody is told. */
export class Errand implements Requester {
  readonly kind = 'client';
  readonly origin = null;
  readonly id = ERRAND_ID;
  readonly whole: Requester | undefined;
  #isOpen = true;

  constructor(client?: Requester) {
    this.whole = client;
  }

  isOpen(): boolean {
    return this.#isOpen;
  }

  complete(): void {
    this.#isOpen = false;
  }

  refuse(): void {
    this.#isOpen = false;
  }

  endUnknown(): void {
    this.#isOpen = false;
  }
}
