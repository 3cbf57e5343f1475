/**
 * Copies and compares ranges of bytes. Short ranges need no allocation.
 *
 * `set(subarray)` allocates a view per call. Below about 60 bytes a loop is faster and creates no
 * garbage. Above that, the engine's memmove is much faster.
 */

/**
 * A loop over a whole value calls a function for each block of this size. The size is a multiple of
 * 16, because some loops take that many bytes in a round.
 *
 * V8 does not always optimize a loop that is already running. Such a loop can take a second for 8 MiB,
 * long enough to cause an election. Each new call uses the optimized code once V8 has it.
 */
export const LOOP_BLOCK_BYTES = 4096;

const BY_HAND_BYTES_MAX = 64;

/** Copies `length` bytes of `source` from `sourceAt` to `targetAt`. They must not overlap. */
export function copyBytes(
  target: Uint8Array,
  targetAt: number,
  source: Uint8Array,
  sourceAt: number,
  length: number,
): void {
  if (length > BY_HAND_BYTES_MAX) {
    if (target === source) target.copyWithin(targetAt, sourceAt, sourceAt + length);
    else target.set(source.subarray(sourceAt, sourceAt + length), targetAt);
    return;
  }
  let to = targetAt;
  let from = sourceAt;
  const end = sourceAt + length;
  // Unrolled by four, or the loop overhead would cost as much as the copy.
  for (; from + 4 <= end; from += 4, to += 4) {
    target[to] = source[from]!;
    target[to + 1] = source[from + 1]!;
    target[to + 2] = source[from + 2]!;
    target[to + 3] = source[from + 3]!;
  }
  for (; from < end; from++, to++) target[to] = source[from]!;
}

/** From this length on, comparing words saves more than the two views cost. */
const BY_WORD_BYTES_MIN = 256;

/** Whether `length` bytes of `left` from `leftAt` equal those of `right` from `rightAt`. */
export function equalRanges(
  left: Uint8Array,
  leftAt: number,
  right: Uint8Array,
  rightAt: number,
  length: number,
): boolean {
  let at = 0;
  if (length >= BY_WORD_BYTES_MIN) {
    const leftWords = new DataView(left.buffer, left.byteOffset + leftAt, length);
    const rightWords = new DataView(right.buffer, right.byteOffset + rightAt, length);
    const wordsEnd = length - (length & 15);
    while (at < wordsEnd) {
      const to = Math.min(wordsEnd, at + LOOP_BLOCK_BYTES);
      if (!equalWords(leftWords, rightWords, at, to)) return false;
      at = to;
    }
  }
  for (; at + 4 <= length; at += 4) {
    const difference =
      (left[leftAt + at]! ^ right[rightAt + at]!) |
      (left[leftAt + at + 1]! ^ right[rightAt + at + 1]!) |
      (left[leftAt + at + 2]! ^ right[rightAt + at + 2]!) |
      (left[leftAt + at + 3]! ^ right[rightAt + at + 3]!);
    if (difference !== 0) return false;
  }
  for (; at < length; at++) if (left[leftAt + at] !== right[rightAt + at]) return false;
  return true;
}

function equalWords(left: DataView, right: DataView, from: number, to: number): boolean {
  for (let at = from; at < to; at += 16) {
    const difference =
      (left.getInt32(at, true) ^ right.getInt32(at, true)) |
      (left.getInt32(at + 4, true) ^ right.getInt32(at + 4, true)) |
      (left.getInt32(at + 8, true) ^ right.getInt32(at + 8, true)) |
      (left.getInt32(at + 12, true) ^ right.getInt32(at + 12, true));
    if (difference !== 0) return false;
  }
  return true;
}

/**
 * Returns the length of the common prefix of two ranges, in bytes of whole blocks. The caller compares the
 * rest, which always includes the last block. Both ranges must lie within their arrays.
 */
export function skipEqualBlocks(
  left: Uint8Array,
  leftAt: number,
  right: Uint8Array,
  rightAt: number,
  length: number,
): number {
  let at = 0;
  for (; at + LOOP_BLOCK_BYTES < length; at += LOOP_BLOCK_BYTES) {
    if (!equalRanges(left, leftAt + at, right, rightAt + at, LOOP_BLOCK_BYTES)) break;
  }
  return at;
}
