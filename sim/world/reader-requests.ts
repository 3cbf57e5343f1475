/** The requests that the simulated reader understands, and the bytes of their replies. */
import { concatBytes, getU32BE } from '../../src/base/bytes.ts';
import { latin1, latin1Bytes } from '../../src/core/commands/arguments.ts';
import type { RecordView } from '../../src/core/engine/table/record.ts';
import { FrameWriter } from '../../src/core/protocol/frame-writer.ts';
import {
  DATABASE_SHIFT,
  FRAME_HEADER_BYTES,
  FRAME_MAGIC,
  REQUEST,
} from '../../src/core/protocol/wire.ts';
import { newReplyView, writeResult } from '../../src/core/protocol/writer.ts';
import { STATUS } from '../../src/core/types.ts';
import type { ReadCommand, Terms } from '../../src/ports/reader.ts';
import { replyFromCells } from './reader-cells.ts';

export interface ReadRequest {
  readonly command: ReadCommand;
  readonly keys: readonly Uint8Array[];
  /** The fields or members that follow the key. */
  readonly fields: readonly string[];
  readonly database: number;
  /** Its length on the wire. */
  readonly bytes: number;
  /** These two are 0 for RESP. */
  readonly flags: number;
  readonly seq: number;
}

/** Null: `input` does not start with a whole read that the terms list. */
export const parseRead = (input: Uint8Array, terms: Terms): ReadRequest | null =>
  terms.protocol === 'frames' ? parseFrame(input, terms) : parseWords(input, terms);

function parseFrame(input: Uint8Array, terms: Terms): ReadRequest | null {
  const keyAt = FRAME_HEADER_BYTES + 4;
  if (input.length < keyAt || getU32BE(input, 0) !== FRAME_MAGIC) return null;
  const bytes = FRAME_HEADER_BYTES + getU32BE(input, 8);
  const isGet = input[4] === REQUEST.GET && keyAt + getU32BE(input, FRAME_HEADER_BYTES) === bytes;
  if (!isGet || input.length < bytes || !terms.commands.includes('get')) return null;
  return {
    command: 'get',
    keys: [input.subarray(keyAt, bytes)],
    fields: [],
    database: input[5]! >>> DATABASE_SHIFT,
    bytes,
    flags: (input[5]! & ((1 << DATABASE_SHIFT) - 1)) | terms.flags,
    seq: getU32BE(input, 12),
  };
}

const LENGTH_LINE = /^([*$])(0|[1-9]\d{0,5})\r\n/;
const LENGTH_LINE_BYTES_MAX = 9;

/** As in Redis, a negative arity is the least number of words. */
const ARITY: Readonly<Record<ReadCommand, number>> = {
  get: 2,
  mget: -2,
  exists: -2,
  hget: 3,
  hmget: -3,
  hgetall: 2,
  hexists: 3,
  sismember: 3,
  smembers: 2,
};

/** The words and the size of the whole RESP request at the start of `input`, or null. */
function splitRequest(input: Uint8Array) {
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
  return words.length === 0 ? null : { name: latin1(words[0]!).toLowerCase(), words, at };
}

/** The number of requests in `input` if all are whole and have read names, and otherwise 0. */
export function countNamedReads(input: Uint8Array, { readNames }: Terms): number {
  let count = 0;
  for (let at = 0; at < input.length && readNames !== ''; count++) {
    const request = splitRequest(input.subarray(at));
    if (request === null || !readNames.includes(` ${request.name} `)) return 0;
    at += request.at;
  }
  return count;
}

function parseWords(input: Uint8Array, { database, commands }: Terms): ReadRequest | null {
  const request = splitRequest(input);
  if (request === null) return null;
  const { name, words, at } = request;
  const command = commands.find((it) => it === name);
  if (command === undefined) return null;
  const arity = ARITY[command];
  if (arity < 0 ? words.length < -arity : words.length !== arity) return null;
  const fields = Math.abs(arity) > 2 ? words.splice(2).map(latin1) : [];
  return { command, keys: words.slice(1), fields, database, bytes: at, flags: 0, seq: 0 };
}

/** `records` has one item for each key. Null: the key is missing. */
export function replyTo(
  request: ReadRequest,
  records: readonly (RecordView | null)[],
  terms: Terms,
): Uint8Array {
  if (terms.protocol === 'frames') return frameOf(request, records[0]!, terms.nodeId);
  if (request.command === 'exists') return latin1Bytes(`:${records.filter(Boolean).length}\r\n`);
  if (request.command !== 'get' && request.command !== 'mget') {
    return latin1Bytes(replyFromCells(request, records[0]!, terms.protocol === 'resp3'));
  }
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
