/**
 * Peer links over the native poller. Each attempt is a connection with its own id.
 *
 * All links share one name resolver. A name's addresses are tried in order, and the link is lost
 * when the last one fails.
 */
import { isIP } from 'node:net';
import type { PeerEndpoint } from '../peers/endpoints.ts';
import type { DialLink, LinkEvents, LinkSocket } from '../peers/link.ts';
import type { NameLookup } from '../peers/name-lookup.ts';
import type { Handshake } from '../tls/node-tls.ts';
import { ORDER, OUT_BYTES } from './net-binding.ts';
import type { NativePoller } from './poller.ts';

export class NativeLinks {
  readonly #poller: NativePoller;
  readonly #names: NameLookup;
  readonly #sockets = new Map<number, NativeLinkSocket>();

  constructor(poller: NativePoller, names: NameLookup) {
    this.#poller = poller;
    this.#names = names;
  }

  readonly dial: DialLink = (endpoint, events, isTls) => {
    const socket = new NativeLinkSocket(this.#poller, this.#sockets, { endpoint, events, isTls });
    if (isIP(endpoint.host) > 0) socket.attempt([endpoint.host]);
    else {
      this.#names.resolve(endpoint.host).then(
        (addresses) => socket.attempt(addresses.map(({ address }) => address)),
        () => socket.attempt([]),
      );
    }
    return socket;
  };

  find(id: number): NativeLinkSocket | undefined {
    return this.#sockets.get(id);
  }
}

interface Dialling {
  readonly endpoint: PeerEndpoint;
  readonly events: LinkEvents;
  readonly isTls: boolean;
}

class NativeLinkSocket implements LinkSocket {
  readonly #poller: NativePoller;
  readonly #sockets: Map<number, NativeLinkSocket>;
  readonly #dialling: Dialling;
  #handshake: Handshake | null = null;
  /** The connection under way or up; null: none now. */
  #id: number | null = null;
  /** Addresses not tried yet. */
  #left: string[] = [];
  #isUp = false;
  #isOver = false;

  constructor(poller: NativePoller, sockets: Map<number, NativeLinkSocket>, dialling: Dialling) {
    this.#poller = poller;
    this.#sockets = sockets;
    this.#dialling = dialling;
  }

  get id(): number | null {
    return this.#id;
  }

  get unsentBytes(): number {
    return this.#id === null ? 0 : this.#poller.unsentBytes(this.#id);
  }

  write(bytes: Uint8Array): void {
    if (this.#id === null || !this.#isUp) return;
    // On an express link, the reader could put a frame of its own between two pieces.
    if (bytes.length <= OUT_BYTES) this.#poller.orderWhole(ORDER.SEND, this.#id, bytes);
    else this.#poller.send(this.#id, bytes);
  }

  end(): void {
    if (this.#id !== null) this.#poller.order(ORDER.CLOSE, this.#id);
  }

  destroy(): void {
    if (this.#isOver) return;
    this.#isOver = true;
    if (this.#id !== null) this.#poller.order(ORDER.RESET, this.#id);
    else this.#reportClosed();
  }

  attempt(addresses: readonly string[]): void {
    if (this.#isOver) return;
    this.#left = [...addresses];
    this.#next();
  }

  secured(handshake: Handshake): void {
    this.#handshake = handshake;
  }

  /** This address has answered, so no other is tried. */
  failed(reason: string): void {
    this.#left = [];
    if (!this.#isUp) this.#dialling.events.failed(reason);
  }

  up(address: string): void {
    this.#isUp = true;
    this.#dialling.events.connected(address || null, this.#handshake);
  }

  received(bytes: Uint8Array): void {
    this.#dialling.events.received(bytes);
  }

  closed(): void {
    this.#sockets.delete(this.#id!);
    this.#id = null;
    if (this.#isUp || this.#isOver) this.#dialling.events.closed();
    else this.#next();
  }

  #next(): void {
    const ip = this.#left.shift();
    if (ip === undefined) {
      this.#isOver = true;
      this.#reportClosed();
      return;
    }
    this.#id = this.#poller.dial(ip, this.#dialling.endpoint.port, this.#dialling.isTls);
    if (this.#id === null) this.#next();
    else this.#sockets.set(this.#id, this);
  }

  /** Never before `dial` has returned. */
  #reportClosed(): void {
    setImmediate(this.#dialling.events.closed);
  }
}
