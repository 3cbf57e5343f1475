/**
 * Limits on what client connections may hold.
 *
 * 1. Reading from a connection pauses at its limit of requests in flight, of unparsed input
 *    (intake.ts) or of unsent bytes. A client that reads nothing for too long is closed.
 * 2. The total of unsent bytes is limited too. Above it, the connections with the most are closed,
 *    even if their clients are still reading.
 */
import type { Millis } from '../../base/units.ts';
import { isResumable } from '../../core/protocol/state.ts';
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

export class FlowControl {
  /** Sum of `unsent` over all connections. */
  unsentBytes = 0;
  readonly #connections: Connections;
  readonly #net: NetPort;
  readonly #limits: ConnectionLimits;

  constructor(connections: Connections, net: NetPort, limits: ConnectionLimits) {
    this.#connections = connections;
    this.#net = net;
    this.#limits = limits;
  }

  /** Measures again, since clients may have read meanwhile, then closes the largest (rule 2). */
  evict(): void {
    for (const connection of this.#connections.all()) this.#measureUnsent(connection);
    while (this.unsentBytes > this.#limits.unsentTotalBytesMax) {
      let worst: Connection | null = null;
      for (const connection of this.#connections.all()) {
        if (worst === null || connection.unsent > worst.unsent) worst = connection;
      }
      this.#connections.evicted++;
      this.#connections.abort(worst!.id, 'unsent-total');
    }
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
  }
}
