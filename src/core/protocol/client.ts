/**
 * Encodes requests on the client side. It is pure, so the simulator's clients, the benchmark and
 * the command line send the same bytes.
 *
 * The caller fills in a reusable RequestView. `writeRequest` appends its frame to a FrameWriter.
 */
import { putU32BE, putU64BE } from '../../base/bytes.ts';
import { ABSENT } from '../command.ts';
import type { FrameWriter } from './frame-writer.ts';
import { encodeHello, type Hello } from './hello.ts';
import { commandRow, FIELD, FLAG, REQUEST, SESSION_PREFIX_BYTES } from './wire.ts';

export type RequestView = ReturnType<typeof newRequestView>;

const NO_BYTES = new Uint8Array(0);
const WHOLE_PAYLOAD = FIELD.TRANSACTION | FIELD.COMMANDS;

export function newRequestView() {
  return {
    /** REQUEST, without HELLO; an unknown byte gets an empty payload. */
    command: REQUEST.PING as number,
    flags: 0,
    seq: 0,
    /** These three fields apply only with FLAG.SESSION. */
    session: 0,
    sequence: 0,
    lowestUnacknowledged: 0,
    key: NO_BYTES as Uint8Array,
    /** For COMPARE_AND_SWAP; null: the key must not exist. */
    expected: null as Uint8Array | null,
    /** For INCREMENT: the delta in decimal ASCII. For TRANSACTION, READ and CALL: the payload. */
    value: NO_BYTES as Uint8Array,
  };
}

export function writeRequest(writer: FrameWriter, request: RequestView): void {
  const fields = commandRow(request.command)?.fields ?? 0;
  const bytes = payloadBytes(request, fields);
  let at = writer.frame(request.command, request.flags, request.seq, bytes);
  if ((request.flags & FLAG.SESSION) !== 0) {
    putU64BE(writer.bytes, at, request.session);
    putU64BE(writer.bytes, at + 8, request.sequence);
    putU64BE(writer.bytes, at + 16, request.lowestUnacknowledged);
    at += SESSION_PREFIX_BYTES;
  }
  const { key, value } = request;
  if ((fields & FIELD.KEY) !== 0) at = writer.string(at, key, 0, key.length);
  if ((fields & FIELD.EXPECTED) !== 0) at = writeExpected(writer, at, request.expected);
  if ((fields & FIELD.VALUE) !== 0) writer.string(at, value, 0, value.length);
  if ((fields & WHOLE_PAYLOAD) !== 0) writer.bytes.set(value, at);
}

function payloadBytes(request: RequestView, fields: number): number {
  const expectedBytes = request.expected === null ? 0 : request.expected.length;
  return (
    ((request.flags & FLAG.SESSION) !== 0 ? SESSION_PREFIX_BYTES : 0) +
    ((fields & FIELD.KEY) !== 0 ? 4 + request.key.length : 0) +
    ((fields & FIELD.EXPECTED) !== 0 ? 4 + expectedBytes : 0) +
    ((fields & FIELD.VALUE) !== 0 ? 4 + request.value.length : 0) +
    ((fields & WHOLE_PAYLOAD) !== 0 ? request.value.length : 0)
  );
}

function writeExpected(writer: FrameWriter, at: number, expected: Uint8Array | null): number {
  if (expected !== null) return writer.string(at, expected, 0, expected.length);
  putU32BE(writer.bytes, at, ABSENT);
  return at + 4;
}

/** HELLO, which must be a connection's first frame. */
export function writeHello(writer: FrameWriter, seq: number, hello: Hello): void {
  const payload = encodeHello(hello);
  const at = writer.frame(REQUEST.HELLO, 0, seq, payload.length);
  writer.bytes.set(payload, at);
}
