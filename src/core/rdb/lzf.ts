/**
 * LZF, the compression of strings in RDB. Its stream is a row of these items:
 *
 *   000LLLLL bytes…                L + 1 literal bytes
 *   LLLDDDDD DDDDDDDD              a copy of L + 2 bytes from D + 1 bytes back, for L from 1 to 6
 *   111DDDDD LLLLLLLL DDDDDDDD     the same with L + 9 bytes
 */

import { BRIEF } from '../../base/byte-pool.ts';
import { copyBytes } from '../../base/copy.ts';
import { WORK } from '../budget/budget.ts';
import type { Job } from '../budget/job.ts';
import type { Meter } from '../budget/meter.ts';
import { expect, PIECE_BYTES } from './format.ts';

const LITERALS_MAX = 32;
const COPY_MIN = 3;
const COPY_MAX = 264;
const DISTANCE_MAX = 8192;
const LONG = 7;
const HASH_BITS_MAX = 13;

/** No stream grows more than one of the longest copies. */
export const RATIO_MAX = COPY_MAX / 3;

/** Where three bytes with each hash were last seen in a piece. It is cleared for each piece. */
const SEEN = new Uint16Array(1 << HASH_BITS_MAX);

const FALSE_LENGTH = 'a compressed string has a false length';

/** `packed` must expand to exactly `length` bytes. */
export function* expand(packed: Uint8Array, length: number, meter: Meter): Job<Uint8Array> {
  const bytes = new Uint8Array(length);
  const place = { from: 0, to: 0 };
  while (place.from < packed.length) {
    const before = place.to;
    expandPiece(packed, bytes, place);
    meter.spend(WORK.STEP * (place.to - before));
    if (meter.isDue) yield;
  }
  expect(place.to === length, FALSE_LENGTH);
  return bytes;
}

function expandPiece(packed: Uint8Array, bytes: Uint8Array, place: { from: number; to: number }) {
  let { from, to } = place;
  for (const pause = to + PIECE_BYTES; from < packed.length && to < pause;) {
    const first = packed[from++]!;
    if (first < LITERALS_MAX) {
      expect(from + first < packed.length && to + first < bytes.length, FALSE_LENGTH);
      for (const end = to + first + 1; to < end;) bytes[to++] = packed[from++]!;
      continue;
    }
    const isLong = first >>> 5 === LONG;
    expect(from + (isLong ? 1 : 0) < packed.length, FALSE_LENGTH);
    const end = to + 2 + (first >>> 5) + (isLong ? packed[from++]! : 0);
    let source = to - 1 - (((first & 31) << 8) | packed[from++]!);
    expect(source >= 0, 'a compressed string refers to bytes before its start');
    expect(end <= bytes.length, FALSE_LENGTH);
    // The copy may overlap its source, which repeats it.
    while (to < end) bytes[to++] = bytes[source++]!;
  }
  place.from = from;
  place.to = to;
}

/** The result may be longer than `bytes`. It depends on nothing else, because scripts may store it. */
export function* compress(bytes: Uint8Array, meter: Meter): Job<Uint8Array> {
  const packed = BRIEF.blank(bytes.length + Math.ceil(bytes.length / 16));
  let used = 0;
  for (let at = 0; at < bytes.length; at += PIECE_BYTES) {
    const piece = bytes.subarray(at, at + PIECE_BYTES);
    used += compressPiece(piece, packed.subarray(used));
    meter.spend(2 * WORK.STEP * piece.length);
    if (meter.isDue) yield;
  }
  return packed.subarray(0, used);
}

/** Takes the first match that it finds. Returns the bytes that it has used of `packed`. */
function compressPiece(piece: Uint8Array, packed: Uint8Array): number {
  const { length } = piece;
  const shift = Math.max(32 - HASH_BITS_MAX, Math.clz32(length));
  SEEN.fill(0, 0, 1 << (32 - shift));
  let used = 0;
  let done = 0;
  for (let at = 0; at + COPY_MIN <= length;) {
    const triple = (piece[at]! << 16) | (piece[at + 1]! << 8) | piece[at + 2]!;
    const slot = Math.imul(triple, 0x9e37_79b1) >>> shift;
    const source = SEEN[slot]!;
    SEEN[slot] = at;
    const isNear = source < at && at - source <= DISTANCE_MAX;
    const most = isNear ? Math.min(COPY_MAX, length - at) : 0;
    let size = 0;
    while (size < most && piece[source + size] === piece[at + size]) size++;
    if (size < COPY_MIN) {
      at++;
      continue;
    }
    used = putLiterals(packed, used, piece, done, at);
    const back = at - source - 1;
    packed[used++] = (Math.min(size - 2, LONG) << 5) | (back >>> 8);
    if (size - 2 >= LONG) packed[used++] = size - 2 - LONG;
    packed[used++] = back;
    at += size;
    done = at;
  }
  return putLiterals(packed, used, piece, done, length);
}

function putLiterals(
  packed: Uint8Array,
  used: number,
  piece: Uint8Array,
  from: number,
  to: number,
) {
  let end = used;
  for (let at = from; at < to; at += LITERALS_MAX) {
    const size = Math.min(LITERALS_MAX, to - at);
    packed[end] = size - 1;
    copyBytes(packed, end + 1, piece, at, size);
    end += 1 + size;
  }
  return end;
}
