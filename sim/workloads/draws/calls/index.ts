/**
 * The templates of random-calls.ts for collections, one file for each type. They have four more
 * kinds of words:
 *
 * - `key:h` is mostly one of the keys with the letter h, and now and then any key.
 * - `many*word` is one to three choices, or on the large keys often over a hundred.
 * - `counted*word` is the same after the number of its words.
 * - `serial` is one of a few numbers, or on the large keys one of hundreds.
 *
 * No script names a large key, because the reference counts no fuel.
 */
import { HASH_CALLS } from './hashes.ts';
import { LEASE_CALLS } from './leases.ts';
import { LIST_CALLS } from './lists.ts';
import { SET_CALLS } from './sets.ts';
import { STREAM_CALLS } from './streams.ts';
import { ZSET_CALLS } from './zsets.ts';

export interface TypeCalls {
  /** The letter of its keys. */
  readonly letter: string;
  /** A line that stands twice is drawn twice as often. */
  readonly templates: readonly string[];
  readonly choices: Readonly<Record<string, readonly string[]>>;
}

export const TYPE_CALLS: readonly TypeCalls[] = [
  HASH_CALLS,
  LIST_CALLS,
  SET_CALLS,
  ZSET_CALLS,
  STREAM_CALLS,
  LEASE_CALLS,
];
