/**
 * Sends a long search again and again, until its store has a result (ADR 0121). Each attempt does one
 * slice of the work, so other requests run between two of them.
 *
 * 1. The first attempt goes at once. A short search needs no other.
 * 2. A postponed read waits in its connection's queue. Only the node's oldest few are sent again, one in a turn.
 *    So the work that they add to a turn is bounded, and so are the moments that stores keep for them.
 *    A turn's replies wait for its slice. So a turn with other requests has none, unless the last had none.
 * 3. The read's connection sends nothing meanwhile, because the estimate of such a command fills its
 *    limit. So a later attempt cannot see a later write of that connection.
 * 4. A store may lose a read, and another node may take an attempt. The command then begins again. If that
 *    happens too often, the last attempt runs in one piece.
 * 5. If this node's replica has begun the read, that was at a confirmed moment. So the other attempts run
 *    there like stale reads, without a round trip. Otherwise an attempt is an ordinary read.
 * 6. A follower cannot begin while a key is due by the leader's stamp, but not by log time. Under steady expiry
 *    that holds for each new stamp. So the read remembers its first, and begins here once log time has reached it.
 */

import { putU32 } from '../../base/bytes.ts';
import type { ErrorCode } from '../../base/errors.ts';
import { NEVER } from '../../base/units.ts';
import {
  COMMAND_FLAG,
  encodeCommand,
  LABEL_BYTES,
  newCommandView,
  readCommand,
} from '../../core/command.ts';
import type { ResultLane } from '../../core/results.ts';
import { OPERATION, STATUS } from '../../core/types.ts';
import type { Connection } from '../clients/connection.ts';
import type { Requester } from '../clients/requester.ts';
import { wake } from '../common.ts';
import { WAIT_HEARTBEATS } from '../forwarding/follower-reads.ts';
import { type RoutedRequest, requestOf } from '../group-state/batch.ts';
import { enqueue } from '../requests/queues.ts';
import { refuseOne } from '../requests/replies.ts';
import { type Route, servingReplica } from '../route.ts';
import { dispatch, sideOf } from './dispatch.ts';
import type { RoutingView } from './view.ts';

/** This many of the oldest postponed reads take turns. */
export const REPEATED_READS_MAX = 4;
/** A command that has begun this often runs in one piece (rule 4). */
export const RUNS_MAX = 8;

const NONE = new Uint8Array(0);

/** A search from its first attempt to its reply. */
class Read {
  readonly connection: Connection;
  readonly slot: number;
  readonly route: Route;
  readonly label = new Uint8Array(LABEL_BYTES);
  readonly payload: Uint8Array;
  /** How often the command has begun from the start and was then postponed. */
  runs = 0;
  isQueued = false;
  isSent = false;
  /** The number of the read's last repeated attempt. The node counts those of all reads together. */
  attempt = 0;
  /** The stamp that log time must reach (rule 6), and the time after which the read goes to the leader instead. */
  due: { readonly stamp: number; readonly until: number } | null = null;

  constructor(route: Route, connection: Connection, { slot, source, at, bytes }: RoutedRequest) {
    const view = newCommandView();
    readCommand(source, at, at + bytes, view);
    this.payload = source.slice(view.valueAt, view.valueAt + view.valueBytes);
    this.connection = connection;
    this.slot = slot;
    this.route = route;
  }
}

const isOpen = ({ connection, slot }: Read): boolean => connection.requester.isOpen(slot);

export class PostponedReads {
  /** In the order in which they were first postponed. */
  readonly queue: Read[] = [];
  #bytes = 0;
  #labels = 0;
  #attempts = 0;
  #hasYielded = false;
  /** The read whose next attempt this turn sends. */
  #chosen: Read | null = null;

