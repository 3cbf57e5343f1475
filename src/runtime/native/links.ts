/**
 * Peer links over the native poller. Each attempt is a connection with its own id.
 *
 * All links share one name resolver. A name's addresses are tried in order, and the link is lost
 * when the last one fails.
 */
import { isIP } from 'node:net';
import type { PeerEndpoint } from '../net/endpoints.ts';
import type { DialLink, LinkEvents, LinkSocket } from '../peers/link.ts';
import type { NameLookup } from '../peers/name-lookup.ts';
import { ORDER } from './net-binding.ts';
import type { NativePoller } from './poller.ts';

export class NativeLinks {
  readonly #poller: NativePoller;
  readonly #names: NameLookup;
  readonly #sockets = new Map<number, NativeLinkSocket>();

  constructor(poller: NativePoller, names: NameLookup) {
    this.#poller = poller;
    this.#names = names;
  }

  readonly dial: DialLink = (endpoint, events) => {
    const socket = new NativeLinkSocket(this.#poller, this.#sockets, { endpoint, events });
    if (isIP(endpoint.host) > 0) socket.attempt([endpoint.host]);
    else {
      this.#names.resolve(endpoint.host).then(
        (addresses) => socket.attempt(addresses.map(({ address }) => address)),
        () => socket.attempt([]),
      );
    }
    return socket;
  };

  up(id: number, address: string): void {
    this.#sockets.get(id)?.up(address === '' ? null : address);
  }

  received(id: number, bytes: Uint8Array): void {
    this.#sockets.get(id)?.received(bytes);
  }

  /** Returns false if `id` is not a link. */
  closed(id: number): boolean {
    const socket = this.#sockets.get(id);
    if (socket === undefined) return false;
    this.#sockets.delete(id);
    socket.closed();
    return true;
  }
}

class NativeLinkSocket implements LinkSocket {
  readonly #poller: NativePoller;
  readonly #sockets: Map<number, NativeLinkSocket>;
  readonly #endpoint: PeerEndpoint;
  readonly #events: LinkEvents;
  /** The connection under way or up; null: none now. */
  #id: number | null = null;
  /** Addresses not tried yet. */
  #left: string[] = [];
  #isUp = false;
  #isOver = false;

  constructor(
    poller: NativePoller,
    sockets: Map<number, NativeLinkSocket>,
    { endpoint, events }: { readonly endpoint: PeerEndpoint; readonly events: LinkEvents },
  ) {
    this.#poller = poller;
    this.#sockets = sockets;
    this.#endpoint = endpoint;
    this.#events = events;
  }

  get unsentBytes(): number {
    return this.#id === null ? 0 : this.#poller.unsentBytes(this.#id);
  }

  write(bytes: Uint8Array): void {
    if (this.#id !== null && this.#isUp) this.#poller.send(this.#id, bytes);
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

  up(address: string | null): void {
    this.#isUp = true;
    this.#events.connected(address);
  }

  received(bytes: Uint8Array): void {
    this.#events.received(bytes);
  }

  closed(): void {
    this.#id = null;
    if (this.#isUp || this.#isOver) this.#events.closed();
    else this.#next();
  }

  #next(): void {
    const ip = this.#left.shift();
    if (ip === undefined) {
      this.#isOver = true;
      this.#reportClosed();
      return;
    }
    this.#id = this.#poller.dial(ip, this.#endpoint.port);
    if (this.#id === null) this.#next();
    else this.#sockets.set(this.#id, this);
  }

  /** Never before `dial` has returned. */
  #reportClosed(): void {
    setImmediate(this.#events.closed);
  }
}
