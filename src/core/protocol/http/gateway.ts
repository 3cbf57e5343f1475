/**
 * etcd's JSON gateway: each request of HTTP/1.1 becomes a call. See
 * docs/internals/protocol/grpc.md.
 *
 * 1. A connection has one request at a time. Further input waits until its response is written.
 * 2. A body is read whole. For a stream it may have several messages, and its end is the half-close.
 * 3. A request that cannot be read closes the connection, and nothing of its body runs.
 */
import { assert } from '../../../base/assert.ts';
import type { Millis } from '../../../base/units.ts';
import { WORK } from '../../budget.ts';
import { ETCD_ERROR, GRPC } from '../../etcd/errors.ts';
import { type CallStatus, unimplemented } from '../grpc/call.ts';
import { messagesOfJson } from '../grpc/json-reader.ts';
import { ETCD_VERSION, METHOD, METHODS, type Method } from '../grpc/methods.ts';
import { encodeMessage } from '../grpc/objects.ts';
import { putText } from './bytes.ts';
import { Exchange, type Form } from './exchange.ts';
import { BODY_BYTES_MAX, JSON_ITEMS_MAX, MESSAGE_BYTES_MAX } from './limits.ts';
import { RequestReader } from './request-reader.ts';
import { errorResponse, type Response, responseText } from './responses.ts';
import type { Dialect, HttpState } from './state.ts';
import { tooLarge } from './stream.ts';

const BY_PATH = new Map<string, Method>(
  METHODS.flatMap((method) =>
    method.gatewayPaths.flatMap((path) => [
      [`/v3/${path}`, method] as const,
      [`/v3beta/${path}`, method] as const,
    ]),
  ),
);

/** Parsing JSON and Base64 costs more than a copy. */
const BYTE_WORK = 2 * WORK.STEP;

const VERSION = JSON.stringify({
  etcdserver: ETCD_VERSION,
  etcdcluster: ETCD_VERSION,
  storage: ETCD_VERSION,
});

export class Gateway implements Dialect {
  readonly name = 'http';
  readonly #http: HttpState;
  readonly #reader = new RequestReader();
  #exchange: Exchange | null = null;
  #isDraining = false;

  constructor(http: HttpState) {
    this.#http = http;
  }

  get partialBytes(): number {
    return this.#reader.body.bytes.length;
  }

  get hasOutput(): boolean {
    return this.#exchange?.hasOutput ?? false;
  }

  get openCalls(): number {
    return this.#exchange === null ? 0 : 1;
  }

  receive(bytes: Uint8Array, now: Millis): number {
    const http = this.#http;
    const reader = this.#reader;
    let at = 0;
    while (at < bytes.length && http.out.credit > 0 && !http.isWaiting && http.ending === null) {
      const from = at;
      at = reader.step(bytes, from);
      http.out.credit -= WORK.CELL + at - from;
      if (reader.fault !== null) {
        const { status, text } = reader.fault;
        const code = status === 403 ? GRPC.PERMISSION_DENIED : GRPC.INVALID_ARGUMENT;
        this.#fail({ ...errorResponse({ code, text }), status });
      } else if (reader.phase === 'whole') this.#serve(now);
      else if (reader.expects && reader.phase !== 'head') {
        reader.expects = false;
        putText(http.output, 'HTTP/1.1 100 Continue\r\n\r\n');
        http.markReady();
      }
    }
    return at;
  }

  #serve(now: Millis): void {
    const reader = this.#reader;
    const body = reader.takeBody();
    const { verb, path } = reader.head;
    const method = BY_PATH.get(path);
    reader.expects = false;
    this.#http.out.credit -= WORK.KEY + BYTE_WORK * body.length;
    if (method !== undefined && verb === 'POST') this.#call(method, body, now);
    else if (method !== undefined) this.#refuse(405, GRPC.UNIMPLEMENTED, 'Method Not Allowed');
    else if (/^\/v3(beta)?\//.test(path)) this.#respond(errorResponse(unimplemented(path)));
    else if (verb === 'GET') this.#get(path, now);
    else this.#refuse(404, GRPC.NOT_FOUND, 'Not Found');
    reader.next();
  }

  #get(path: string, now: Millis): void {
    if (path === '/version') this.#respond({ status: 200, type: 'json', body: VERSION });
    else if (path === '/livez') this.#respond({ status: 200, type: 'text', body: 'ok\n' });
    else if (path === '/health' || path === '/readyz') {
      // As in etcd, a node is healthy if it can serve a linearizable read.
      const read = encodeMessage('RangeRequest', { key: Uint8Array.of(0), countOnly: true });
      this.#reader.head.needsLeader = true;
      this.#begin(METHOD.Range, path === '/health' ? 'health' : 'ready', now).start([read]);
    } else this.#refuse(404, GRPC.NOT_FOUND, 'Not Found');
  }

  #call(method: Method, body: Uint8Array, now: Millis): void {
    const messages = messagesOfJson(method.request, body, JSON_ITEMS_MAX);
    if (typeof messages === 'string') {
      this.#refuse(400, GRPC.INVALID_ARGUMENT, messages);
      return;
    }
    const refusal = refusalOf(method, messages);
    const isStream = method.shape === 'streams' || method.shape === 'responses';
    if (refusal !== null) this.#respond(errorResponse(refusal));
    else this.#begin(method, isStream ? 'stream' : 'single', now).start(messages);
  }

  #begin(method: Method, form: Form, now: Millis): Exchange {
    const { head, isOld, isLast } = this.#reader;
    this.#http.isWaiting = true;
    this.#exchange = new Exchange(this.#http, { method, form, head, now, isOld, isLast });
    return this.#exchange;
  }

  #refuse(status: number, code: number, text: string): void {
    this.#respond({ ...errorResponse({ code, text }), status });
  }

  #respond(response: Response, isLast = this.#reader.isLast): void {
    putText(this.#http.output, responseText(response, isLast));
    if (isLast) this.#http.ending = 'done';
    this.#http.markReady();
  }

  #fail(response: Response): void {
    this.#reader.takeBody();
    this.#respond(response, true);
    this.#http.ending = 'broken';
  }

  pump(room: number): void {
    const exchange = this.#exchange;
    if (exchange === null) return;
    exchange.isLast ||= this.#isDraining;
    exchange.pump(room);
    if (!exchange.isComplete) return;
    this.#exchange = null;
    this.#http.isWaiting = false;
    if (exchange.isLast) this.#http.ending ??= 'done';
  }

  drain(): void {
    if (this.#isDraining) return;
    this.#isDraining = true;
    if (this.#exchange === null) this.#http.ending ??= 'done';
    this.#http.markReady();
  }

  abandon(): void {
    this.#exchange?.cancel();
    this.#exchange = null;
  }

  refusePartial(): void {
    this.#fail(errorResponse(ETCD_ERROR.TOO_MANY_REQUESTS));
  }

  check(): void {
    const { openWork, queuedBytes } = this.#http;
    assert(this.partialBytes <= BODY_BYTES_MAX, 'memory-bound', 'a body beyond its limit');
    const isIdle = openWork === 0 && queuedBytes === 0;
    assert(this.#exchange !== null || isIdle, 'internal', 'work or bytes without a request');
  }
}

function refusalOf(method: Method, messages: readonly Uint8Array[]): CallStatus | null {
  if (messages.length > 1 && method.shape !== 'streams') {
    return { code: GRPC.INVALID_ARGUMENT, text: 'the body has more than one message' };
  }
  const large = messages.find(({ length }) => length > MESSAGE_BYTES_MAX);
  return large === undefined ? null : tooLarge(large.length);
}
