/**
 * Parses one client frame, which may be incomplete.
 *
 * 1. Nothing is copied: a Frame holds offsets into `source`.
 * 2. The result does not depend on how the bytes were split. The parser checks fields in order and
 *    returns `'MORE'` only when a check needs a missing byte.
 * 3. It reports an error as early as possible, so a rejected payload is skipped, not buffered.
 */
import { getU32BE } from '../../base/bytes.ts';
import type { ErrorCode } from '../../base/errors.ts';
import { ABSENT } from '../command.ts';
import { TX_BYTES_MAX } from '../transaction.ts';
import { TxReader } from '../transaction-reader.ts';
import { ENTRY_BODY_BYTES_MAX, isRead, KEY_BYTES_MAX, VALUE_BYTES_MAX } from '../types.ts';
import {
  type CommandRow,
  commandRow,
  DATABASE_SHIFT,
  FIELD,
  FLAG,
  FRAME_HEADER_BYTES,
  FRAME_MAGIC,
  HELLO_BYTES_MAX,
  LONG_PAYLOAD_BYTES_MAX,
  SESSION_PREFIX_BYTES,
} from './wire.ts';

export type Verdict = ErrorCode | 'MORE' | null;

/** A request with one of these fields may name a database. */
const IN_DATABASE = FIELD.KEY | FIELD.TRANSACTION;

/** The `expectedBytes` of a swap that expects the key to be absent. */
export const EXPECT_ABSENT = -1;

/** Reused. The inputs are `source`, the frame's start `at`, and the end of received bytes `to`. */
export interface Frame extends ReturnType<typeof newFrame> {
  readonly transaction: TxReader;
}

export function newFrame() {
  return {
    source: new Uint8Array(0) as Uint8Array,
    at: 0,
    to: 0,
    command: 0,
    /** Without the database. */
    flags: 0,
    database: 0,
    seq: 0,
    payloadBytes: 0,
    /** The offset of the session prefix; valid only with FLAG.SESSION. */
    sessionAt: 0,
    keyAt: 0,
    keyBytes: 0,
    expectedAt: 0,
    /** EXPECT_ABSENT: the key must not exist. */
    expectedBytes: 0,
    valueAt: 0,
    valueBytes: 0,
    /** The next offset to decode. */
    cursor: 0,
    transaction: new TxReader(),
  };
}

/** Decodes the header, which must be complete. False: the magic is wrong. */
export function readFrameHeader(frame: Frame): boolean {
  const { source, at } = frame;
  frame.command = source[at + 4]!;
  frame.flags = source[at + 5]! & ((1 << DATABASE_SHIFT) - 1);
  frame.database = source[at + 5]! >>> DATABASE_SHIFT;
  // Clamp to a V8 small integer. One larger value would slow down every field derived from it.
  frame.payloadBytes = Math.min(getU32BE(source, at + 8), LONG_PAYLOAD_BYTES_MAX + 1);
  frame.seq = getU32BE(source, at + 12);
  return getU32BE(source, at) === FRAME_MAGIC;
}

/** Validates the payload. Null: the frame is complete and valid, and its fields are set. */
export function readPayload(frame: Frame): Verdict {
  const row = commandRow(frame.command);
  if (row === null) return 'UNKNOWN_COMMAND';
  if ((frame.flags & ~row.flagsAllowed) !== 0) return 'MALFORMED';
  if ((frame.flags & row.flagsNeeded) !== row.flagsNeeded) return 'MALFORMED';
  if (frame.database !== 0 && (row.fields & IN_DATABASE) === 0) return 'MALFORMED';
  frame.cursor = frame.at + FRAME_HEADER_BYTES;
  const verdict = readFields(frame, row);
  if (verdict !== null) return verdict;
  const end = payloadEnd(frame);
  if (frame.cursor !== end) return 'MALFORMED';
  return end <= frame.to ? null : 'MORE';
}

function readFields(frame: Frame, row: CommandRow): Verdict {
  const { fields } = row;
  frame.keyBytes = 0;
  frame.valueBytes = 0;
  let verdict: Verdict = null;
  if ((frame.flags & FLAG.SESSION) !== 0) verdict = readSession(frame);
  if (verdict === null && (fields & FIELD.KEY) !== 0) verdict = readKey(frame);
  if (verdict === null && (fields & FIELD.EXPECTED) !== 0) verdict = readExpected(frame);
  if (verdict === null && (fields & FIELD.VALUE) !== 0) verdict = readValue(frame, row);
  if (verdict === null && (fields & FIELD.RAW) !== 0) verdict = readRaw(frame);
  if (verdict === null && (fields & FIELD.TRANSACTION) !== 0) verdict = readTransaction(frame, row);
  if (verdict === null && (fields & FIELD.COMMANDS) !== 0) verdict = readRest(frame);
  return verdict;
}

