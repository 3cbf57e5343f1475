/**
 * Admits the connections that the native poller accepts while TLS is on.
 *
 * The poller reports a connection's handshake, its addresses and its first bytes in separate records.
 * This file keeps the earlier ones until the first bytes show whether a client or a peer has
 * connected. `NodeTls` then decides whether the connection may stay.
 *
 *   [SECURED] ─► SPOKE ─► RECEIVED: a client
 *                     └─► PEER_OPENED: a peer
 */

import type { Failure } from '../../base/errors.ts';
import type { SocketEnds } from '../net/send-queues.ts';
import type { Admitted, Handshake, NodeTls, Remote } from '../tls/node-tls.ts';
import type { NativePoller } from './poller.ts';
import { nodeSettings } from './tls.ts';

/** Reads the text of a record CONNECTED or SPOKE. */
export function endsOf(text: string): SocketEnds {
  const [address = '', localAddress = ''] = text.split(' ');
  return { address, localAddress };
}

export type Speaker = SocketEnds & Pick<Remote, 'handshake'>;

export class TlsAdmission {
  readonly tls: NodeTls;
  /** Of connections that have not spoken yet. */
  readonly #handshakes = new Map<number, Handshake>();
  readonly #admitted = new Map<number, Admitted>();
  /** The connection whose first bytes come next. */
  #speaker: Speaker | null = null;

  constructor(poller: NativePoller, tls: NodeTls) {
    this.tls = tls;
    const install = (): void => {
      const problem = poller.setTls(nodeSettings(tls.certificates.set));
      // Unlikely: the same OpenSSL accepted the set when it was read. A reload logs this.
      if (problem !== '') throw new Error(`the native helper refuses the certificates: ${problem}`);
    };
    install();
    tls.certificates.onChange(install);
  }

  secured(id: number, handshake: Handshake): void {
    this.#handshakes.set(id, handshake);
  }

  spoke(id: number, addresses: string): void {
    this.#speaker = { ...endsOf(addresses), handshake: this.#handshakes.get(id) ?? null };
    this.#handshakes.delete(id);
  }

  /** Null: the record at hand is not a connection's first bytes. */
  takeSpeaker(): Speaker | null {
    const speaker = this.#speaker;
    this.#speaker = null;
    return speaker;
  }

  admitClient(id: number, remote: Remote): Admitted | Failure {
    const verdict = this.tls.admitClient(remote);
    if (!('code' in verdict)) this.#admitted.set(id, verdict);
    return verdict;
  }

  closed(id: number): void {
    this.#handshakes.delete(id);
    this.#admitted.get(id)?.closed();
    this.#admitted.delete(id);
  }
}
