/**
 * The net port on the native helper: native/net moves the bytes and splits them at frame ends.
 *
 *   accepted ──first frame──► client: bytes to the node and back
 *                        └──► peer: frames to the node              (peers/streams.ts)
 *   dialled, two per peer ──► frames from the node                  (links.ts, peers/link.ts)
 *
 * 1. It follows the rules of src/runtime/net/plain-net.ts. sim/conformance tests both.
 * 2. `received` bytes are not copied, and are valid until the turn ends. Peer frames and datagrams
 *    are copied, one wake-up's worth at a time, because the node keeps them.
 * 3. With TLS the poller decrypts, and a connection is admitted at its first bytes
 *    (tls-admission.ts).
 * 4. The poller answers the reads of a client that the node has lent to it (reader.ts).
 */

import { assert } from '../../base/assert.ts';
import type { NodeId } from '../../base/units.ts';
import { RESTARTS } from '../../node/lifecycle/supervision.ts';
import type { ConnectionId, NetEvent } from '../../ports/net.ts';
import type { ReaderEvent, Terms } from '../../ports/reader.ts';
import type { DaemonNet, DaemonNetOptions } from '../net/contract.ts';
import type { SocketEnds } from '../net/send-queues.ts';
import { type Failed, gossipHelper, threadHelper } from '../net/supervised.ts';
import { PeerLinks } from '../peers/connections.ts';
import { NameLookup } from '../peers/name-lookup.ts';
import type { PeerStream } from '../peers/streams.ts';
import type { Helper, HelperName } from '../supervision/contract.ts';
import type { Handshake } from '../tls/node-tls.ts';
import { refusalFor } from '../tls/refusal.ts';
import type { Output } from '../turn-loop.ts';
import type { Addon } from './addon.ts';
import { NativeGossip } from './gossip.ts';
import { NativeLinks } from './links.ts';
import type { NativeListeners } from './listeners.ts';
import { DIALLED_IDS, LISTENER, type Listener, ORDER, RECORD, STAT } from './net-binding.ts';
import { type NativePoller, systemError } from './poller.ts';
import { NativeReader } from './reader.ts';
import { handshakeOf } from './tls.ts';
import { endsOf, type Speaker, TlsAdmission } from './tls-admission.ts';

export interface NativeNetOptions extends DaemonNetOptions {
  readonly listeners: NativeListeners;
}

interface Client {
  isClosing: boolean;
  terms: Terms | null;
}

/** Without TLS nothing asks who a peer is. */
const UNKNOWN: Speaker = { address: '', localAddress: '', handshake: null };

const LISTENER_NAMES: Record<Listener, HelperName> = {
  [LISTENER.CLIENTS]: 'clients',
  [LISTENER.PEERS]: 'peers',
};

export class NativeNet implements DaemonNet {
  readonly implementation = 'native';
  readonly keepsBytes = false;
  readonly peers: PeerLinks;
  readonly gossip: NativeGossip;
  readonly output: Output;
  readonly #options: NativeNetOptions;
  readonly #poller: NativePoller;
  readonly #dialled: NativeLinks;
  /** Null: TLS is off. */
  readonly #admission: TlsAdmission | null;
  readonly #clients = new Map<ConnectionId, Client>();
  readonly #streams = new Map<ConnectionId, PeerStream>();
  #reader: NativeReader | null = null;
  #failed: Failed = () => {};
  /** Resolves when the last client has gone after shutdown. */
  readonly #clientsGone = Promise.withResolvers<void>();
  #isClosed = false;

