/** Goes through the cells of a leaf without moving a cursor to each. Both loops stop before a cell with a blob. */
import { getU16 } from '../../../base/bytes.ts';
import { equalRanges } from '../../../base/copy.ts';
import { type CellParts, PART, type Span } from '../../commands/collection.ts';
import type { RespWriter } from '../../commands/writer.ts';
import { KEY_LENGTH, type LeafPlace } from './page.ts';

/** The head and the end of a bulk string whose length has five digits, and the bytes that a last word may add. */
const FRAMING_BYTES_MAX = 13;
/** A shorter string has two digits at most. A longer one is copied faster as a whole. */
const SHORT_BYTES_BELOW = 100;

/** `Cells.skipOthers`, without counting its work. */
export function skipOthers(
  cursor: LeafPlace,
  { source, at: from, bytes }: Span,
  most: number,
): number {
  const { leaf, end, headBytes } = cursor;
  const lastByte = source[from + bytes - 1];
  let at = cursor.at + getU16(leaf, cursor.at);
  let count = 0;
  for (; at < end && count < most && getU16(leaf, at + 2) === 0; count++) {
    const next = at + getU16(leaf, at);
    const mayBeEqual =
      next - at === headBytes + bytes && (bytes === 0 || leaf[next - 1] === lastByte);
    if (mayBeEqual && equalRanges(leaf, at + headBytes, source, from, bytes)) break;
    cursor.at = at;
    at = next;
  }
  cursor.index += count;
  return count;
}

/** `Cells.writeFollowing`, without counting its work. */
export function writeFollowing(
  cursor: LeafPlace,
  out: RespWriter,
  { parts, skippedBytes }: CellParts,
  most: number,
): number {
  const { leaf, end, headBytes, leafWords: source } = cursor;
  const { arena } = out;
  let last = cursor.at;
  let at = last + source.getUint16(last, true);
  let to = arena.reserve(end - at + 2 * FRAMING_BYTES_MAX * Math.min(most, (end - at) >> 2));
  const target = arena.words;
  const lastWordAt = leaf.length - 4;
  let count = 0;
  for (; at < end && count < most; count++) {
    const head = source.getInt32(at, true);
    if (head >>> 16 > KEY_LENGTH) break;
    const valueAt = at + headBytes + (head >>> 16);
    last = at;
    at += head & 0xffff;
    for (let part: number = PART.KEY; part <= parts; part <<= 1) {
      if ((parts & part) === 0) continue;
      const from = part === PART.KEY ? last + headBytes + skippedBytes : valueAt;
      const length = (part === PART.KEY ? valueAt : at) - from;
      if (length < SHORT_BYTES_BELOW && at <= lastWordAt) {
        to = putShortBulk(target, to, source, from, length);
      } else {
        arena.used = to;
        out.bulk(leaf, from, length);
        to = arena.used;
      }
    }
  }
  arena.used = to;
  cursor.at = last;
  cursor.index += count;
  return count;
}

/** Returns the end of the bulk string. It copies whole words, so it reads and writes up to three bytes more. */
function putShortBulk(
  target: DataView,
  at: number,
  source: DataView,
  from: number,
  length: number,
) {
  let to = at + 4;
  // These words are "$0\r\n" and "$00\r".
  if (length < 10) target.setInt32(at, 0x0a0d_3024 + (length << 8), true);
  else {
    const tens = (length / 10) | 0;
    target.setInt32(at, 0x0d30_3024 + (tens << 8) + ((length - 10 * tens) << 16), true);
    target.setUint8(to++, 0x0a);
  }
  for (let n = 0; n < length; n += 4)
    target.setInt32(to + n, source.getInt32(from + n, true), true);
  target.setUint16(to + length, 0x0a0d, true);
  return to + length + 2;
}
