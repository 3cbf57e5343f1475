/** A gRPC client without I/O, for tests and the simulator. It checks the server's flow control. */
import { assert } from '../../../src/base/assert.ts';
import { concatBytes, getU16BE, getU32BE } from '../../../src/base/bytes.ts';
import { Arena } from '../../../src/core/arena.ts';
import { GRPC } from '../../../src/core/etcd/errors.ts';
import { ByteQueue, putBytes, putText } from '../../../src/core/protocol/http/bytes.ts';
import {
  FAULT,
  FLAG,
  FRAME,
  getU31,
  HEAD_BYTES,
  kindOf,
  PAYLOAD_BYTES_MAX,
  PREFACE,
  PREFIX_BYTES,
  payloadBytesAt,
  putHead,
  putPrefix,
  putSettings,
  putWordFrame,
  SETTING,
  WINDOW_BYTES_FIRST,
  WINDOW_BYTES_MAX,
} from '../../../src/core/protocol/http/frames.ts';
import {
  encodeHeaders,
  HeaderDecoder,
  type HeaderField,
} from '../../../src/core/protocol/http/hpack.ts';

export type GrpcEvent =
  | { readonly kind: 'message'; readonly id: number; readonly bytes: Uint8Array }
  | { readonly kind: 'end'; readonly id: number; readonly code: number; readonly text: string };

/** The text of a call that has certainly not run. Its code is UNAVAILABLE. */
export const REFUSED = 'the stream was refused';

interface Stream {
  readonly queue: ByteQueue;
  /** The half-close is still to be sent. */
  isLast: boolean;
  windowExtra: number;
  received: Uint8Array;
  /** Received bytes for which the server has not got new window. */
  unread: number;
  isStalled: boolean;
}

export class GrpcClient {
  /** Not null: the server takes no more calls. */
  goAway: { readonly fault: number; readonly reason: string } | null = null;
  readonly #output = new Arena();
  readonly #decoder = new HeaderDecoder();
  readonly #streams = new Map<number, Stream>();
  readonly #ownWindow: number;
  #input: Uint8Array = new Uint8Array(0);
  #nextId = 1;
  #window = WINDOW_BYTES_FIRST;
  #initialWindow = WINDOW_BYTES_FIRST;

