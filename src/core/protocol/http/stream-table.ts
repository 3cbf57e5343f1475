/**
 * The streams of one HTTP/2 connection, and what they share: its window, the order in which they
 * send, and the headers of responses.
 */
import { assert } from '../../../base/assert.ts';
import { concatBytes } from '../../../base/bytes.ts';
import { encodeUtf8 } from '../../../base/text.ts';
import type { Millis } from '../../../base/units.ts';
import { GRPC } from '../../etcd/errors.ts';
import type { CallStatus } from '../grpc/call.ts';
import { putBytes, putText } from './bytes.ts';
import {
  FAULT,
  FLAG,
  FRAME,
  kindOf,
  putGoAway,
  putHead,
  putWordFrame,
  WINDOW_BYTES_FIRST,
} from './frames.ts';
import { EMPTY_TABLE, encodeHeaders } from './hpack.ts';
import { CONGESTED_BYTES, CONGESTED_STREAMS, STREAMS_MAX } from './limits.ts';
import type { HttpState } from './state.ts';
import type { Stream } from './stream.ts';

/** What a client may send on a stream before it gets more window. */
export const STREAM_WINDOW_BYTES = 1024 * 1024;
const STATUS_TEXT_BYTES_MAX = 1024;

const MORE = kindOf(FRAME.HEADERS, FLAG.END_HEADERS);
const LAST = kindOf(FRAME.HEADERS, FLAG.END_HEADERS | FLAG.END_STREAM);

/** `:status: 200` and the name `content-type` are in HPACK's static table. */
const RESPONSE = Uint8Array.of(0x88, 0x0f, 0x10, 16, ...encodeUtf8('application/grpc'));
const SUCCESS = encodeHeaders([['grpc-status', '0']]);

function trailersOf({ code, text }: CallStatus): Uint8Array {
  if (code === GRPC.OK) return SUCCESS;
  let escaped = '';
  for (const byte of encodeUtf8(text).subarray(0, STATUS_TEXT_BYTES_MAX)) {
    const isPlain = byte >= 0x20 && byte < 0x7f && byte !== 0x25;
    escaped += isPlain
      ? String.fromCharCode(byte)
      : `%${byte.toString(16).toUpperCase().padStart(2, '0')}`;
  }
  return encodeHeaders([
    ['grpc-status', `${code}`],
    ['grpc-message', escaped.trim()],
  ]);
}

/** A whole response without a message. */
export const statusBlock = (status: CallStatus): Uint8Array =>
  concatBytes([RESPONSE, trailersOf(status)]);

/** A stream with a gRPC call (stream.ts), or with a request to the gateway (json-stream.ts). */
export interface Http2Stream {
  readonly id: number;
  /** The node may still add to the response. */
  readonly isOpen: boolean;
  readonly isWritable: boolean;
  /** The client sends no more. */
  readonly isHalfClosed: boolean;
  readonly hasSentHeaders: boolean;
  readonly hasOutput: boolean;
  readonly queuedBytes: number;
  readonly partialBytes: number;
  readonly window: number;
  /** What the client allows beyond the initial window of its settings. */
  windowExtra: number;
  /** Received bytes for which the client has not got new window. */
  receivedBytes: number;
  /** Takes a frame's data. `isLasting`: the bytes stay unchanged until the turn ends. */
  receive(bytes: Uint8Array, from: number, to: number, isLasting: boolean): void;
  halfClose(): void;
  /** Writes up to a frame's payload from the queue. Both windows must be open. Returns the work. */
  sendQueued(): number;
  /** The stream may have become writable. */
  resume(): void;
  /** Ends the call if its deadline has passed, and otherwise returns the deadline. */
  expire(now: Millis): number;
  /** Refuses a partly received request. */
  fail(status: CallStatus): void;
  /** Nothing more is sent. */
  cancel(): void;
}

export class Streams {
  readonly http: HttpState;
  /** In the order of their ids. */
  readonly byId = new Map<number, Http2Stream>();
  /** When the present input arrived. */
  now = 0;
  /** The highest stream that the client has begun. */
  lastId = 0;
  /** What the client allows us to send on the connection, and at first on each stream. */
  window = WINDOW_BYTES_FIRST;
  initialWindow = WINDOW_BYTES_FIRST;
  partialBytes = 0;
  /** The counts of this period (limits.ts). */
  resets = 0;
  idleFrames = 0;
  /** The client has set the size of our header table, so our next block must name one. */
  mustResizeTable = false;
  /** GOAWAY was sent. Later streams are ignored, and the client knows that they have not run. */
  isDraining = false;
  /** Without it, each of many thousand watches would queue a batch (limits.ts). */
  isCongested = false;
  /** Streams with queued bytes and, when they came here, an open window. They take turns. */
  readonly #sendable = new Set<Http2Stream>();

  constructor(http: HttpState) {
    this.http = http;
  }

  get hasOutput(): boolean {
    return this.#sendable.size > 0 && this.window > 0;
  }

