/**
 * Client connections, with their unanswered requests and unsent replies.
 *
 * 1. Replies are sent only by a flush. reply-sender.ts decides their order.
 * 2. When a request ends as unknown, so do the connection's later writes that were already proposed
 *    or forwarded. Its other later requests are refused, so nothing overtakes a lost write. Those of
 *    other groups go on.
 * 3. The number of connections is limited (admission.ts). flow-control.ts limits what each may hold.
 * 4. A client that half-closes is closed once it has read all its replies, or stops reading.
 * 5. A monitor or a subscriber cannot slow its source down, so it is closed at its limit of unsent
 *    bytes.
 * 6. Each client that the node closes is reported once, with the cause.
 */

import type { ErrorCode } from '../../base/errors.ts';
import { clearList } from '../../base/lists.ts';
import type { Millis, NodeId } from '../../base/units.ts';
import { mayMonitor } from '../../core/access/check.ts';
import { type Estimate, ProtocolOut } from '../../core/protocol/requests.ts';
import { type Activity, TAG } from '../../core/protocol/resp/activity/activity.ts';
import type { Outage } from '../../core/protocol/resp/server.ts';
import { isResumable } from '../../core/protocol/state.ts';
import { commandRow } from '../../core/protocol/wire.ts';
import type { WireFailure } from '../../core/protocol/writer.ts';
import type { ResultLane } from '../../core/results.ts';
import { isRead, STATUS } from '../../core/types.ts';
import type { AccessPort, CloseCause } from '../../ports/access.ts';
import type { ConnectionId, NetPort } from '../../ports/net.ts';
import type { ConnectionLimits } from '../config.ts';
import { Admission } from './admission.ts';
import { ClientRequester } from './client-requester.ts';
import { clientsOf } from './client-status.ts';
import {
  Connection,
  isBacklogged,
  isFinished,
  noteHeard,
  noteReplies,
  unsentLimit,
} from './connection.ts';
import { FlowControl } from './flow-control.ts';
import { HttpConnections } from './http-connections.ts';
import { Intake, PRESSURE } from './intake.ts';
import type { Latencies } from './latencies.ts';
import { type LoanOptions, Loans } from './loans.ts';
import { Logins } from './logins.ts';
import { feedMonitors } from './monitors.ts';
import { NativeCommands } from './native-commands.ts';
import { Outlets } from './outlets.ts';
import { PartialRequests } from './partial-requests.ts';
import { ReplyCounter } from './reply-counter.ts';
import { ReplySender } from './reply-sender.ts';
import { type LocalAnswers, ReplyWriter } from './reply-writer.ts';
import { isRedisClient } from './retry-words.ts';
import { SEVERAL, SLOT } from './slots.ts';
import type { SlowStages } from './slow-stage.ts';
import { WorkerHosts } from './worker-hosts.ts';

/** A stopping node closes a connection that has all its replies and is idle for this long. */
const IDLE_MS = 100;

const PIECES_MISSING = {
  code: 'UNAVAILABLE',
  detail: 'pieces of a long value were lost or have expired',
} as const;

const PUSHED_BYTES_MAX = 32 * 1024 * 1024;

export class Connections {
  readonly out: ProtocolOut;
  readonly outage: Outage;
  readonly workers = new WorkerHosts();
  readonly stages: SlowStages;
  readonly admission: Admission;
  readonly intake: Intake;
  readonly logins: Logins;
  readonly loans: Loans;
  readonly http: HttpConnections;
  readonly flow: FlowControl;
  readonly sender: ReplySender;
  readonly outlets: Outlets;
  readonly #activity: Activity;
  readonly #native: NativeCommands;
  readonly #local: LocalAnswers;
  /** The time of the current flush. */
  flushedAt = 0 as Millis;
  readonly #rows = new Map<ConnectionId, Connection>();
  readonly #partial: PartialRequests;
  /** Caches the last lookup, because requests of one connection come in runs. */
  #lastFound: Connection | null = null;
  readonly #net: NetPort;
  readonly #access: AccessPort;
  readonly #limits: ConnectionLimits;
  readonly #writer: ReplyWriter;
  readonly #dirty: Connection[] = [];
  slowReadersClosed = 0;
  /** Connections closed because of the total limit on unsent bytes. */
  evicted = 0;
  refused = 0;

