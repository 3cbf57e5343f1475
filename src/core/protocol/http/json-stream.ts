/**
 * One request to the JSON gateway on a stream of HTTP/2. Over TLS, curl, Go's client and proxies
 * send theirs so. As in gateway.ts, the body is read whole before the call begins.
 */
import type { Millis } from '../../../base/units.ts';
import { GRPC } from '../../etcd/errors.ts';
import { appendGather, newGather, takeGathered } from '../gather.ts';
import type { CallStatus } from '../grpc/call.ts';
import { expireCall } from './deadlines.ts';
import { Exchange } from './exchange.ts';
import { FRAME, kindOf, PAYLOAD_BYTES_MAX, putHead } from './frames.ts';
import { RequestHead } from './headers.ts';
import { encodeHeaders } from './hpack.ts';
import { bodyBytesMaxOf, STREAM_BYTES } from './limits.ts';
import { LONG_BODY } from './request-reader.ts';
import { type Framing, Responder } from './responder.ts';
import {
  CONTENT_TYPES,
  errorResponse,
  GATEWAY_SERVER,
  type Response,
  type ResponseHead,
} from './responses.ts';
import { route } from './routes.ts';
import type { Http2Stream, Streams } from './stream-table.ts';

const CONTINUE = encodeHeaders([[':status', '100']]);
const TOO_LONG = {
  ...errorResponse({ code: GRPC.INVALID_ARGUMENT, text: LONG_BODY.text }),
  status: LONG_BODY.status,
};

export class JsonStream implements Http2Stream, Framing {
  readonly id: number;
  readonly isChunked = false;
  isHalfClosed = false;
  windowExtra = 0;
  receivedBytes = 0;
  partialBytes = 0;
  readonly #streams: Streams;
  readonly #responder: Responder;
  readonly #body = newGather();
  /** Null once the request is whole, or has been refused. */
  #head: RequestHead | null;
  #exchange: Exchange | null = null;
  /** The rest of the body is dropped, and 413 follows it. curl loses a response that comes earlier. */
  #isTooLong = false;

  constructor(streams: Streams, id: number, head: RequestHead) {
    this.#streams = streams;
    this.id = id;
    this.#head = Object.assign(new RequestHead(), head);
    this.#responder = new Responder(streams.http, this);
    this.#hold(STREAM_BYTES + head.path.length + head.contentType.length + head.token.length);
    if (!head.expects) return;
    streams.beginBody(id, CONTINUE);
    streams.http.markReady();
  }

  get #source(): Exchange | Responder {
    return this.#exchange ?? this.#responder;
  }

  get isOpen(): boolean {
    return this.#exchange?.isOpen ?? this.#head !== null;
  }

  get isWritable(): boolean {
    return this.isOpen;
  }

  get hasSentHeaders(): boolean {
    return this.#responder.hasHead;
  }

  get hasOutput(): boolean {
    return this.#source.hasOutput;
  }

  get queuedBytes(): number {
    return this.#source.queuedBytes;
  }

  get window(): number {
    return this.#streams.initialWindow + this.windowExtra;
  }

  receive(bytes: Uint8Array, from: number, to: number): void {
    const body = this.#body;
    const before = body.bytes.length;
    if (this.#head === null || this.#isTooLong) return;
    this.#isTooLong = body.used + to - from > bodyBytesMaxOf(this.#streams.http.out);
    if (this.#isTooLong) return;
    appendGather(body, bytes.subarray(from, to));
    this.#hold(body.bytes.length - before);
  }

  halfClose(): void {
    const { http, now } = this.#streams;
    const head = this.#head;
    this.isHalfClosed = true;
    if (head === null) return;
    const routed = this.#isTooLong ? TOO_LONG : route(http, head, this.#takeBody());
    if ('status' in routed) this.#respond(routed);
    else {
      this.#exchange = new Exchange(http, this.#responder, { routed, head, now });
      this.#exchange.start(routed.messages);
    }
  }

  #hold(bytes: number): void {
    this.partialBytes += bytes;
    this.#streams.partialBytes += bytes;
  }

  #takeBody(): Uint8Array {
    this.#head = null;
    this.#hold(-this.partialBytes);
    return takeGathered(this.#body);
  }

  #respond(response: Response): void {
    this.#takeBody();
    this.#responder.respond(response);
    this.wake();
  }

  beginResponse({ status, type }: ResponseHead, length: number | null): string {
    const block = encodeHeaders([
      [':status', `${status}`],
      ['server', GATEWAY_SERVER],
      ['content-type', CONTENT_TYPES[type]],
      ...(length === null ? [] : [['content-length', `${length}`] as const]),
    ]);
    this.#streams.beginBody(this.id, block);
    return '';
  }

  beginData(size: number): void {
    this.windowExtra -= size;
    this.#streams.window -= size;
    putHead(this.#streams.http.output, kindOf(FRAME.DATA), this.id, size);
  }

  wake(): void {
    this.#streams.offer(this);
    this.#streams.http.markReady();
  }

  sendQueued(): number {
    const streams = this.#streams;
    const work = this.#source.pump(Math.min(PAYLOAD_BYTES_MAX, streams.window, this.window));
    if (!this.isOpen && !this.hasOutput) streams.endBody(this);
    return work;
  }

  /** Only gRPC's streams wait for a congested connection. */
  resume(): void {}

  expire(now: Millis): number {
    return expireCall(this.#exchange, now);
  }

  fail(status: CallStatus): void {
    this.#respond(errorResponse(status));
  }

  cancel(): void {
    this.#takeBody();
    this.#source.cancel();
  }
}