function readSession(frame: Frame): Verdict {
  const { source, cursor } = frame;
  const end = cursor + SESSION_PREFIX_BYTES;
  if (end > payloadEnd(frame)) return 'MALFORMED';
  if (end > frame.to) return 'MORE';
  for (let at = cursor; at < end; at += 8) {
    // Valid session numbers never exceed 2^53 - 1.
    if (getU32BE(source, at) >= 0x20_0000) return 'MALFORMED';
  }
  frame.sessionAt = cursor;
  frame.cursor = end;
  return null;
}

function readKey(frame: Frame): Verdict {
  if (frame.cursor + 4 > payloadEnd(frame)) return 'MALFORMED';
  if (frame.cursor + 4 > frame.to) return 'MORE';
  const bytes = getU32BE(frame.source, frame.cursor);
  if (bytes > KEY_BYTES_MAX) return 'KEY_TOO_LARGE';
  frame.keyAt = frame.cursor + 4;
  frame.keyBytes = bytes;
  frame.cursor = frame.keyAt + bytes;
  return frame.cursor > payloadEnd(frame) ? 'MALFORMED' : null;
}

function readExpected(frame: Frame): Verdict {
  if (frame.cursor + 4 > payloadEnd(frame)) return 'MALFORMED';
  if (frame.cursor + 4 > frame.to) return 'MORE';
  const bytes = getU32BE(frame.source, frame.cursor);
  if (bytes > VALUE_BYTES_MAX && bytes !== ABSENT) return 'VALUE_TOO_LARGE';
  frame.expectedAt = frame.cursor + 4;
  frame.expectedBytes = bytes === ABSENT ? EXPECT_ABSENT : bytes;
  frame.cursor = frame.expectedAt + Math.max(0, frame.expectedBytes);
  return frame.cursor > payloadEnd(frame) ? 'MALFORMED' : null;
}

function readValue(frame: Frame, row: CommandRow): Verdict {
  if (frame.cursor + 4 > payloadEnd(frame)) return 'MALFORMED';
  if (frame.cursor + 4 > frame.to) return 'MORE';
  const bytes = getU32BE(frame.source, frame.cursor);
  if (bytes > VALUE_BYTES_MAX) return 'VALUE_TOO_LARGE';
  if ((row.fields & FIELD.EXPECTED) !== 0 && !fitsAnEntry(frame, bytes)) return 'VALUE_TOO_LARGE';
  frame.valueAt = frame.cursor + 4;
  frame.valueBytes = bytes;
  frame.cursor = frame.valueAt + bytes;
  return frame.cursor > payloadEnd(frame) ? 'MALFORMED' : null;
}

/** Key, expected value and new value can each be within limits but too large together. */
function fitsAnEntry(frame: Frame, valueBytes: number): boolean {
  return frame.keyBytes + Math.max(0, frame.expectedBytes) + valueBytes <= SWAP_BYTES_MAX;
}

/** Leaves space for the command's fixed fields around a swap's key and values. */
export const SWAP_BYTES_MAX = ENTRY_BODY_BYTES_MAX - 64;

function readRaw(frame: Frame): Verdict {
  if (frame.payloadBytes > HELLO_BYTES_MAX) return 'MALFORMED';
  frame.valueAt = frame.cursor;
  frame.valueBytes = payloadEnd(frame) - frame.cursor;
  frame.cursor = payloadEnd(frame);
  return null;
}

/** A transaction is validated only when it is complete, so that a large one is read once. */
function readTransaction(frame: Frame, row: CommandRow): Verdict {
  const { transaction, source } = frame;
  const mayWrite = !isRead(row.operation);
  return readRest(frame) ?? transaction.validate(source, frame.valueAt, frame.cursor, mayWrite);
}

function readRest(frame: Frame): Verdict {
  const end = payloadEnd(frame);
  if (end - frame.cursor > TX_BYTES_MAX) return 'TRANSACTION_TOO_LARGE';
  if (end > frame.to) return 'MORE';
  frame.valueAt = frame.cursor;
  frame.valueBytes = end - frame.cursor;
  frame.cursor = end;
  return null;
}

function payloadEnd(frame: Frame): number {
  return frame.at + FRAME_HEADER_BYTES + frame.payloadBytes;
}
