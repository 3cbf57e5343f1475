/** Scores in words, in replies and in cells. */

import { getU32BE, putU32BE } from '../../../base/bytes.ts';
import { formatDouble, parseDouble } from '../../../base/double.ts';
import { TEXT_BYTES_MAX } from '../../../base/long-double.ts';
import { WORK } from '../../budget/budget.ts';
import type { Arguments } from '../../commands/arguments.ts';
import type { Span } from '../../commands/collection.ts';
import { isBlank } from '../../commands/inline.ts';
import type { KeySpace } from '../../commands/key-space.ts';
import type { RespWriter } from '../../commands/writer.ts';

export const SCORE_BYTES = 8;

/** A number that is not whole goes through big integers. */
const FRACTION_WORK = 4 * WORK.KEY;
const DIGIT_WORK = 16 * WORK.STEP;
const SIGN = 0x8000_0000;
/** Scratch space for the bits of a score. It holds nothing between calls. */
const BITS = new DataView(new ArrayBuffer(SCORE_BYTES));

/** Writes bytes that sort like the scores. Zero loses its sign. */
export function putScore(bytes: Uint8Array, at: number, score: number): void {
  BITS.setFloat64(0, score === 0 ? 0 : score);
  const flip = score < 0 ? -1 : 0;
  putU32BE(bytes, at, BITS.getInt32(0) ^ (flip | SIGN));
  putU32BE(bytes, at + 4, BITS.getInt32(4) ^ flip);
}

/** The score at the start of a cell's key or value. */
export function scoreIn({ source, at }: Span): number {
  const flip = source[at]! < 0x80 ? -1 : 0;
  BITS.setInt32(0, getU32BE(source, at) ^ (flip | SIGN));
  BITS.setInt32(4, getU32BE(source, at + 4) ^ flip);
  return BITS.getFloat64(0);
}

/** NaN: the word is no number, or one that a double cannot hold. */
export function readScore(args: Arguments, word: number): number {
  const at = args.at[word]!;
  return parseDouble(args.source, at, at + args.bytes[word]!, 'refuse');
}

/** The work of reading a number of this length. */
export const readingWork = (bytes: number): number =>
  WORK.KEY / 2 + DIGIT_WORK * Math.min(bytes, TEXT_BYTES_MAX);

/** As `strtod` reads a C string: it may start with spaces, a zero byte ends it, and nothing is 0. */
export function readLoosely({ source, at, bytes }: Span, outOfRange: 'refuse' | 'round'): number {
  const limit = at + Math.min(bytes, TEXT_BYTES_MAX + 1);
  let end = at;
  while (end < limit && source[end] !== 0) end++;
  if (end - at > TEXT_BYTES_MAX) return Number.NaN;
  let from = at;
  while (from < end && isBlank(source[from]!)) from++;
  return end === at ? 0 : parseDouble(source, from, end, outOfRange);
}

export const writingWork = (score: number): number =>
  Number.isSafeInteger(score) ? WORK.KEY / 4 : FRACTION_WORK;

export function writeScore(out: RespWriter, score: number, keys: KeySpace): void {
  keys.spend(writingWork(score));
  if (score > 0 && (score | 0) === score) out.wholeDouble(score | 0);
  else out.double(formatDouble(score));
}

/** The header of members that may have scores. RESP3 has a pair for each, and RESP2 one flat list. */
export function beginMembers(out: RespWriter, count: number, hasScores: boolean): void {
  out.array(hasScores && !out.isResp3 ? 2 * count : count);
}

/** `score` is null if the reply has none. */
export function writeMember(out: RespWriter, member: Span, score: number | null, keys: KeySpace) {
  if (score !== null && out.isResp3) out.array(2);
  out.span(member);
  if (score !== null) writeScore(out, score, keys);
}
