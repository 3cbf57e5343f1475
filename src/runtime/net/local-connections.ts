/**
 * Client connections from inside the process, for the HTTP API. They need no socket, TLS or
 * password, and the node checks their user's rights like those of any other connection.
 *
 * Their ids are negative, so they never meet the net's. No event is delivered during a turn.
 */
import { Duplex } from 'node:stream';
import type { Behalf } from '../../core/protocol/authors.ts';
import { HTTP_ADDRESS } from '../../node/config.ts';
import { ERRAND_ID } from '../../node/requests/replies.ts';
import type { ConnectionId, NetEvent, NetPort } from '../../ports/net.ts';

type Deliver = (event: NetEvent) => void;

export class LocalStream extends Duplex {
  /** Bytes from the node that the stream has not taken yet. */
  unsentBytes = 0;
  readonly #id: ConnectionId;
  readonly #deliver: Deliver;
  /** Null ends the stream. */
  readonly #replies: (Buffer | null)[] = [];
  #request: (() => void) | null = null;
  #isPaused = false;
  #wantsReplies = false;

  constructor(id: ConnectionId, deliver: Deliver) {
    super({ allowHalfOpen: false });
    this.#id = id;
    this.#deliver = deliver;
  }

  reply(bytes: Uint8Array | null): void {
    this.unsentBytes += bytes?.length ?? 0;
    this.#replies.push(bytes && Buffer.from(bytes));
    this.#plan();
  }

  holdRequests(isPaused: boolean): void {
    this.#isPaused = isPaused;
    this.#plan();
  }

  override _read(): void {
    this.#wantsReplies = true;
    this.#plan();
  }

  override _write(chunk: Buffer, _: string, done: () => void): void {
    this.#request = () => {
      this.#deliver({ kind: 'received', connection: this.#id, bytes: new Uint8Array(chunk) });
      done();
    };
    this.#plan();
  }

  #plan(): void {
    queueMicrotask(() => this.#move());
  }

  #move(): void {
    const hadUnsent = this.unsentBytes > 0;
    while (this.#wantsReplies && this.#replies.length > 0 && !this.destroyed) {
      const reply = this.#replies.shift()!;
      this.unsentBytes -= reply?.length ?? 0;
      this.#wantsReplies = false;
      if (this.push(reply)) this.#wantsReplies = true;
    }
    if (this.destroyed) return;
    if (hadUnsent && this.unsentBytes === 0)
      this.#deliver({ kind: 'drained', connection: this.#id });
    const request = this.#isPaused ? null : this.#request;
    if (request === null) return;
    this.#request = null;
    request();
  }
}

export class LocalConnections {
  readonly #streams = new Map<ConnectionId, LocalStream>();
  readonly #deliver: Deliver;
  /** The node's own requesters have the ids down to this one. */
  #lastId = ERRAND_ID;

  constructor(deliver: Deliver) {
    this.#deliver = deliver;
  }

  /** `user` null: anonymous. */
  open(user: string | null, behalf: Behalf | null): LocalStream {
    const connection = --this.#lastId;
    const stream = new LocalStream(connection, this.#deliver);
    this.#streams.set(connection, stream);
    stream.once('close', () => {
      this.#streams.delete(connection);
      this.#deliver({ kind: 'closed', connection });
    });
    this.#deliver({ kind: 'connected', connection, address: HTTP_ADDRESS });
    if (user !== null) this.#deliver({ kind: 'identified', connection, user });
    if (behalf !== null) this.#deliver({ kind: 'acts-for', connection, ...behalf });
    return stream;
  }

  /** The node's port: `net`, with these connections added. */
  around(net: NetPort): NetPort {
    const streams = this.#streams;
    return {
      keepsBytes: net.keepsBytes,
      sendPeer: (target, frame) => net.sendPeer(target, frame),
      sendNow: () => net.sendNow?.(),
      sendGossip: (target, datagram) => net.sendGossip(target, datagram),
      send: (id, bytes) => (id >= 0 ? net.send(id, bytes) : streams.get(id)?.reply(bytes)),
      unsentBytes: (id) => (id >= 0 ? net.unsentBytes(id) : (streams.get(id)?.unsentBytes ?? 0)),
      askUnacknowledged: (id) => net.askUnacknowledged(id),
      pause: (id) => (id >= 0 ? net.pause(id) : streams.get(id)?.holdRequests(true)),
      resume: (id) => (id >= 0 ? net.resume(id) : streams.get(id)?.holdRequests(false)),
      close: (id, reset) => {
        if (id >= 0) net.close(id, reset);
        else if (reset) streams.get(id)?.destroy();
        else streams.get(id)?.reply(null);
      },
    };
  }
}
