/** Writes the cells of a leaf as bulk strings, without moving a cursor to each. */
import { type CellParts, PART } from '../../commands/collection.ts';
import type { RespWriter } from '../../commands/writer.ts';
import type { Cursor } from './cursor.ts';
import { KEY_LENGTH } from './page.ts';

/** The head and the end of a bulk string whose length has five digits, and the bytes that a last word may add. */
const FRAMING_BYTES_MAX = 13;
/** A shorter string has two digits at most. A longer one is copied faster as a whole. */
const SHORT_BYTES_BELOW = 100;
/** Fewer cells do not pay for a view of a small sequence. */
const SMALL_CELLS_MIN = 4;

/** `Cells.writeFollowing`. It stops before a cell with a blob. */
export function writeFollowing(
  cursor: Cursor,
  out: RespWriter,
  { parts, skippedBytes }: CellParts,
  most: number,
): number {
  const { leaf, end, headBytes, space } = cursor;
  if (cursor.isSmall && most < SMALL_CELLS_MIN) return 0;
  const source = cursor.isSmall
    ? new DataView(leaf.buffer, leaf.byteOffset, leaf.length)
    : space.pages.slab.blocks.viewAt(cursor.addresses[cursor.depth]!);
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
  space.visit(count);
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
