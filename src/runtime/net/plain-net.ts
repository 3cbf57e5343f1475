/**
 * The net port on plain Node: TCP for clients and peers, UDP for gossip.
 *
 *   accepted ──first bytes──► client: bytes to the node and back        (client-sockets.ts)
 *                        └──► peer: frames to the node                  (peers/streams.ts)
 *                        └──► TLS: a handshake, then the same again     (tls/sockets.ts)
 *   dialled, one per peer ──► frames from the node                      (peers/link.ts)
 *
 * 1. A connection that sends nothing for `SILENT_MS` is announced as a client, so that the node
 *    counts it. If it turns out to be a slow peer or TLS, the node sees that client close.
 * 2. This file decides nothing. It moves, splits and counts bytes.
 */
import type { Server, Socket } from 'node:net';
import { concatBytes } from '../../base/bytes.ts';
import type { NodeId } from '../../base/units.ts';
import type { ConnectionId, NetEvent } from '../../ports/net.ts';
import { PeerLinks } from '../peers/connections.ts';
import { plainDial } from '../peers/dial.ts';
import { plainBytes } from '../peers/endpoints.ts';
import { type PeerGreeting, readGreeting } from '../peers/greeting.ts';
import { NameLookup } from '../peers/name-lookup.ts';
import type { Helper, HelperName } from '../supervision/contract.ts';
import { type Handshake, type NodeTls, type Remote, TLS_FIRST_BYTE } from '../tls/node-tls.ts';
import { refusalFor } from '../tls/refusal.ts';
import { addressOf, handshakeOf, TlsSockets } from '../tls/sockets.ts';
import { ClientSockets, destroyAfterLinger } from './client-sockets.ts';
import type { DaemonNet, DaemonNetOptions } from './contract.ts';
import { Gossip } from './gossip.ts';
import type { Listeners } from './listeners.ts';
import { plainNetHelpers } from './supervised.ts';

export const SILENT_MS = 200;

export interface PlainNetOptions extends DaemonNetOptions {
  readonly listeners: Listeners;
}

/** An accepted connection. */
interface Accepted {
  readonly socket: Socket;
  readonly mayBePeer: boolean;
  /** Null: `socket` is not encrypted. */
  readonly handshake: Handshake | null;
  /** The bytes received so far, too few to tell a peer from a client. */
  unread: Uint8Array;
  connection: ConnectionId | null;
  timer: NodeJS.Timeout | null;
}

export class PlainNet implements DaemonNet {
  readonly implementation = 'node';
  readonly isThreaded = false;
  readonly keepsBytes = true;
  readonly clients: ClientSockets;
  readonly peers: PeerLinks;
  readonly gossip: Gossip;
  readonly #servers: readonly Server[];
  readonly #accepted = new Set<Accepted>();
  readonly #listeners: Listeners;
  readonly #deliver: (event: NetEvent) => void;
  readonly #tls: NodeTls | null;
  readonly #tlsSockets: TlsSockets | null;
  /** Resolves when the last client has gone after shutdown. */
  readonly #clientsGone = Promise.withResolvers<void>();
  socketsRefused = 0;
  #isClosed = false;