  /** The first attempt of a client's lone READ_COMMANDS. */
  begin(node: RoutingView, route: Route, connection: Connection, request: RoutedRequest) {
    const read = new Read(route, connection, request);
    // No label may come again, even after a restart, or a read could get the moment of an earlier one.
    this.#labels = (this.#labels + 1) >>> 0;
    putU32(read.label, 0, node.config.id);
    putU32(read.label, 4, this.#labels);
    putU32(read.label, 8, node.nonce);
    return this.#attempt(node, read);
  }

  #attempt(node: RoutingView, read: Read, onlyContinues = false): RoutedRequest {
    const operation = OPERATION.READ_COMMANDS;
    const flags = COMMAND_FLAG.MAY_POSTPONE | (read.isQueued ? COMMAND_FLAG.REPEATED : 0);
    const marks = onlyContinues || read.runs < RUNS_MAX ? { flags, key: read.label } : {};
    const value = onlyContinues ? NONE : read.payload;
    const source = encodeCommand({ operation, value, ...marks });
    const requester = new Attempt(node, read, (hasRun) => this.#postpone(node, read, hasRun));
    read.isSent = true;
    return requestOf(requester, read.slot, source, operation);
  }

  #postpone(node: RoutingView, read: Read, hasRun: boolean): void {
    read.isSent = false;
    if (hasRun) read.runs++;
    if (!read.isQueued && this.#bytes + read.payload.length > node.config.waitingBytesMax) {
      refuseOne(node, read.connection.requester, read.slot, 'OVERLOADED');
      return;
    }
    const { route, connection, slot } = read;
    const request = requestOf(connection.requester, slot, NONE, OPERATION.READ_COMMANDS);
    const endsAt = (): number => (this.#chosen === read ? 0 : NEVER);
    const reasons = [{ name: 'next slice', letsOthersPass: false, endsAt }];
    const resume = (): void => this.#resend(node, read);
    enqueue(node, route, request, { reasons, resume, side: sideOf(connection, request) });
    if (read.isQueued) return;
    read.isQueued = true;
    node.connections.markPostponed(connection, slot);
    this.#bytes += read.payload.length;
    this.queue.push(read);
  }

  /** Whether `chooseNext` has something to do. */
  get isDue(): boolean {
    return this.queue.slice(0, REPEATED_READS_MAX).some((read) => !read.isSent || !isOpen(read));
  }

  /** Ends the wait of at most one read (rule 2). Call it before the turn's requests are routed. */
  chooseNext(node: RoutingView): void {
    this.#chosen = null;
    this.#dropEnded();
    const { queue } = this;
    const { intake } = node.connections;
    // Otherwise a long queue would limit every other connection to one request at a time.
    intake.postponedWork = queue.length * node.config.limits.openWorkMax;
    const unsent = queue.slice(0, REPEATED_READS_MAX).filter(({ isSent }) => !isSent);
    const [read] = unsent.sort((left, right) => left.attempt - right.attempt);
    if (read === undefined) return;
    const group = servingReplica(read.route);
    const isApplying = group !== null && group.store.appliedIndex < group.applyThrough;
    this.#hasYielded = !this.#hasYielded && (isApplying || node.connections.out.requests.count > 0);
    if (!this.#hasYielded) this.#chosen = read;
  }

  #resend(node: RoutingView, read: Read): void {
    const { connection, route } = read;
    const group = servingReplica(route);
    this.#chosen = null;
    read.attempt = ++this.#attempts;
    const store = group?.rebuild === null ? group.store : null;
    const hasBegun = store?.hooks.postponed?.has(read.label) === true;
    if (hasBegun || (store !== null && read.due !== null && store.logTime >= read.due.stamp)) {
      wake(node, group!);
      group!.batch.staleReads.add(this.#attempt(node, read, hasBegun));
    } else {
      // A follower begins the search itself, even if the connection's short reads go to the leader.
      connection.forwardsUntil = 0;
      dispatch(node, route, connection, this.#attempt(node, read));
    }
  }

  /** Drops ended reads near the front of the queue. Those further back go when they come to the front. */
  #dropEnded(): void {
    const { queue } = this;
    for (let at = 0; at < Math.min(queue.length, REPEATED_READS_MAX);) {
      if (isOpen(queue[at]!)) at++;
      else this.#bytes -= queue.splice(at, 1)[0]!.payload.length;
    }
  }
}

/** The requester that stands for the client during one attempt. A result may come twice: from the leader and from a log. */
class Attempt implements Requester {
  readonly kind = 'client';
  readonly origin = null;
  readonly id: number;
  readonly whole: Requester;
  readonly #node: RoutingView;
  readonly #read: Read;
  readonly #postpone: (hasRun: boolean) => void;
  #isPostponed = false;

  constructor(node: RoutingView, read: Read, postpone: (hasRun: boolean) => void) {
    this.id = read.connection.requester.id;
    this.whole = read.connection.requester;
    this.#node = node;
    this.#read = read;
    this.#postpone = postpone;
  }

  isOpen(slot: number): boolean {
    return !this.#isPostponed && this.whole.isOpen(slot);
  }

  complete(slot: number, lane: ResultLane, row: number): void {
    if (!this.isOpen(slot)) return;
    this.#isPostponed = lane.status[row] === STATUS.POSTPONED;
    if (this.#isPostponed) this.#postpone(lane.revision[row] !== 0);
    else this.whole.complete(slot, lane, row);
  }

  awaitLogTime(stamp: number): boolean {
    const { now, config } = this.#node;
    const read = this.#read;
    read.due ??= { stamp, until: now + WAIT_HEARTBEATS * config.heartbeatMs };
    if (now >= read.due.until || !this.isOpen(read.slot)) return false;
    this.#isPostponed = true;
    this.#postpone(false);
    return true;
  }

  refuse(slot: number, code: ErrorCode, detail: string | null = null): void {
    if (this.isOpen(slot)) this.whole.refuse(slot, code, detail);
  }

  endUnknown(slot: number): void {
    if (this.isOpen(slot)) this.whole.endUnknown(slot);
  }
}
