/** The requests that the simulated reader understands, and the bytes of their replies. */
import { concatBytes, getU32BE } from '../../src/base/bytes.ts';
import { latin1, latin1Bytes } from '../../src/core/commands/arguments.ts';
import { FrameWriter } from '../../src/core/protocol/frame-writer.ts';
import {
  DATABASE_SHIFT,
  FRAME_HEADER_BYTES,
  FRAME_MAGIC,
  REQUEST,
} from '../../src/core/protocol/wire.ts';
import { newReplyView, writeResult } from '../../src/core/protocol/writer.ts';
import type { RecordView } from '../../src/core/store/table/record.ts';
import { STATUS } from '../../src/core/types.ts';
import type { ReadCommand, Terms } from '../../src/ports/reader.ts';

export interface ReadRequest {
  readonly command: ReadCommand;
  readonly keys: readonly Uint8Array[];
  readonly database: number;
  /** Its length on the wire. */
  readonly bytes: number;
  /** These two are 0 for RESP. */
  readonly flags: number;
  readonly seq: number;
}

/** Null: `input` does not start with a whole GET or MGET. */
export const parseRead = (input: Uint8Array, terms: Terms): ReadRequest | null =>
  terms.protocol === 'frames' ? parseFrame(input, terms) : parseWords(input, terms);

function parseFrame(input: Uint8Array, terms: Terms): ReadRequest | null {
  const keyAt = FRAME_HEADER_BYTES + 4;
  if (input.length < keyAt || getU32BE(input, 0) !== FRAME_MAGIC) return null;
  const bytes = FRAME_HEADER_BYTES + getU32BE(input, 8);
  const isGet = input[4] === REQUEST.GET && keyAt + getU32BE(input, FRAME_HEADER_BYTES) === bytes;
  if (!isGet || input.length < bytes) return null;
  return {
    command: 'get',
    keys: [input.subarray(keyAt, bytes)],
    database: input[5]! >>> DATABASE_SHIFT,
    bytes,
    flags: (input[5]! & ((1 << DATABASE_SHIFT) - 1)) | terms.flags,
    seq: getU32BE(input, 12),
  };
}

const LENGTH_LINE = /^([*$])(0|[1-9]\d{0,5})\r\n/;
const LENGTH_LINE_BYTES_MAX = 9;

function parseWords(input: Uint8Array, { database }: Terms): ReadRequest | null {
  let at = 0;
  const takeLength = (marker: string): number => {
    const line = LENGTH_LINE.exec(latin1(input.subarray(at, at + LENGTH_LINE_BYTES_MAX)));
    if (line?.[1] !== marker) return -1;
    at += line[0].length;
    return Number(line[2]);
  };
  const words: Uint8Array[] = [];
  for (let count = takeLength('*'); count > 0; count--) {
    const length = takeLength('$');
    if (length < 0 || latin1(input.subarray(at + length, at + length + 2)) !== '\r\n') return null;
    words.push(input.subarray(at, at + length));
    at += length + 2;
  }
  const [name, ...keys] = words;
  if (name === undefined || keys.length === 0) return null;
  const command = latin1(name).toLowerCase();
  const isRead = command === 'mget' || (command === 'get' && keys.length === 1);
  return isRead ? { command, keys, database, bytes: at, flags: 0, seq: 0 } : null;
}

/** `records` has one item for each key. Null: the key is missing. */
export function replyTo(
  request: ReadRequest,
  records: readonly (RecordView | null)[],
  terms: Terms,
): Uint8Array {
  if (terms.protocol === 'frames') return frameOf(request, records[0]!, terms.nodeId);
  const missing = terms.protocol === 'resp3' ? '_\r\n' : '$-1\r\n';
  const parts = [latin1Bytes(request.command === 'mget' ? `*${records.length}\r\n` : '')];
  for (const record of records) {
    parts.push(latin1Bytes(record === null ? missing : `$${record.valueBytes}\r\n`));
    if (record === null) continue;
    const { bytes, valueAt, valueBytes } = record;
    parts.push(bytes.subarray(valueAt, valueAt + valueBytes), latin1Bytes('\r\n'));
  }
  return concatBytes(parts);
}

function frameOf({ seq, flags }: ReadRequest, record: RecordView | null, sender: number) {
  const writer = new FrameWriter(sender);
  const reply = { ...newReplyView(), seq, command: REQUEST.GET, flags, status: STATUS.NOT_FOUND };
  if (record === null) writeResult(writer, reply);
  else {
    const { revision, bytes: source, valueAt, valueBytes } = record;
    writeResult(writer, { ...reply, status: STATUS.VALUE, revision, source, valueAt, valueBytes });
  }
  return writer.take();
}
