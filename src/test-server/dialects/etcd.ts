/** etcd's API, as gRPC and as JSON (docs/internals/protocol/wire.md#other-protocols-on-the-client-port). */
import { concatBytes, getU32BE } from '../../base/bytes.ts';
import { fieldsIn } from '../../base/json.ts';
import { Arena } from '../../core/arena.ts';
import { METHODS, type Method, type MethodName } from '../../core/protocol/grpc/methods.ts';
import { decodeMessage } from '../../core/protocol/grpc/objects.ts';
import {
  FAULT,
  FLAG,
  FRAME,
  getU31,
  HEAD_BYTES,
  PREFACE,
  PREFIX_BYTES,
  payloadBytesAt,
  putWordFrame,
} from '../../core/protocol/http/frames.ts';
import { HeaderDecoder, type HeaderField } from '../../core/protocol/http/hpack.ts';
import { wordText } from '../story.ts';
import {
  type Command,
  type Dialect,
  NO_BYTES,
  opaque,
  type Refuse,
  type Request,
} from './dialect.ts';

const READS: readonly MethodName[] = ['Range', 'RangeStream', 'LeaseTimeToLive', 'Leader'];
const WRITES: readonly MethodName[] = [
  ...(['Put', 'DeleteRange', 'Txn', 'Compact', 'LeaseGrant', 'LeaseRevoke'] as const),
  ...(['Lock', 'Unlock', 'Campaign', 'Proclaim', 'Resign'] as const),
];
const ON_KEYS = METHODS.filter(({ name }) => READS.includes(name) || WRITES.includes(name));
const SHOWN_FIELDS = ['key', 'name', 'value'];
const PRIORITY_BYTES = 5;

function commandOf({ name }: Method, fields: readonly unknown[], refuse: Refuse) {
  const words = fields.filter((field): field is Uint8Array => field instanceof Uint8Array);
  const text = ['etcd', name, ...words.map(wordText)].join(' ');
  return { text, isWrite: WRITES.includes(name), lock: null, refuse };
}

/** A call whose request has not arrived whole. */
interface Call {
  readonly method: Method;
  /** Null before its first data. */
  missingBytes: number | null;
}

/** Each HTTP/2 frame counts as a request. The one that completes a call's message is its command. */
export class GrpcDialect implements Dialect {
  readonly isMultiplexed = true;
  readonly home = 0;
  readonly #decoder = new HeaderDecoder();
  readonly #calls = new Map<number, Call>();
  #hasPreface = false;
  #block: Uint8Array = NO_BYTES;

  cut(source: Uint8Array): Request | null {
    if (!this.#hasPreface) {
      this.#hasPreface = source.length >= PREFACE.length;
      return this.#hasPreface ? opaque(source.subarray(0, PREFACE.length)) : null;
    }
    if (source.length < HEAD_BYTES) return null;
    const bytes = source.subarray(0, HEAD_BYTES + payloadBytesAt(source, 0));
    if (bytes.length < HEAD_BYTES + payloadBytesAt(source, 0)) return null;
    const [type, stream] = [bytes[3], getU31(bytes, 5)];
    if (type === FRAME.HEADERS || type === FRAME.CONTINUATION) this.#readHeaders(stream, bytes);
    if (type === FRAME.RESET) this.#calls.delete(stream);
    const command = type === FRAME.DATA ? this.#readData(stream, contentOf(bytes)) : null;
    return { bytes, command, control: null };
  }

  describe(): null {
    return null;
  }

  #readHeaders(stream: number, frame: Uint8Array): void {
    const skipped = (frame[4]! & FLAG.PRIORITY) === 0 ? 0 : PRIORITY_BYTES;
    this.#block = concatBytes([this.#block, contentOf(frame).subarray(skipped)]);
    if ((frame[4]! & FLAG.END_HEADERS) === 0) return;
    const fields: HeaderField[] = [];
    this.#decoder.decode(this.#block, 0, this.#block.length, fields);
    this.#block = NO_BYTES;
    const path = fields.find(({ name }) => name === ':path')?.value;
    const method = ON_KEYS.find((each) => each.path === path);
    if (method !== undefined) this.#calls.set(stream, { method, missingBytes: null });
  }

  #readData(stream: number, data: Uint8Array): Command | null {
    const call = this.#calls.get(stream);
    if (call === undefined) return null;
    const isFirst = call.missingBytes === null;
    call.missingBytes ??= PREFIX_BYTES + (data.length < PREFIX_BYTES ? 0 : getU32BE(data, 1));
    call.missingBytes -= data.length;
    if (call.missingBytes > 0) return null;
    this.#calls.delete(stream);
    const message: Record<string, unknown> | null = isFirst
      ? { ...decodeMessage(call.method.request, data.subarray(PREFIX_BYTES)) }
      : null;
    const fields = SHOWN_FIELDS.map((name) => message?.[name]);
    return commandOf(call.method, fields, () => ({
      toClient: resetFrame(stream, FAULT.REFUSED_STREAM),
      toNode: resetFrame(stream, FAULT.CANCEL),
    }));
  }
}

/** A frame's payload without its padding. */
function contentOf(frame: Uint8Array): Uint8Array {
  if ((frame[4]! & FLAG.PADDED) === 0) return frame.subarray(HEAD_BYTES);
  return frame.subarray(HEAD_BYTES + 1, frame.length - (frame[HEAD_BYTES] ?? 0));
}

function resetFrame(stream: number, fault: number): Uint8Array {
  const arena = new Arena();
  putWordFrame(arena, FRAME.RESET, stream, fault);
  return arena.take();
}

const REFUSAL_BODY = JSON.stringify({ error: 'overloaded', code: 14, message: 'overloaded' });
const REFUSAL = `HTTP/1.1 503 Service Unavailable\r\ncontent-type: application/json\r\ncontent-length: ${REFUSAL_BODY.length}\r\n\r\n${REFUSAL_BODY}`;

/** Its requests come from ../http.ts, and have a Content-Length. */
export class GatewayDialect implements Dialect {
  readonly isMultiplexed = false;
  readonly home = 0;

  cut(source: Uint8Array): Request | null {
    const buffer = Buffer.from(source.buffer, source.byteOffset, source.length);
    const headBytes = buffer.indexOf('\r\n\r\n') + 4;
    if (headBytes < 4) return null;
    const head = buffer.toString('latin1', 0, headBytes);
    const length = headBytes + Number(/^content-length: (\d+)/im.exec(head)?.[1] ?? 0);
    if (source.length < length) return null;
    const bytes = source.subarray(0, length);
    const path = /^POST \/v3\w*\/([\w/]+)/.exec(head)?.[1] ?? '';
    const method = ON_KEYS.find(({ gatewayPaths }) => gatewayPaths.includes(path));
    if (method === undefined) return opaque(bytes);
    const body: Record<string, unknown> = {
      ...fieldsIn(buffer.toString('utf8', headBytes, length)),
    };
    const fields = SHOWN_FIELDS.map((name) => body[name]).map(
      (field) => typeof field === 'string' && Buffer.from(field, 'base64'),
    );
    const refuse = () => ({ toClient: Buffer.from(REFUSAL), toNode: NO_BYTES });
    return { bytes, command: commandOf(method, fields, refuse), control: null };
  }

  describe(output: Uint8Array): string {
    return `HTTP ${Buffer.from(output.subarray(9, 12))}`;
  }
}
