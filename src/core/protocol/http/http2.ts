/**
 * The server side of HTTP/2 (RFC 9113), for gRPC and the gateway: reads frames, and answers those
 * that concern the connection.
 *
 * 1. Whole frames are read in place. Each costs credit, so no input can fill a turn.
 * 2. A broken frame or an exceeded limit ends the connection with GOAWAY.
 * 3. REFUSED_STREAM is only for a stream that no event has named, because clients repeat it.
 * 4. There is no push, and priorities are ignored.
 */
import { assert } from '../../../base/assert.ts';
import { getU16BE, getU32BE } from '../../../base/bytes.ts';
import { clearList } from '../../../base/lists.ts';
import { type Millis, NEVER } from '../../../base/units.ts';
import { WORK } from '../../budget/budget.ts';
import { ETCD_ERROR, GRPC } from '../../etcd/errors.ts';
import { appendGather, emptyGather, gatherUpTo, newGather } from '../gather.ts';
import { unimplemented } from '../grpc/call.ts';
import { METHODS, type Method } from '../grpc/methods.ts';
import { putBytes } from './bytes.ts';
import {
  FAULT,
  FLAG,
  FRAME,
  getU31,
  HEAD_BYTES,
  kindOf,
  PAYLOAD_BYTES_MAX,
  PREFACE,
  payloadBytesAt,
  putHead,
  putSettings,
  putWordFrame,
  SETTING,
  WINDOW_BYTES_FIRST,
  WINDOW_BYTES_MAX,
} from './frames.ts';
import { RequestHead } from './headers.ts';
import { encodeHeaders, HeaderDecoder, type HeaderField, TABLE_BYTES_MAX } from './hpack.ts';
import { JsonStream } from './json-stream.ts';
import { HEADER_BYTES_MAX, IDLE_FRAMES_MAX, PERIOD_MS, RESETS_MAX, STREAMS_MAX } from './limits.ts';
import type { Dialect, HttpState } from './state.ts';
import { Stream } from './stream.ts';
import { type Http2Stream, STREAM_WINDOW_BYTES, Streams, statusBlock } from './stream-table.ts';

/** The node slows a client by not reading. So this window need only be large enough. */
const CONNECTION_WINDOW_BYTES = 16 * 1024 * 1024;
const FRAME_WORK = WORK.KEY / 2;
/** Huffman's code is read bit by bit. */
const HEADER_BYTE_WORK = 8 * WORK.STEP;

const BY_PATH = new Map(METHODS.map((method) => [method.path, method]));

/** Scratch space for one block of headers. */
const fields: HeaderField[] = [];
const head = new RequestHead();

/** The frame that is being read. Its payload is [from, to). */
interface Frame {
  bytes: Uint8Array;
  from: number;
  to: number;
  type: number;
  flags: number;
  stream: number;
}

