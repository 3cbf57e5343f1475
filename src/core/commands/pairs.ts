/**
 * A field with its value, and a consumer's name with its group's, can only be written together.
 *
 * A restore writes each such pair with one ordinary command, beside words of its own and under a key
 * that RENAME may have made longer. So a pair must leave room in a request, unless its value
 * is longer than 8 MiB and therefore sent in pieces. Below feature level 6 only
 * RESTORE checks that (backup/large-pairs.ts).
 */

import { SINCE } from '../capabilities.ts';
import { VALUE_BYTES_MAX } from '../types.ts';
import type { Arguments } from './arguments.ts';
import type { KeySpace } from './key-space.ts';
import { isBeingRestored } from './whole-group.ts';

export const PAIR_BYTES_MAX = 15 * 1024 * 1024;

export const LARGE_FIELD = 'ERR a field and its value cannot be longer than 15 MiB together';
export const LARGE_CONSUMER =
  'ERR the names of a consumer and its group cannot be longer than 15 MiB together';

export const exceedsPair = (nameBytes: number, valueBytes: number): boolean =>
  nameBytes + valueBytes > PAIR_BYTES_MAX && valueBytes <= VALUE_BYTES_MAX;

/** Whether a pair among the words [from, to) is too large. A restore or a standby may copy an older one. */
export function refusesPair(args: Arguments, keys: KeySpace, from: number, to = from + 2): boolean {
  for (let word = from; word < to; word += 2) {
    if (!exceedsPair(args.bytes[word]!, args.bytes[word + 1]!)) continue;
    return keys.level >= SINCE.pairLimit && !keys.isFollowing && !isBeingRestored(keys);
  }
  return false;
}