  offer(stream: Http2Stream): void {
    if (stream.hasOutput && stream.window > 0) this.#sendable.add(stream);
    this.isCongested ||=
      this.#sendable.size >= CONGESTED_STREAMS && this.http.queuedBytes >= CONGESTED_BYTES;
  }

  pump(room: number): void {
    let left = room;
    for (const stream of this.#sendable) {
      if (left <= 0 || this.window <= 0) break;
      this.#sendable.delete(stream);
      if (stream.window > 0) left -= stream.sendQueued();
      this.idleFrames = 0;
      this.offer(stream);
    }
    if (!this.isCongested || this.#sendable.size > CONGESTED_STREAMS / 2) return;
    this.isCongested = false;
    for (const stream of this.byId.values()) stream.resume();
  }

  /** Call it before each message. */
  beginResponse(stream: Stream): void {
    this.idleFrames = 0;
    this.http.markReady();
    if (stream.hasSentHeaders) return;
    stream.hasSentHeaders = true;
    this.#putHeaders(MORE, stream.id, RESPONSE);
  }

  finish(stream: Stream, status: CallStatus): void {
    const block = stream.hasSentHeaders ? trailersOf(status) : statusBlock(status);
    this.idleFrames = 0;
    this.answer(stream.id, block, stream.isHalfClosed);
    this.#remove(stream);
  }

  /** Sends a stream's last headers. A client that is still sending is told to stop. */
  answer(id: number, block: Uint8Array, isHalfClosed: boolean): void {
    this.#putHeaders(LAST, id, block);
    if (!isHalfClosed) putWordFrame(this.http.output, FRAME.RESET, id, FAULT.NONE);
  }

  /** Sends the headers of a response that has a body and no trailers. */
  beginBody(id: number, block: Uint8Array): void {
    this.#putHeaders(MORE, id, block);
  }

  endBody(stream: Http2Stream): void {
    const { output } = this.http;
    putHead(output, kindOf(FRAME.DATA, FLAG.END_STREAM), stream.id, 0);
    if (!stream.isHalfClosed) putWordFrame(output, FRAME.RESET, stream.id, FAULT.NONE);
    this.#remove(stream);
  }

  #putHeaders(kind: number, id: number, block: Uint8Array): void {
    const { output } = this.http;
    putHead(output, kind, id, block.length + (this.mustResizeTable ? 1 : 0));
    if (this.mustResizeTable) putText(output, String.fromCharCode(EMPTY_TABLE));
    this.mustResizeTable = false;
    putBytes(output, block);
  }

  /** A client that does not read a stream's responses cannot go on sending its requests. */
  grantWindow(stream: Http2Stream): void {
    if (stream.receivedBytes < STREAM_WINDOW_BYTES / 2) return;
    if (stream.isHalfClosed || !stream.isWritable) return;
    putWordFrame(this.http.output, FRAME.WINDOW_UPDATE, stream.id, stream.receivedBytes);
    stream.receivedBytes = 0;
  }

  /** `fault` is null if the client has reset it. */
  reset(stream: Http2Stream, fault: number | null): void {
    if (fault !== null) putWordFrame(this.http.output, FRAME.RESET, stream.id, fault);
    // A client may close all its watches at once.
    if (fault !== null || !stream.hasSentHeaders) this.resets++;
    if (this.isCongested) this.http.markReady();
    stream.cancel();
    this.#remove(stream);
  }

  #remove(stream: Http2Stream): void {
    this.byId.delete(stream.id);
    if (this.#sendable.size > 0) this.#sendable.delete(stream);
    if (this.isDraining && this.byId.size === 0) this.http.ending ??= 'done';
  }

  /** It names every stream that may have run, because a client repeats the later ones. */
  goAway(fault: number, reason: string): void {
    if (this.isDraining) return;
    this.isDraining = true;
    putGoAway(this.http.output, this.lastId, fault, reason);
    if (this.byId.size === 0) this.http.ending ??= 'done';
    this.http.markReady();
  }

  abandon(): void {
    for (const stream of this.byId.values()) this.reset(stream, null);
  }

  check(): void {
    let [queued, partial] = [0, 0];
    for (const stream of this.byId.values()) {
      queued += stream.queuedBytes;
      partial += stream.partialBytes;
      assert(stream.isOpen || stream.hasOutput, 'internal', 'an ended stream is kept');
      const maySend = stream.hasOutput && stream.window > 0;
      assert(!maySend || this.#sendable.has(stream), 'internal', 'a stream misses its turn');
    }
    assert(this.byId.size <= STREAMS_MAX, 'memory-bound', 'too many streams');
    assert(queued === this.http.queuedBytes, 'internal', 'queued bytes are miscounted');
    assert(partial === this.partialBytes, 'internal', 'partial messages are miscounted');
    assert(this.byId.size > 0 || this.http.openWork === 0, 'internal', 'open work without a call');
    assert(this.window >= 0, 'internal', "sent beyond the connection's window");
  }
}
