/**
 * The cluster's nodes: where browsers reach them, and this node's requests to them.
 *
 * A request names this node with a random secret. The receiver checks a secret once, by asking the
 * node at its listed address whether it is its own. So this works with and without TLS. A stranger
 * at the address of a member that is down would pass that check. So where the peers' secret is
 * required, a member counts here only while its link is up.
 */

import { randomBytes } from 'node:crypto';
import type http from 'node:http';
import https from 'node:https';
import { attempt } from '../../base/attempt.ts';
import { fieldsIn } from '../../base/json.ts';
import { readWhole, sendRequest } from '../../client/http-request.ts';
import { httpPortOf } from '../../runtime/net/listeners.ts';
import type { NodeTls } from '../../runtime/tls/node-tls.ts';
import type { NodeAddress } from '../status/types.ts';
import { digestOf } from './logins.ts';
import { PeerAgents } from './peer-agents.ts';

export const CHECK_PATH = '/api/v1/peer/secret';
const NODE_HEADER = 'x-apex-node';
const CHECK_HEADER = 'x-apex-digest';
const ANSWER_WITHIN_MS = 1500;
const ANSWER_BYTES_MAX = 256 * 1024;

export interface Member {
  readonly node: number;
  /** `host:port` for clients. */
  readonly address: string;
  readonly host: string;
  /** The HTTP port. */
  readonly port: number;
}

export interface MemberOptions {
  readonly self: number;
  /** Client addresses by id. It returns another map when they have changed. */
  readonly addresses: () => ReadonlyMap<number, string>;
  readonly ownPort: number;
  /** The peers' HTTP ports, if they do not follow from their client ports. */
  readonly peerPortOf?: ((node: number) => number) | undefined;
  /** `--http-url`, or null. */
  readonly urlPattern: string | null;
  readonly tls: NodeTls | null;
  /** False: another process than that member may be at its address. */
  readonly isProven: (node: number) => boolean;
}

/** Fills in `{id}`, `{host}` and `{port}`. */
export const urlFrom = (pattern: string, { node, host, port }: Omit<Member, 'address'>): string =>
  pattern.replaceAll('{id}', `${node}`).replaceAll('{host}', host).replaceAll('{port}', `${port}`);

export class Members {
  readonly #options: MemberOptions;
  #known: { readonly from: object; readonly all: readonly Member[] } | null = null;
  readonly #secret: string;
  /** The digest of each peer's secret, once it has confirmed it. */
  readonly #confirmed = new Map<number, string>();
  readonly #agents: PeerAgents;

  constructor(options: MemberOptions) {
    const { self, tls } = options;
    this.#options = options;
    this.#agents = new PeerAgents(tls);
    tls?.onRevocation(() => this.#confirmed.clear());
    this.#secret = `${self}.${randomBytes(32).toString('base64url')}`;
  }

  /** Sorted by id, this node included. */
  get all(): readonly Member[] {
    const { self, addresses, ownPort, peerPortOf } = this.#options;
    const from = addresses();
    if (this.#known?.from === from) return this.#known.all;
    for (const node of this.#confirmed.keys()) if (!from.has(node)) this.#confirmed.delete(node);
    const all = [...from]
      .map(([node, address]) => {
        const [, host = '', port] = /^(.*):(\d+)$/.exec(address)!;
        const peerPort = peerPortOf?.(node) ?? httpPortOf(Number(port));
        return { node, address, host, port: node === self ? ownPort : peerPort };
      })
      .sort((left, right) => left.node - right.node);
    this.#known = { from, all };
    return all;
  }

  get peers(): readonly Member[] {
    return this.all.filter(({ node }) => node !== this.#options.self);
  }

  /** As a browser reaches them, if it has reached this node with or without TLS. */
  addresses(isEncrypted: boolean): NodeAddress[] {
    const pattern = this.#options.urlPattern ?? `${isEncrypted ? 'https' : 'http'}://{host}:{port}`;
    return this.all.map((member) => {
      return { node: member.node, address: member.address, url: urlFrom(pattern, member) };
    });
  }

  /** Whether a request comes from another node of the cluster. */
  async isPeer(headers: http.IncomingHttpHeaders): Promise<boolean> {
    const secret = `${headers[NODE_HEADER] ?? ''}`;
    const peer = this.peers.find(({ node }) => secret.startsWith(`${node}.`));
    if (peer === undefined || !this.#options.isProven(peer.node)) return false;
    const digest = digestOf(secret);
    if (this.#confirmed.get(peer.node) === digest) return true;
    const answer = await this.#ask(peer, CHECK_PATH, { [CHECK_HEADER]: digest }, {});
    if (answer === null || !('isMine' in answer) || answer.isMine !== true) return false;
    this.#confirmed.set(peer.node, digest);
    return true;
  }

  /** The answer to a peer's check. */
  checkSecret(headers: http.IncomingHttpHeaders): object {
    return { isMine: headers[CHECK_HEADER] === digestOf(this.#secret) };
  }

  /** The JSON object that a node answers, whatever the status. Null: there was none in time. */
  get(member: Member, path: string, withinMs = ANSWER_WITHIN_MS): Promise<object | null> {
    return this.#ask(member, path, { [NODE_HEADER]: this.#secret }, { withinMs });
  }

  /** The same from each peer. With a body it is a PUT. */
  askPeers(path: string, body: object | null = null): Promise<(object | null)[]> {
    const headers = { [NODE_HEADER]: this.#secret };
    return Promise.all(this.peers.map((peer) => this.#ask(peer, path, headers, { body })));
  }

  async #ask(
    { node, host, port }: Member,
    path: string,
    headers: http.OutgoingHttpHeaders,
    { body = null, withinMs = ANSWER_WITHIN_MS }: { body?: object | null; withinMs?: number },
  ): Promise<object | null> {
    if (!this.#options.isProven(node)) return null;
    const signal = AbortSignal.timeout(withinMs);
    const sent = body === null ? { method: 'GET' } : { method: 'PUT', body: JSON.stringify(body) };
    for (const agent of this.#agents.of(node)) {
      const url = `${agent instanceof https.Agent ? 'https' : 'http'}://${host}:${port}${path}`;
      const outgoing = { ...sent, url, headers, signal, agent };
      const response = await attempt(() => sendRequest(outgoing).catch(() => null));
      if (response === null) continue;
      const page = await readWhole(response, ANSWER_BYTES_MAX).catch(() => null);
      return page && fieldsIn(page.body);
    }
    return null;
  }

  close(): void {
    this.#agents.close();
  }
}
