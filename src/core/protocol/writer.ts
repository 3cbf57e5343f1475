/**
 * Encodes replies. All connections use one FrameWriter in turn.
 *
 * 1. The request selects a plain reply, identical to the original protocol, or a typed one.
 *      status           plain                    typed
 *      OK               OK                       RESULT
 *      VALUE            VALUE str(value)         RESULT with the value
 *      NOT_FOUND        NOT_FOUND                RESULT
 *      CONDITION_FAILED ERROR                    RESULT with the current value, if any
 *      any other        ERROR "CODE sentence"    FAILURE: outcome, code, sentence
 * 2. RESULT:  u8 status · u24 zero · u32 stale ms · u64 revision · str(value)
 *    FAILURE: u8 outcome · u24 zero · u32 retry after ms · str(code) · str(sentence)
 * 3. Results allocate nothing. Failures, redirects and WELCOME are rare and may allocate.
 */
import { putU16BE, putU32BE, putU64BE } from '../../base/bytes.ts';
import type { Outcome } from '../../base/error-rows/row.ts';
import { ERROR_CODES, type ErrorCode, errorRow } from '../../base/errors.ts';
import { decodeUtf8, encodeUtf8 } from '../../base/text.ts';
import { statusCode } from '../commands/failures.ts';
import type { Headroom, ResultLane } from '../results.ts';
import { KEY_BYTES_MAX, SESSION_WINDOW, STATUS, VALUE_BYTES_MAX } from '../types.ts';
import type { FrameWriter } from './frame-writer.ts';
import { FLAG, FRAME_HEADER_BYTES, FRAME_MAGIC, isTyped, REPLY, WIRE_VERSION } from './wire.ts';

/** A RESULT's payload without its value's bytes. */
export const RESULT_BYTES = 20;
export const FAILURE_FIXED_BYTES = 16;
export const WELCOME_FIXED_BYTES = 24;
export const METRICS_BYTES = 32;

/** FAILURE's first byte. */
export const OUTCOME_BYTES: readonly Outcome[] = ['not-applied', 'unknown', 'applied'];

/** A result to write. Reused. `source` is the buffer that holds the value, not a copy. */
export type ReplyView = ReturnType<typeof newReplyView>;

export function newReplyView() {
  return {
    seq: 0,
    /** The request's command and flags, which select the reply format. */
    command: 0,
    flags: 0,
    status: 0,
    /** The revision after the command, or 0. */
    revision: 0,
    /** The maximum age of a stale result. 0: linearizable. */
    staleMs: 0,
    source: new Uint8Array(0) as Uint8Array,
    valueAt: 0,
    valueBytes: 0,
  };
}

/** Writes the store's result as a reply. */
export function writeResult(writer: FrameWriter, reply: ReplyView): void {
  if (isAnswer(reply.status) && isTyped(reply.command, reply.flags)) writeTyped(writer, reply);
  else if (reply.status <= STATUS.NOT_FOUND) writePlain(writer, reply);
  else writeFailure(writer, reply, { code: statusCode(reply.status), detail: detailOf(reply) });
}

function detailOf({ status, source, valueAt, valueBytes }: ReplyView): string | null {
  const isNamed =
    (status === STATUS.VALUE_DAMAGED || status === STATUS.TRANSACTION_TOO_LARGE) && valueBytes > 0;
  return isNamed ? decodeUtf8(source, valueAt, valueAt + valueBytes) : null;
}

const isAnswer = (status: number): boolean => status <= STATUS.CONDITION_FAILED;

function writePlain(writer: FrameWriter, reply: ReplyView): void {
  const { seq, status, valueBytes } = reply;
  if (status === STATUS.VALUE) {
    const at = writer.frame(REPLY.VALUE, 0, seq, 4 + valueBytes);
    writer.string(at, reply.source, reply.valueAt, valueBytes);
  } else {
    writer.frame(status === STATUS.OK ? REPLY.OK : REPLY.NOT_FOUND, 0, seq, 0);
  }
}

/** Space that a lane reserves before each result: a header, plus the length for VALUE. */
export const PLAIN_HEADROOM: Headroom = { value: FRAME_HEADER_BYTES + 4, bare: FRAME_HEADER_BYTES };

/**
 * Builds a plain GET reply in place, in front of the row's value. Returns the reply's offset, or -1
 * if the lane reserves no space or the row needs another format.
 */
export function framePlainResult(
  lane: ResultLane,
  row: number,
  seq: number,
  sender: number,
): number {
  const status = lane.status[row]!;
  const valueBytes = lane.valueBytes[row]!;
  const isValue = status === STATUS.VALUE && valueBytes > 0;
  const isNotFound = status === STATUS.NOT_FOUND && valueBytes === 0;
  if (lane.headroom !== PLAIN_HEADROOM || !(isValue || isNotFound)) return -1;
  const { values } = lane;
  const at = lane.valueAt[row]! - (isValue ? PLAIN_HEADROOM.value : PLAIN_HEADROOM.bare);
  putU32BE(values, at, FRAME_MAGIC);
  values[at + 4] = isValue ? REPLY.VALUE : REPLY.NOT_FOUND;
  values[at + 5] = 0;
  putU16BE(values, at + 6, sender);
  putU32BE(values, at + 8, isValue ? 4 + valueBytes : 0);
  putU32BE(values, at + 12, seq);
  if (isValue) putU32BE(values, at + FRAME_HEADER_BYTES, valueBytes);
  return at;
}