export class Http2 implements Dialect {
  readonly name = 'grpc';
  readonly #http: HttpState;
  readonly #streams: Streams;
  readonly #decoder = new HeaderDecoder();
  readonly #tail = newGather();
  readonly #frame: Frame = {
    bytes: this.#tail.bytes,
    from: 0,
    to: 0,
    type: 0,
    flags: 0,
    stream: 0,
  };
  /** A block of headers that goes on in CONTINUATION frames. Its stream is 0 if there is none. */
  readonly #block = { gather: newGather(), stream: 0, isLast: false };
  #prefaceAt = 0;
  #hasSettings = false;
  #receivedBytes = 0;
  #periodEndsAt = 0;

  constructor(http: HttpState) {
    this.#http = http;
    this.#streams = new Streams(http);
    putSettings(http.output, [
      [SETTING.MAX_CONCURRENT_STREAMS, STREAMS_MAX],
      [SETTING.INITIAL_WINDOW_SIZE, STREAM_WINDOW_BYTES],
      [SETTING.MAX_HEADER_LIST_SIZE, HEADER_BYTES_MAX],
    ]);
    putWordFrame(http.output, FRAME.WINDOW_UPDATE, 0, CONNECTION_WINDOW_BYTES - WINDOW_BYTES_FIRST);
    http.isGreeting = true;
    http.markReady();
  }

  get partialBytes(): number {
    return this.#streams.partialBytes;
  }

  get hasOutput(): boolean {
    return this.#streams.hasOutput;
  }

  get openCalls(): number {
    return this.#streams.byId.size;
  }

  pump(room: number): void {
    this.#streams.pump(room);
  }

  expire(now: Millis): number {
    let next: number = NEVER;
    for (const stream of this.#streams.byId.values()) next = Math.min(next, stream.expire(now));
    return next;
  }

  drain(): void {
    this.#streams.goAway(FAULT.NONE, '');
  }

  abandon(): void {
    this.#streams.abandon();
  }

  refusePartial(): void {
    for (const stream of this.#streams.byId.values()) {
      if (stream.partialBytes > 0) stream.fail(ETCD_ERROR.TOO_MANY_REQUESTS);
    }
  }

  check(): void {
    this.#streams.check();
    assert(this.#tail.used < HEAD_BYTES + PAYLOAD_BYTES_MAX, 'memory-bound', 'a frame is kept');
    assert(this.#block.gather.used <= HEADER_BYTES_MAX, 'memory-bound', 'too many headers');
    assert(this.#decoder.tableBytes <= TABLE_BYTES_MAX, 'memory-bound', 'a large header table');
  }

  receive(bytes: Uint8Array, now: Millis): number {
    const http = this.#http;
    const streams = this.#streams;
    streams.now = now;
    if (now >= this.#periodEndsAt) {
      this.#periodEndsAt = now + PERIOD_MS;
      streams.resets = streams.idleFrames = 0;
    }
    let at = this.#prefaceAt < PREFACE.length ? this.#takePreface(bytes) : 0;
    while (at < bytes.length && http.out.credit > 0 && http.ending === null) {
      at = this.#takeFrame(bytes, at);
      if (streams.resets > RESETS_MAX) this.#fail(FAULT.ENHANCE_YOUR_CALM, 'too_many_resets');
      if (streams.idleFrames > IDLE_FRAMES_MAX)
        this.#fail(FAULT.ENHANCE_YOUR_CALM, 'too_many_pings');
    }
    this.#frame.bytes = this.#tail.bytes;
    if (streams.lastId > 0) http.isGreeting = false;
    if (http.output.pendingBytes > 0 || streams.hasOutput) http.markReady();
    return at;
  }

  #fail(fault: number, reason: string): void {
    this.#streams.goAway(fault, reason);
    this.#streams.abandon();
    this.#http.ending = 'broken';
  }

  #takePreface(bytes: Uint8Array): number {
    const count = Math.min(bytes.length, PREFACE.length - this.#prefaceAt);
    for (let at = 0; at < count; at++) {
      if (bytes[at] !== PREFACE.charCodeAt(this.#prefaceAt++))
        this.#fail(FAULT.PROTOCOL, 'a broken preface');
    }
    return count;
  }

  /** Returns the next offset. */
  #takeFrame(bytes: Uint8Array, from: number): number {
    const tail = this.#tail;
    if (tail.used === 0 && bytes.length - from >= HEAD_BYTES) {
      const size = payloadBytesAt(bytes, from);
      const end = from + HEAD_BYTES + size;
      if (end <= bytes.length && size <= PAYLOAD_BYTES_MAX) {
        this.#read(bytes, from, end);
        return end;
      }
    }
    const at = tail.used < HEAD_BYTES ? gatherUpTo(tail, HEAD_BYTES, bytes, from) : from;
    if (tail.used < HEAD_BYTES) return at;
    const size = payloadBytesAt(tail.bytes, 0);
    if (size > PAYLOAD_BYTES_MAX) {
      this.#fail(FAULT.FRAME_SIZE, 'a frame is too long');
      return at;
    }
    const end = gatherUpTo(tail, HEAD_BYTES + size, bytes, at);
    if (tail.used < HEAD_BYTES + size) return end;
    this.#read(tail.bytes, 0, tail.used);
    emptyGather(tail);
    return end;
  }

  #read(bytes: Uint8Array, at: number, end: number): void {
    const frame = this.#frame;
    frame.bytes = bytes;
    frame.from = at + HEAD_BYTES;
    frame.to = end;
    frame.type = bytes[at + 3]!;
    frame.flags = bytes[at + 4]!;
    frame.stream = getU31(bytes, at + 5);
    this.#http.out.credit -= FRAME_WORK + end - at;
    if (!this.#isInPlace(frame)) this.#fail(FAULT.PROTOCOL, 'a frame is out of place');
    else if (!hasValidSize(frame)) this.#fail(FAULT.FRAME_SIZE, 'a frame has a wrong length');
    else this.#dispatch(frame);
  }

  #isInPlace({ type, stream }: Frame): boolean {
    if (!this.#hasSettings) return type === FRAME.SETTINGS && stream === 0;
    if (this.#block.stream !== 0)
      return type === FRAME.CONTINUATION && stream === this.#block.stream;
    const isBegun = (stream & 1) === 1 && stream <= this.#streams.lastId;
    switch (type) {
      case FRAME.HEADERS:
        return (stream & 1) === 1;
      case FRAME.DATA:
      case FRAME.RESET:
        return isBegun;
      case FRAME.WINDOW_UPDATE:
        return isBegun || stream === 0;
      case FRAME.PRIORITY:
        return stream !== 0;
      case FRAME.SETTINGS:
      case FRAME.PING:
      case FRAME.GOAWAY:
        return stream === 0;
      default:
        return type !== FRAME.PUSH_PROMISE && type !== FRAME.CONTINUATION;
    }
  }

  #dispatch(frame: Frame): void {
    switch (frame.type) {
      case FRAME.HEADERS:
        this.#headers(frame);
        break;
      case FRAME.DATA:
        this.#data(frame);
        break;
      case FRAME.WINDOW_UPDATE:
        this.#windowUpdate(frame);
        break;
      case FRAME.CONTINUATION:
        this.#continueBlock(frame);
        break;
      case FRAME.RESET:
        this.#reset(frame);
        break;
      case FRAME.PING:
        this.#ping(frame);
        break;
      case FRAME.SETTINGS:
        this.#settings(frame);
        break;
      default:
        this.#streams.idleFrames++;
    }
  }

  /** Narrows the frame to its content. False: the connection has failed. */
  #strip(frame: Frame, skipped: number): boolean {
    if ((frame.flags & FLAG.PADDED) !== 0) frame.to -= frame.bytes[frame.from++] ?? 0;
    frame.from += skipped;
    if (frame.from > frame.to) this.#fail(FAULT.PROTOCOL, 'a frame is shorter than its padding');
    return frame.from <= frame.to;
  }

  #headers(frame: Frame): void {
    if (!this.#strip(frame, (frame.flags & FLAG.PRIORITY) === 0 ? 0 : 5)) return;
    this.#block.isLast = (frame.flags & FLAG.END_STREAM) !== 0;
    if ((frame.flags & FLAG.END_HEADERS) === 0) this.#continueBlock(frame);
    else this.#endBlock(frame.stream, frame.bytes, frame.from, frame.to);
  }

  #continueBlock({ bytes, from, to, flags, stream }: Frame): void {
    const block = this.#block;
    if (block.gather.used + to - from > HEADER_BYTES_MAX) {
      this.#fail(FAULT.ENHANCE_YOUR_CALM, 'the headers are too long');
      return;
    }
    if (from === to) this.#streams.idleFrames++;
    appendGather(block.gather, bytes.subarray(from, to));
    block.stream = stream;
    if ((flags & FLAG.END_HEADERS) === 0) return;
    block.stream = 0;
    this.#endBlock(stream, block.gather.bytes, 0, block.gather.used);
    emptyGather(block.gather);
  }

  /** Every block is decoded, also that of an ignored stream, because it changes the table. */
  #endBlock(id: number, bytes: Uint8Array, from: number, to: number): void {
    const streams = this.#streams;
    const size = this.#decoder.decode(bytes, from, to, fields);
    this.#http.out.credit -= HEADER_BYTE_WORK * (to - from);
    head.clear();
    for (const { meaning, value } of fields) head.note(meaning, value);
    clearList(fields);
    if (size < 0) this.#fail(FAULT.COMPRESSION, 'the headers are broken or too long');
    else if (id > streams.lastId) {
      streams.lastId = id;
      if (!streams.isDraining) this.#begin(id, this.#block.isLast);
    } else this.#trailers(streams.byId.get(id));
  }

  #begin(id: number, isLast: boolean): void {
    const streams = this.#streams;
    const method = BY_PATH.get(head.path);
    const isGrpc = head.contentType.startsWith('application/grpc');
    const refusal = refusalOf(head, isGrpc, method);
    if (refusal === null && streams.byId.size < STREAMS_MAX) {
      const stream = isGrpc
        ? new Stream(streams, id, method!, head)
        : new JsonStream(streams, id, head);
      streams.byId.set(id, stream);
      if (isLast) stream.halfClose();
      return;
    }
    streams.resets++;
    if (refusal !== null) streams.answer(id, refusal, isLast);
    else putWordFrame(this.#http.output, FRAME.RESET, id, FAULT.REFUSED_STREAM);
  }

  #trailers(stream: Http2Stream | undefined): void {
    if (stream === undefined) this.#streams.idleFrames++;
    else if (stream.isHalfClosed) this.#streams.reset(stream, FAULT.STREAM_CLOSED);
    else if (this.#block.isLast) stream.halfClose();
    else this.#streams.reset(stream, FAULT.PROTOCOL);
  }

  #data(frame: Frame): void {
    const streams = this.#streams;
    const size = frame.to - frame.from;
    const isLast = (frame.flags & FLAG.END_STREAM) !== 0;
    if (!this.#strip(frame, 0)) return;
    if (frame.from === frame.to && !isLast) streams.idleFrames++;
    this.#receivedBytes += size;
    if (this.#receivedBytes >= CONNECTION_WINDOW_BYTES / 2) {
      putWordFrame(this.#http.output, FRAME.WINDOW_UPDATE, 0, this.#receivedBytes);
      this.#receivedBytes = 0;
    }
    // The client may have sent it before it learned of the stream's end.
    const stream = streams.byId.get(frame.stream);
    if (stream === undefined) return;
    stream.receivedBytes += size;
    if (stream.isHalfClosed) streams.reset(stream, FAULT.STREAM_CLOSED);
    else if (stream.receivedBytes > STREAM_WINDOW_BYTES) streams.reset(stream, FAULT.FLOW_CONTROL);
    else {
      stream.receive(frame.bytes, frame.from, frame.to, frame.bytes !== this.#tail.bytes);
      if (isLast) stream.halfClose();
      else streams.grantWindow(stream);
    }
  }

  #windowUpdate({ bytes, from, stream: id }: Frame): void {
    const streams = this.#streams;
    const more = getU31(bytes, from);
    const stream = streams.byId.get(id);
    const window = id === 0 ? streams.window : stream?.window;
    if (window === undefined) return;
    if (more === 0 || window + more > WINDOW_BYTES_MAX) {
      const fault = more === 0 ? FAULT.PROTOCOL : FAULT.FLOW_CONTROL;
      if (stream === undefined) this.#fail(fault, 'a window is out of range');
      else streams.reset(stream, fault);
    } else if (stream === undefined) streams.window += more;
    else {
      stream.windowExtra += more;
      streams.offer(stream);
    }
  }

  #reset({ stream: id }: Frame): void {
    const stream = this.#streams.byId.get(id);
    if (stream !== undefined) this.#streams.reset(stream, null);
  }

  #ping({ bytes, from, to, flags }: Frame): void {
    this.#streams.idleFrames++;
    if ((flags & FLAG.ACK) !== 0) return;
    putHead(this.#http.output, kindOf(FRAME.PING, FLAG.ACK), 0, to - from);
    putBytes(this.#http.output, bytes, from, to);
  }

  #settings({ bytes, from, to, flags }: Frame): void {
    const streams = this.#streams;
    streams.idleFrames++;
    if ((flags & FLAG.ACK) !== 0) return;
    this.#hasSettings = true;
    for (let at = from; at < to; at += 6) {
      const [setting, value] = [getU16BE(bytes, at), getU32BE(bytes, at + 2)];
      const fault = faultOfSetting(setting, value);
      if (fault !== FAULT.NONE) {
        this.#fail(fault, 'a setting is out of range');
        return;
      }
      if (setting === SETTING.INITIAL_WINDOW_SIZE) streams.initialWindow = value;
      if (setting === SETTING.HEADER_TABLE_SIZE) streams.mustResizeTable = true;
    }
    putHead(this.#http.output, kindOf(FRAME.SETTINGS, FLAG.ACK), 0, 0);
    this.#http.out.credit -= WORK.CELL * streams.byId.size;
    for (const stream of streams.byId.values()) streams.offer(stream);
  }
}

function hasValidSize({ type, flags, from, to }: Frame): boolean {
  const size = to - from;
  switch (type) {
    case FRAME.RESET:
    case FRAME.WINDOW_UPDATE:
      return size === 4;
    case FRAME.PING:
      return size === 8;
    case FRAME.PRIORITY:
      return size === 5;
    case FRAME.GOAWAY:
      return size >= 8;
    case FRAME.SETTINGS:
      return (flags & FLAG.ACK) === 0 ? size % 6 === 0 : size === 0;
    default:
      return true;
  }
}

function faultOfSetting(setting: number, value: number): number {
  if (setting === SETTING.INITIAL_WINDOW_SIZE && value > WINDOW_BYTES_MAX)
    return FAULT.FLOW_CONTROL;
  const isWrong =
    (setting === SETTING.ENABLE_PUSH && value > 1) ||
    (setting === SETTING.MAX_FRAME_SIZE && (value < PAYLOAD_BYTES_MAX || value > 0xff_ffff));
  return isWrong ? FAULT.PROTOCOL : FAULT.NONE;
}

/** The response to a request that its headers rule out. `method` is the one that its path names. */
function refusalOf(
  { isFromPage, verb, path }: RequestHead,
  isGrpc: boolean,
  method: Method | undefined,
): Uint8Array | null {
  if (isFromPage) return httpRefusal(403, GRPC.PERMISSION_DENIED, 'web pages may not call etcd');
  if (!isGrpc && method !== undefined) {
    return httpRefusal(415, GRPC.INTERNAL, 'this path is for gRPC; send JSON to a path under /v3');
  }
  if (verb !== 'POST' && (isGrpc || verb !== 'GET')) {
    return httpRefusal(405, GRPC.INTERNAL, 'a call must use POST');
  }
  return isGrpc && method === undefined ? statusBlock(unimplemented(path)) : null;
}

const httpRefusal = (status: number, code: number, text: string): Uint8Array =>
  encodeHeaders([
    [':status', `${status}`],
    ['grpc-status', `${code}`],
    ['grpc-message', text],
  ]);
