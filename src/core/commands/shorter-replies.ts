/**
 * From level 5 on, a command whose caller goes on where the reply ends returns what fits: XREAD,
 * XREADGROUP, XAUTOCLAIM and the scans of collections.
 *
 * Others fail instead. A short XRANGE, XPENDING or pop means that there is no more, and an id that
 * XCLAIM leaves out means that the entry is deleted or taken.
 */
import { SINCE } from '../capabilities.ts';
import type { KeySpace } from './key-space.ts';

/** The share of the limits that is left for the end of the reply, and for later commands. */
const SHARE = 16;
/** A stream's first entry may use most of that, so that one backlog hides no other stream. */
export const FIRST_ENTRY_SHARE = 256;

/** Whether the reply must end before the item that was written last. Never ask for its first. */
export const isFull = (keys: KeySpace, share = SHARE): boolean =>
  keys.level >= SINCE.shorterReplies && !keys.hasRoom(share);