  constructor(options: {
    readonly nodeId: number;
    readonly net: NetPort;
    readonly access: AccessPort;
    readonly limits: ConnectionLimits;
    readonly local: LocalAnswers;
    readonly turnWorkMax: number;
    readonly estimate: Estimate;
    readonly reader?: LoanOptions | null;
  }) {
    this.out = new ProtocolOut(options.local, clientsOf(this, options.net, options.nodeId));
    this.out.estimate = options.estimate;
    this.outage = options.local.outage;
    this.admission = new Admission(options.net);
    this.logins = new Logins(this, options.access);
    this.loans = new Loans(this, options.reader ?? null);
    this.http = new HttpConnections(this, options.net, options.limits);
    this.flow = new FlowControl(this, options.net, options.limits);
    this.#local = options.local;
    this.#activity = this.out.call.activity;
    this.#native = new NativeCommands(this.#activity, this.out.requests);
    const counter = new ReplyCounter(
      this.#activity,
      options.local,
      this.logins.accessControl.refusals,
    );
    this.stages = counter.stages;
    this.outlets = new Outlets(this, options, counter);
    this.#net = options.net;
    this.#access = options.access;
    this.#limits = options.limits;
    this.#partial = new PartialRequests(this.#rows, this.out, options.limits.partialTotalBytesMax);
    this.intake = new Intake(this.out, this.#partial, options.limits, options.turnWorkMax);
    this.#writer = new ReplyWriter(options.nodeId, options.net, options.local, counter);
    this.sender = new ReplySender(this.#writer, this.intake);
  }

  /** The turn's time in microseconds. */
  get micros(): number {
    return this.#writer.micros;
  }

  set micros(micros: number) {
    this.#writer.micros = micros;
    this.stages.turnAt = micros;
    this.stages.now = micros;
    this.#activity.startTurn(micros);
  }

  get latencies(): Latencies {
    return this.#writer.latencies;
  }

  get count(): number {
    return this.#rows.size;
  }

  /** Unsent bytes of all connections, as last measured. */
  get unsentBytes(): number {
    return this.flow.unsentBytes;
  }

  /** Bytes of large requests that are only partly received. */
  get partialBytes(): number {
    return this.#partial.bytes;
  }

  /** The open connections, oldest first. */
  all(): Iterable<Connection> {
    return this.#rows.values();
  }

  find(id: ConnectionId): Connection | null {
    if (this.#lastFound !== null && this.#lastFound.id === id) return this.#lastFound;
    this.#lastFound = this.#rows.get(id) ?? null;
    return this.#lastFound;
  }

  #delete(id: ConnectionId): void {
    const connection = this.#rows.get(id);
    this.#lastFound = null;
    if (connection === undefined) return;
    this.admission.leave(connection.address);
    this.flow.unsentBytes -= connection.unsent;
    this.#partial.forget(connection);
    this.intake.forget(connection);
    this.sender.forget(connection);
    this.loans.forget(connection);
    if (connection.isWorker) this.workers.forget(connection);
    connection.receipts?.closed();
    this.#activity.monitors.connections.delete(id);
    const { resp, http } = connection.protocol;
    if (http !== null) this.http.forget(connection, http);
    if (resp !== null) {
      this.#local.pubsub.leave(resp);
      this.#local.watching.leave(resp);
      resp.waiting?.review();
      resp.uploads?.close();
    }
    connection.protocol.uploads?.close();
    this.#rows.delete(id);
  }

  /** Closes the connection at once. */
  kill(id: ConnectionId, cause: CloseCause): void {
    if (this.#rows.has(id)) this.abort(id, cause, this.#net.unsentBytes(id) > 0);
  }

  /**
   * Reports why the node closes a client (rule 6). It skips the node's own connections, which have
   * no address.
   */
  #report({ isClosing, address, protocol }: Connection, cause: CloseCause): void {
    if (isClosing || address === '' || protocol.mode === 'peer') return;
    const [name, user] = [protocol.resp?.name ?? '', protocol.login.user?.name ?? ''];
    this.#access.closed({ cause, address, name, user });
  }

  abort(id: ConnectionId, cause: CloseCause, resets = true): void {
    this.#report(this.#rows.get(id)!, cause);
    this.#delete(id);
    this.#net.close(id, resets);
  }

  open(id: ConnectionId, now: Millis, address = '', localAddress = ''): void {
    const isFull = this.#rows.size >= this.#limits.connectionsMax;
    if (isFull || !this.admission.enter(id, address, now)) {
      this.refused++;
      this.#access.closed({ cause: 'too-many-connections', address, name: '', user: '' });
      if (isFull) this.#net.close(id, true);
      return;
    }
    this.#activity.counts.connections++;
    const connection = new Connection(new ClientRequester(this, id), now, address);
    connection.localAddress = localAddress;
    this.logins.begin(connection);
    this.#rows.set(id, connection);
  }

  /** After a change of its rights. False: it has asked for a stream that it may no longer get. */
  mayStayOpen({ id, protocol: { login, resp } }: Connection): boolean {
    if (resp !== null) this.#local.pubsub.checkRights(resp);
    resp?.waiting?.review();
    return mayMonitor(login.rights) || !this.#activity.monitors.connections.delete(id);
  }

  /** Parses received bytes into rows of `out.requests`. */
  receive(id: ConnectionId, bytes: Uint8Array, now: Millis): void {
    const connection = this.find(id);
    if (connection === null) this.admission.receive(id, bytes);
    if (connection === null || connection.isClosing) return;
    connection.activeAt = now;
    connection.bytesIn += bytes.length;
    this.#activity.counts.bytesIn += bytes.length;
    noteHeard(connection, now);
    connection.receipts?.heard();
    const firstSlot = connection.requests;
    this.intake.receive(connection, bytes, now);
    if (connection.borrower?.confirmation) this.loans.confirm(connection, firstSlot);
    if (isBacklogged(connection)) this.flow.pause(connection);
  }

  beginTurn(now: Millis): void {
    this.intake.beginTurn(now, this.#resumed);
  }

  /** The flush decides whether it is read again, and whether it queues up again. */
  readonly #resumed = (connection: Connection): void => this.markDirty(connection);

  halfClosed(id: ConnectionId): void {
    const connection = this.find(id);
    if (connection === null) return;
    connection.isHalfClosed = true;
    connection.protocol.resp?.waiting?.review();
    this.markDirty(connection);
  }

  closed(id: ConnectionId): void {
    this.admission.forget(id);
    this.#delete(id);
  }

  /** Opens a slot for a row of the turn's requests. `isRepeat`: it is like the row before, and is not traced. */
  openSlot(connection: Connection, row: number, isRepeat = false): number {
    const { requests } = this.out;
    const { slots, protocol, lastCommand } = connection;
    let tag = requests.tag[row]!;
    if (protocol.resp === null)
      tag = isRepeat ? lastCommand : this.#native.describe(connection, row);
    const slot = slots.push(
      requests.seq[row]!,
      requests.command[row]!,
      requests.flags[row]!,
      this.#writer.micros,
    );
    const at = slot & (slots.tag.length - 1);
    if (requests.reply[row] !== null) slots.reply[at] = requests.takeReply(row);
    slots.tag[at] = tag;
    connection.lastCommand = tag & TAG.NUMBER;
    if ((tag & TAG.TRACED) !== 0) slots.trace[at] = requests.takeTrace(row);
    this.loans.note(connection, at);
    if (slots.pending >= this.#limits.pipelineMax) this.flow.pause(connection);
    return slot;
  }

  /** When a request arrived, in microseconds. Null: it is no longer open. */
  arrivedAt(id: ConnectionId, slot: number): number | null {
    const slots = this.find(id)?.slots;
    return slots?.isOpen(slot) === true ? slots.since[slots.at(slot)]! : null;
  }

  get hasReplies(): boolean {
    return this.#dirty.length > 0 || this.out.ready.length > 0;
  }

  get hasRedisClients(): boolean {
    return this.#rows.values().some(isRedisClient);
  }

  /** Whether a Redis client waits for a reply in a pipeline whose writes may have run. */
  get hasOpenRedisWrites(): boolean {
    const hasOpenWrites = ({ slots }: Connection) => slots.pending > 0 && slots.possibleWrites > 0;
    return this.#rows.values().filter(isRedisClient).some(hasOpenWrites);
  }

  /** The request was proposed or forwarded. If it is lost now, its outcome is unknown. */
  markSent(id: ConnectionId, slot: number): void {
    const connection = this.find(id);
    if (connection === null || !connection.slots.isOpen(slot)) return;
    const { slots } = connection;
    const at = slots.at(slot);
    slots.isSent[at] = 1;
    if ((slots.tag[at]! & TAG.TRACED) !== 0) slots.trace[at]!.sentAt = this.#writer.micros;
  }

  /** The first slice of a long search has run. */
  markPostponed({ slots }: Connection, slot: number): void {
    const at = slots.at(slot);
    if ((slots.tag[at]! & TAG.TRACED) !== 0) slots.trace[at]!.postponedAt = this.stages.turnAt;
  }

  complete(id: ConnectionId, slot: number, lane: ResultLane, row: number): void {
    const connection = this.find(id);
    if (lane.status[row] === STATUS.PIECES_MISSING) this.refuse(id, slot, PIECES_MISSING);
    if (lane.status[row] === STATUS.STREAMED) this.outlets.complete(connection, slot, lane, row);
    if (connection?.slots.complete(slot, lane, row) !== true) return;
    connection.receipts?.completed(slot, lane, row);
    this.markDirty(connection);
  }

  /** A part of an open request has run in the group. Its result waits for the others. */
  notePart(id: ConnectionId, slot: number, group: number, bytes: number): void {
    const connection = this.find(id)!;
    connection.slots.notePart(slot, group, bytes);
    this.markDirty(connection);
  }

  answerLocally(connection: Connection, slot: number): void {
    connection.slots.state[connection.slots.at(slot)] = SLOT.LOCAL;
    this.markDirty(connection);
  }

  /** `leader`: the leader of the request's group, or NOBODY if it is unknown. */
  redirect(connection: Connection, slot: number, leader: NodeId): void {
    connection.slots.setRedirect(slot, leader);
    this.markDirty(connection);
  }

  /** The request was certainly not applied. */
  refuse(id: ConnectionId, slot: number, failure: WireFailure): void {
    const connection = this.find(id);
    if (connection === null || !connection.slots.isOpen(slot)) return;
    connection.slots.setFailure(slot, failure);
    this.markDirty(connection);
  }

  /** Ends a request that may or may not be applied, and the later ones of its groups (rule 2). */
  endUnknown(id: ConnectionId, from: number, partOf: number | null = null): void {
    const connection = this.find(id);
    if (connection === null || !connection.slots.isOpen(from)) return;
    const { slots } = connection;
    const group = partOf ?? slots.group[slots.at(from)]!;
    for (let slot = from; slot < slots.tail; slot++) {
      if (!slots.isOpen(slot)) continue;
      const at = slots.at(slot);
      if (slots.group[at] !== group && slots.group[at] !== SEVERAL) continue;
      const isLost = slots.isSent[at] === 1 && !isRead(commandRow(slots.command[at]!)!.operation);
      const code: ErrorCode = isLost ? 'UNCERTAIN' : 'UNAVAILABLE';
      slots.setFailure(slot, { code, detail: null });
    }
    this.markDirty(connection);
  }

  /** Closes the connection once its open requests are answered. No cause: the client has asked for it. */
  close(id: ConnectionId, cause: CloseCause | null = null): void {
    const connection = this.find(id);
    if (connection === null) return;
    // A client sends a push again if it gets no reply, and its job would return as well.
    if (cause === 'stopping' && connection.receipts?.awaitsPush === true) return;
    if (cause !== null) this.#report(connection, cause);
    if (!connection.isClosing) connection.protocol.resp?.waiting?.review();
    connection.isClosing = true;
    this.markDirty(connection);
  }

  /**
   * For a node that was removed. A Redis client looks for another node only when its connection
   * ends. The libraries move when they are refused.
   */
  dismiss({ id, protocol }: Connection): void {
    if (protocol.resp !== null) this.close(id, 'removed');
    protocol.http?.dialect.drain();
  }

  /** Closes every connection once its replies are sent. */
  closeAll(): void {
    for (const id of this.#rows.keys()) this.close(id, 'stopping');
  }

  /** Closes only idle connections. Busy ones stay, so that requests in transit get a reply. */
  closeIdle(now: Millis): void {
    this.intake.isStopping = true;
    for (const connection of this.#rows.values()) {
      const { id, slots, activeAt, protocol } = connection;
      if (protocol.http !== null) protocol.http.dialect.drain();
      else if (isResumable(protocol)) this.intake.offer(connection);
      // A worker starts over when it loses its subscription, so that stays while it is served.
      else if (this.intake.servesRedis && protocol.resp?.subscriptions) continue;
      else if (slots.pending === 0 && now - activeAt >= IDLE_MS) this.close(id, 'stopping');
    }
  }

  /** The reader's replies count towards the limits on unsent bytes too. */
  noteUnsent(connection: Connection): void {
    if (this.#net.unsentBytes(connection.id) > 0) this.markDirty(connection);
  }

  markDirty(connection: Connection): void {
    if (connection.isDirty) return;
    connection.isDirty = true;
    this.#dirty.push(connection);
  }

  /** Sends every reply that is ready, and keeps a copy of those that must wait. */
  flush(now: Millis): void {
    if (now >= this.sender.deadline) this.sender.resumePostponed(this.#resumed);
    this.flushedAt = now;
    if (this.#activity.monitors.hasLines) feedMonitors(this, this.#local.status().wallMs);
    if (this.out.ready.length > 0) this.http.collect();
    for (const connection of this.#dirty) {
      connection.isDirty = false;
      if (this.#rows.get(connection.id) !== connection) continue;
      const { http } = connection.protocol;
      if (http === null) this.sender.send(connection, now);
      const sentBytes =
        http === null ? this.#writer.takeSentBytes() : this.http.write(connection, http);
      this.#activity.counts.bytesOut += sentBytes;
      noteReplies(connection, sentBytes, now);
      this.intake.settle(connection, sentBytes);
      this.flow.update(connection, now);
      if (isFinished(connection, now)) connection.isClosing = true;
      connection.receipts?.flushed(sentBytes);
      const isBusy = http?.isBusy === true || connection.receipts?.isWaiting === true;
      if (connection.isClosing && connection.slots.pending === 0 && !isBusy) {
        this.#delete(connection.id);
        this.#net.close(connection.id, false);
      } else if (this.intake.pressure === PRESSURE.NONE) this.loans.offer(connection);
      const isFull =
        this.flow.unsentBytes + this.http.queuedBytes > this.#limits.unsentTotalBytesMax;
      if (isFull || this.intake.pressure !== PRESSURE.NONE) this.flow.review();
    }
    clearList(this.#dirty);
  }

  /** Sends what no request has asked for. False: the caller must close the connection (rule 5). */
  push(id: ConnectionId, pieces: readonly Uint8Array[], spareBytes = 0): boolean {
    const connection = this.#rows.get(id)!;
    const limit = connection.isHalfClosed
      ? this.#limits.unsentBytesMax
      : unsentLimit(connection, this.#limits);
    const { outlet } = connection;
    if (
      (outlet?.pushedBytes ?? this.#net.unsentBytes(id)) >=
      Math.min(PUSHED_BYTES_MAX, limit) + spareBytes
    ) {
      this.slowReadersClosed++;
      return false;
    }
    for (const bytes of pieces) {
      if (outlet === null) this.send(connection, bytes);
      else {
        outlet.pushes.push(bytes.slice());
        outlet.pushedBytes += bytes.length;
      }
    }
    return true;
  }

  /** Sends bytes outside of a flush. */
  send(connection: Connection, bytes: Uint8Array): void {
    const { corked } = connection;
    connection.corked = null;
    if (corked !== null) this.send(connection, corked);
    this.#net.send(connection.id, bytes);
    connection.bytesOut += bytes.length;
    this.#activity.counts.bytesOut += bytes.length;
    this.markDirty(connection);
  }

  /** A Redis client has been pushed the reply that it waited for, or its pause has ended. */
  unblock(id: ConnectionId): void {
    this.#rows.get(id)!.protocol.resp!.flow = 'answered';
  }
}
