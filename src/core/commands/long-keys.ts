/** Whether the words of a command name a key above the limit. */

import { SINCE } from '../capabilities.ts';
import { KEY_BYTES_MAX, STORED_KEY_BYTES_MAX } from '../types.ts';
import type { Arguments } from './arguments.ts';
import { COMMAND, type Command, someKey } from './row.ts';

const isLong = (args: Arguments, word: number): boolean => args.bytes[word]! > KEY_BYTES_MAX;

/** No word is longer than `wordBytesMax`. The default holds only for words that lie in a row. */
export const hasLongKey = (
  command: Pick<Command, 'keys'>,
  args: Arguments,
  wordBytesMax = args.spanBytes,
): boolean => wordBytesMax > KEY_BYTES_MAX && someKey(command, args, isLong);

const isUnstorable = (args: Arguments, word: number): boolean =>
  args.bytes[word]! > STORED_KEY_BYTES_MAX;

/**
 * Whether a command that `hasLongKey` may go on to the store, which runs it only if its long keys
 * exist (engine/transactions/long-keys.ts). It must stand alone in its request, or come from a script.
 */
export const takesStoredLongKeys = (
  command: Command<unknown>,
  args: Arguments,
  level: number,
): boolean =>
  level >= SINCE.storedLongKeys &&
  (command.flags & (COMMAND.GROWS | COMMAND.BLOCKS | COMMAND.MOVES)) === 0 &&
  !someKey(command, args, isUnstorable);
