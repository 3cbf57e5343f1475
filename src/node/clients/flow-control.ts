/**
 * Limits on what client connections may hold.
 *
 * 1. Reading from a connection pauses at its limit of requests in flight, of unparsed input
 *    (intake.ts) or of unsent bytes. A client that reads nothing for too long is closed.
 * 2. The total of unsent bytes is limited too. Above it the node is full: a client with unread replies
 *    gets no new request served, and any other gets one at a time. At one and a half times the limit
 *    all clients wait.
 * 3. A full node closes the clients that have stopped reading, those with the most bytes first.
 * 4. Waiting cannot stop messages for subscribers, or replies far above their estimates. So at twice
 *    the limit, the node closes the clients with the most bytes even if they read.
 */
import type { Millis } from '../../base/units.ts';
import { isResumable } from '../../core/protocol/state.ts';
import type { CloseCause } from '../../ports/access.ts';
import type { ConnectionId, NetPort } from '../../ports/net.ts';
import type { ConnectionLimits } from '../config.ts';
import {
  type Connection,
  isBacklogged,
  noteHeard,
  noteReading,
  unsentLimit,
} from './connection.ts';
import type { Connections } from './connection-table.ts';
import { PRESSURE } from './intake.ts';

/** The multiples of the total limit at which all clients wait, and at which rule 4 applies. */
const ALL_WAIT_FACTOR = 1.5;
export const CEILING_FACTOR = 2;
/** While all clients wait, one that does not read gets only this share of the usual time. */
const SHORT_PATIENCE_SHARE = 0.1;

export class FlowControl {
  /** Sum of `unsent` over all connections. */
  unsentBytes = 0;
  #sweptAt = 0;
  readonly #connections: Connections;
  readonly #net: NetPort;
  readonly #limits: ConnectionLimits;

  constructor(connections: Connections, net: NetPort, limits: ConnectionLimits) {
    this.#connections = connections;
    this.#net = net;
    this.#limits = limits;
  }

  /** The bytes that wait for all clients, in the port and before it. */
  get totalBytes(): number {
    return this.unsentBytes + this.#connections.http.queuedBytes;
  }

