/**
 * One gRPC call on a stream of HTTP/2: its messages in both directions.
 *
 *   open ──end──► ended, with messages queued ──status sent──► gone
 *     └──────────────────┴──reset──────────────────────────────┘
 *
 * 1. A request that lies whole in one frame is passed on without a copy.
 * 2. A response that the windows allow goes straight to the output. Any other waits in the stream's
 *    own queue, so a stalled stream holds up no other.
 */
import { getU32BE } from '../../../base/bytes.ts';
import type { Millis } from '../../../base/units.ts';
import { GRPC } from '../../etcd/errors.ts';
import { type Gather, gatherUpTo, newGather, takeGathered } from '../gather.ts';
import type { Call, CallStatus } from '../grpc/call.ts';
import type { Method } from '../grpc/methods.ts';
import type { Login } from '../logins.ts';
import { ByteQueue, putBytes } from './bytes.ts';
import { expireCall } from './deadlines.ts';
import { FRAME, kindOf, PAYLOAD_BYTES_MAX, PREFIX_BYTES, putHead, putPrefix } from './frames.ts';
import type { RequestHead } from './headers.ts';
import { type MessageLimit, STREAM_BYTES, STREAM_QUEUE_BYTES_MAX } from './limits.ts';
import type { Http2Stream, Streams } from './stream-table.ts';

const DATA = kindOf(FRAME.DATA);

const COMPRESSED = { code: GRPC.UNIMPLEMENTED, text: 'grpc: compression is not supported' };
const CUT_OFF = { code: GRPC.INTERNAL, text: 'grpc: the request ended before its message did' };

/** gRPC's own words. */
export const tooLarge = (bytes: number, limit: MessageLimit): CallStatus => ({
  code: GRPC.RESOURCE_EXHAUSTED,
  text: `grpc: received message larger than max (${bytes} vs. ${limit.messageBytesMax})`,
});

export class Stream implements Call, Http2Stream {
  readonly id: number;
  readonly method: Method;
  readonly token: string;
  readonly needsLeader: boolean;
  readonly deadline: number;
  owner: unknown = null;
  sinceMicros = Number.NaN;
  countsAs: Call['countsAs'] = null;
  isOpen = true;
  /** Not null: the node has ended the call, and this follows the queue. */
  status: CallStatus | null = null;
  isHalfClosed = false;
  hasSentHeaders = false;
  windowExtra = 0;
  receivedBytes = 0;
  queue: ByteQueue | null = null;
  partial: Gather | null = null;
  readonly #streams: Streams;
  /** An event has named the call. */
  #isKnown = false;
  #work = 0;
  /** The bytes that the last message still lacks. */
  #laterBytes = 0;
  /** What it holds while it waits for its only request. The node cannot know of it yet. */
  #headBytes = 0;

  constructor(streams: Streams, id: number, method: Method, head: RequestHead) {
    this.#streams = streams;
    this.id = id;
    this.method = method;
    this.token = head.token;
    this.needsLeader = head.needsLeader;
    this.deadline = streams.now + head.timeoutMs;
    const { http } = streams;
    if (this.deadline < http.deadline) http.out.deadlines.add(http, this.deadline);
    this.#isKnown = method.shape === 'streams';
    if (this.#isKnown) http.emit('begin', this);
    else this.#headBytes = STREAM_BYTES + this.token.length;
    streams.partialBytes += this.#headBytes;
  }

  get connection(): number {
    return this.#streams.http.connection;
  }

  get sendsPieces(): boolean {
    return true;
  }

  get login(): Login {
    return this.#streams.http.login;
  }

  get queuedBytes(): number {
    return this.queue === null ? 0 : this.queue.bytes;
  }

  get hasOutput(): boolean {
    return this.queuedBytes > 0;
  }

  get partialBytes(): number {
    return this.#headBytes + (this.partial === null ? 0 : this.partial.bytes.length);
  }

  get isWritable(): boolean {
    return this.isOpen && this.queuedBytes < STREAM_QUEUE_BYTES_MAX && !this.#streams.isCongested;
  }

  get window(): number {
    return this.#streams.initialWindow + this.windowExtra;
  }

  receive(bytes: Uint8Array, from: number, to: number, isLasting: boolean): void {
    let at = from;
    while (at < to && this.isOpen && (this.method.shape === 'streams' || !this.#isKnown)) {
      const hasPrefix = this.partial === null && to - at >= PREFIX_BYTES;
      const end = hasPrefix ? at + PREFIX_BYTES + getU32BE(bytes, at + 1) : to + 1;
      if (end > to || bytes[at] !== 0) {
        at = this.#gather(bytes.subarray(0, to), at);
        continue;
      }
      const start = at + PREFIX_BYTES;
      this.#deliver(isLasting ? bytes.subarray(start, end) : bytes.slice(start, end));
      at = end;
    }
  }

  #gather(bytes: Uint8Array, from: number): number {
    this.partial ??= newGather();
    const { partial } = this;
    const at = partial.used < PREFIX_BYTES ? this.#gatherUpTo(PREFIX_BYTES, bytes, from) : from;
    if (partial.used < PREFIX_BYTES) return at;
    const size = getU32BE(partial.bytes, 1);
    const { out } = this.#streams.http;
    if (partial.bytes[0] !== 0) this.fail(COMPRESSED);
    else if (size > out.messageBytesMax) this.fail(tooLarge(size, out));
    if (!this.isOpen) return at;
    const end = this.#gatherUpTo(PREFIX_BYTES + size, bytes, at);
    if (partial.used < PREFIX_BYTES + size) return end;
    this.#dropPartial();
    this.#deliver(takeGathered(partial).subarray(PREFIX_BYTES));
    return end;
  }

  #gatherUpTo(wanted: number, bytes: Uint8Array, from: number): number {
    const partial = this.partial!;
    const before = partial.bytes.length;
    const at = gatherUpTo(partial, wanted, bytes, from);
    this.#streams.partialBytes += partial.bytes.length - before;
    return at;
  }

