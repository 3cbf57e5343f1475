/** The frame of what DUMP and FUNCTION DUMP return: body · u16 version · CRC-64 of both. */
import { concatBytes, getU16 } from '../../base/bytes.ts';
import type { Job } from '../budget/job.ts';
import { type Meter, UNMETERED } from '../budget/meter.ts';
import type { RespWriter } from '../commands/writer.ts';
import { CRC_BYTES, Crc64 } from './crc64.ts';
import { expect, isKnownVersion, isReadByTools, PIECE_BYTES, VERSION } from './format.ts';
import { RdbInput } from './input.ts';
import { RdbOutput } from './output.ts';
import type { Field } from './parts.ts';
import { Templates } from './templates.ts';
import { writeBody } from './writer.ts';

const FOOTER_BYTES = 2 + CRC_BYTES;

export const WRONG_FRAME_TEXT = 'ERR DUMP payload version or checksum are wrong';

export interface Payload {
  readonly body: Uint8Array;
  readonly version: number;
}

const versionOf = (bytes: Uint8Array): number | null =>
  bytes.length < FOOTER_BYTES ? null : getU16(bytes, bytes.length - FOOTER_BYTES);

/** Null: its version is unknown or its checksum is wrong. */
export function* openPayload(
  bytes: Uint8Array,
  meter: Meter,
  isKnown = isKnownVersion,
): Job<Payload | null> {
  const version = versionOf(bytes);
  if (version === null || !isKnown(version)) return null;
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

/** Returns a payload with the body that `write` makes of its old one, in a version that RESTORE reads. It may refuse. */
export function* rewritePayload(
  bytes: Uint8Array,
  write: (input: RdbInput, output: RdbOutput) => Job,
): Job<Uint8Array> {
  const payload = yield* openPayload(bytes, UNMETERED, isReadByTools);
  expect(payload !== null, 'its version or its checksum is wrong');
  const chunks: Uint8Array[] = [];
  const output = new RdbOutput(UNMETERED, (source, at, count) =>
    chunks.push(new Uint8Array(source.subarray(at, at + count))),
  );
  yield* write(inputOf(payload, UNMETERED, Number.MAX_SAFE_INTEGER), output);
  output.u16(payload.version === VERSION.TEMPLATES ? VERSION.REDIS : payload.version);
  output.end();
  return concatBytes(chunks);
}

/** Returns a payload of Redis 8.10 in a version that RESTORE reads, and any other as it is. It may refuse. */
export function* withoutTemplate(bytes: Uint8Array): Job<Uint8Array> {
  if (versionOf(bytes) !== VERSION.TEMPLATES) return bytes;
  return yield* rewritePayload(bytes, function* (input, output) {
    const reader = new Templates().readerOf(yield* input.byte(), VERSION.TEMPLATES);
    if (reader === null) return output.bytes(bytes.subarray(0, -FOOTER_BYTES));
    const items: Field[] = [];
    yield* reader.read(input, (part) => items.push(part as Field));
    yield* writeBody(output, { type: 'hash', hasTimes: false, count: items.length, items });
  });
}

/** Writes a payload as a bulk string. `write` returns the version that its body needs. */
export function* replyWithPayload(
  out: RespWriter,
  meter: Meter,
  write: (output: RdbOutput) => Job<number>,
): Job {
  const { mark } = out;
  const output = new RdbOutput(meter, (source, at, count) => out.copy(source, at, count));
  output.u16(yield* write(output));
  output.end();
  out.endBulk(mark);
}
