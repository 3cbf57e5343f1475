/**
 * Client TCP connections, by id, under the net port's rules.
 *
 * 1. An id is never reused. `closed` is the last event of a connection, and comes once.
 * 2. A paused socket is not read. Node keeps at most one buffer, and the kernel stops the sender.
 * 3. A flushing close discards input but reads on until the other end closes. Closing with unread
 *    bytes sends a reset, which may overtake the last replies. A client that does not read them
 *    within `LINGER_MS` loses them.
 * 4. A client's FIN ends only its own direction. Any other socket closes at the FIN. A reset
 *    after the FIN closes the connection.
 *
 * The node, not this file, limits connections and unsent bytes.
 */

import type { Socket } from 'node:net';
import { constants } from 'node:os';
import { WriteQueue } from '../../base/write-queue.ts';
import type { ConnectionId, NetEvent } from '../../ports/net.ts';
import { SendQueues, type SocketEnds } from './send-queues.ts';

/** A client that does not take its last replies within this loses them. */
export const LINGER_MS = 5000;

const RESET_POLL_MS = 50;

/**
 * A socket that was reset has no peer. This asks the handle, because `remoteAddress` is cached. An empty
 * write would fail too, but with TLS Node ignores its error.
 */
function isReset(socket: Socket): boolean {
  const { _handle: handle } = socket as { _handle?: { getpeername?(address: object): number } };
  return handle?.getpeername?.({}) === -constants.errno.ENOTCONN;
}

type Deliver = (event: NetEvent) => void;

class ClientSocket {
  readonly ends: SocketEnds;
  readonly #id: ConnectionId;
  readonly #socket: Socket;
  readonly #deliver: Deliver;
  readonly #queue: WriteQueue;
  #isClosing = false;
  #isDrainPending = false;

  constructor(id: ConnectionId, socket: Socket, deliver: Deliver) {
    this.#id = id;
    this.ends = {
      address: `${socket.remoteAddress ?? '?'}:${socket.remotePort ?? 0}`,
      localAddress: `${socket.localAddress ?? '?'}:${socket.localPort ?? 0}`,
    };
    this.#socket = socket;
    this.#deliver = deliver;
    this.#queue = new WriteQueue(socket, () => this.#taken());
    socket.allowHalfOpen = true;
    socket.once('end', () => {
      if (this.#isClosing) return;
      this.#watchForReset();
      deliver({ kind: 'half-closed', connection: id });
    });
  }

  /** The socket has closed, or has turned out to be a peer's. */
  release(): void {
    this.#isClosing = true;
    this.#socket.allowHalfOpen = false;
  }

  get unsentBytes(): number {
    return this.#queue.unsentBytes;
  }

  received(bytes: Uint8Array): void {
    if (this.#isClosing) return;
    this.#deliver({ kind: 'received', connection: this.#id, bytes });
  }

  send(bytes: Uint8Array): void {
    if (this.#isClosing || this.#socket.destroyed) return;
    this.#queue.send(bytes);
    if (this.unsentBytes > 0) this.#isDrainPending = true;
  }

  #taken(): void {
    if (this.#isClosing) {
      this.#endOnceSent();
      return;
    }
    if (!this.#isDrainPending || this.unsentBytes > 0) return;
    this.#isDrainPending = false;
    this.#deliver({ kind: 'drained', connection: this.#id });
  }

  /** The socket itself sends what it has before it ends. */
  #endOnceSent(): void {
    if (this.#queue.waitingBytes === 0) this.#socket.end();
  }

  /** Node stops reading at a FIN, so it would not notice a reset that follows. */
  #watchForReset(): void {
    const socket = this.#socket;
    const timer = setInterval(() => {
      if (!socket.writable) clearInterval(timer);
      else if (isReset(socket)) socket.destroy();
    }, RESET_POLL_MS).unref();
  }

  pause(): void {
    this.#socket.pause();
  }

  resume(): void {
    this.#socket.resume();
  }

  close(reset: boolean): void {
    if (reset) {
      this.#isClosing = true;
      // Node can reset only a TCP socket.
      if ('encrypted' in this.#socket) this.#socket.destroy();
      else this.#socket.resetAndDestroy();
      return;
    }
    if (this.#isClosing) return;
    this.#isClosing = true;
    this.#socket.resume();
    this.#endOnceSent();
    destroyAfterLinger(this.#socket);
  }
}

export function destroyAfterLinger(socket: Socket): void {
  const timer = setTimeout(() => socket.destroy(), LINGER_MS).unref();
  socket.once('close', () => clearTimeout(timer));
}

export class ClientSockets {
  readonly #rows = new Map<ConnectionId, ClientSocket>();
  readonly #sendQueues = new SendQueues();
  readonly #deliver: Deliver;
  #lastId: ConnectionId = 0;

  constructor(deliver: Deliver) {
    this.#deliver = deliver;
  }

  get count(): number {
    return this.#rows.size;
  }

  hasUnsent(): boolean {
    return [...this.#rows.values()].some(({ unsentBytes }) => unsentBytes > 0);
  }

  find(id: ConnectionId): ClientSocket | null {
    return this.#rows.get(id) ?? null;
  }

  /** Registers a client's socket. The caller reads it, and calls the client's `received` and, once, `gone`. */
  open(socket: Socket): ConnectionId {
    const id = ++this.#lastId;
    const client = new ClientSocket(id, socket, this.#deliver);
    this.#rows.set(id, client);
    this.#deliver({ kind: 'connected', connection: id, ...client.ends });
    return id;
  }

  askUnacknowledged(connection: ConnectionId): void {
    const client = this.find(connection);
    if (client === null) return;
    // What leaves this queue before the kernel is asked counts twice, which is safe.
    const { unsentBytes } = client;
    this.#sendQueues.ask(client.ends, (queued) => {
      const bytes = Math.min(unsentBytes + queued, Number.MAX_SAFE_INTEGER);
      if (this.#rows.has(connection)) this.#deliver({ kind: 'unacknowledged', connection, bytes });
    });
  }

  gone(id: ConnectionId): void {
    this.#rows.get(id)?.release();
    if (this.#rows.delete(id)) this.#deliver({ kind: 'closed', connection: id });
  }
}