  constructor(options: NativeNetOptions) {
    const { listeners, tls = null } = options;
    const { poller, ip, ports } = listeners;
    this.#options = options;
    this.#poller = poller;
    this.output = poller;
    const deliver = (event: NetEvent): void => this.#deliver(event);
    this.#admission = tls && new TlsAdmission(poller, tls);
    this.#dialled = new NativeLinks(poller, new NameLookup());
    this.peers = new PeerLinks(options, this.#dialled.dial, deliver);
    this.gossip = new NativeGossip(poller, { ip, port: ports.gossipPort }, this.peers.gossipKeys);
    this.peers.expressChanged = (peer, socket) => this.#entrust(socket?.id ?? null, peer);
    poller.start((kind, id, a, b) => this.#take(kind, id, a, b), options.wakeUps);
    this.peers.start();
  }

  get isThreaded(): boolean {
    return this.#poller.isThreaded;
  }

  get socketsRefused(): number {
    return this.#poller.stat(STAT.REFUSED);
  }

  /** The node's tables must use the key lookup of this addon. */
  openReader({ placeOf }: Addon, take: (event: ReaderEvent) => void): NativeReader {
    const deliver = (event: ReaderEvent): void => {
      if (!this.#isClosed) take(event);
    };
    const parts = { poller: this.#poller, clients: this.#clients };
    this.#reader = new NativeReader({ ...parts, placeOf, deliver });
    return this.#reader;
  }

  sendPeer(target: NodeId, frame: Uint8Array): void {
    this.peers.send(target, frame);
  }

  sendNow(): void {
    this.#poller.sendNow();
  }

  sendGossip(target: NodeId, datagram: Uint8Array): void {
    const link = this.peers.find(target);
    if (link !== undefined) this.gossip.send(link, datagram);
  }

  send(connection: ConnectionId, bytes: Uint8Array): void {
    if (this.#isOpen(connection)) this.#poller.send(connection, bytes);
  }

  unsentBytes(connection: ConnectionId): number {
    return this.#clients.has(connection) ? this.#poller.unsentBytes(connection) : 0;
  }

  askUnacknowledged(connection: ConnectionId): void {
    if (this.#isOpen(connection)) this.#poller.order(ORDER.ASK_UNACKNOWLEDGED, connection);
  }

  pause(connection: ConnectionId): void {
    if (this.#isOpen(connection)) this.#poller.order(ORDER.PAUSE, connection);
  }

  resume(connection: ConnectionId): void {
    if (this.#isOpen(connection)) this.#poller.order(ORDER.RESUME, connection);
  }

  close(connection: ConnectionId, reset: boolean): void {
    const client = this.#clients.get(connection);
    if (client === undefined) return;
    client.isClosing = true;
    this.#poller.order(reset ? ORDER.RESET : ORDER.CLOSE, connection);
  }

  helpers(failed: Failed): Helper[] {
    this.#failed = failed;
    const { port, peerPort } = this.#options.listeners.ports;
    const helpers = [this.#listenerHelper(LISTENER.CLIENTS, port)];
    if (peerPort !== null) helpers.push(this.#listenerHelper(LISTENER.PEERS, peerPort));
    const thread = this.isThreaded ? [threadHelper('net-thread', () => this.#poller.isUp())] : [];
    return [...thread, ...helpers, gossipHelper(this.gossip, async () => this.gossip.reopen())];
  }

  stopListening(): void {
    this.#poller.closeListener(LISTENER.CLIENTS);
    this.#poller.closeListener(LISTENER.PEERS);
  }

  shutDown(flush: boolean): Promise<void> {
    if (this.#isClosed) return this.#clientsGone.promise;
    this.#isClosed = true;
    this.peers.close(!flush);
    if (flush) for (const id of this.#clients.keys()) this.close(id, false);
    // Links to hung nodes close late, so this waits only for clients.
    const ended = this.#poller.end(flush, (kind, id) => {
      if (kind === RECORD.CLOSED) this.#clients.delete(id);
      this.#resolveIfNoClients();
    });
    void ended.then(this.#clientsGone.resolve);
    this.#resolveIfNoClients();
    return this.#clientsGone.promise;
  }

  hasUnsentReplies(): boolean {
    return [...this.#clients.keys()].some((id) => this.#poller.unsentBytes(id) > 0);
  }

  #resolveIfNoClients(): void {
    if (this.#clients.size === 0) this.#clientsGone.resolve();
  }

  #isOpen(connection: ConnectionId): boolean {
    return this.#clients.get(connection)?.isClosing === false;
  }

  #deliver(event: NetEvent): void {
    if (!this.#isClosed) this.#options.deliver(event);
  }

  #listenerHelper(listener: Listener, port: number): Helper {
    const { ip, ports } = this.#options.listeners;
    const mayBePeer = listener === LISTENER.PEERS || ports.peerPort === null;
    return {
      name: LISTENER_NAMES[listener],
      policy: RESTARTS,
      isVital: true,
      isUp: () => this.#poller.isListenerOpen(listener),
      reopen: async () => void this.#poller.openListener(listener, { ip, port, mayBePeer }),
      close: () => this.#poller.closeListener(listener),
    };
  }

  #take(kind: number, id: number, a: number, b: number): void {
    switch (kind) {
      case RECORD.RECEIVED:
        this.#received(id, a, b);
        break;
      case RECORD.PEER_RECEIVED:
        this.#streams.get(id)?.push(this.#poller.copy(a, b));
        break;
      case RECORD.READS_WAITING:
        this.#reader!.waiting(a, b);
        break;
      case RECORD.COMMIT_WANTED:
        this.#reader!.commitWanted(a);
        break;
      case RECORD.READS_RETURNED:
        if (this.#isOpen(id)) this.#reader!.returned(id, a, b);
        break;
      case RECORD.READS_CONFIRMED:
        if (this.#isOpen(id)) this.#reader!.confirmed(id, a, b);
        break;
      case RECORD.CONNECTED:
        this.#announce(id, endsOf(this.#poller.text(a, b)));
        break;
      case RECORD.HALF_CLOSED:
        if (this.#isOpen(id)) this.#deliver({ kind: 'half-closed', connection: id });
        break;
      case RECORD.CLOSED:
        this.#closed(id);
        break;
      case RECORD.UNSENT:
        if (a === 0 && this.#isOpen(id)) this.#deliver({ kind: 'drained', connection: id });
        break;
      case RECORD.UNACKNOWLEDGED:
        if (this.#isOpen(id)) this.#deliver({ kind: 'unacknowledged', connection: id, bytes: a });
        break;
      case RECORD.PEER_OPENED:
        this.#adopt(id, a as NodeId, b === 1);
        break;
      case RECORD.LINK_UP:
        this.#dialled.find(id)?.up(this.#poller.text(a, b));
        break;
      case RECORD.GOSSIP:
        this.#gossiped(this.peers.gossipKeys.open(this.#poller.copy(a, b)));
        break;
      case RECORD.SECURED:
        this.#secured(id, handshakeOf(this.#poller.bytes(a, b)));
        break;
      case RECORD.SPOKE:
        this.#admission!.spoke(id, this.#poller.text(a, b));
        break;
      case RECORD.TLS_FAILED:
        this.#tlsFailed(id, this.#poller.text(a, b));
        break;
      case RECORD.GOSSIP_FAILED:
        this.#failed('gossip', systemError('recv', -a));
        break;
      case RECORD.LISTENER_FAILED:
        this.#failed(LISTENER_NAMES[id as Listener], systemError('accept', -a));
        break;
      default:
        assert(false, 'internal', 'unknown record kind');
    }
  }

  #gossiped(bytes: Uint8Array | null): void {
    if (bytes !== null) this.#deliver({ kind: 'gossip', bytes });
  }

  #secured(id: number, handshake: Handshake): void {
    if (id < DIALLED_IDS) this.#admission!.secured(id, handshake);
    else this.#dialled.find(id)?.secured(handshake);
  }

  #tlsFailed(id: number, text: string): void {
    const [address = '', ...words] = text.split(' ');
    if (id < DIALLED_IDS) this.#admission!.tls.handshakeFailed(address, words.join(' '));
    else this.#dialled.find(id)?.failed(words.join(' '));
  }

  #announce(connection: ConnectionId, { address, localAddress }: SocketEnds): void {
    this.#clients.set(connection, { isClosing: false, terms: null });
    this.#deliver({ kind: 'connected', connection, address, localAddress });
  }

  /** A client that was silent at first is announced already. */
  #admit(connection: ConnectionId, speaker: Speaker, first: Uint8Array): void {
    const admission = this.#admission!;
    const destroy = (): void => this.close(connection, true);
    const verdict = admission.admitClient(connection, { ...speaker, destroy });
    if ('code' in verdict) {
      this.#poller.send(connection, refusalFor(first, admission.tls.self, verdict));
      this.#poller.order(ORDER.CLOSE, connection);
      if (this.#clients.delete(connection)) this.#deliver({ kind: 'closed', connection });
      return;
    }
    if (!this.#clients.has(connection)) this.#announce(connection, speaker);
    const { user } = verdict;
    if (speaker.handshake !== null) this.#deliver({ kind: 'secured', connection });
    if (user !== null) this.#deliver({ kind: 'identified', connection, user });
  }

  #received(connection: ConnectionId, at: number, size: number): void {
    const bytes = this.#poller.bytes(at, size);
    const speaker = this.#admission?.takeSpeaker() ?? null;
    if (speaker !== null) this.#admit(connection, speaker, bytes);
    if (this.#isOpen(connection)) this.#deliver({ kind: 'received', connection, bytes });
    else this.#dialled.find(connection)?.received(bytes);
  }

  #adopt(id: ConnectionId, node: NodeId, isExpress: boolean): void {
    const incoming = {
      ...(this.#admission?.takeSpeaker() ?? UNKNOWN),
      isExpress,
      end: () => this.#poller.order(ORDER.CLOSE, id),
      unsentBytes: () => this.#poller.unsentBytes(id),
      write: (bytes: Uint8Array) => this.#poller.send(id, bytes),
      destroy: () => this.#poller.order(ORDER.RESET, id),
      admitted: () => this.#entrust(isExpress ? id : null, node),
    };
    this.#streams.set(id, this.peers.adopt(incoming, node));
  }

  /** Lets the reader confirm reads over an express link, until that connection closes. */
  #entrust(id: number | null, node: NodeId): void {
    if (id !== null) this.#poller.orderNumbers(ORDER.ENTRUST, id, node, 0);
  }

  #closed(id: ConnectionId): void {
    this.#admission?.closed(id);
    if (this.#clients.delete(id)) {
      this.#deliver({ kind: 'closed', connection: id });
      return;
    }
    const stream = this.#streams.get(id);
    this.#streams.delete(id);
    (stream ?? this.#dialled.find(id))?.closed();
  }
}
