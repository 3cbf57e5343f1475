/**
 * SWIM's datagrams over UDP. Loss is normal, so a failed send is only counted.
 *
 * 1. A datagram goes to an address, never to a name: a lookup would take a pool thread that the
 *    disk needs. A named peer's address is that of its last TCP link.
 * 2. A socket that closes or fails to read is reported to `failed`, and replaced later. Datagrams
 *    sent meanwhile are dropped and counted.
 */
import type { Socket } from 'node:dgram';
import { isIP, isIPv4 } from 'node:net';
import type { NetEvent } from '../../ports/net.ts';
import { plainBytes } from '../peers/endpoints.ts';
import type { PeerLink } from '../peers/link.ts';
import type { GossipKeys } from '../tls/gossip-keys.ts';

/** Errors about an earlier datagram, such as a closed remote port. The socket still works. */
const DATAGRAM_ERRORS = new Set([
  ...['ECONNREFUSED', 'ECONNRESET', 'EHOSTUNREACH', 'ENETUNREACH', 'EMSGSIZE', 'EPERM'],
]);

export class Gossip {
  readonly #deliver: (event: NetEvent) => void;
  readonly #keys: GossipKeys;
  #socket: Socket | null = null;
  #isIPv6 = false;
  /** Called when the socket stops working. */
  failed: (error: unknown) => void = () => {};
  datagramsDropped = 0;

  constructor(socket: Socket, deliver: (event: NetEvent) => void, keys: GossipKeys) {
    this.#keys = keys;
    this.#deliver = deliver;
    this.adopt(socket);
  }

  get isUp(): boolean {
    return this.#socket !== null;
  }

  /** The bound port; null: the socket is closed. */
  get port(): number | null {
    return this.#socket?.address().port ?? null;
  }

  /** Replaces the current socket. */
  adopt(socket: Socket): void {
    this.close();
    this.#socket = socket;
    this.#isIPv6 = socket.address().family === 'IPv6';
    socket.on('message', (message) => {
      const bytes = this.#keys.open(plainBytes(message));
      if (bytes !== null) this.#deliver({ kind: 'gossip', bytes });
    });
    socket.on('error', (error) => this.#onError(socket, error));
    socket.on('close', () => {
      if (this.#socket === socket) this.#ended('closed');
    });
  }

  send(link: PeerLink, datagram: Uint8Array): void {
    const { id, host, gossipPort } = link.endpoint;
    const bytes = this.#keys.seal(id, datagram);
    const address = isIP(host) > 0 ? host : link.remoteAddress;
    if (address === null || bytes === null || this.#socket === null) {
      this.datagramsDropped++;
      return;
    }
    // Node's IPv6 sockets take an IPv4 address only in its mapped form.
    const target = this.#isIPv6 && isIPv4(address) ? `::ffff:${address}` : address;
    try {
      this.#socket.send(bytes, gossipPort, target, (error) => {
        if (error !== null) this.datagramsDropped++;
      });
    } catch (error) {
      // A closed socket throws here, possibly before it has emitted `close`.
      this.datagramsDropped++;
      this.#ended(error);
    }
  }

  /** Node sends a datagram a tick later, and drops it if the socket has closed by then. */
  closeAfterSending(): void {
    const socket = this.#socket;
    this.#socket = null;
    if (socket !== null) process.nextTick(closeSocket, socket);
  }

  close(): void {
    const socket = this.#socket;
    this.#socket = null;
    if (socket !== null) closeSocket(socket);
  }

  #onError(socket: Socket, error: NodeJS.ErrnoException): void {
    this.datagramsDropped++;
    const isSocketError = this.#socket === socket && !DATAGRAM_ERRORS.has(error.code ?? '');
    if (isSocketError) this.failed(error);
  }

  #ended(error: unknown): void {
    this.#socket = null;
    this.failed(error);
  }
}

/** Ignores the error that Node throws for a socket that is already closed. */
function closeSocket(socket: Socket): void {
  try {
    socket.close();
  } catch (error) {
    const { code } = error as NodeJS.ErrnoException;
    if (code !== 'ERR_SOCKET_DGRAM_NOT_RUNNING') throw error;
  }
}
