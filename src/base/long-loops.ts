/**
 * A loop over a whole value works in blocks, and calls a function for each block.
 *
 * V8 does not always optimize a loop that is already running. It then needs a second for 8 MiB, which
 * causes an election. A function that is called again always starts in the best code that is ready.
 */
import { equalRanges } from './copy.ts';

/** A multiple of 8, so that no word lies in two blocks. */
export const LOOP_BLOCK_BYTES = 4096;

/** Returns the offset of the first block in which two ranges differ, or that of their last block. */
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
