/** What surrounds the rows in a reply of FT.SEARCH, FT.AGGREGATE or FT.CURSOR READ. */
import type { Rows } from '../../../commands/result-reader.ts';
import type { RespWriter } from '../../../commands/writer.ts';

/** In RESP3 these surround the fields of each row. */
export const ROW_START = '%2\r\n+extra_attributes\r\n';
export const ROW_END = '+values\r\n*0\r\n';
const START = '%5\r\n+attributes\r\n*0\r\n+format\r\n+STRING\r\n+results\r\n';
const BEFORE_TOTAL = '+total_results\r\n';
const AFTER_TOTAL = '+warning\r\n*0\r\n';
/** A result with WITHCURSOR stands between these. */
const CURSOR_START = '*2\r\n';
const NO_CURSOR = ':0\r\n';
const COLON = 0x3a;

export function writeStart(out: RespWriter, count: number, total: number): void {
  if (out.isResp3) out.raw(START);
  out.array(out.isResp3 ? count : 1 + count);
  if (!out.isResp3) out.integer(total);
}

export function writeEnd(out: RespWriter, total: number): void {
  if (out.isResp3) out.raw(`${BEFORE_TOTAL}:${total}\r\n${AFTER_TOTAL}`);
}

/** The encoded rows of a result, back to back. */
export interface Result {
  readonly rows: Uint8Array;
  readonly count: number;
  readonly total: number;
}

/** Takes the store's reply to WITHCURSOR apart, without going through its rows. It is no error. */
export function readResult(reply: Rows, isResp3: boolean): Result {
  const { source } = reply;
  let end = reply.end - NO_CURSOR.length;
  reply.at += CURSOR_START.length + (isResp3 ? START.length : 0);
  const count = reply.nextInteger() - (isResp3 ? 0 : 1);
  const first = reply.at;
  if (isResp3) {
    reply.at = source.lastIndexOf(COLON, end - 1);
    end = reply.at - BEFORE_TOTAL.length;
  }
  const total = reply.nextInteger();
  return { rows: source.subarray(isResp3 ? first : reply.at, end), count, total };
}
