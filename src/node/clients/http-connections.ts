/**
 * Sends the output of the connections that speak gRPC or JSON, and limits what they queue.
 *
 * 1. Messages wait in their streams, not in the port. So the port's queue stays short, and a large
 *    response or a stalled stream neither delays the others nor stops the reading of the connection.
 * 2. The connections with output share a turn's budget.
 * 3. Queued messages count towards the node's total of unsent bytes (flow-control.ts).
 * 4. A gRPC client sends no call until it has the server's SETTINGS, and uses its other nodes meanwhile.
 *    So a node that cannot serve withholds that greeting. A client that sends a request anyway, such
 *    as a probe, gets it at once.
 */
import type { Millis } from '../../base/units.ts';
import { Arena } from '../../core/arena.ts';
import { STREAM_BYTES } from '../../core/protocol/http/limits.ts';
import type { HttpState } from '../../core/protocol/http/state.ts';
import type { NetPort } from '../../ports/net.ts';
import type { ConnectionLimits } from '../config.ts';
import type { Connection } from './connection.ts';
import type { Connections } from './connection-table.ts';

/** No message goes to a port that has this many bytes unsent. Nor does more in one turn. */
const PORT_BYTES_MAX = 1024 * 1024;
const DIRECT_BYTES_MAX = 256 * 1024;
const SHARE_BYTES_MIN = 4 * 1024;
/** A connection that is silent for this long frees its output buffer. */
const IDLE_MS = 1000;
/** The most output that rule 4 withholds. The answers to pings add to it. */
const GREETING_BYTES_MAX = 1024;

export class HttpConnections {
  /** The total of all connections, as of their last flush. */
  queuedBytes = 0;
  readonly #counted = new Map<Connection, number>();
  readonly #connections: Connections;
  readonly #net: NetPort;
  readonly #limits: ConnectionLimits;
  #shareBytes = PORT_BYTES_MAX;
  #isWithholding = false;

  constructor(connections: Connections, net: NetPort, limits: ConnectionLimits) {
    this.#connections = connections;
    this.#net = net;
    this.#limits = limits;
  }

  /** Begins a flush: takes the connections with output from the outbox. */
  collect(): void {
    const connections = this.#connections;
    const ready = connections.out.ready.splice(0);
    const share = Math.floor(connections.intake.budget.limit / ready.length);
    this.#shareBytes = Math.min(PORT_BYTES_MAX, Math.max(SHARE_BYTES_MIN, share));
    for (const http of ready) {
      http.isReady = false;
      const connection = connections.find(http.connection);
      if (connection !== null) connections.markDirty(connection);
    }
  }

  /** Turns rule 4 on or off. */
  withholdGreetings(isWithholding: boolean): void {
    if (isWithholding === this.#isWithholding) return;
    this.#isWithholding = isWithholding;
    for (const { protocol } of this.#connections.all()) {
      if (protocol.http?.isGreeting === true) protocol.http.markReady();
    }
  }

  /** Returns the bytes that it has sent. */
  write(connection: Connection, http: HttpState): number {
    const { id } = connection;
    const { dialect, output } = http;
    if (http.isGreeting) {
      const isOpen = !connection.isClosing && http.ending === null;
      if (this.#isWithholding && isOpen && output.pendingBytes < GREETING_BYTES_MAX) return 0;
      http.isGreeting = false;
    }
    const hasRoom = this.#hasRoom(id);
    if (connection.isClosing) dialect.drain();
    if (hasRoom) dialect.pump(this.#shareBytes);
    const bytes = output.pendingBytes;
    if (bytes > 0) this.#net.send(id, output.take());
    if (!this.#net.keepsBytes) output.rewind();
    // A port reports `drained` only after it has had unsent bytes.
    const hasRoomLeft = this.#hasRoom(id);
    if (hasRoomLeft && dialect.hasOutput) http.markReady();
    http.directBytesMax = hasRoomLeft ? Math.min(DIRECT_BYTES_MAX, this.#shareBytes) : 0;
    if (http.ending !== null) connection.isClosing = true;
    this.#connections.intake.setWork(connection, http.openWork);
    // An unread response also keeps its stream, which may be much larger than the response.
    const streamBytes = http.queuedBytes === 0 ? 0 : 2 * STREAM_BYTES * dialect.openCalls;
    this.#count(connection, http.queuedBytes + streamBytes);
    return bytes;
  }

  #hasRoom(id: number): boolean {
    return this.#net.unsentBytes(id) < Math.min(PORT_BYTES_MAX, this.#limits.unsentBytesMax);
  }

  #count(connection: Connection, bytes: number): void {
    if (bytes === 0 && this.queuedBytes === 0) return;
    this.queuedBytes += bytes - (this.#counted.get(connection) ?? 0);
    if (bytes === 0) this.#counted.delete(connection);
    else this.#counted.set(connection, bytes);
  }

  /** The connection's part of `queuedBytes`. */
  queuedBytesOf(connection: Connection): number {
    return this.#counted.get(connection) ?? 0;
  }

  /** Call it at intervals. */
  sweep(connection: Connection, now: Millis): void {
    const http = connection.protocol.http!;
    if (http.dialect.hasOutput && this.#hasRoom(connection.id)) http.markReady();
    const isIdle = now - connection.activeAt >= IDLE_MS && http.output.pendingBytes === 0;
    if (isIdle && http.output.bytes.length > 0) http.output = new Arena();
  }

  forget(connection: Connection, http: HttpState): void {
    http.dialect.abandon();
    http.out.deadlines.forget(http);
    this.#count(connection, 0);
  }
}
