/** The last bytes for a connection that is refused, in the protocol that it speaks. */
import { getU32BE } from '../../base/bytes.ts';
import type { Failure } from '../../base/errors.ts';
import { encodeUtf8 } from '../../base/text.ts';
import { FrameWriter } from '../../core/protocol/frame-writer.ts';
import { http2Refusal, PREFACE } from '../../core/protocol/http/frames.ts';
import { FRAME_HEADER_BYTES, FRAME_MAGIC, REQUEST } from '../../core/protocol/wire.ts';
import { writeFailure } from '../../core/protocol/writer.ts';

const HTTP_REQUEST = /^[A-Z]+ \S+ HTTP\/1\./;
const REQUEST_LINE_BYTES_MAX = 1024;

/** `first` are the connection's first bytes. Only its first request is answered. */
export function refusalFor(first: Uint8Array, self: number, failure: Failure): Uint8Array {
  if (first[0] === FRAME_MAGIC >>> 24) return refusalFrame(first, self, failure);
  const start = Buffer.from(first.subarray(0, REQUEST_LINE_BYTES_MAX)).toString('latin1');
  if (start.startsWith(PREFACE)) return http2Refusal(`${failure.code} ${failure.detail}`);
  if (!HTTP_REQUEST.test(start)) return encodeUtf8(`-${failure.code} ${failure.detail}\r\n`);
  const body = `${JSON.stringify(failure)}\n`;
  const head = 'HTTP/1.1 403 Forbidden\r\ncontent-type: application/json\r\nconnection: close';
  return encodeUtf8(`${head}\r\ncontent-length: ${Buffer.byteLength(body)}\r\n\r\n${body}`);
}

/** Without a whole header, it answers a HELLO with the number 0, as a peer sends it. */
export function refusalFrame(first: Uint8Array, self: number, failure: Failure): Uint8Array {
  const request =
    first.length < FRAME_HEADER_BYTES
      ? { command: REQUEST.HELLO, flags: 0, seq: 0 }
      : { command: first[4]!, flags: first[5]!, seq: getU32BE(first, 12) };
  const writer = new FrameWriter(self);
  writeFailure(writer, request, failure);
  return writer.take();
}
