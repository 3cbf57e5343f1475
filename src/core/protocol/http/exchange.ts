/**
 * One call through the gateway, and its response.
 *
 * Messages wait as protobuf. `pump` translates one at a time, and a large one in slices. A message
 * is sent only when its whole length is known, because older clients take each chunk for one.
 */
import { concatBytes } from '../../../base/bytes.ts';
import { takeFirst } from '../../../base/lists.ts';
import { GRPC } from '../../etcd/errors.ts';
import type { Call, CallStatus } from '../grpc/call.ts';
import { JsonWriter } from '../grpc/json-writer.ts';
import type { Method } from '../grpc/methods.ts';
import type { Login } from '../logins.ts';
import type { RequestHead } from './headers.ts';
import { GATEWAY_REPLY_BYTES_MAX, STREAM_QUEUE_BYTES_MAX } from './limits.ts';
import { type Probe, probeResponse } from './probes.ts';
import type { Responder } from './responder.ts';
import { errorResponse, streamError } from './responses.ts';
import type { HttpState } from './state.ts';

/** The call that a request asks for. */
export interface Routed {
  readonly method: Method;
  readonly messages: readonly Uint8Array[];
  /** The response is one message, a line for each message, or the verdict of a probe. */
  readonly form: 'single' | 'stream' | Probe;
}

interface Request {
  readonly routed: Routed;
  readonly head: RequestHead;
  readonly now: number;
}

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
  readonly sendsPieces = false;
  owner: unknown = null;
  sinceMicros = Number.NaN;
  countsAs: Call['countsAs'] = null;
  isOpen = true;
  readonly #http: HttpState;
  readonly #responder: Responder;
  readonly #form: Routed['form'];
  #messages: Uint8Array[] = [];
  #messageBytes = 0;
  /** The first message, while it is translated. */
  #writer: JsonWriter | null = null;
  /** Not null: the call has ended, and the response's end is still to be written. */
  #status: CallStatus | null = null;
  #work = 0;

  constructor(http: HttpState, responder: Responder, { routed, head, now }: Request) {
    this.#http = http;
    this.#form = routed.form;
    this.#responder = responder;
    this.connection = http.connection;
    this.login = http.login;
    this.method = routed.method;
    this.token = head.token;
    this.needsLeader = head.needsLeader;
    this.deadline = now + head.timeoutMs;
    if (this.deadline < http.deadline) http.out.deadlines.add(http, this.deadline);
  }

  get queuedBytes(): number {
    return this.#messageBytes + this.#responder.queuedBytes;
  }

  get isWritable(): boolean {
    return this.isOpen && this.queuedBytes < STREAM_QUEUE_BYTES_MAX;
  }

  get hasOutput(): boolean {
    return this.#messages.length > 0 || this.#responder.hasOutput || this.#status !== null;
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
    if (!this.isOpen) return;
    const size = parts.reduce((sum, { length }) => sum + length, 0);
    if (size > GATEWAY_REPLY_BYTES_MAX) {
      this.fail(TOO_LARGE);
      return;
    }
    this.#messages.push(concatBytes(parts));
    this.#http.out.callBytesSent += size;
    this.#count(size);
    this.#responder.framing.wake();
  }

  end(status: CallStatus): void {
    if (!this.isOpen) return;
    this.isOpen = false;
    this.#status = status;
    this.#http.openWork -= this.#work;
    this.#responder.framing.wake();
  }

  /** The connection ends the call, and tells both sides. */
  fail(status: CallStatus): void {
    if (this.isOpen) this.#http.emit('cancel', this);
    this.end(status);
  }

  cancel(): void {
    this.fail({ code: GRPC.CANCELLED, text: '' });
    this.#messages = [];
    this.#writer = this.#status = null;
    this.#count(-this.#messageBytes);
    this.#responder.cancel();
  }

  /** Moves at most `room` bytes to the output. Returns the bytes that it has moved or translated. */
  pump(room: number): number {
    const wasWritable = this.isWritable;
    let left = room;
    while (left > 0 && this.hasOutput) {
      if (this.#responder.hasOutput) left -= this.#responder.pump(left);
      else if (this.#messages.length === 0) this.#finish(this.#status!);
      else if (typeof this.#form === 'string') left -= this.#translate();
      else this.#responder.respond(probeResponse(this.#form, this.#takeMessage()));
    }
    if (!wasWritable && this.isWritable) this.#http.emit('writable', this);
    return room - left;
  }

  #count(bytes: number): void {
    this.#messageBytes += bytes;
    this.#http.queuedBytes += bytes;
  }

  #takeMessage(): Uint8Array {
    const message = takeFirst(this.#messages);
    this.#count(-message.length);
    return message;
  }

  /** Returns the bytes that it has written. */
  #translate(): number {
    this.#writer ??= new JsonWriter(this.method.response, this.#messages[0]!);
    const writer = this.#writer;
    const before = writer.bytes;
    if (writer.step()) {
      this.#writer = null;
      this.#takeMessage();
      if (this.#form === 'single') this.#responder.succeed(writer.pieces, writer.bytes);
      else this.#responder.addLine(['{"result":', ...writer.pieces, '}\n']);
    }
    return writer.bytes - before;
  }

  #finish(status: CallStatus): void {
    const responder = this.#responder;
    const hasFailed = status.code !== GRPC.OK;
    this.#status = null;
    if (this.#form !== 'stream') {
      if (!responder.hasHead) responder.respond(errorResponse(status));
    } else if (hasFailed && !responder.hasHead) responder.respond(streamError(status));
    else {
      if (hasFailed) responder.addLine([streamError(status).body]);
      responder.addLine([]);
    }
  }
}
