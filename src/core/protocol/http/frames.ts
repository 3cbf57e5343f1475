/**
 * HTTP/2's frames (RFC 9113, sections 4 and 6).
 *
 *   u24 BE payload bytes · type · flags · u31 BE stream · payload
 */
import { putU16BE, putU32BE } from '../../../base/bytes.ts';
import { Arena } from '../../arena.ts';
import { putText } from './bytes.ts';

export const PREFACE = 'PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n';
export const HEAD_BYTES = 9;
/** HTTP/2's default. The node neither sends nor accepts a longer payload. */
export const PAYLOAD_BYTES_MAX = 16_384;
export const WINDOW_BYTES_FIRST = 65_535;
export const WINDOW_BYTES_MAX = 0x7fff_ffff;
/** gRPC puts a flag for compression and a u32 BE length before each message. */
export const PREFIX_BYTES = 5;

export const FRAME = {
  DATA: 0,
  HEADERS: 1,
  PRIORITY: 2,
  RESET: 3,
  SETTINGS: 4,
  PUSH_PROMISE: 5,
  PING: 6,
  GOAWAY: 7,
  WINDOW_UPDATE: 8,
  CONTINUATION: 9,
} as const;

export const FLAG = { END_STREAM: 1, ACK: 1, END_HEADERS: 4, PADDED: 8, PRIORITY: 0x20 } as const;

export const SETTING = {
  HEADER_TABLE_SIZE: 1,
  ENABLE_PUSH: 2,
  MAX_CONCURRENT_STREAMS: 3,
  INITIAL_WINDOW_SIZE: 4,
  MAX_FRAME_SIZE: 5,
  MAX_HEADER_LIST_SIZE: 6,
} as const;

/** The error codes of RESET and GOAWAY. */
export const FAULT = {
  NONE: 0,
  PROTOCOL: 1,
  FLOW_CONTROL: 3,
  STREAM_CLOSED: 5,
  FRAME_SIZE: 6,
  REFUSED_STREAM: 7,
  CANCEL: 8,
  COMPRESSION: 9,
  ENHANCE_YOUR_CALM: 11,
  INADEQUATE_SECURITY: 12,
} as const;

export const payloadBytesAt = (bytes: Uint8Array, at: number): number =>
  (bytes[at]! << 16) | (bytes[at + 1]! << 8) | bytes[at + 2]!;

export const getU31 = (bytes: Uint8Array, at: number): number =>
  ((bytes[at]! & 0x7f) << 24) | payloadBytesAt(bytes, at + 1);

/** A frame's type and flags as one number. */
export const kindOf = (type: number, flags = 0): number => (type << 8) | flags;

/** The caller appends the payload. */
export function putHead(arena: Arena, kind: number, stream: number, payloadBytes: number): void {
  const at = arena.reserve(HEAD_BYTES);
  const { bytes } = arena;
  bytes[at] = payloadBytes >>> 16;
  bytes[at + 1] = payloadBytes >>> 8;
  bytes[at + 2] = payloadBytes;
  bytes[at + 3] = kind >>> 8;
  bytes[at + 4] = kind;
  putU32BE(bytes, at + 5, stream);
}

function putWord(arena: Arena, value: number): void {
  const at = arena.reserve(4);
  putU32BE(arena.bytes, at, value);
}

/** RESET or WINDOW_UPDATE. */
export function putWordFrame(arena: Arena, type: number, stream: number, value: number): void {
  putHead(arena, kindOf(type), stream, 4);
  putWord(arena, value);
}

export function putSettings(arena: Arena, settings: readonly (readonly [number, number])[]): void {
  putHead(arena, kindOf(FRAME.SETTINGS), 0, 6 * settings.length);
  for (const [setting, value] of settings) {
    const at = arena.reserve(2);
    putU16BE(arena.bytes, at, setting);
    putWord(arena, value);
  }
}

export function putGoAway(arena: Arena, lastStream: number, fault: number, reason: string): void {
  putHead(arena, kindOf(FRAME.GOAWAY), 0, 8 + reason.length);
  putWord(arena, lastStream);
  putWord(arena, fault);
  putText(arena, reason);
}

/** All that a client gets whose connection is not admitted. */
export function http2Refusal(reason: string): Uint8Array {
  const arena = new Arena();
  putSettings(arena, []);
  putGoAway(arena, 0, FAULT.INADEQUATE_SECURITY, reason);
  return arena.take();
}

export function putPrefix(bytes: Uint8Array, at: number, messageBytes: number): void {
  bytes[at] = 0;
  putU32BE(bytes, at + 1, messageBytes);
}
