/**
 * The cluster's nodes: where browsers reach them, and this node's requests to them.
 *
 * A request names this node with a random secret. The receiver checks a secret once, by asking the
 * node at its listed address whether it is its own. So this works with and without TLS.
 */
import { randomBytes } from 'node:crypto';
import http from 'node:http';
import https from 'node:https';
import type { NodeConfig } from '../../node/config.ts';
import { httpPortOf } from '../net/listeners.ts';
import type { NodeTls } from '../tls/node-tls.ts';
import { digestOf } from './logins.ts';
import { PeerAgents } from './peer-agents.ts';
import type { NodeAddress } from './types.ts';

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
  readonly config: NodeConfig;
  readonly ownPort: number;
  /** `--http-url`, or null. */
  readonly urlPattern: string | null;
  readonly tls: NodeTls | null;
}

/** Fills in `{id}`, `{host}` and `{port}`. */
export const urlFrom = (pattern: string, { node, host, port }: Omit<Member, 'address'>): string =>
  pattern.replaceAll('{id}', `${node}`).replaceAll('{host}', host).replaceAll('{port}', `${port}`);

export class Members {
  /** Sorted by id, this node included. */
  readonly all: readonly Member[];
  readonly peers: readonly Member[];
  readonly #urlPattern: string | null;
  readonly #secret: string;
  /** The digest of each peer's secret, once it has confirmed it. */
  readonly #confirmed = new Map<number, string>();
  readonly #agents: PeerAgents;

  constructor({ config: { id, addresses }, ownPort, urlPattern, tls }: MemberOptions) {
    this.#agents = new PeerAgents(tls);
    this.#urlPattern = urlPattern;
    this.#secret = `${id}.${randomBytes(32).toString('base64url')}`;
    this.all = [...addresses]
      .map(([node, address]) => {
        const [, host = '', port] = /^(.*):(\d+)$/.exec(address)!;
        return { node, address, host, port: node === id ? ownPort : httpPortOf(Number(port)) };
      })
      .sort((left, right) => left.node - right.node);
    this.peers = this.all.filter(({ node }) => node !== id);
  }

  /** As a browser reaches them, if it has reached this node with or without TLS. */
  addresses(isEncrypted: boolean): NodeAddress[] {
    const pattern = this.#urlPattern ?? `${isEncrypted ? 'https' : 'http'}://{host}:{port}`;
    return this.all.map((member) => {
      return { node: member.node, address: member.address, url: urlFrom(pattern, member) };
    });
  }

  /** Whether a request comes from another node of the cluster. */
  async isPeer(headers: http.IncomingHttpHeaders): Promise<boolean> {
    const secret = `${headers[NODE_HEADER] ?? ''}`;
    const peer = this.peers.find(({ node }) => secret.startsWith(`${node}.`));
    if (peer === undefined) return false;
    const digest = digestOf(secret);
    if (this.#confirmed.get(peer.node) === digest) return true;
    const answer = await this.#ask(peer, CHECK_PATH, { [CHECK_HEADER]: digest }, null);
    if (answer === null || !('isMine' in answer) || answer.isMine !== true) return false;
    this.#confirmed.set(peer.node, digest);
    return true;
  }

  /** The answer to a peer's check. */
  checkSecret(headers: http.IncomingHttpHeaders): object {
    return { isMine: headers[CHECK_HEADER] === digestOf(this.#secret) };
  }

  /** The JSON object that a node answers, whatever the status. Null: there was none in time. */
  get(member: Member, path: string): Promise<object | null> {
    return this.#ask(member, path, { [NODE_HEADER]: this.#secret }, null);
  }

  /** The same from each peer. With a body it is a PUT. */
  askPeers(path: string, body: object | null = null): Promise<(object | null)[]> {
    const headers = { [NODE_HEADER]: this.#secret };
    return Promise.all(this.peers.map((peer) => this.#ask(peer, path, headers, body)));
  }

  async #ask(
    { node, host, port }: Member,
    path: string,
    headers: http.OutgoingHttpHeaders,
    body: object | null,
  ): Promise<object | null> {
    const signal = AbortSignal.timeout(ANSWER_WITHIN_MS);
    const options = { method: body === null ? 'GET' : 'PUT', headers, signal };
    for (const agent of this.#agents.of(node)) {
      const url = `${agent instanceof https.Agent ? 'https' : 'http'}://${host}:${port}${path}`;
      const response = await new Promise<http.IncomingMessage>((resolve, reject) => {
        const request = http.request(url, { ...options, agent }, resolve);
        request.on('error', reject).end(body === null ? '' : JSON.stringify(body));
      }).catch(() => null);
      if (response !== null) return await objectOf(response).catch(() => null);
    }
    return null;
  }

  close(): void {
    this.#agents.close();
  }
}

async function objectOf(response: http.IncomingMessage): Promise<object | null> {
  const chunks: Buffer[] = [];
  let bytes = 0;
  for await (const chunk of response as AsyncIterable<Buffer>) {
    bytes += chunk.length;
    if (bytes > ANSWER_BYTES_MAX) return null;
    chunks.push(chunk);
  }
  const value: unknown = JSON.parse(Buffer.concat(chunks).toString());
  return typeof value === 'object' ? value : null;
}
