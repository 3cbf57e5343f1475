/** The digest of a string's value, as DIGEST returns it and the options IFDEQ and IFDNE compare it. */

import { xxh3 } from '../../base/hashing/xxh3.ts';
import { WORK } from '../budget/budget.ts';
import { TYPE } from './collection.ts';
import type { KeySpace, StringKey } from './key-space.ts';

export const DIGEST_DIGITS = 16;

/** The work of one XXH3 hash, beside that for its bytes. */
export const HASH_WORK = 16 * WORK.KEY;

/** Null: the key is missing, or the request has become too large and will fail. */
export function digestOf(key: StringKey, keys: KeySpace): string | null {
  if (!key.exists || !keys.charge(key.type === TYPE.STRING ? keys.length(key) : 0)) return null;
  keys.spend(HASH_WORK + keys.length(key));
  return xxh3(keys.bytes(key)).toString(16).padStart(DIGEST_DIGITS, '0');
}
