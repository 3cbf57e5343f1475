/**
 * Keys above KEY_BYTES_MAX. Only a script at feature level 4 can create one, and that level is closed.
 *
 * 1. No request commits a record that the table or a snapshot cannot hold, whichever way it came in.
 *    This holds at every level, because no released replica survives such a record.
 * 2. From level 6 on, a command that `takesStoredLongKeys` may name a long key that exists. So the key
 *    can be read, renamed and deleted, but no new one appears.
 */
import type { Arguments } from '../../commands/arguments.ts';
import { TYPE } from '../../commands/collection.ts';
import { type Command, someKey } from '../../commands/row.ts';
import { KEY_BYTES_MAX, STORED_KEY_BYTES_MAX, VALUE_BYTES_MAX } from '../../types.ts';
import type { Draft } from './draft.ts';

/** Rule 1. A key that the request has removed again is never written, so it does not count. */
export function hasOversizedRecord({ changed, changedCount }: Draft): boolean {
  for (let row = 0; row < changedCount; row++) {
    const { exists, type, keyBytes, valueBytes } = changed[row]!;
    const hasLongValue = type === TYPE.STRING && valueBytes > VALUE_BYTES_MAX;
    if (exists && (keyBytes > STORED_KEY_BYTES_MAX || hasLongValue)) return true;
  }
  return false;
}

/** Rule 2: whether the command names a long key that does not exist. */
export function namesMissingLongKey(draft: Draft, command: Command<unknown>, args: Arguments) {
  const isMissing = ({ source, at, bytes }: Arguments, word: number): boolean =>
    bytes[word]! > KEY_BYTES_MAX &&
    !draft.find(source, at[word]!, bytes[word]!, draft.database).exists;
  return someKey(command, args, isMissing);
}
