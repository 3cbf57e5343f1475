/**
 * The server's side of the frames, written from docs/internals/protocol/wire.md and from no client.
 */

import type { Outcome } from '../../../src/base/error-rows/row.ts';
import {
  FLAG,
  FRAME_HEADER_BYTES,
  FRAME_MAGIC,
  REPLY,
  REQUEST,
} from '../../../src/core/protocol/wire.ts';
import { OUTCOME_BYTES } from '../../../src/core/protocol/writer.ts';

export interface Request {
  readonly frame: Buffer;
  readonly command: string;
  readonly seq: number;
  readonly isStale: boolean;
  readonly wantsRedirect: boolean;
  /** These three are 0 without a session. */
  readonly session: number;
  readonly sequence: number;
  readonly floor: number;
  /** Without the session prefix. */
  readonly payload: Buffer;
}

const COMMAND_NAMES = new Map<number, string>(
  Object.entries(REQUEST).map(([name, byte]) => [byte, name]),
);

/** Returns a function that takes chunks and calls `onFrame` for each whole frame. */
export function frameCutter(onFrame: (frame: Buffer) => void): (chunk: Buffer) => void {
  let chunks: Buffer[] = [];
  let missing = 0;
  return (chunk) => {
    chunks.push(chunk);
    missing -= chunk.length;
    if (missing > 0) return;
    let bytes = Buffer.concat(chunks);
    while (bytes.length >= FRAME_HEADER_BYTES) {
      const length = FRAME_HEADER_BYTES + bytes.readUInt32BE(8);
      missing = length - bytes.length;
      if (missing > 0) break;
      onFrame(bytes.subarray(0, length));
      bytes = bytes.subarray(length);
    }
    chunks = [bytes];
  };
}

export function readRequest(frame: Buffer): Request {
  const flags = frame[5]!;
  const inSession = (flags & FLAG.SESSION) !== 0;
  const prefix = (at: number) => (inSession ? Number(frame.readBigUInt64BE(16 + at)) : 0);
  return {
    frame,
    command: COMMAND_NAMES.get(frame[4]!) ?? `command ${frame[4]}`,
    seq: frame.readUInt32BE(12),
    isStale: (flags & FLAG.STALE) !== 0,
    wantsRedirect: (flags & FLAG.REDIRECT) !== 0,
    session: prefix(0),
    sequence: prefix(8),
    floor: prefix(16),
    payload: frame.subarray(inSession ? 40 : 16),
  };
}

/** The strings of a payload, one character for each byte. Null: the mark for "absent". */
export function stringsOf(payload: Buffer): (string | null)[] {
  const strings: (string | null)[] = [];
  for (let at = 0; at < payload.length; at += 4 + (strings.at(-1)?.length ?? 0)) {
    const length = payload.readUInt32BE(at);
    const isAbsent = length === 0xffff_ffff;
    strings.push(isAbsent ? null : payload.toString('latin1', at + 4, at + 4 + length));
  }
  return strings;
}

function u32(value: number): Buffer {
  const bytes = Buffer.alloc(4);
  bytes.writeUInt32BE(value);
  return bytes;
}

const u64 = (value: number) => Buffer.concat([u32(Math.floor(value / 2 ** 32)), u32(value >>> 0)]);
const str = (text: string) => Buffer.concat([u32(text.length), Buffer.from(text, 'latin1')]);

function reply(command: number, seq: number, ...parts: Buffer[]): Buffer {
  const payload = Buffer.concat(parts);
  const flags = command >= REPLY.WELCOME ? FLAG.TYPED : 0;
  const type = Buffer.of(command, flags, 0, 1);
  return Buffer.concat([u32(FRAME_MAGIC), type, u32(payload.length), u32(seq), payload]);
}

export interface Result {
  readonly status: number;
  readonly revision: number;
  readonly value: string;
}

export interface Refusal {
  readonly code: string;
  readonly outcome: Outcome;
  readonly retryAfterMs?: number;
}

export const result = (seq: number, { status, revision, value }: Result): Buffer =>
  reply(REPLY.RESULT, seq, Buffer.of(status, 0, 0, 0), u32(0), u64(revision), str(value));

export function refusal(seq: number, { code, outcome, retryAfterMs = 0 }: Refusal): Buffer {
  const head = Buffer.of(OUTCOME_BYTES.indexOf(outcome), 0, 0, 0);
  return reply(REPLY.FAILURE, seq, head, u32(retryAfterMs), str(code), str('as the script says'));
}

export const redirect = (seq: number, to: string): Buffer => reply(REPLY.REDIRECT, seq, str(to));
export const pong = (seq: number): Buffer => reply(REPLY.PONG, seq);
export const metrics = (seq: number): Buffer => reply(REPLY.METRICS, seq, ...[1, 2, 3, 4].map(u64));

export function welcome(seq: number, groups = 0, tagPatterns = '', prefixes = ''): Buffer {
  const limits = [4, 64 * 1024, 8 * 1024 * 1024, 1024].map(u32);
  const withPatterns = tagPatterns === '' ? [] : [u32(groups), str(tagPatterns)];
  const tail =
    prefixes === '' ? withPatterns : [u32(groups << 8), str(`${tagPatterns},${prefixes}`)];
  const head = Buffer.of(2, tail.length === 0 ? groups : 0, 0, 1);
  return reply(REPLY.WELCOME, seq, head, ...limits, str('fake'), ...tail);
}

/** The address in a REDIRECT, or null for any other reply. */
export const redirectOf = (frame: Buffer): string | null =>
  frame[4] === REPLY.REDIRECT ? frame.toString('latin1', FRAME_HEADER_BYTES + 4) : null;