  #unreadBytes(connection: Connection): number {
    return connection.unsent + this.#connections.http.queuedBytesOf(connection);
  }

  /** Whether the node should produce no further reply for this connection now (rule 2). */
  mustWait(connection: Connection): boolean {
    const { pressure } = this.#connections.intake;
    if (pressure === PRESSURE.NONE) return false;
    return pressure === PRESSURE.ALL_WAIT || this.#unreadBytes(connection) > 0;
  }

  /** Applies rules 2 and 4. Call it when the total may have changed. */
  review(): void {
    const limit = this.#limits.unsentTotalBytesMax;
    const ceiling = CEILING_FACTOR * limit;
    if (this.totalBytes > ceiling) {
      // Clients may have read since they were last measured.
      for (const connection of this.#connections.all()) this.#measureUnsent(connection);
      this.#closeLargest([...this.#connections.all()], ceiling, 'unsent-ceiling');
    }
    const bytes = this.totalBytes;
    const pressure = bytes > ALL_WAIT_FACTOR * limit ? PRESSURE.ALL_WAIT : PRESSURE.FULL;
    this.#connections.intake.setPressure(bytes > limit ? pressure : PRESSURE.NONE);
  }

  /** Closes the candidates with the most unread bytes, until the total is at most `bytesMax`. */
  #closeLargest(candidates: Connection[], bytesMax: number, cause: CloseCause): void {
    if (this.totalBytes <= bytesMax) return;
    candidates.sort((left, right) => this.#unreadBytes(right) - this.#unreadBytes(left));
    for (const { id } of candidates) {
      if (this.totalBytes <= bytesMax) return;
      this.#connections.evicted++;
      this.#connections.abort(id, cause);
    }
  }

  /** Returns for how long the client has taken none of its unread bytes. */
  #measureSilence(connection: Connection, now: Millis): number {
    // The port may have counted large replies only after their flush.
    const isUnread = this.#unreadBytes(connection) > 0 || connection.countedAt > this.#sweptAt;
    const takenBytes = isUnread ? connection.bytesOut - this.#measureUnsent(connection) : -1;
    if (!isUnread || takenBytes !== connection.takenBytes) connection.takenAt = now;
    connection.takenBytes = takenBytes;
    return now - connection.takenAt;
  }

  /** Applies rule 3. */
  #closeStopped(now: Millis): void {
    const { slowReaderMs, unsentTotalBytesMax: limit } = this.#limits;
    const stopped: Connection[] = [];
    for (const connection of this.#connections.all()) {
      const silentMs = this.#measureSilence(connection, now);
      if (silentMs >= SHORT_PATIENCE_SHARE * slowReaderMs) stopped.push(connection);
    }
    this.#sweptAt = now;
    const longStopped = stopped.filter(({ takenAt }) => now - takenAt >= slowReaderMs);
    this.#closeLargest(longStopped, limit, 'unsent-total');
    const rest = stopped.filter(({ id }) => this.#connections.find(id) !== null);
    this.#closeLargest(rest, ALL_WAIT_FACTOR * limit, 'unsent-total');
    this.review();
  }

  /** Updates `connection.unsent`. Returns only the part that is queued in the port. */
  #measureUnsent(connection: Connection): number {
    const unsent = this.#net.unsentBytes(connection.id);
    const total = unsent + connection.slots.keptBytes;
    this.unsentBytes += total - connection.unsent;
    connection.unsent = total;
    return unsent;
  }

  /** Pauses or resumes reading from the connection (rule 1). */
  update(connection: Connection, now: Millis): void {
    const unsent = this.#measureUnsent(connection);
    const { pipelineMax } = this.#limits;
    const unsentBytesMax = unsentLimit(connection, this.#limits);
    const isFull =
      connection.isThrottled ||
      isBacklogged(connection) ||
      connection.slots.pending >= pipelineMax ||
      connection.unsent >= unsentBytesMax;
    if (isFull) this.pause(connection);
    else if (connection.isPaused) {
      connection.isPaused = false;
      noteHeard(connection, now);
      this.#net.resume(connection.id);
    }
    if (unsent < unsentBytesMax) connection.stuckSince = 0;
    else if (connection.stuckSince === 0) connection.stuckSince = now;
    if (connection.unsent === 0) connection.isWritingFirst = false;
    this.#connections.intake.offer(connection);
  }

  pause(connection: Connection): void {
    if (connection.isPaused) return;
    connection.isPaused = true;
    this.#net.pause(connection.id);
  }

  /** Stops reading from the connection until `unthrottle`. */
  throttle(connection: Connection, now: Millis): void {
    if (connection.isThrottled) return;
    connection.isThrottled = true;
    this.update(connection, now);
  }

  unthrottle(connection: Connection, now: Millis): void {
    connection.isThrottled = false;
    if (this.#connections.find(connection.id) === connection) this.update(connection, now);
  }

  /** The client has read all unsent bytes. */
  drained(id: ConnectionId, now: Millis): void {
    const connection = this.#connections.find(id);
    if (connection === null) return;
    this.update(connection, now);
    connection.protocol.http?.markReady();
    if (this.#connections.intake.pressure !== PRESSURE.NONE) this.review();
  }

  /** Closes clients that have read nothing for too long. The next flush checks the half-closed. */
  closeSlowReaders(now: Millis): void {
    for (const connection of this.#connections.all()) {
      if (connection.isHalfClosed) this.#connections.markDirty(connection);
      if (connection.protocol.http !== null) this.#connections.http.sweep(connection, now);
      if (connection.unsent > 0 && isResumable(connection.protocol)) {
        this.#measureUnsent(connection);
        noteReading(connection, this.#limits);
        this.#connections.markDirty(connection);
      }
      if (connection.stuckSince === 0) continue;
      const unsent = this.#measureUnsent(connection);
      if (unsent < connection.unsentBefore) connection.stuckSince = now;
      connection.unsentBefore = unsent;
      if (now - connection.stuckSince < this.#limits.slowReaderMs) continue;
      this.#connections.slowReadersClosed++;
      this.#connections.abort(connection.id, 'slow-reader');
    }
    this.#closeStopped(now);
  }
}