function writeTyped(writer: FrameWriter, reply: ReplyView): void {
  const { valueBytes } = reply;
  const at = writer.frame(REPLY.RESULT, FLAG.TYPED, reply.seq, RESULT_BYTES + valueBytes);
  const { bytes } = writer;
  putU32BE(bytes, at, reply.status * 0x100_0000);
  putU32BE(bytes, at + 4, reply.staleMs);
  putU64BE(bytes, at + 8, reply.revision);
  writer.string(at + 16, reply.source, reply.valueAt, valueBytes);
}

/** Which request is being answered: a row of the outbox, or a ReplyView. */
export interface Request {
  readonly seq: number;
  readonly command: number;
  readonly flags: number;
}

export interface WireFailure {
  readonly code: ErrorCode;
  /** Null: use the message from the error table. */
  readonly detail: string | null;
  /** A hint for OVERLOADED and similar errors; absent or 0: none. */
  readonly retryAfterMs?: number;
}

interface ErrorText {
  readonly code: Uint8Array;
  readonly detail: Uint8Array;
  /** Code and detail in one string, for a plain reply. */
  readonly line: Uint8Array;
}

const encodeErrorText = (code: ErrorCode, detail: string): ErrorText => ({
  code: encodeUtf8(code),
  detail: encodeUtf8(detail),
  line: encodeUtf8(`${code} ${detail}`),
});

/** Default messages are encoded once, because an overloaded node refuses thousands of requests. */
const DEFAULT_ERROR_TEXTS = new Map(
  ERROR_CODES.map((code) => [code, encodeErrorText(code, errorRow(code).meaning)]),
);

/** Writes an error reply, plain or typed to match the request. */
export function writeFailure(writer: FrameWriter, request: Request, failure: WireFailure): void {
  const { code: name, detail } = failure;
  const encoded = detail === null ? DEFAULT_ERROR_TEXTS.get(name)! : encodeErrorText(name, detail);
  if (!isTyped(request.command, request.flags)) {
    writeBytes(writer, REPLY.ERROR, request.seq, encoded.line);
    return;
  }
  const { code, detail: text } = encoded;
  const size = FAILURE_FIXED_BYTES + code.length + text.length;
  const at = writer.frame(REPLY.FAILURE, FLAG.TYPED, request.seq, size);
  putU32BE(writer.bytes, at, OUTCOME_BYTES.indexOf(errorRow(name).outcome) * 0x100_0000);
  putU32BE(writer.bytes, at + 4, failure.retryAfterMs ?? 0);
  const next = writer.string(at + 8, code, 0, code.length);
  writer.string(next, text, 0, text.length);
}

/** `address`: the leader's advertised client address, `host:port`. */
export function writeRedirect(writer: FrameWriter, seq: number, address: string): void {
  writeBytes(writer, REPLY.REDIRECT, seq, encodeUtf8(address));
}

function writeBytes(writer: FrameWriter, command: number, seq: number, bytes: Uint8Array): void {
  const at = writer.frame(command, 0, seq, 4 + bytes.length);
  writer.string(at, bytes, 0, bytes.length);
}

export function writePong(writer: FrameWriter, seq: number): void {
  writer.frame(REPLY.PONG, 0, seq, 0);
}

export interface WireMetrics {
  readonly opsGet: number;
  readonly opsPut: number;
  readonly p99GetMicros: number;
  readonly p99PutMicros: number;
}

export function writeMetrics(writer: FrameWriter, seq: number, metrics: WireMetrics): void {
  const at = writer.frame(REPLY.METRICS, 0, seq, METRICS_BYTES);
  putU64BE(writer.bytes, at, metrics.opsGet);
  putU64BE(writer.bytes, at + 8, metrics.opsPut);
  putU64BE(writer.bytes, at + 16, metrics.p99GetMicros);
  putU64BE(writer.bytes, at + 24, metrics.p99PutMicros);
}

export interface WelcomeFields {
  /** Those that are granted. */
  readonly features: number;
  /** Name and version, for people. */
  readonly server: string;
  /** The groups with keys, if there are several. */
  readonly groups?: number;
  readonly tagPatterns?: string;
  readonly spreadPrefixes?: string;
}

/**
 * Answers a client's HELLO. A ring with tag patterns or spread prefixes goes where only clients that
 * know them look. Other clients see one group.
 */
export function writeWelcome(writer: FrameWriter, seq: number, welcome: WelcomeFields): void {
  const { groups = 0, tagPatterns = '', spreadPrefixes = '' } = welcome;
  const hasHome = spreadPrefixes !== '';
  const server = encodeUtf8(welcome.server);
  const rules = encodeUtf8(hasHome ? `${tagPatterns},${spreadPrefixes}` : tagPatterns);
  const tailAt = WELCOME_FIXED_BYTES + server.length;
  const hasTail = groups > 0 && rules.length > 0;
  const size = hasTail ? tailAt + 8 + rules.length : tailAt;
  const at = writer.frame(REPLY.WELCOME, FLAG.TYPED, seq, size);
  const { bytes } = writer;
  bytes[at] = WIRE_VERSION;
  bytes[at + 1] = hasTail ? 0 : groups;
  putU16BE(bytes, at + 2, writer.sender);
  putU32BE(bytes, at + 4, welcome.features);
  putU32BE(bytes, at + 8, KEY_BYTES_MAX);
  putU32BE(bytes, at + 12, VALUE_BYTES_MAX);
  putU32BE(bytes, at + 16, SESSION_WINDOW);
  writer.string(at + 20, server, 0, server.length);
  if (!hasTail) return;
  putU32BE(bytes, at + tailAt, hasHome ? groups << 8 : groups);
  writer.string(at + tailAt + 4, rules, 0, rules.length);
}
