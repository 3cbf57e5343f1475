/**
 * One call through the gateway, and its response.
 *
 * Messages wait as protobuf. `pump` translates one at a time, and a large one in slices. A message
 * is sent only when its whole length is known, because older clients take each chunk for one.
 */
import { concatBytes } from '../../../base/bytes.ts';
import { takeFirst } from '../../../base/lists.ts';
import { asciiBytes } from '../../../base/text.ts';
import { GRPC } from '../../etcd/errors.ts';
import type { Call, CallStatus } from '../grpc/call.ts';
import { JsonWriter } from '../grpc/json-writer.ts';
import type { Method } from '../grpc/methods.ts';
import type { Login } from '../logins.ts';
import { ByteQueue, putText } from './bytes.ts';
import type { RequestHead } from './headers.ts';
import { GATEWAY_REPLY_BYTES_MAX, STREAM_QUEUE_BYTES_MAX } from './limits.ts';
import {
  errorResponse,
  headText,
  healthResponse,
  readyResponse,
  responseText,
  streamError,
} from './responses.ts';
import type { HttpState } from './state.ts';

/** One message, a line for each message, or only whether the call has succeeded. */
export type Form = 'single' | 'stream' | 'health' | 'ready';

interface Request {
  readonly method: Method;
  readonly form: Form;
  readonly head: RequestHead;
  readonly now: number;
  readonly isOld: boolean;
  readonly isLast: boolean;
}

const SUCCESS = { status: 200, type: 'json' } as const;
const TOO_LARGE = {
  code: GRPC.RESOURCE_EXHAUSTED,
  text: `the reply has more than ${GATEWAY_REPLY_BYTES_MAX} bytes; set a limit, or use gRPC`,
};

export class Exchange implements Call {
  readonly connection: number;
  readonly login: Login;
  readonly method: Method;
  readonly token: string;
  readonly needsLeader: boolean;
  readonly deadline: number;
  owner: unknown = null;
  isOpen = true;
  /** The connection closes after this response. */
  isLast: boolean;
  readonly #http: HttpState;
  readonly #form: Form;
  readonly #isChunked: boolean;
  #messages: Uint8Array[] = [];
  /** The first message, while it is translated. */
  #writer: JsonWriter | null = null;
  #text = new ByteQueue();
  #hasHead = false;
  /** Not null: the call has ended, and the response's end is still to be written. */
  #status: CallStatus | null = null;
  #work = 0;

  constructor(http: HttpState, { method, form, head, now, isOld, isLast }: Request) {
    this.#http = http;
    this.#form = form;
    this.#isChunked = !isOld;
    this.connection = http.connection;
    this.login = http.login;
    this.method = method;
    this.token = head.token;
    this.needsLeader = head.needsLeader;
    this.deadline = now + head.timeoutMs;
    this.isLast = isLast;
  }

  get isWritable(): boolean {
    return this.isOpen && this.#http.queuedBytes < STREAM_QUEUE_BYTES_MAX;
  }

  get hasOutput(): boolean {
    return this.#messages.length > 0 || this.#text.bytes > 0 || this.#status !== null;
  }

  get isComplete(): boolean {
    return !this.isOpen && !this.hasOutput;
  }

  start(messages: readonly Uint8Array[]): void {
    const isStream = this.method.shape === 'streams';
    if (isStream) this.#http.emit('begin', this);
    for (const message of messages) this.#work += this.#http.deliver(this, message);
    if (isStream) this.#http.emit('half-close', this);
  }

  send(bytes: Uint8Array, from = 0, to = bytes.length): void {
    this.sendParts([bytes.subarray(from, to)]);
  }

  sendParts(parts: readonly Uint8Array[]): void {
    if (!this.isOpen || this.#form === 'health' || this.#form === 'ready') return;
    const size = parts.reduce((sum, { length }) => sum + length, 0);
    if (size > GATEWAY_REPLY_BYTES_MAX) {
      this.#http.emit('cancel', this);
      this.end(TOO_LARGE);
      return;
    }
    this.#messages.push(concatBytes(parts));
    this.#http.queuedBytes += size;
    this.#http.markReady();
  }

  end(status: CallStatus): void {
    if (!this.isOpen) return;
    this.isOpen = false;
    this.#status = status;
    this.#http.openWork -= this.#work;
    this.#http.markReady();
  }

  cancel(): void {
    if (this.isOpen) this.#http.emit('cancel', this);
    this.end({ code: GRPC.CANCELLED, text: '' });
    this.#messages = [];
    this.#writer = this.#status = null;
    this.#text = new ByteQueue();
    this.#http.queuedBytes = 0;
  }

  pump(room: number): void {
    const http = this.#http;
    const wasWritable = this.isWritable;
    let left = room;
    while (left > 0 && this.hasOutput) {
      const size = Math.min(left, this.#text.bytes);
      this.#text.moveTo(http.output, size);
      http.queuedBytes -= size;
      left -= size;
      if (size > 0) continue;
      if (this.#messages.length > 0) left -= this.#translate();
      else this.#finish(this.#status!);
    }
    if (!wasWritable && this.isWritable) http.emit('writable', this);
  }

  /** Returns the bytes that it has written. */
  #translate(): number {
    this.#writer ??= new JsonWriter(this.method.response, this.#messages[0]!);
    const writer = this.#writer;
    const before = writer.bytes;
    if (writer.step()) {
      this.#writer = null;
      this.#http.queuedBytes -= takeFirst(this.#messages).length;
      const [opening, closing] = this.#frame(writer.bytes);
      for (const piece of [asciiBytes(opening), ...writer.pieces, asciiBytes(closing)])
        this.#text.push(piece);
      this.#http.queuedBytes += this.#text.bytes;
    }
    return writer.bytes - before;
  }

  /** What stands before and after a message's JSON. */
  #frame(size: number): readonly [string, string] {
    if (this.#form === 'single') return [this.#head(`Content-Length: ${size}`), ''];
    const [opening, closing] = ['{"result":', '}\n'];
    if (!this.#isChunked) return [this.#streamHead() + opening, closing];
    const length = (opening.length + size + closing.length).toString(16);
    return [`${this.#streamHead()}${length}\r\n${opening}`, `${closing}\r\n`];
  }

  #head(length: string): string {
    if (this.#hasHead) return '';
    this.#hasHead = true;
    return headText(SUCCESS, length, this.isLast);
  }

  #streamHead(): string {
    return this.#head(this.#isChunked ? 'Transfer-Encoding: chunked' : '');
  }

  #finish(status: CallStatus): void {
    this.#status = null;
    putText(this.#http.output, this.#lastText(status));
  }

  #lastText(status: CallStatus): string {
    const form = this.#form;
    if (form === 'health') return responseText(healthResponse(status), this.isLast);
    if (form === 'ready') return responseText(readyResponse(status), this.isLast);
    if (form === 'single')
      return this.#hasHead ? '' : responseText(errorResponse(status), this.isLast);
    const error = status.code === GRPC.OK ? null : streamError(status);
    if (error !== null && !this.#hasHead) return responseText(error, this.isLast);
    if (!this.#isChunked) return this.#streamHead() + (error?.body ?? '');
    const line = error === null ? '' : `${error.body.length.toString(16)}\r\n${error.body}\r\n`;
    return `${this.#streamHead()}${line}0\r\n\r\n`;
  }
}
