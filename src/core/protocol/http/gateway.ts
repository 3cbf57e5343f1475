/**
 * etcd's JSON gateway: each request of HTTP/1.1 becomes a call.
 *
 * 1. A connection has one request at a time. Further input waits until its response is written.
 * 2. A body is read whole. For a stream it may have several messages, and its end is the half-close.
 * 3. A request that cannot be read closes the connection, and nothing of its body runs.
 */
import { assert } from '../../../base/assert.ts';
import type { Millis } from '../../../base/units.ts';
import { WORK } from '../../budget/budget.ts';
import { ETCD_ERROR, GRPC } from '../../etcd/errors.ts';
import { putText } from './bytes.ts';
import { expireCall } from './deadlines.ts';
import { Exchange } from './exchange.ts';
import { BODY_BYTES_MAX } from './limits.ts';
import { RequestReader } from './request-reader.ts';
import { type Framing, Responder } from './responder.ts';
import {
  errorResponse,
  headText,
  type Response,
  type ResponseHead,
  responseText,
} from './responses.ts';
import { route } from './routes.ts';
import type { Dialect, HttpState } from './state.ts';

export class Gateway implements Dialect, Framing {
  readonly name = 'http';
  readonly #http: HttpState;
  readonly #reader: RequestReader;
  #exchange: Exchange | null = null;
  #isDraining = false;

  constructor(http: HttpState) {
    this.#http = http;
    this.#reader = new RequestReader(http.out);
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
      else if (reader.head.expects && !reader.isOld && reader.phase !== 'head') {
        reader.head.expects = false;
        putText(http.output, 'HTTP/1.1 100 Continue\r\n\r\n');
        http.markReady();
      }
    }
    return at;
  }

  #serve(now: Millis): void {
    const http = this.#http;
    const reader = this.#reader;
    const { head } = reader;
    const routed = route(http, head, reader.takeBody());
    if ('status' in routed) this.#respond(routed);
    else {
      http.isWaiting = true;
      this.#exchange = new Exchange(http, new Responder(http, this), { routed, head, now });
      this.#exchange.start(routed.messages);
    }
    reader.next();
  }

  get isChunked(): boolean {
    return !this.#reader.isOld;
  }

  /** The connection closes after the present response. */
  get #isLast(): boolean {
    return this.#reader.isLast || this.#isDraining;
  }

  beginResponse(head: ResponseHead, length: number | null): string {
    if (length !== null) return headText(head, `Content-Length: ${length}`, this.#isLast);
    return headText(head, this.isChunked ? 'Transfer-Encoding: chunked' : '', this.#isLast);
  }

  beginData(): void {}

  wake(): void {
    this.#http.markReady();
  }

  expire(now: Millis): number {
    return expireCall(this.#exchange, now);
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
    exchange.pump(room);
    if (!exchange.isComplete) return;
    this.#exchange = null;
    this.#http.isWaiting = false;
    if (this.#isLast) this.#http.ending ??= 'done';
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
