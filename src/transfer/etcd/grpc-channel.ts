/**
 * Makes gRPC calls to one member of an etcd cluster, over one of Node's HTTP/2 connections. It
 * neither retries nor logs in: client.ts does both, and chooses the member.
 */
import http2, {
  type ClientHttp2Session,
  type ClientHttp2Stream,
  type IncomingHttpHeaders,
} from 'node:http2';
import type { ConnectionOptions } from 'node:tls';
import { attempt } from '../../base/attempt.ts';
import { type Address, addressText } from '../../client/address.ts';
import { reasonOf } from '../../client/socket-error.ts';
import { GRPC } from '../../core/etcd/errors.ts';
import type { Method } from '../../core/protocol/grpc/methods.ts';
import { PREFIX_BYTES } from '../../core/protocol/http/frames.ts';

const MIB = 1024 * 1024;
const MESSAGE_BYTES_MAX = 256 * MIB;
/** A stream stops reading while its whole messages have more bytes than this. */
const QUEUED_BYTES_MAX = 16 * MIB;
const WINDOW_BYTES = 4 * MIB;
const SESSION_MEGABYTES_MAX = 64;

/** How a call has ended. A lost connection has the code UNAVAILABLE. */
export class GrpcStatus extends Error {
  readonly code: number;

  constructor(code: number, text: string) {
    super(text);
    this.code = code;
  }
}

export const TOO_LARGE = new GrpcStatus(GRPC.OUT_OF_RANGE, 'a response exceeds 256 MiB');

export class GrpcChannel {
  /** The token of this connection's login. It is empty if there is none. */
  token = '';
  readonly #session: ClientHttp2Session;
  #failure = 'the connection was closed';

  constructor(member: Address, tls: ConnectionOptions | null) {
    this.#session = http2.connect(`${tls === null ? 'http' : 'https'}://${addressText(member)}`, {
      ...tls,
      settings: { initialWindowSize: WINDOW_BYTES },
      maxSessionMemory: SESSION_MEGABYTES_MAX,
    });
    this.#session.on('connect', (session) => {
      if (!session.destroyed) session.setLocalWindowSize(2 * WINDOW_BYTES);
    });
    this.#session.on('error', (error) => {
      this.#failure = reasonOf(error);
    });
  }

  get isOpen(): boolean {
    return !this.#session.closed && !this.#session.destroyed;
  }

  /** Starts a call with one request. With `hasleader`, a member that is cut off ends the call. */
  start({ path, shape, name }: Method, request: Uint8Array): Responses {
    if (!this.isOpen) throw new GrpcStatus(GRPC.UNAVAILABLE, this.#failure);
    const stream = this.#session.request({
      ':method': 'POST',
      ':path': path,
      'content-type': 'application/grpc',
      te: 'trailers',
      hasleader: 'true',
      ...(this.token !== '' && name !== 'Authenticate' && { token: this.token }),
    });
    const framed = Buffer.concat([Buffer.alloc(PREFIX_BYTES), request]);
    framed.writeUInt32BE(request.length, 1);
    if (shape === 'streams') stream.write(framed);
    else stream.end(framed);
    return new Responses(stream);
  }

  close(): void {
    this.#session.destroy();
  }
}

export class Responses {
  readonly #stream: ClientHttp2Stream;
  #messages: Uint8Array[] = [];
  #queuedBytes = 0;
  /** The prefix or the message that is arriving, and how much of it has come. */
  #part = Buffer.alloc(PREFIX_BYTES);
  #filled = 0;
  #isPrefix = true;
  #status: GrpcStatus | null = null;
  #hasEnded = false;
  #wake: (() => void) | null = null;

  constructor(stream: ClientHttp2Stream) {
    this.#stream = stream;
    const lost = (text: string) => this.#end(new GrpcStatus(GRPC.UNAVAILABLE, text));
    stream.on('response', (headers) => {
      if (headers['content-type']?.startsWith('application/grpc')) this.#readStatus(headers);
      else lost(`it answers with HTTP status ${headers[':status']}, and not in gRPC`);
    });
    stream.on('trailers', (headers) => this.#readStatus(headers));
    stream.on('data', (chunk: Buffer) => this.#receive(chunk));
    stream.on('error', (error) => lost(reasonOf((error.cause as Error | undefined) ?? error)));
    // A call that has no status ends with `close`, which comes after any `error`.
    stream.on('end', () => (this.#status === null ? stream.close() : this.#end(this.#status)));
    stream.on('close', () => lost('the connection was closed'));
  }

  /** The messages that have come. If there are none and the call has ended, it throws GrpcStatus. */
  take(): Uint8Array[] {
    const messages = this.#messages;
    if (messages.length === 0 && this.#hasEnded) throw this.#status;
    [this.#messages, this.#queuedBytes] = [[], 0];
    this.#stream.resume();
    return messages;
  }

  /** Waits until `take` has a result. Without a timeout it may wait for ever. */
  async wait(timeoutMs: number | null): Promise<void> {
    if (this.#messages.length > 0 || this.#hasEnded) return;
    const giveUp = () => this.#end(new GrpcStatus(GRPC.DEADLINE_EXCEEDED, 'it does not answer'));
    const timer = timeoutMs === null ? undefined : setTimeout(giveUp, timeoutMs);
    await new Promise<void>((resolve) => {
      this.#wake = resolve;
    });
    clearTimeout(timer);
  }

  cancel(): void {
    this.#end(new GrpcStatus(GRPC.CANCELLED, 'the call was cancelled'));
  }

  #readStatus(headers: IncomingHttpHeaders): void {
    if (headers['grpc-status'] === undefined) return;
    const text = `${headers['grpc-message'] || 'the call has ended'}`;
    const decoded = attempt(() => decodeURIComponent(text)) ?? text;
    this.#status ??= new GrpcStatus(Number(headers['grpc-status']), decoded);
  }

  #receive(chunk: Buffer): void {
    for (let at = 0; !this.#hasEnded;) {
      const copied = chunk.copy(this.#part, this.#filled, at);
      at += copied;
      this.#filled += copied;
      if (this.#filled < this.#part.length) return;
      const nextBytes = this.#isPrefix ? this.#part.readUInt32BE(1) : PREFIX_BYTES;
      if (nextBytes > MESSAGE_BYTES_MAX) this.#end(TOO_LARGE);
      else {
        if (!this.#isPrefix) this.#queue(this.#part);
        [this.#part, this.#filled] = [Buffer.allocUnsafe(nextBytes), 0];
        this.#isPrefix = !this.#isPrefix;
      }
    }
  }

  #queue(message: Uint8Array): void {
    this.#messages.push(message);
    this.#queuedBytes += PREFIX_BYTES + message.length;
    if (this.#queuedBytes > QUEUED_BYTES_MAX) this.#stream.pause();
    this.#wake?.();
  }

  #end(status: GrpcStatus): void {
    if (this.#hasEnded) return;
    this.#status ??= status;
    this.#hasEnded = true;
    if (this.#status.code !== GRPC.OK) this.#stream.close(http2.constants.NGHTTP2_CANCEL);
    // Node frees a stream only once all its data is read.
    this.#stream.resume();
    this.#wake?.();
  }
}