  #dropPartial(): void {
    this.#streams.partialBytes -= this.partialBytes;
    this.#headBytes = 0;
    this.partial = null;
  }

  #deliver(message: Uint8Array): void {
    this.#dropPartial();
    this.#isKnown = true;
    this.#work += this.#streams.http.deliver(this, message);
  }

  halfClose(): void {
    this.isHalfClosed = true;
    if (!this.isOpen) return;
    if (this.partial !== null || !this.#isKnown) this.fail(CUT_OFF);
    else if (this.method.shape === 'streams') this.#streams.http.emit('half-close', this);
  }

  send(bytes: Uint8Array, from = 0, to = bytes.length): void {
    if (!this.isOpen) return;
    const size = to - from;
    if (this.#beginDirect(size)) {
      putBytes(this.#streams.http.output, bytes, from, to);
      return;
    }
    const copy = new Uint8Array(PREFIX_BYTES + size);
    putPrefix(copy, 0, size);
    copy.set(bytes.subarray(from, to), PREFIX_BYTES);
    this.#enqueue(copy);
  }

  sendParts(parts: readonly Uint8Array[], laterBytes = 0): void {
    if (!this.isOpen) return;
    const { http } = this.#streams;
    let size = 0;
    for (const part of parts) size += part.length;
    if (this.#laterBytes > 0) {
      this.#laterBytes -= size;
      http.out.callBytesSent += size;
      http.markReady();
    } else if (this.#beginDirect(size, laterBytes)) {
      for (const part of parts) putBytes(http.output, part);
      return;
    } else {
      const prefix = new Uint8Array(PREFIX_BYTES);
      putPrefix(prefix, 0, size + laterBytes);
      this.#laterBytes = laterBytes;
      this.#enqueue(prefix);
    }
    for (const part of parts) this.#enqueue(part);
  }

  /** True: all but the message itself is in the output. */
  #beginDirect(messageBytes: number, laterBytes = 0): boolean {
    const streams = this.#streams;
    const { output, directBytesMax } = streams.http;
    const size = PREFIX_BYTES + messageBytes;
    streams.http.out.callBytesSent += messageBytes;
    streams.beginResponse(this);
    const room = Math.min(PAYLOAD_BYTES_MAX, directBytesMax - output.pendingBytes);
    if (this.queuedBytes > 0 || size > Math.min(room, streams.window, this.window)) return false;
    // Streams that wait for the connection's window get it first.
    if (streams.hasOutput || laterBytes > 0) return false;
    this.#beginData(size);
    const at = output.reserve(PREFIX_BYTES);
    putPrefix(output.bytes, at, messageBytes);
    return true;
  }

  #beginData(size: number): void {
    this.windowExtra -= size;
    this.#streams.window -= size;
    putHead(this.#streams.http.output, DATA, this.id, size);
  }

  #enqueue(part: Uint8Array): void {
    this.queue ??= new ByteQueue();
    this.queue.push(part);
    this.#streams.http.queuedBytes += part.length;
    this.#streams.offer(this);
  }

  sendQueued(): number {
    const streams = this.#streams;
    const { http } = streams;
    const wasWritable = this.isWritable;
    const size = Math.min(this.queuedBytes, PAYLOAD_BYTES_MAX, streams.window, this.window);
    this.#beginData(size);
    this.queue!.moveTo(http.output, size);
    http.queuedBytes -= size;
    if (this.status !== null && this.queuedBytes === 0) streams.finish(this, this.status);
    else if (!wasWritable) this.resume();
    return size;
  }

  resume(): void {
    if (!this.isWritable) return;
    if (this.#isKnown) this.#streams.http.emit('writable', this);
    this.#streams.grantWindow(this);
  }

  end(status: CallStatus): void {
    if (!this.isOpen) return;
    this.#close();
    this.status = status;
    if (this.queuedBytes === 0) this.#streams.finish(this, status);
  }

  /** The connection ends the call, and tells both sides. */
  fail(status: CallStatus): void {
    if (this.#isKnown) this.#streams.http.emit('cancel', this);
    if (status.code !== GRPC.DEADLINE_EXCEEDED) this.#streams.resets++;
    this.end(status);
  }

  expire(now: Millis): number {
    return expireCall(this, now);
  }

  cancel(): void {
    const { http } = this.#streams;
    http.queuedBytes -= this.queuedBytes;
    this.queue = null;
    if (!this.isOpen) return;
    this.#close();
    if (this.#isKnown) http.emit('cancel', this);
  }

  #close(): void {
    const { http } = this.#streams;
    this.isOpen = false;
    this.#dropPartial();
    http.openWork -= this.#work;
    http.markReady();
  }
}