  constructor(options: PlainNetOptions) {
    const { listeners, tls = null } = options;
    const deliver = (event: NetEvent): void => {
      if (!this.#isClosed) options.deliver(event);
    };
    this.#listeners = listeners;
    this.clients = new ClientSockets(deliver);
    this.#deliver = deliver;
    this.#tls = tls;
    this.#tlsSockets = tls === null ? null : new TlsSockets(tls, true);
    const dial = plainDial(new NameLookup().lookup, this.#tlsSockets);
    this.peers = new PeerLinks(options, dial, deliver);
    this.gossip = new Gossip(listeners.gossip, deliver, this.peers.gossipKeys);
    this.#servers =
      listeners.peers === null ? [listeners.clients] : [listeners.clients, listeners.peers];
    const isShared = listeners.peers === null;
    listeners.clients.on('connection', (socket) => this.#accept(socket, isShared));
    listeners.peers?.on('connection', (socket) => this.#accept(socket, true));
    for (const server of this.#servers) server.on('drop', () => this.socketsRefused++);
    this.peers.start();
  }

  sendPeer(target: NodeId, frame: Uint8Array): void {
    this.peers.send(target, frame);
  }

  sendGossip(target: NodeId, datagram: Uint8Array): void {
    const link = this.peers.find(target);
    if (link !== undefined) this.gossip.send(link, datagram);
  }

  send(connection: ConnectionId, bytes: Uint8Array): void {
    this.clients.find(connection)?.send(bytes);
  }

  unsentBytes(connection: ConnectionId): number {
    return this.clients.find(connection)?.unsentBytes ?? 0;
  }

  askUnacknowledged(connection: ConnectionId): void {
    this.clients.askUnacknowledged(connection);
  }

  pause(connection: ConnectionId): void {
    this.clients.find(connection)?.pause();
  }

  resume(connection: ConnectionId): void {
    this.clients.find(connection)?.resume();
  }

  close(connection: ConnectionId, reset: boolean): void {
    this.clients.find(connection)?.close(reset);
  }

  helpers(failed: (name: HelperName, error: unknown) => void): Helper[] {
    return plainNetHelpers(this.#listeners, this.gossip, failed);
  }

  stopListening(): void {
    for (const server of this.#servers) server.close();
  }

  shutDown(flush: boolean): Promise<void> {
    if (this.#isClosed) return this.#clientsGone.promise;
    this.#isClosed = true;
    this.stopListening();
    this.peers.close(!flush);
    for (const { socket, connection } of this.#accepted) {
      // Only client connections are flushed.
      if (flush && connection !== null) this.close(connection, false);
      else socket.destroy();
    }
    if (flush) this.gossip.closeAfterSending();
    else this.gossip.close();
    this.#resolveIfNoClients();
    return this.#clientsGone.promise;
  }

  hasUnsentReplies(): boolean {
    return this.clients.hasUnsent();
  }

  #resolveIfNoClients(): void {
    if (this.#isClosed && this.clients.count === 0) this.#clientsGone.resolve();
  }

  #accept(socket: Socket, mayBePeer: boolean, handshake: Handshake | null = null): void {
    const unread = new Uint8Array(0);
    const accepted: Accepted = {
      socket,
      mayBePeer,
      handshake,
      unread,
      connection: null,
      timer: null,
    };
    this.#accepted.add(accepted);
    // `close` follows every error.
    socket.on('error', () => {});
    socket.once('close', () => this.#closed(accepted));
    if (!mayBePeer && this.#tls === null) {
      this.#becomeClient(accepted);
      return;
    }
    accepted.timer = setTimeout(() => this.#announce(accepted), SILENT_MS);
    socket.on('data', (chunk: Buffer) => this.#sniff(accepted, chunk));
  }

  #sniff(accepted: Accepted, chunk: Buffer): void {
    const isFirst = accepted.unread.length === 0;
    accepted.unread = isFirst ? plainBytes(chunk) : concatBytes([accepted.unread, chunk]);
    const greeting = readGreeting(accepted.unread);
    if (greeting.kind === 'more') return;
    stopTimer(accepted);
    accepted.socket.removeAllListeners('data');
    const mayBeTls = this.#tls !== null && accepted.handshake === null;
    if (mayBeTls && accepted.unread[0] === TLS_FIRST_BYTE) this.#secure(accepted, chunk);
    else if (greeting.kind === 'client' || !accepted.mayBePeer) this.#becomeClient(accepted);
    else this.#becomePeer(accepted, greeting);
  }

  #secure(accepted: Accepted, first: Buffer): void {
    this.#withdraw(accepted);
    this.#tlsSockets!.accept(accepted.socket, first, (socket) => {
      this.#accepted.delete(accepted);
      if (this.#isClosed) socket.destroy();
      else this.#accept(socket, accepted.mayBePeer, handshakeOf(socket));
    });
  }

  /** It is no client after all. */
  #withdraw(accepted: Accepted): void {
    if (accepted.connection !== null) this.clients.gone(accepted.connection);
    accepted.connection = null;
    accepted.unread = new Uint8Array(0);
  }

  #announce(accepted: Accepted): void {
    stopTimer(accepted);
    accepted.connection ??= this.clients.open(accepted.socket);
  }

  #becomeClient(accepted: Accepted): void {
    const { socket, unread } = accepted;
    const admitted = this.#tls?.admitClient(remoteOf(accepted)) ?? null;
    if (admitted !== null && 'code' in admitted) {
      this.#withdraw(accepted);
      socket.write(refusalFor(unread, this.#tls!.self, admitted));
      end(socket);
      return;
    }
    this.#announce(accepted);
    const id = accepted.connection!;
    if (admitted !== null) {
      const { user, closed } = admitted;
      socket.once('close', closed);
      if (accepted.handshake !== null) this.#deliver({ kind: 'secured', connection: id });
      if (user !== null) this.#deliver({ kind: 'identified', connection: id, user });
    }
    if (accepted.unread.length > 0) this.clients.find(id)?.received(accepted.unread);
    accepted.unread = new Uint8Array(0);
    accepted.socket.on('data', (chunk: Buffer) =>
      this.clients.find(id)?.received(plainBytes(chunk)),
    );
  }

  #becomePeer(accepted: Accepted, { node, isExpress, bytes: greetingBytes }: PeerGreeting): void {
    const { socket, unread } = accepted;
    this.#withdraw(accepted);
    const incoming = {
      ...remoteOf(accepted),
      isExpress,
      unsentBytes: () => socket.writableLength,
      write: (bytes: Uint8Array) => void socket.write(bytes),
      end: () => end(socket),
      admitted: () => {},
    };
    const stream = this.peers.adopt(incoming, node);
    socket.once('close', stream.closed);
    stream.push(unread.subarray(greetingBytes));
    socket.on('data', (chunk: Buffer) => stream.push(plainBytes(chunk)));
  }

  #closed(accepted: Accepted): void {
    stopTimer(accepted);
    this.#accepted.delete(accepted);
    if (accepted.connection !== null) this.clients.gone(accepted.connection);
    this.#resolveIfNoClients();
  }
}

function remoteOf({ socket, handshake }: Accepted): Remote {
  return { address: addressOf(socket), handshake, destroy: () => void socket.destroy() };
}

/** Reads on: closing with unread bytes sends a reset, which may overtake the last bytes. */
function end(socket: Socket): void {
  socket.resume().end();
  destroyAfterLinger(socket);
}

function stopTimer(accepted: Accepted): void {
  if (accepted.timer !== null) clearTimeout(accepted.timer);
  accepted.timer = null;
}