  /** `windowBytes`: what the server may send on a stream before the client has read it. */
  constructor(windowBytes = WINDOW_BYTES_FIRST) {
    this.#ownWindow = windowBytes;
    putText(this.#output, PREFACE);
    putSettings(this.#output, [[SETTING.INITIAL_WINDOW_SIZE, windowBytes]]);
    putWordFrame(this.#output, FRAME.WINDOW_UPDATE, 0, WINDOW_BYTES_MAX - WINDOW_BYTES_FIRST);
  }

  /** Returns the call's id. */
  start(
    { path }: { readonly path: string },
    options: { token?: string; needsLeader?: boolean; timeout?: string } = {},
  ): number {
    const id = this.#nextId;
    this.#nextId += 2;
    const block = encodeHeaders([
      [':method', 'POST'],
      [':scheme', 'http'],
      [':path', path],
      ['content-type', 'application/grpc'],
      ...(options.token === undefined ? [] : [['token', options.token] as const]),
      ...(options.needsLeader === true ? [['hasleader', 'true'] as const] : []),
      ...(options.timeout === undefined ? [] : [['grpc-timeout', options.timeout] as const]),
    ]);
    putHead(this.#output, kindOf(FRAME.HEADERS, FLAG.END_HEADERS), id, block.length);
    putBytes(this.#output, block);
    const received = new Uint8Array(0);
    this.#streams.set(id, {
      queue: new ByteQueue(),
      isLast: false,
      windowExtra: 0,
      received,
      unread: 0,
      isStalled: false,
    });
    return id;
  }

  /** `isLast` half-closes the call. Without a message it does only that. */
  send(id: number, message: Uint8Array | null, isLast: boolean): void {
    const stream = this.#streams.get(id);
    if (stream === undefined) return;
    stream.isLast = isLast;
    if (message === null) return;
    const prefix = new Uint8Array(PREFIX_BYTES);
    putPrefix(prefix, 0, message.length);
    stream.queue.push(concatBytes([prefix, message]));
  }

  cancel(id: number): void {
    if (this.#streams.delete(id)) putWordFrame(this.#output, FRAME.RESET, id, FAULT.CANCEL);
  }

  /** The server gets no more window for a stalled call. */
  stall(id: number, isStalled: boolean): void {
    const stream = this.#streams.get(id);
    if (stream !== undefined) stream.isStalled = isStalled;
  }

  /** The bytes for the socket, possibly none. Call it after `receive` too. */
  take(): Uint8Array {
    for (const [id, stream] of this.#streams) {
      this.#sendData(id, stream);
      if (stream.isStalled || 2 * stream.unread < this.#ownWindow) continue;
      putWordFrame(this.#output, FRAME.WINDOW_UPDATE, id, stream.unread);
      stream.unread = 0;
    }
    return this.#output.take();
  }

  #sendData(id: number, stream: Stream): void {
    const { queue } = stream;
    while (queue.bytes > 0 || stream.isLast) {
      const window = Math.min(this.#window, this.#initialWindow + stream.windowExtra);
      const size = Math.min(queue.bytes, PAYLOAD_BYTES_MAX, window);
      if (size <= 0 && queue.bytes > 0) return;
      const isEnd = stream.isLast && size === queue.bytes;
      putHead(this.#output, kindOf(FRAME.DATA, isEnd ? FLAG.END_STREAM : 0), id, size);
      queue.moveTo(this.#output, size);
      this.#window -= size;
      stream.windowExtra -= size;
      if (isEnd) stream.isLast = false;
    }
  }

  receive(bytes: Uint8Array): GrpcEvent[] {
    const events: GrpcEvent[] = [];
    let input = concatBytes([this.#input, bytes]);
    while (input.length >= HEAD_BYTES && input.length >= HEAD_BYTES + payloadBytesAt(input, 0)) {
      const end = HEAD_BYTES + payloadBytesAt(input, 0);
      assert(end <= HEAD_BYTES + PAYLOAD_BYTES_MAX, 'internal', 'the server sent a long frame');
      this.#read(input.subarray(0, end), events);
      input = input.subarray(end);
    }
    this.#input = input;
    return events;
  }

  #read(frame: Uint8Array, events: GrpcEvent[]): void {
    const [type, flags, id] = [frame[3]!, frame[4]!, getU31(frame, 5)];
    const payload = frame.subarray(HEAD_BYTES);
    const stream = this.#streams.get(id);
    const end = (of: number, code: number, text: string): void => {
      if (this.#streams.delete(of)) events.push({ kind: 'end', id: of, code, text });
    };
    if (type === FRAME.DATA && stream !== undefined) {
      for (const bytes of this.#messages(stream, payload))
        events.push({ kind: 'message', id, bytes });
    } else if (type === FRAME.HEADERS) {
      const fields: HeaderField[] = [];
      assert(
        this.#decoder.decode(payload, 0, payload.length, fields) > 0,
        'internal',
        'broken headers',
      );
      const value = (wanted: string) => fields.find(({ name }) => name === wanted)?.value;
      const text = unescaped(value('grpc-message') ?? '');
      if ((flags & FLAG.END_STREAM) !== 0) end(id, Number(value('grpc-status')), text);
    } else if (type === FRAME.RESET) {
      const fault = getU32BE(payload, 0);
      if (fault === FAULT.REFUSED_STREAM) end(id, GRPC.UNAVAILABLE, REFUSED);
      else end(id, GRPC.INTERNAL, `the stream was reset with ${fault}`);
    } else if (type === FRAME.GOAWAY) {
      this.goAway = {
        fault: getU32BE(payload, 4),
        reason: String.fromCharCode(...payload.subarray(8)),
      };
      for (const later of this.#streams.keys()) {
        if (later > getU31(payload, 0)) end(later, GRPC.UNAVAILABLE, REFUSED);
      }
    } else if (type === FRAME.WINDOW_UPDATE) {
      if (id === 0) this.#window += getU31(payload, 0);
      else if (stream !== undefined) stream.windowExtra += getU31(payload, 0);
    } else if (type === FRAME.SETTINGS && (flags & FLAG.ACK) === 0) this.#settings(payload);
  }

  #settings(payload: Uint8Array): void {
    for (let at = 0; at < payload.length; at += 6) {
      if (getU16BE(payload, at) === SETTING.INITIAL_WINDOW_SIZE)
        this.#initialWindow = getU32BE(payload, at + 2);
    }
    putHead(this.#output, kindOf(FRAME.SETTINGS, FLAG.ACK), 0, 0);
  }

  #messages(stream: Stream, payload: Uint8Array): Uint8Array[] {
    stream.unread += payload.length;
    assert(stream.unread <= this.#ownWindow, 'internal', 'the server sent beyond a window');
    const messages: Uint8Array[] = [];
    let rest = concatBytes([stream.received, payload]);
    while (rest.length >= PREFIX_BYTES && rest.length >= PREFIX_BYTES + getU32BE(rest, 1)) {
      const end = PREFIX_BYTES + getU32BE(rest, 1);
      messages.push(rest.subarray(PREFIX_BYTES, end));
      rest = rest.subarray(end);
    }
    stream.received = rest;
    return messages;
  }
}

const unescaped = (text: string): string =>
  text.replace(/%(..)/g, (_, digits: string) => String.fromCharCode(Number.parseInt(digits, 16)));
