/** Connections to the peers' HTTP ports. With TLS, a peer's certificate must name that node. */
import http from 'node:http';
import https from 'node:https';
import { expecting } from '../../client/trust.ts';
import { identitiesOf, namesNode } from '../../runtime/tls/identity.ts';
import { type NodeTls, PEER_SERVER_NAME } from '../../runtime/tls/node-tls.ts';

const POOL = { keepAlive: true, maxSockets: 4 };

export class PeerAgents {
  readonly #tls: NodeTls | null;
  readonly #plain = new http.Agent(POOL);
  readonly #secure = new Map<number, https.Agent>();

  constructor(tls: NodeTls | null) {
    this.#tls = tls;
    tls?.certificates.onChange(() => this.#closeSecure());
    tls?.onRevocation(() => this.#closeSecure());
  }

  /** In the order to try them. Under `--tls allow` a peer may have no TLS yet. */
  of(node: number): http.Agent[] {
    const tls = this.#tls;
    if (tls === null) return [this.#plain];
    const secure = this.#secure.getOrInsertComputed(node, () => secureAgent(tls, node));
    return tls.isRequiredOfPeers ? [secure] : [secure, this.#plain];
  }

  close(): void {
    this.#plain.destroy();
    this.#closeSecure();
  }

  #closeSecure(): void {
    for (const agent of this.#secure.values()) agent.destroy();
    this.#secure.clear();
  }
}

function secureAgent(tls: NodeTls, node: number): https.Agent {
  const { set } = tls.certificates;
  return new https.Agent({
    ...POOL,
    ca: [set.ca],
    // The peer may run with `--tls-client-auth require`, even if this node does not yet.
    cert: set.node.cert,
    key: set.node.key,
    ...expecting(PEER_SERVER_NAME, (certificate) => {
      if (tls.isRevoked(certificate)) return new Error('the certificate was revoked');
      const identities = identitiesOf(certificate);
      const fits = identities.some((one) => one.cluster === set.cluster && namesNode(one, node));
      return fits ? null : new Error(`the certificate is not that of node ${node}`);
    }),
  });
}
