/**
 * HTTP/1.1 on the test server's ports. One connection may mix three kinds of paths:
 *
 *   /test/…             the controls
 *   /v3…, /version      etcd's gateway, which a real node has on its client port
 *   all others          those of a real node's HTTP port (node-api.ts)
 */
import http, { type IncomingMessage, type ServerResponse } from 'node:http';
import type { Socket } from 'node:net';
import { unescape as decode } from 'node:querystring';
import type { NodeId } from '../base/units.ts';
import { readWhole } from '../client/http-request.ts';
import { type Answer, COMMON_HEADERS, json, refusal, text } from '../operator/http/answer.ts';
import { isOtherOrigin, whyNotLocal } from '../operator/http/origins.ts';
import type { Cluster } from './cluster.ts';
import type { NodeApis } from './node-api.ts';

const CONTROL_PATH = /^\/test(\/|$)/;
const GATEWAY_PATH = /^\/(v3|version$)/;
const READ_ONLY_CONTROLS = ['status', 'story'];
/** Above the gateway's own limit. */
const BODY_BYTES_MAX = 32 * 1024 * 1024;

export class HttpFront {
  readonly #cluster: Cluster;
  readonly #server = http.createServer({ keepAliveTimeout: 0 });
  readonly #nodeOf = new WeakMap<Socket, NodeId | null>();
  /** Loaded on demand, because most tests need only the controls. */
  #apis: Promise<NodeApis> | null = null;

  constructor(cluster: Cluster) {
    this.#cluster = cluster;
    this.#server.on('request', (request, response) => {
      this.#route(request, response).then(
        (answer) => answer !== null && send(response, answer),
        () => response.destroy(),
      );
    });
  }

  /** The socket is paused. `node` null: the leader. */
  accept(socket: Socket, node: NodeId | null): void {
    this.#nodeOf.set(socket, node);
    this.#server.emit('connection', socket);
    socket.resume();
  }

  async close(): Promise<void> {
    (await this.#apis)?.close();
  }

  async #route(request: IncomingMessage, response: ServerResponse): Promise<Answer | null> {
    const [path = '', search = ''] = (request.url ?? '').split('?');
    const node = this.#nodeOf.get(request.socket) ?? null;
    if (CONTROL_PATH.test(path)) return this.#control(request, path, search);
    if (GATEWAY_PATH.test(path)) return await this.#passToGateway(request, response, node);
    this.#apis ??= import('./node-api.ts').then(({ NodeApis }) => new NodeApis(this.#cluster));
    return (await this.#apis).serve(response, node);
  }

  /** `/test/delay/2s?on=INCR` is `TEST DELAY 2s ON INCR`. */
  #control({ headers, method }: IncomingMessage, path: string, search: string): Answer {
    const source = { address: null, headers, isEncrypted: false };
    if (isOtherOrigin(source)) {
      return refusal(403, 'HTTP_FORBIDDEN', 'the controls do not answer the pages of other sites');
    }
    if (!this.#cluster.addresses.isExposed && whyNotLocal(source, []) !== null) {
      const detail = 'without --host, the controls answer only programs on this machine';
      return refusal(403, 'HTTP_FORBIDDEN', detail);
    }
    const parts = path
      .split('/')
      .slice(2)
      .filter(Boolean)
      .map((it) => decode(it));
    const words = [...parts, ...[...new URLSearchParams(search)].flat()];
    const name = words[0]?.toLowerCase() ?? '';
    const isAllowed = method === 'POST' || (method === 'GET' && READ_ONLY_CONTROLS.includes(name));
    if (!isAllowed) return text(405, 'use POST, or GET for /test/status and /test/story\n');
    const result = this.#cluster.control(words);
    if (typeof result !== 'string') return refusal(400, result.code, result.detail);
    return name === 'story' ? text(200, result) : json(200, JSON.parse(result));
  }

  async #passToGateway(request: IncomingMessage, response: ServerResponse, node: NodeId | null) {
    const { body } = await readWhole(request, BODY_BYTES_MAX);
    const { 'transfer-encoding': _, expect: __, ...rest } = request.headers;
    const { socket, method, url: path } = request;
    const address = `${socket.remoteAddress}:${socket.remotePort}`;
    const stream = this.#cluster.openLocal({ node, address, user: null });
    response.on('close', () => stream.destroy());
    const headers = { ...rest, 'content-length': Buffer.byteLength(body) };
    http
      .request({ method, path, headers, createConnection: () => stream }, (answer) => {
        response.writeHead(answer.statusCode!, answer.headers).flushHeaders();
        answer.on('error', () => response.destroy()).pipe(response);
      })
      .on('error', () => response.destroy())
      .end(body);
    return null;
  }
}

function send(response: ServerResponse, { status, type, body }: Answer): void {
  response.writeHead(status, { ...COMMON_HEADERS, 'content-type': type }).end(body);
}
