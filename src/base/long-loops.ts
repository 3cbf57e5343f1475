/**
 * A loop over a whole value works in blocks, and calls a function for each block.
 *
 * V8 does not always optimize a loop that is already running. Such a loop can take a second for 8 MiB,
 * long enough to cause an election. A new call starts in the best code that is ready.
 */

/** A multiple of 16, because some loops take that many bytes in a round. */
export const LOOP_BLOCK_BYTES = 4096;
