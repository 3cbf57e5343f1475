/** The frame of what DUMP and FUNCTION DUMP return: body · u16 version · CRC-64 of both. */
import { getU16 } from '../../base/bytes.ts';
import type { Job } from '../budget/job.ts';
import type { Meter } from '../budget/meter.ts';
import type { RespWriter } from '../commands/writer.ts';
import { CRC_BYTES, Crc64 } from './crc64.ts';
import { isKnownVersion, PIECE_BYTES } from './format.ts';
import { RdbInput } from './input.ts';
import { RdbOutput } from './output.ts';

const FOOTER_BYTES = 2 + CRC_BYTES;

export const WRONG_FRAME_TEXT = 'ERR DUMP payload version or checksum are wrong';

export interface Payload {
  readonly body: Uint8Array;
  readonly version: number;
}

/** Null: its version is unknown or its checksum is wrong. */
export function* openPayload(bytes: Uint8Array, meter: Meter): Job<Payload | null> {
  if (bytes.length < FOOTER_BYTES) return null;
  const version = getU16(bytes, bytes.length - FOOTER_BYTES);
  if (!isKnownVersion(version)) return null;
  const crc = new Crc64();
  const end = bytes.length - CRC_BYTES;
  for (let at = 0; at < end; at += PIECE_BYTES) {
    const to = Math.min(end, at + PIECE_BYTES);
    crc.add(bytes, at, to);
    meter.spend(2 * (to - at));
    if (meter.isDue) yield;
  }
  return crc.isAt(bytes, end) ? { body: bytes.subarray(0, -FOOTER_BYTES), version } : null;
}

/** It never starves. */
export function inputOf({ body }: Payload, meter: Meter, stringBytesMax: number): RdbInput {
  const input = new RdbInput(meter, stringBytesMax);
  input.feed(body);
  input.end();
  return input;
}

/** Writes a payload as a bulk string. `writeBody` returns the version that its body needs. */
export function* replyWithPayload(
  out: RespWriter,
  meter: Meter,
  writeBody: (output: RdbOutput) => Job<number>,
): Job {
  const { mark } = out;
  const output = new RdbOutput(meter, (source, at, count) => out.copy(source, at, count));
  output.u16(yield* writeBody(output));
  output.end();
  out.endBulk(mark);
}
