/**
 * SWIM's datagrams through the native poller. Loss is normal, so a failed send is only counted. As
 * in net/gossip.ts, a datagram goes to an address, never to a name. A named peer's address is that
 * of its last TCP link.
 */
import { isIP } from 'node:net';
import type { GossipStatus } from '../net/contract.ts';
import type { PeerLink } from '../peers/link.ts';
import type { GossipKeys } from '../tls/gossip-keys.ts';
import { STAT } from './net-binding.ts';
import type { NativePoller } from './poller.ts';

export class NativeGossip implements GossipStatus {
  readonly #poller: NativePoller;
  readonly #keys: GossipKeys;
  readonly #ip: string;
  /** The port that was bound first. A reopened socket binds it again. */
  readonly #port: number;
  /** The current address of each target number. */
  readonly #targets = new Map<number, { readonly address: string; readonly port: number }>();
  #dropped = 0;

  constructor(
    poller: NativePoller,
    { ip, port }: { readonly ip: string; readonly port: number },
    keys: GossipKeys,
  ) {
    this.#keys = keys;
    this.#poller = poller;
    this.#ip = ip;
    this.#port = port;
  }

  get isUp(): boolean {
    return this.#poller.isGossipOpen();
  }

  get port(): number | null {
    return this.isUp ? this.#port : null;
  }

  get datagramsDropped(): number {
    return this.#dropped + this.#poller.stat(STAT.DATAGRAMS_DROPPED);
  }

  send(link: PeerLink, datagram: Uint8Array): void {
    const { id, host } = link.endpoint;
    const address = isIP(host) > 0 ? host : link.remoteAddress;
    const bytes = this.#keys.seal(id, datagram);
    if (address === null || bytes === null || !this.#aim(link, address)) this.#dropped++;
    else this.#poller.sendGossip(id, bytes);
  }

  /** Another socket on the same port. */
  reopen(): void {
    this.#poller.openGossip(this.#ip, this.#port);
  }

  close(): void {
    this.#poller.closeGossip();
  }

  #aim({ endpoint }: PeerLink, address: string): boolean {
    const { id, gossipPort: port } = endpoint;
    const known = this.#targets.get(id);
    if (known?.address === address && known.port === port) return true;
    if (!this.#poller.setTarget(id, address, port)) return false;
    this.#targets.set(id, { address, port });
    return true;
  }
}
